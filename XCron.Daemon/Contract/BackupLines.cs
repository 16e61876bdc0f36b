using System.Text.Json;

namespace XCron.Daemon.Contract;

/// <summary>
/// A backup has a first line that names the format, then the lines of each kind, and a last line with their numbers.
/// An export has only tasks.
/// </summary>
internal static class BackupLines
{
    public const string Name = "xcron-backup";

    /// <summary>Raise this when a release writes something that the release before it cannot read.</summary>
    public const int Version = 8;

    /// <summary>What a cluster writes during a rolling upgrade, so that the previous release can restore it.</summary>
    public const int FloorVersion = 7;

    public const string FirstKey = "format";
    public const string LastKey = "end";

    /// <summary>
    /// Only the responses of the API have this field. It shows that an error was saved in place of the backup.
    /// </summary>
    public const string ResponseKey = "uuid";

    // The field that only the lines of one kind have. Its value is an object.
    public const string ChangeKey = "change";
    public const string QueueKey = "queue";
    public const string CalendarKey = "calendar";
    public const string FailureKey = "failed_run";
    public const string TaskKey = "task";

    /// <summary>The number of tasks in the last line.</summary>
    public const string TaskCount = "tasks";

    private static readonly string[] KindKeys = [ChangeKey, QueueKey, CalendarKey, FailureKey, TaskKey];

    /// <summary>
    /// Returns the field that shows what a line is: one of the keys above. It can be anywhere,
    /// because tools sort fields. Any other line counts as a task, so that it gets the errors of a task.
    /// </summary>
    public static string KeyOf(ReadOnlySpan<byte> line)
    {
        var json = new Utf8JsonReader(line);
        try
        {
            for (json.Read(); json.Read() && json.TokenType == JsonTokenType.PropertyName; json.Skip())
            {
                // The reader is a struct, so this copy stays at the name while json moves on to the value.
                var name = json;
                json.Read();
                if (KeyOf(ref name, ref json) is { } key)
                    return key;
            }
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // The reader of tasks reports what is wrong.
        }

        return TaskKey;
    }

    private static string? KeyOf(ref Utf8JsonReader name, ref Utf8JsonReader value)
    {
        switch (value.TokenType)
        {
            case JsonTokenType.String when name.ValueTextEquals(FirstKey) && value.ValueTextEquals(Name):
                return FirstKey;
            case JsonTokenType.String when name.ValueTextEquals(ResponseKey):
                return ResponseKey;
            case JsonTokenType.True when name.ValueTextEquals(LastKey):
                return LastKey;
            case JsonTokenType.StartObject:
                foreach (var key in KindKeys)
                {
                    if (name.ValueTextEquals(key))
                        return key;
                }

                return null;
            default:
                return null;
        }
    }
}
