using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Reads a <see cref="RunSelector"/> from the parameters of a list.</summary>
internal static class SelectorQuery
{
    private const int MaxPartChars = 256;

    public static readonly Field PartField = new("q", FieldType.Text, FieldRefusals.Characters(MaxPartChars))
    {
        Doc = "A part of the task's title or name, or of its URL if it has no name. The case of A to Z does not "
            + "matter. A * stands for any text, as in the family order/*/cancel.",
    };

    /// <summary>Returns the error, or null.</summary>
    public static ApiError? Read(QueryValues query, long nowMs, out RunSelector selector)
    {
        var sinceMs = 0L;
        var untilMs = long.MaxValue;
        var endedSinceMs = 0L;
        var part = query[PartField.Name];
        var error = KindFilter.Read(query, out var type, out var family, out var match)
            ?? (part is { Length: 0 or > MaxPartChars } ? query.Refuse(PartField.Name, part) : null)
            ?? query.ReadTime("since", nowMs, ref sinceMs)
            ?? query.ReadTime("until", nowMs, ref untilMs)
            ?? query.ReadTime("ended_since", nowMs, ref endedSinceMs);
        selector = new()
        {
            Type = type,
            Family = family,
            Match = match,
            Queue = query["queue"],
            NamePrefix = query["name_prefix"] ?? "",
            UrlPrefix = query["url_prefix"] ?? "",
            Part = part ?? "",
            SinceMs = sinceMs,
            UntilMs = untilMs,
            EndedSinceMs = endedSinceMs,
        };
        return error;
    }
}
