using System.Buffers;
using System.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api;

/// <summary>
/// Reads the JSON of a task, and checks the type and range of each field. Does not check whether the fields are
/// consistent.
/// </summary>
internal static class TaskFieldsReader
{
    private const int MaxNameBytes = 128;
    private const int MaxAttempts = 100;
    private const long MinTimeoutMs = 100;
    private const long MaxTimeoutMs = 1_800_000;
    private const long MinBackoffMs = 100;
    private const long MaxBackoffMs = 86_400_000;

    private static readonly ApiError NoPause = ApiError.BadRequest(
        "an update cannot change paused; use pauseTask or resumeTask");

    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:/-"u8);

    /// <summary>Reads the current object. If this returns false, the reader's <c>Error</c> has the reason.</summary>
    public static bool Read(ref StrictJson json, ref TaskFields fields)
    {
        var table = fields.IsUpdate ? CreateFields.Update : CreateFields.Task;
        int field;
        while ((field = json.NextField(table, ref fields.SeenTask)) != StrictJson.End)
        {
            if (fields.IsUpdate && field == CreateFields.Paused)
                return json.Fail(NoPause);
            if (fields.IsUpdate && json.IsNull)
            {
                if (!FieldReset.OfTask(field, ref fields))
                    return json.Refuse(table, field);
                continue;
            }

            var isRead = field switch
            {
                CreateFields.Type => ReadType(ref json, ref fields),
                CreateFields.Format => json.Text(CreateFields.Task, field, out fields.Format),
                CreateFields.Callback => ReadCallback(ref json, ref fields),
                CreateFields.Name => ReadName(ref json, ref fields),
                CreateFields.Timezone => json.Text(CreateFields.Task, field, out fields.Timezone),
                CreateFields.Retry => ReadRetry(ref json, ref fields),
                CreateFields.Misfire => ReadMisfire(ref json, ref fields),
                CreateFields.Tags => TaskTags.Read(ref json, ref fields),
                _ => TaskOptionsReader.Read(ref json, field, ref fields),
            };
            if (!isRead)
                return false;
        }

        return json.Error is null;
    }

    /// <summary>Whether this is a valid name for a task.</summary>
    public static bool IsName(ReadOnlySpan<byte> name) =>
        name.Length is >= 1 and <= MaxNameBytes && !name.ContainsAnyExcept(NameBytes);

