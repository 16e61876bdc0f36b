using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>The create that a row of the outbox stands for.</summary>
internal sealed class OutboxCreate
{
    /// <summary>How far the clock of an instance may be ahead of xcron's.</summary>
    private const long MaxSkewSeconds = 10;

    private readonly long? _delaySeconds;

    /// <summary>Throws if the row has no body of a create.</summary>
    public OutboxCreate(OutboxRow row, string? callbackUrl)
    {
        Row = row;
        Fields = JsonNode.Parse(row.Task!)?.AsObject() ?? throw new JsonException("It is null.");
        Fields.Remove(OutboxRow.Application);
        if ((string?)Fields["callback"]?["url"] is ['/', ..] path)
            Fields["callback"]!["url"] = callbackUrl?.TrimEnd('/') + path;

        // With a fixed time, a row that is sent twice finds its own task.
        _delaySeconds = !IsPeriodic && Format is ['+', .. var seconds, 's'] ? NumberOf(seconds) : null;
        if (_delaySeconds is { } delay)
            Fields["format"] = (((row.CreatedMs + 999) / 1000) + delay).ToString(CultureInfo.InvariantCulture);
    }

    public OutboxRow Row { get; }

    public JsonObject Fields { get; }

    public int Bytes => Encoding.UTF8.GetByteCount(Row.Task!);

    public bool IsPeriodic => $"{Fields["type"]}" == "1";

    private string Format => $"{Fields["format"]}";

    /// <summary>Whether the next row has replaced the task before its time, and could now come too late.</summary>
    public bool IsReplacedInTime(DateTimeOffset now) => !IsPeriodic && NumberOf(Format) is { } due
        && due <= (now.ToUnixTimeMilliseconds() + OutboxSql.LeaseMs) / 1000
        && Row.NextCreatedMs / 1000 < due && Replaces(Row.NextTask);

    /// <summary>
    /// Returns the create that gives the result of a direct call if another task has the name. That updates a periodic
    /// task, and finds a one-time task that has the same delay. Null if a direct call would be refused.
    /// </summary>
    public JsonObject? Facing(JsonElement holder)
    {
        var fields = Fields.DeepClone().AsObject();
        if (IsPeriodic)
            return holder.Count("type") == 1 ? fields.With("if_exists", "replace") : null;
        return MayHaveSameDelay(holder) ? fields.With("format", holder.Text("format")) : null;
    }

    private static long? NumberOf(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static bool Replaces(string? task)
    {
        try
        {
            return task is not null && JsonElement.Parse(task).Find("if_exists")?.ToString() == "replace";
        }
        catch (JsonException)
        {
            // That row gets its error in its own turn.
            return false;
        }
    }

    /// <summary>The row of the holder is gone. It was inserted at some time before xcron got it.</summary>
    private bool MayHaveSameDelay(JsonElement holder) => _delaySeconds is { } delay
        && (NumberOf(holder.Text("format")) is { } due
            ? due - delay <= holder.Time("create_time")?.ToUnixTimeSeconds() + MaxSkewSeconds
            : holder.Text("format") == $"+{delay}s");
}
