using XCron.Proto.Tasks;

namespace XCron.Daemon.Api;

/// <summary>
/// The fields of a task in a request, with defaults for missing ones. Texts refer to the bytes of the request.
/// </summary>
internal ref struct TaskFields
{
    public const int DefaultMaxAttempts = 5;
    public const long DefaultTimeoutMs = 30_000;
    public const long DefaultMinBackoffMs = 1_000;
    public const long DefaultMaxBackoffMs = 300_000;

    public TaskFields()
    {
    }

    /// <summary>One bit for each field that was given in the task, the callback and the retry object.</summary>
    public uint SeenTask;

    public uint SeenCallback;
    public uint SeenRetry;

    /// <summary>Whether this is an update. Fields with null are then reset to their default.</summary>
    public bool IsUpdate;

    /// <summary>One bit for each field of the task that is null.</summary>
    public uint ResetTask;

    public bool IsBodyReset;

    public TaskType Type;
    public ReadOnlySpan<byte> Format;

    /// <summary>The given time zone, and later the one that applies. Empty for a one-time task.</summary>
    public ReadOnlySpan<byte> Timezone;

    public ReadOnlySpan<byte> Name;
    public ReadOnlySpan<byte> Url;

    /// <summary>Empty for POST, so that a task with POST equals one without a method.</summary>
    public ReadOnlySpan<byte> Method;

    public ReadOnlySpan<byte> Body;

    /// <summary>Sorted by name, ignoring case.</summary>
    public List<TextPair>? Headers;

    public long TimeoutMs = DefaultTimeoutMs;
    public int MaxAttempts = DefaultMaxAttempts;
    public long MinBackoffMs = DefaultMinBackoffMs;
    public long MaxBackoffMs = DefaultMaxBackoffMs;
    public Misfire Misfire;

    /// <summary>Sorted by key.</summary>
    public List<TextPair>? Tags;

    /// <summary>0 means none. The same applies to the next three fields.</summary>
    public long DeadlineMs;

    public long JitterMs;
    public long StartAtMs;
    public long EndAtMs;

    /// <summary>0 for no limit.</summary>
    public int MaxRuns;

    public Overlap Overlap;
    public bool IsPaused;

    /// <summary>Whether to send no alerts when the task fails.</summary>
    public bool IsWithoutAlert;
    public ReadOnlySpan<byte> Queue;

    /// <summary>For an update: the id of the task. Null if it is identified by its name.</summary>
    public string? TaskId;

    /// <summary>For an import: the next due time. 0 to compute the first one.</summary>
    public long DueMs;

    public long FirstDueMs;

    /// <summary>The highest possible jitter of the first run.</summary>
    public long MostDelayMs;

    public readonly bool HasTask(int field) => (SeenTask & ~ResetTask & (1u << field)) != 0;

    public readonly bool HasCallback(int field) =>
        (SeenCallback & (1u << field)) != 0 && !(field == CreateFields.Body && IsBodyReset);

    public readonly bool HasRetry(int field) => (SeenRetry & (1u << field)) != 0;
}

/// <summary>A header or a tag, in UTF-8.</summary>
internal readonly record struct TextPair(byte[] Name, byte[] Value);

/// <summary>The field tables of createTask and updateTask.</summary>
internal static class CreateFields
{
    public const int Type = 0;
    public const int Format = 1;
    public const int Callback = 2;
    public const int Name = 3;
    public const int Timezone = 4;
    public const int Retry = 5;
    public const int Misfire = 6;
    public const int Tags = 7;
    public const int Deadline = 8;
    public const int Overlap = 9;
    public const int Jitter = 10;
    public const int StartAt = 11;
    public const int EndAt = 12;
    public const int MaxRuns = 13;
    public const int Paused = 14;
    public const int Alert = 15;

    public const int Queue = 16;

    /// <summary>Only in updates.</summary>
    public const int TaskId = 17;

    public const int Url = 0;
    public const int Body = 1;
    public const int Method = 2;
    public const int Headers = 3;
    public const int Timeout = 4;

    public const int MaxAttempts = 0;
    public const int MinBackoff = 1;
    public const int MaxBackoff = 2;

