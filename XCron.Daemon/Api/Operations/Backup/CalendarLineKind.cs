using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>A calendar in a backup, with the fields of setCalendar.</summary>
internal sealed class CalendarLineKind : ILineKind
{
    private const string Name = BackupLines.CalendarKey;

    private static readonly LineTable<RestoreItem> Line = new LineTable<RestoreItem>("")
        .Add(
            new(Name, FieldType.Object, FieldRefusals.AnObject) { Fields = static () => CalendarJson.Stored },
            has: static _ => true,
            write: static (line, item) => Write(line.Json, item.Calendar),
            read: Read)
        .Required();

    /// <summary>
    /// The field calendar_plan, which is in the line of a task and not in that of a calendar. It says which runs the
    /// task has had, so that a change of its calendar neither repeats nor drops one.
    /// </summary>
    public static LineTable<CalendarPlan> Plan { get; } = new LineTable<CalendarPlan>("calendar_plan.")
        .Count("calendar_hash", plan => plan.CalendarHash, (plan, value) => plan.CalendarHash = value)
        .Count("used_mark", plan => plan.UsedMark, (plan, value) => plan.UsedMark = value)
        .Time("used_time", plan => plan.UsedMs, (plan, value) => plan.UsedMs = value)
        .Count("queued_mark", plan => plan.QueuedMark, (plan, value) => plan.QueuedMark = value)
        .Time("start_time", plan => plan.StartMs, (plan, value) => plan.StartMs = value)
        .Count("first_mark", plan => plan.FirstMark, (plan, value) => plan.FirstMark = value);

    public string Key => Name;

    public string Plural => "calendars";

    public FieldTable Fields => Line.Fields;

    public IEnumerable<RestoreItem> ItemsOf(StateView state) =>
        state.Header.Calendars.Select(static calendar => new RestoreItem { Calendar = calendar });

    public void Write(LineWriter line, RestoreItem item) => Line.Write(line, item);

    public LineContent Read(ReadOnlyMemory<byte> line, LineContext context) =>
        Line.ReadLine(line, out var item) is { } error ? LineContent.Of(error) : new LineContent(item);

    private static bool Read(ref StrictJson json, FieldTable table, int field, RestoreItem item)
    {
        var read = new CalendarJson();
        item.Calendar = read.Calendar;
        return json.Object(table, field) && read.ReadStored(ref json);
    }

    private static void Write(Utf8JsonWriter json, CalendarMessage calendar)
    {
        json.WriteStartObject();
        json.WriteString("name", calendar.Name);
        Write(json, "weekdays", CalendarJson.WeekdaysOf(calendar));
        Write(json, "off", CalendarJson.TextsOf(calendar.Off));
        Write(json, "on", CalendarJson.TextsOf(calendar.On));
        if (StoredCalendar.ThroughOf(calendar) is { } through)
            json.WriteString("through", CalendarJson.TextOf(through));
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
            json.WriteStringValue(text);
        json.WriteEndArray();
    }
}