    private static bool ReadType(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.IsNumber)
            return json.Refuse(CreateFields.Task, CreateFields.Type);
        switch (json.RawToken())
        {
            case [(byte)'1']:
                fields.Type = TaskType.Periodic;
                return true;
            case [(byte)'2']:
                fields.Type = TaskType.OneShot;
                return true;
            default:
                return json.Fail(new ApiError(
                    ApiCode.BadType,
                    $"type is {json.ShownValue()}; must be {CreateFields.Task.Expected(CreateFields.Type)}"));
        }
    }

    private static bool ReadName(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Text(CreateFields.Task, CreateFields.Name, out fields.Name))
            return false;
        return IsName(fields.Name) || json.Refuse(CreateFields.Task, CreateFields.Name);
    }

    private static bool ReadMisfire(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Text(CreateFields.Task, CreateFields.Misfire, out var misfire))
            return false;
        if (misfire.SequenceEqual("fire_once"u8))
            fields.Misfire = Misfire.FireOnce;
        else if (misfire.SequenceEqual("skip"u8))
            fields.Misfire = Misfire.Skip;
        else if (misfire.SequenceEqual("fire_all"u8))
            fields.Misfire = Misfire.FireAll;
        else
            return json.Refuse(CreateFields.Task, CreateFields.Misfire);
        return true;
    }

    /// <summary>Reads the object of the field callback.</summary>
    public static bool ReadCallback(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Object(CreateFields.Task, CreateFields.Callback))
            return false;
        int field;
        while ((field = json.NextField(CreateFields.InCallback, ref fields.SeenCallback)) != StrictJson.End)
        {
            if (fields.IsUpdate && json.IsNull)
            {
                if (!FieldReset.OfCallback(field, ref fields))
                    return json.Refuse(CreateFields.InCallback, field);
                continue;
            }

            var isRead = field switch
            {
                CreateFields.Url => json.Text(CreateFields.InCallback, field, out fields.Url),
                CreateFields.Body => json.RawObject(CreateFields.InCallback, field, out fields.Body),
                CreateFields.Method => ReadMethod(ref json, ref fields),
                CreateFields.Headers => CallbackHeaders.Read(ref json, ref fields),
                _ => json.Seconds(CreateFields.InCallback, field, MinTimeoutMs, MaxTimeoutMs, out fields.TimeoutMs),
            };
            if (!isRead)
                return false;
        }

        return json.Error is null;
    }

    private static bool ReadMethod(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Text(CreateFields.InCallback, CreateFields.Method, out var method))
            return false;
        fields.Method = method.SequenceEqual("POST"u8) ? default : method;
        if (fields.Method.IsEmpty && method.Length > 0)
            return true;
        return method.SequenceEqual("PUT"u8) || method.SequenceEqual("PATCH"u8) || method.SequenceEqual("DELETE"u8) ||
            method.SequenceEqual("GET"u8) || json.Refuse(CreateFields.InCallback, CreateFields.Method);
    }

    private static bool ReadRetry(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Object(CreateFields.Task, CreateFields.Retry))
            return false;
        var table = CreateFields.InRetry;
        int field;
        while ((field = json.NextField(table, ref fields.SeenRetry)) != StrictJson.End)
        {
            if (fields.IsUpdate && json.IsNull)
            {
                FieldReset.OfRetry(field, ref fields);
                continue;
            }

            var isRead = field switch
            {
                CreateFields.MaxAttempts => json.Integer(table, field, 1, MaxAttempts, out fields.MaxAttempts),
                CreateFields.MinBackoff =>
                    json.Seconds(table, field, MinBackoffMs, MaxBackoffMs, out fields.MinBackoffMs),
                _ => json.Seconds(table, field, MinBackoffMs, MaxBackoffMs, out fields.MaxBackoffMs),
            };
            if (!isRead)
                return false;
        }

        return json.Error is null;
    }
}

/// <summary>Reads the options that affect when a task runs.</summary>
internal static class TaskOptionsReader
{
    private const long MinDeadlineMs = 100;
    private const long MaxDeadlineMs = 365L * 86_400_000;
    private const long MaxJitterMs = 3_600_000;
    private const int MaxMaxRuns = 1_000_000_000;

    public static bool Read(ref StrictJson json, int field, ref TaskFields fields)
    {
        var table = fields.IsUpdate ? CreateFields.Update : CreateFields.Task;
        return field switch
        {
            CreateFields.Deadline =>
                json.Seconds(table, field, MinDeadlineMs, MaxDeadlineMs, out fields.DeadlineMs),
            CreateFields.Overlap => ReadOverlap(ref json, ref fields),
            CreateFields.Jitter => json.Seconds(table, field, 0, MaxJitterMs, out fields.JitterMs),
            CreateFields.StartAt => ReadTime(ref json, table, field, out fields.StartAtMs),
            CreateFields.EndAt => ReadTime(ref json, table, field, out fields.EndAtMs),
            CreateFields.MaxRuns => json.Integer(table, field, 1, MaxMaxRuns, out fields.MaxRuns),
            CreateFields.Paused => json.Boolean(table, field, out fields.IsPaused),
            CreateFields.Alert => ReadAlert(ref json, table, ref fields),
            CreateFields.Queue => ReadQueue(ref json, ref fields),
            _ => ReadTaskId(ref json, ref fields),
        };
    }

