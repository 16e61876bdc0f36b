using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>Reads a calendar as setCalendar and a backup give it. Each instance reads one.</summary>
internal sealed class CalendarJson
{
    /// <summary>The names by bit, with Sunday as bit 0.</summary>
    private static readonly string[] WeekdayNames = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

    private static readonly Wording ExpectedDates = FieldRefusals.Dates(WorkCalendar.FirstYear, WorkCalendar.LastYear);

    private static readonly ObjectReader<CalendarJson> StoredReader = NewReader("calendar.");

    private static readonly ObjectReader<CalendarJson> RequestReader = NewReader("")
        .Add(HolidayFiles.Field, static (ref json, table, field, read) => read._files.Read(ref json, table, field))
        .Flag("dry_run", "Returns the calendar without storing it.", static (read, value) => read.IsDryRun = value);

    private readonly SortedSet<DateOnly> _off = [];
    private readonly SortedSet<DateOnly> _on = [];
    private readonly HolidayFiles _files = new();
    private DateOnly? _through;

    /// <summary>The fields of a stored calendar.</summary>
    public static FieldTable Stored => StoredReader.Fields;

    /// <summary>The fields of setCalendar.</summary>
    public static FieldTable Request => RequestReader.Fields;

    /// <summary>The working days of a calendar that names none.</summary>
    public static IEnumerable<string> DefaultWeekdays => WeekdaysOf(new CalendarJson().Calendar);

    public CalendarMessage Calendar { get; } = new() { Weekdays = WorkCalendar.MondayToFriday };

    /// <summary>The last day that the calendar knows, or null.</summary>
    public DateOnly? Through => StoredCalendar.ThroughOf(Calendar);

    /// <summary>The days off, and then the extra working days.</summary>
    public IEnumerable<(DateOnly Date, bool IsOff)> ListedDays =>
        from day in Calendar.Off.Concat(Calendar.On) select (DateOnly.FromDayNumber(day), Calendar.Off.Contains(day));

    public bool IsDryRun { get; private set; }

    /// <summary>What is valid, but may not be what its author means.</summary>
    public IEnumerable<Wording> Warnings
    {
        get
        {
            var ignored = _off.Concat(_on).Count(date => date > _through);
            return ignored > 0
                ? [.. _files.Warnings, ChangeWarnings.DatesAfterEnd(_through, ignored)]
                : [.. _files.Warnings];
        }
    }

    /// <summary>From Monday to Sunday.</summary>
    public static IEnumerable<string> WeekdaysOf(CalendarMessage calendar) =>
        from day in Enumerable.Range(1, 7) where (calendar.Weekdays >> (day % 7) & 1) != 0 select WeekdayNames[day % 7];

    public static IEnumerable<string> TextsOf(IEnumerable<int> days) => StoredCalendar.DatesOf(days).Select(TextOf);

    public static string TextOf(DateOnly date) => date.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>Reads the current value as a date from 1970 to the end of the given year.</summary>
    public static bool ReadDate(ref StrictJson json, FieldTable table, int field, int lastYear, out DateOnly date)
    {
        date = default;
        if (!json.String(table, field, out var text))
            return false;
        var isValid = DateOnly.TryParseExact(text, "O", CultureInfo.InvariantCulture, DateTimeStyles.None, out date)
            && date.Year >= WorkCalendar.FirstYear && date.Year <= lastYear;
        return isValid || json.Refuse(table, field);
    }

    /// <summary>Reads the body of setCalendar. Returns the error, or null.</summary>
    public ApiError? Read(ReadOnlyMemory<byte> body)
    {
        var json = new StrictJson(body);
        return json.OpenDocument() && Read(ref json, RequestReader) && json.CloseDocument() ? null : json.Error;
    }