    /// <summary>The end of the description of a callback's body.</summary>
    public static readonly string NotTooDeep = $", at most {StrictJson.MaxObjectDepth} levels deep";

    private const string ExpectedTime = "a string of unix seconds such as \"1581823751\" or \"1581823751.042\"";

    public static readonly FieldTable Task = new(
        "",
        [
            new("type", FieldType.Integer, "1 (periodic) or 2 (once)") { IsRequired = true },
            new(
                "format",
                FieldType.Text,
                "a string: for type 1 a cron expression, for type 2 a unix timestamp, a date and time, or a delay")
            {
                IsRequired = true,
            },
            new("callback", FieldType.Object, "an object with at least url")
            {
                IsRequired = true,
                Doc = "The HTTP request that each run sends.",
                Fields = static () => InCallback!,
            },
            new("name", FieldType.Text, "1 to 128 characters of A-Za-z0-9._:/-")
            {
                Doc = "Unique. If you repeat a create with the same name, you get the id of the existing task.",
            },
            new("timezone", FieldType.Text, "a string, an IANA time zone such as \"Europe/Berlin\"")
            {
                Doc = "For type 1, by default the node's default_timezone, which is then stored with the task. For "
                    + "type 2, the zone of a date and time without an offset.",
            },
            new("retry", FieldType.Object, "an object of max_attempts, min_backoff and max_backoff")
            {
                Doc = "How often and when a failed attempt is repeated. The wait doubles each time.",
                Fields = static () => InRetry!,
            },
            new("misfire", FieldType.Text, "\"fire_once\", \"skip\" or \"fire_all\"")
            {
                Doc = "For type 1: what happens to missed runs. By default fire_once.",
            },
            new("tags", FieldType.Object, "an object of at most 16 strings")
            {
                Doc = "To filter tasks by.",
                ValueType = FieldType.Text,
            },
            new("deadline", FieldType.Number, "a number of seconds, 0.1 to 31536000 (a year)")
            {
                Doc = "A run is skipped if it cannot start within this time. By default no run is skipped.",
            },
            new("overlap", FieldType.Text, "\"queue\", \"skip\" or \"allow\"")
            {
                Doc = "For type 1: what happens if a run is due and the previous one has not ended. By default queue.",
            },
            new("jitter", FieldType.Number, "a number of seconds, 0 to 3600")
            {
                Doc = "Each run is delayed by a part of this time. By default 0.",
            },
            new("start_at", FieldType.Text, ExpectedTime)
            {
                Doc = "For type 1: the task does not run before this time. For @every, the first run is one interval "
                    + "after it.",
            },
            new("end_at", FieldType.Text, ExpectedTime) { Doc = "For type 1: the task does not run after this time." },
            new("max_runs", FieldType.Integer, "an integer, 1 to 1000000000")
            {
                Doc = "For type 1: the task is completed after this number of runs.",
            },
            new("paused", FieldType.Boolean, "true or false") { Doc = "Creates the task paused. By default false." },
            new("alert", FieldType.Boolean, "true or false")
            {
                Doc = "Whether to send alerts when the task fails. By default true.",
            },
            new("queue", FieldType.Text, "the name of a queue") { Doc = "The limits of this queue apply to the task." },
        ]);

    public static readonly FieldTable InCallback = new(
        "callback.",
        [
            new("url", FieldType.Text, "an absolute http or https URL") { IsRequired = true },
            new("body", FieldType.Object, "a JSON object" + NotTooDeep)
            {
                Doc = "Sent unchanged. By default {}.",
            },
            new("method", FieldType.Text, "\"POST\", \"PUT\", \"PATCH\", \"DELETE\" or \"GET\"")
            {
                Doc = "By default POST. GET has no body.",
            },
            new("headers", FieldType.Object, "an object of at most 64 strings")
            {
                Doc = "Extra request headers.",
                ValueType = FieldType.Text,
            },
            new("timeout", FieldType.Number, "a number of seconds, 0.1 to 1800")
            {
                Doc = "The time limit for one attempt, including the connection. By default 30.",
            },
        ]);

