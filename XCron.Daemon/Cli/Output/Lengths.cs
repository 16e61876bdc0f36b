using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Cli.Output;

/// <summary>Shows the lengths of time in the fields of a task, which the API gives in seconds.</summary>
internal static class Lengths
{
    private static readonly string[] Paths =
    [
        "callback.timeout", "deadline", "jitter", "done_within", "retry.min_backoff", "retry.max_backoff", "retry.for",
        "async.timeout", "async.heartbeat",
    ];

    /// <summary>Such as "5h" or "1m 30s". Nothing is rounded, so two values of a diff never look the same.</summary>
    public static string Of(decimal seconds)
    {
        var whole = (long)seconds;
        (decimal Count, string Unit)[] parts =
            [(whole / 86_400, "d"), (whole / 3600 % 24, "h"), (whole / 60 % 60, "m"), (seconds % 60, "s")];
        var words = parts.Where(static part => part.Count > 0)
            .Select(static part => part.Count.ToString("0.###", CultureInfo.InvariantCulture) + part.Unit);
        return seconds == 0 ? "0s" : string.Join(' ', words);
    }

    /// <summary>Null unless the field is a length, or a group of fields with lengths, such as retry.</summary>
    public static string? OfField(string path, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number when Paths.Contains(path) => Of(value.GetDecimal()),
        JsonValueKind.Object when path is "retry" or "async" => string.Join(
            ", ",
            from field in value.EnumerateObject()
            select $"{field.Name} {OfField($"{path}.{field.Name}", field.Value) ?? field.Value.GetRawText()}"),
        _ => null,
    };
}
