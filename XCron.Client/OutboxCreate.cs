using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>The create that a row of the outbox stands for.</summary>
internal sealed class OutboxCreate
{
    /// <summary>xcron gets a fixed time. This tag keeps the delay, to compare a second schedule with.</summary>
    private const string DelayTag = "outbox_delay";

    private const int MaxTags = 16;

    /// <summary>For so long after its create, the server takes the delay of a finished task for a repeat.</summary>
    private const long RepeatWithinMs = 600_000;

    /// <summary>As a direct call would send it, such as "+20s". Null if the row has none.</summary>
    private readonly string? _delay;

    private readonly long _delayMs;

    /// <summary>Throws if the row has no body of a create.</summary>
    public OutboxCreate(OutboxRow row, string? callbackUrl)
    {
        Row = row;
        Fields = JsonNode.Parse(row.Task!)?.AsObject() ?? throw new JsonException("It is null.");
        Fields.Remove(OutboxRow.Application);
        if ((string?)Fields["callback"]?["url"] is ['/', ..] path)
            Fields["callback"]!["url"] = callbackUrl?.TrimEnd('/') + path;

        // With a fixed time, a row that is sent twice finds its own task.
        if (!IsPeriodic && OutboxRow.DelayOf(Format) is { } seconds)
        {
            _delay = Format;
            _delayMs = seconds * 1000;
            Fields["format"] = (row.DueMsOf(_delay)!.Value / 1000).ToString(CultureInfo.InvariantCulture);
        }
    }

    public OutboxRow Row { get; }

    public JsonObject Fields { get; }

    public int Bytes => Encoding.UTF8.GetByteCount(Row.Task!);

    public bool IsPeriodic => $"{Fields["type"]}" == "1";

    private string Format => $"{Fields["format"]}";

    /// <summary>Gives a create with a delay its tag, if there is room for one.</summary>
    public static void TagDelay(JsonObject create)
    {
        var tags = (create["tags"] ??= new JsonObject()).AsObject();
        if (tags.Count < MaxTags)
            tags[DelayTag] = (string?)create["format"];
    }

    /// <summary>Whether the next row has replaced the task before its time, and could now come too late.</summary>
    public bool IsReplacedInTime(DateTimeOffset now) => !IsPeriodic && OutboxRow.TimeOf(Format) is { } dueMs
        && dueMs <= now.ToUnixTimeMilliseconds() + OutboxSql.LeaseMs && Row.Next?.ReplacesBefore(dueMs) == true;

    /// <summary>
    /// Returns the create that gives the result of a direct call if another task has the name. That updates a periodic
    /// task, and finds a one-time task that has the same delay. Null if a direct call may be refused.
    /// </summary>
    public JsonObject? Facing(JsonElement holder)
    {
        var fields = Fields.DeepClone().AsObject();
        if (IsPeriodic)
            return holder.Count("type") == 1 ? fields.With("if_exists", "replace") : null;

        var taggedDelay = holder.Find("tags")?.Text(DelayTag);
        if (_delay is null || _delay != (taggedDelay ?? holder.Text("format")))
            return null;
        if (taggedDelay is not null && ComesAfter(holder))
            return null;

        // A task from a direct call has its delay as its format.
        if (taggedDelay is null)
            (fields["tags"] as JsonObject)?.Remove(DelayTag);
        else
            TagDelay(fields.With("format", _delay));
        return fields.With("format", holder.Text("format"));
    }

    /// <summary>
    /// Whether the row asks for new work, long after a task of the outbox with its name has run. The server refuses
    /// such a delay, but it sees only the fixed time.
    /// </summary>
    private bool ComesAfter(JsonElement holder) =>
        holder.Text("state") is "completed" or "failed" && OutboxRow.TimeOf(holder.Text("format")) is { } dueMs
        && Row.CreatedMs > dueMs && Row.CreatedMs > dueMs - _delayMs + RepeatWithinMs;
}