    /// <summary>
    /// The calendar that a request stores. Without through, it ends with the year of its last date, so that an alert
    /// asks for the next year's holidays. That changes no run, because no date is listed after that end.
    /// </summary>
    /// <param name="stored">The calendar with this name, or null. If it has no end, an equal request adds none.</param>
    public StoredCalendar ToStored(StoredCalendar? stored)
    {
        // A calendar without weekdays has no run after its last working day, so its alert must come before that day.
        var hasEnd = _through is not null || Calendar.Weekdays == 0;
        if (hasEnd || _off.Count + _on.Count == 0 || Calendar.Equals(stored?.Message))
            return new(Calendar);

        var end = new DateOnly(_off.Concat(_on).Max().Year, 12, 31);
        return new(new CalendarMessage(Calendar) { Through = end.DayNumber });
    }

    /// <summary>Reads the current object of a backup. If this returns false, the reader has the error.</summary>
    public bool ReadStored(ref StrictJson json) => Read(ref json, StoredReader);

    private static ObjectReader<CalendarJson> NewReader(string prefix) => new ObjectReader<CalendarJson>(prefix)
        .Name(
            new("name", TextKind.Name) { IsRequired = true, TakesNumber = true },
            static (read, name) => read.Calendar.Name = name)
        .Add(
            new("weekdays", FieldType.Array, FieldRefusals.Weekdays(string.Join("\", \"", WeekdayNames)))
            {
                Choices = WeekdayNames,
                Doc = "The usual working days. By default Monday to Friday.",
                ValueType = FieldType.Text,
            },
            static (ref json, table, field, read) => read.ReadWeekdays(ref json, table, field))
        .Add(
            new("off", FieldType.Array, ExpectedDates) { Doc = "Days off.", ValueType = FieldType.Text },
            static (ref json, table, field, read) => ReadDates(ref json, table, field, read._off))
        .Add(
            new("on", FieldType.Array, ExpectedDates) { Doc = "Extra working days.", ValueType = FieldType.Text },
            static (ref json, table, field, read) => ReadDates(ref json, table, field, read._on))
        .Add(
            new("through", FieldType.Text, FieldRefusals.Date)
            {
                Doc = "The last date that off and on cover. After it, only weekdays count. In setCalendar and apply, "
                    + "the default is the end of the year of the last date.",
            },
            static (ref json, table, field, read) => read.ReadThrough(ref json, table, field));

    private static bool ReadDates(ref StrictJson json, FieldTable table, int field, SortedSet<DateOnly> dates)
    {
        if (!json.Array(table, field))
            return false;
        while (json.NextElement() && ReadDate(ref json, table, field, WorkCalendar.LastYear, out var date))
            dates.Add(date);
        return json.Error is null;
    }

    private bool Read(ref StrictJson json, ObjectReader<CalendarJson> reader) =>
        reader.ReadObject(ref json, this) && (Complete() is not { } error || json.Fail(error));

    private bool ReadThrough(ref StrictJson json, FieldTable table, int field)
    {
        var isDate = ReadDate(ref json, table, field, DateOnly.MaxValue.Year, out var through);
        _through = through;
        return isDate;
    }

    private bool ReadWeekdays(ref StrictJson json, FieldTable table, int field)
    {
        if (!json.Array(table, field))
            return false;
        Calendar.Weekdays = 0;
        while (json.NextElement() && json.String(table, field, out var name))
        {
            var day = Array.FindIndex(WeekdayNames, known => known.Equals(name, StringComparison.OrdinalIgnoreCase));
            if (day < 0)
                return json.Refuse(table, field);
            Calendar.Weekdays |= 1u << day;
        }

        return json.Error is null;
    }

    /// <summary>Merges the holiday files into the calendar, and checks it. Dates in off and on win.</summary>
    private ApiError? Complete()
    {
        foreach (var (date, isOff) in _files.Days.Where(day => !_off.Contains(day.Key) && !_on.Contains(day.Key)))
            (isOff ? _off : _on).Add(date);

        // The files can move the last known date to the end of their last published year, but never to an earlier one.
        if (_files.Through is { } published && (_through is null || _through <= published))
            _through = published;

        Calendar.Off.AddRange(_off.Select(static date => date.DayNumber));
        Calendar.On.AddRange(_on.Select(static date => date.DayNumber));
        Calendar.Through = _through?.DayNumber ?? 0;
        return StoredCalendar.Refusal(Calendar) is { } refusal ? ApiError.BadRequest(refusal) : null;
    }
}