    public static readonly FieldTable InRetry = new(
        "retry.",
        [
            new("max_attempts", FieldType.Integer, "an integer, 1 to 100") { Doc = "By default 5." },
            new("min_backoff", FieldType.Number, "a number of seconds, 0.1 to 86400") { Doc = "By default 1." },
            new(
                "max_backoff",
                FieldType.Number,
                "a number of seconds, 0.1 to 86400 and not less than min_backoff")
            {
                Doc = "By default 300.",
            },
        ]);

    /// <summary>The fields of an update: those of a create with the same numbers, and the id of the task.</summary>
    public static readonly FieldTable Update = new(
        "",
        [
            .. Task.Fields.Select(static (field, number) => OfUpdate(field, CannotBeReset(number))),
            new("task_id", FieldType.Text, TaskKey.ExpectedId)
            {
                Doc = "The task to change. You can also identify it by name, which is then not changed.",
            },
        ]);

    private static readonly FieldTable UpdateCallback = new(
        InCallback.Prefix, [.. InCallback.Fields.Select(static (field, number) => OfUpdate(field, number == Url))]);

    private static readonly FieldTable UpdateRetry = new(
        InRetry.Prefix, [.. InRetry.Fields.Select(static field => OfUpdate(field, false))]);

    private static bool CannotBeReset(int number) => number is Type or Format or Callback or Paused;

    /// <summary>In an update, missing fields do not change, and null resets a field to its default.</summary>
    private static Field OfUpdate(Field field, bool cannotBeReset) => field with
    {
        IsRequired = false,
        IsNullable = !cannotBeReset,
        IsRefused = field.Name == "paused",
        Fields = field.Name switch
        {
            "callback" => static () => UpdateCallback!,
            "retry" => static () => UpdateRetry!,
            _ => null,
        },
    };
}

/// <summary>Resets a field to its default. False if it has no default.</summary>
internal static class FieldReset
{
    public static bool OfTask(int field, ref TaskFields fields)
    {
        fields.ResetTask |= 1u << field;
        switch (field)
        {
            case CreateFields.Name:
                fields.Name = default;
                return true;
            case CreateFields.Timezone:
                fields.Timezone = default;
                return true;
            case CreateFields.Retry:
                for (var part = CreateFields.MaxAttempts; part <= CreateFields.MaxBackoff; part++)
                    OfRetry(part, ref fields);
                return true;
            case CreateFields.Misfire:
                fields.Misfire = default;
                return true;
            case CreateFields.Tags:
                fields.Tags = null;
                return true;
            case CreateFields.Deadline:
                fields.DeadlineMs = 0;
                return true;
            case CreateFields.Overlap:
                fields.Overlap = default;
                return true;
            case CreateFields.Jitter:
                fields.JitterMs = 0;
                return true;
            case CreateFields.StartAt:
                fields.StartAtMs = 0;
                return true;
            case CreateFields.EndAt:
                fields.EndAtMs = 0;
                return true;
            case CreateFields.MaxRuns:
                fields.MaxRuns = 0;
                return true;
            case CreateFields.Alert:
                fields.IsWithoutAlert = false;
                return true;
            case CreateFields.Queue:
                fields.Queue = default;
                return true;
            default:
                return false;
        }
    }

    public static bool OfCallback(int field, ref TaskFields fields)
    {
        switch (field)
        {
            case CreateFields.Body:
                fields.Body = default;
                fields.IsBodyReset = true;
                return true;
            case CreateFields.Method:
                fields.Method = default;
                return true;
            case CreateFields.Headers:
                fields.Headers = null;
                return true;
            case CreateFields.Timeout:
                fields.TimeoutMs = TaskFields.DefaultTimeoutMs;
                return true;
            default:
                return false;
        }
    }

    public static void OfRetry(int field, ref TaskFields fields)
    {
        switch (field)
        {
            case CreateFields.MaxAttempts:
                fields.MaxAttempts = TaskFields.DefaultMaxAttempts;
                break;
            case CreateFields.MinBackoff:
                fields.MinBackoffMs = TaskFields.DefaultMinBackoffMs;
                break;
            default:
                fields.MaxBackoffMs = TaskFields.DefaultMaxBackoffMs;
                break;
        }
    }
}