    private static bool ReadAlert(ref StrictJson json, FieldTable table, ref TaskFields fields)
    {
        var isRead = json.Boolean(table, CreateFields.Alert, out var alert);
        fields.IsWithoutAlert = isRead && !alert;
        return isRead;
    }

    private static bool ReadOverlap(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Text(CreateFields.Task, CreateFields.Overlap, out var overlap))
            return false;
        if (overlap.SequenceEqual("queue"u8))
            fields.Overlap = Overlap.Queue;
        else if (overlap.SequenceEqual("skip"u8))
            fields.Overlap = Overlap.Skip;
        else if (overlap.SequenceEqual("allow"u8))
            fields.Overlap = Overlap.Allow;
        else
            return json.Refuse(CreateFields.Task, CreateFields.Overlap);
        return true;
    }

    /// <summary>A task with the default queue equals one without a queue.</summary>
    private static bool ReadQueue(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Text(CreateFields.Task, CreateFields.Queue, out var queue))
            return false;
        fields.Queue = queue.SequenceEqual("default"u8) ? default : queue;
        return TaskFieldsReader.IsName(queue) || json.Refuse(CreateFields.Task, CreateFields.Queue);
    }

    /// <summary>0 means no limit, so it cannot be used as a time.</summary>
    private static bool ReadTime(ref StrictJson json, FieldTable table, int field, out long unixMs)
    {
        unixMs = 0;
        return json.Text(table, field, out var text)
            && ((UnixTime.TryParse(Encoding.UTF8.GetString(text), out unixMs) && unixMs > 0)
                || json.Refuse(table, field));
    }

    private static bool ReadTaskId(ref StrictJson json, ref TaskFields fields)
    {
        if (!json.Text(CreateFields.Update, CreateFields.TaskId, out var text))
            return false;
        fields.TaskId = Encoding.UTF8.GetString(text);
        return true;
    }
}

/// <summary>Reads the tags.</summary>
internal static class TaskTags
{
    private const int MaxTags = 16;
    private const int MaxNameBytes = 128;
    private const int MaxValueBytes = 256;

    public static bool Read(ref StrictJson json, ref TaskFields fields)
    {
        const int Field = CreateFields.Tags;
        var table = CreateFields.Task;
        if (!json.Object(table, Field))
            return false;
        var tags = new List<TextPair>();
        while (json.NextEntry(out var name))
        {
            if (!json.IsText)
                return json.RefuseEntry(table, Field, name, $"is {json.ShownValue()}; must be a string");
            if (!json.Text(table, Field, out var value))
                return false;
            if (WhyNot(tags, name, value) is { } refusal)
                return json.RefuseEntry(table, Field, name, refusal);
            tags.Add(new TextPair(name.ToArray(), value.ToArray()));
        }

        tags.Sort(static (left, right) => left.Name.AsSpan().SequenceCompareTo(right.Name));
        fields.Tags = tags;
        return json.Error is null;
    }

    private static string? WhyNot(List<TextPair> tags, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (tags.Count == MaxTags)
            return $"is more than the {MaxTags} allowed";

        // Names cannot have a colon, because listTasks uses tag=name:value.
        if (name.Length is 0 or > MaxNameBytes || name.Contains((byte)':') || HasControls(name))
            return $"a tag's name must be 1 to {MaxNameBytes} bytes without a colon";
        if (value.Length > MaxValueBytes || HasControls(value))
            return $"its value must be at most {MaxValueBytes} bytes in one line";
        return Contains(tags, name) ? "is given twice" : null;
    }

    private static bool HasControls(ReadOnlySpan<byte> text) =>
        text.ContainsAnyInRange((byte)0, (byte)0x1F) || text.Contains((byte)0x7F);

    private static bool Contains(List<TextPair> tags, ReadOnlySpan<byte> name)
    {
        foreach (var tag in tags)
        {
            if (name.SequenceEqual(tag.Name))
                return true;
        }

        return false;
    }
}
