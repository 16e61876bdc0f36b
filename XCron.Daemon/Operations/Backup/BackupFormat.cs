using System.Text.Json;
using XCron.Daemon.Json;

namespace XCron.Daemon.Operations.Backup;

/// <summary>
/// A backup has a first line that names the format, then the lines of each kind, and a last line with their numbers.
/// An export has only tasks.
/// </summary>
internal static class BackupFormat
{
    public const string Name = "xcron-backup";

    /// <summary>Raise this when a release writes something that the release before it cannot read.</summary>
    public const int Version = 1;

    public const string FirstKey = "format";
    public const string LastKey = "end";

    /// <summary>Only the responses of the API have this field.</summary>
    public const string ResponseKey = "uuid";

    /// <summary>In the order of a backup: whatever a task needs comes before it, because it starts at once.</summary>
    public static readonly ILineKind[] Kinds =
        [new QueueLineKind(), new CalendarLineKind(), new FailureLineKind(), TaskLineKind.Instance];

    public static readonly LineTable<FirstLine> First = new LineTable<FirstLine>("")
        .Text(FirstKey, $"\"{Name}\"", _ => Name, (_, value) => value == Name).Required()
            .Doc("Only in the first line of a backup, like the next three fields.")
        .Count("version", line => line.Version, (line, value) => line.Version = value).Required()
        .Time("time", line => line.TimeMs, (line, value) => line.TimeMs = value).Doc("The moment of the backup.")
        .Text("xcron", 128, line => line.Release, (line, value) => line.Release = value)
            .Doc("The version of xcron that wrote the backup.");

    public static readonly LineTable<LastLine> Last = Kinds.Aggregate(
        new LineTable<LastLine>("").Flag(LastKey, _ => true, (_, _) => { }).Required()
            .Doc("Only in the last line of a backup, which has the number of lines of each kind."),
        static (table, kind) => table.Count(kind.Plural, line => line[kind], (line, value) => line[kind] = value)
            .Always());

    /// <summary>The fields of all lines together, for OpenAPI.</summary>
    public static readonly FieldTable Fields = new(
        "",
        [
            .. Kinds.Reverse().Select(static kind => kind.Fields).Append(First.Fields).Append(Last.Fields)
                .SelectMany(static table => table.Fields).DistinctBy(static field => field.Name)
                .Select(static field => field with { IsRequired = false }),
        ]);

    /// <summary>
    /// Returns the field that shows what a line is: one of the three keys above, or that of a kind. It can be anywhere,
    /// because tools sort fields. Any other line counts as a task, so that it gets the errors of a task.
    /// </summary>
    public static string KeyOf(ReadOnlySpan<byte> line)
    {
        var json = new Utf8JsonReader(line);
        try
        {
            for (json.Read(); json.Read() && json.TokenType == JsonTokenType.PropertyName; json.Skip())
            {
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

        return TaskLineKind.Instance.Key;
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
                foreach (var kind in Kinds)
                {
                    if (name.ValueTextEquals(kind.Key))
                        return kind.Key;
                }

                return null;
            default:
                return null;
        }
    }

    internal sealed class FirstLine
    {
        public long Version { get; set; }

        public long TimeMs { get; set; }

        public string Release { get; set; } = "";
    }

    /// <summary>The number of lines of each kind.</summary>
    internal sealed class LastLine
    {
        private readonly long[] _counts = new long[Kinds.Length];

        public long this[ILineKind kind]
        {
            get => _counts[Array.IndexOf(Kinds, kind)];
            set => _counts[Array.IndexOf(Kinds, kind)] = value;
        }
    }
}
