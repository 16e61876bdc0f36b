using System.Buffers;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using Values = System.Collections.Generic.OrderedDictionary<string, XCron.Daemon.Contract.RawJson>;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>
/// Turns tasks, queues and calendars into JSON values by the paths of their fields, such as "retry.for", and compares
/// them. Apply, dry runs and the journal use it to show what has changed.
/// </summary>
internal sealed class FieldValues : IDisposable
{
    private static readonly string HeaderPrefix = $"{TaskFields.Headers.Path}.";
    private static readonly RawJson Masked = new(Encoding.UTF8.GetBytes($"\"{TaskWords.Masked}\""));
    private static readonly RawJson True = new("true"u8.ToArray());

    /// <summary>
    /// The name is left out because a change shows it separately, and the type because it never differs.
    /// </summary>
    private static readonly TaskField[] Shown =
        [.. TaskFields.All.Where(static field => field is not ObjectField).Except([TaskFields.Name, TaskFields.Type])];

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly Utf8JsonWriter _json;

    public FieldValues() => _json = new Utf8JsonWriter(_buffer, ResponseJson.WriterOptions);

    public static ApplyChange Creation(ApplyItem item, Values after) => new()
    {
        Kind = item.Kind, Name = item.Name!, Action = "create", Fields = [], After = Pick(after, after.Keys),
    };

    /// <summary>Has no fields if the values are the same.</summary>
    public static ApplyChange Update(ApplyItem item, Values before, Values after)
    {
        string[] fields = [.. after.Keys.Union(before.Keys).Except(FindSame(before, after))];
        return new ApplyChange
        {
            Kind = item.Kind,
            Name = item.Name!,
            Action = "update",
            Fields = fields,
            Before = Pick(before, fields),
            After = Pick(after, fields),
        };
    }

    public static string[] FindSame(Values before, Values after) =>
    [
        .. after.Keys.Where(field =>
            before.TryGetValue(field, out var old) && old.Utf8.Span.SequenceEqual(after[field].Utf8.Span)),
    ];

    /// <summary>
    /// Returns the values of the first task, for the fields in which the other task differs. Call it both ways round to
    /// get the values before and after a change. Against an empty draft, it returns all that is set.
    /// </summary>
    public Values Of(in TaskDraft task, in TaskDraft other)
    {
        var values = new Values();
        foreach (var field in Shown)
        {
            // The fields text and body are two views of the same stored bytes.
            var stored = field == TaskFields.Text ? TaskFields.Body : field;
            if (task.IsSame(stored, in other) || !field.IsShown(in task, TaskView.Export))
                continue;
            field.Write(_json, in task, TaskView.Export);
            var value = TakeWritten();
            if (field is not MapField)
            {
                values[field.Path] = value;
                continue;
            }

            foreach (var entry in value.Parse().EnumerateObject())
                values[$"{field.Path}.{entry.Name}"] = ValueOf(entry.Value.WriteTo);
        }

        return values;
    }

    public Values Of(QueueLimits limits)
    {
        var values = new Values();
        if (limits.MaxConcurrent != 0)
            values["max_concurrent"] = ValueOf(json => json.WriteNumberValue(limits.MaxConcurrent));
        if (limits.MaxPerSecond != 0)
            values["max_per_second"] = ValueOf(json => json.WriteNumberValue(limits.MaxPerSecond));
        if (limits.IsPaused)
            values["paused"] = True;
        return values;
    }

    public Values Of(CalendarMessage calendar)
    {
        var values = new Values { ["weekdays"] = ValueOf(CalendarJson.WeekdaysOf(calendar)) };
        if (calendar.Off.Count > 0)
            values["off"] = ValueOf(CalendarJson.TextsOf(calendar.Off));
        if (calendar.On.Count > 0)
            values["on"] = ValueOf(CalendarJson.TextsOf(calendar.On));
        if (StoredCalendar.ThroughOf(calendar) is { } through)
            values["through"] = ValueOf(json => json.WriteStringValue(CalendarJson.TextOf(through)));
        return values;
    }

    /// <summary>Returns the values for a response, in which the values of headers are masked.</summary>
    public static Dictionary<string, RawJson> Show(Values values) => Pick(values, values.Keys);

    public RawJson ValueOf(string text) => ValueOf(json => json.WriteStringValue(text));

    public void Dispose() => _json.Dispose();

    private static Dictionary<string, RawJson> Pick(Values values, IEnumerable<string> fields) =>
        fields.Where(values.ContainsKey).ToDictionary(
            static field => field,
            field => field.StartsWith(HeaderPrefix, StringComparison.Ordinal) ? Masked : values[field]);

    private RawJson ValueOf(IEnumerable<string> texts) => ValueOf(json =>
    {
        json.WriteStartArray();
        foreach (var text in texts)
            json.WriteStringValue(text);
        json.WriteEndArray();
    });

    private RawJson ValueOf(Action<Utf8JsonWriter> write)
    {
        write(_json);
        return TakeWritten();
    }

    private RawJson TakeWritten()
    {
        _json.Flush();
        var value = new RawJson(_buffer.WrittenSpan.ToArray());
        _buffer.ResetWrittenCount();
        _json.Reset();
        return value;
    }
}
