using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>Reads the events of one ICS calendar as rows, and their properties as columns.</summary>
internal sealed partial class IcsFile
{
    private const string AppleMark = "X-APPLE-SPECIAL-DAY";

    /// <summary>The properties that xcron reads, and those that only say where an event comes from.</summary>
    private static readonly string[] KnownProperties =
    [
        "DTSTART", "DTEND", "DURATION", "RRULE", "RDATE", "EXDATE", "RECURRENCE-ID", "UID", "SEQUENCE", "DTSTAMP",
        "CREATED", "LAST-MODIFIED", "URL", AppleMark,
    ];

    private readonly DaysFile _file;
    private readonly (IcsComponent Source, IcsEvent Dates)[] _events;

    // An event can be in the file in several versions. The one with the highest SEQUENCE counts.
    private readonly Dictionary<(string? Uid, string? Date), int> _latestSequences;

    // The dates of repeated events that other events replace.
    private readonly HashSet<(string? Uid, DateOnly Date)> _replaced;

    // Whether the file marks its days off. Events without a mark are then no days off. For example, Apple's calendar
    // for China also has festivals and solar terms.
    private readonly bool _marksDaysOff;

    private IcsFile(IcsComponent calendar, DaysFile file)
    {
        _file = file;
        var zone = calendar["X-WR-TIMEZONE"] is { } name ? IcsEvent.ZoneOf(name.Value) : null;
        _events = [.. EventsOf(calendar).Select(one => (one, new IcsEvent(one, zone)))];
        _latestSequences = _events.GroupBy(static one => KeyOf(one.Source), static one => SequenceOf(one.Source))
            .ToDictionary(static versions => versions.Key, Enumerable.Max);
        _replaced = [.. _events.Where(static one => KeyOf(one.Source) is (not null, not null))
            .Select(static one => (KeyOf(one.Source).Uid, one.Dates.ReadReplaced()))];
        _marksDaysOff = _events.Any(static one =>
            one.Source[AppleMark] is not null || OffInBrackets().IsMatch(TitleOf(one.Source)));
    }

    public static void Read(string text, DaysFile file)
    {
        if (IcsComponent.Read(text, out var root) is { } mistake)
        {
            file.Refuse(mistake.Line, mistake.Message);
            return;
        }

        var names = root.Children.SelectMany(EventsOf).SelectMany(static one => one.Properties)
            .Select(static property => property.Name).Prepend("SUMMARY").Except(KnownProperties);
        file.Columns = [.. names.Select(static (name, index) => new DayColumn(index, name, RoleOf(name)))];
        if (file.Columns.Length > DayColumn.MaxCount)
        {
            file.Refuse(0, $"has too many different properties; must have at most {DayColumn.MaxCount}");
            return;
        }

        foreach (var calendar in root.Children)
        {
            if (calendar["METHOD"] is { } method && method.Is("CANCEL"))
                file.Refuse(method.Line, "METHOD is CANCEL; must be a calendar that publishes days");
            else
                new IcsFile(calendar, file).AddEvents();
        }
    }

    private static IEnumerable<IcsComponent> EventsOf(IcsComponent calendar) =>
        calendar.Children.Where(static child => child.Name == "VEVENT");

    private static ColumnRole RoleOf(string property) => property switch
    {
        "SUMMARY" => ColumnRole.Title,
        "CATEGORIES" => ColumnRole.Kind,
        "DESCRIPTION" => ColumnRole.Words,
        _ => ColumnRole.Detail,
    };

    private static string TitleOf(IcsComponent source) => source["SUMMARY"]?.Text.Replace('\n', ' ') ?? "";

    private static (string? Uid, string? Date) KeyOf(IcsComponent source) =>
        (source["UID"]?.Value, source["RECURRENCE-ID"]?.Value);

    private static int SequenceOf(IcsComponent source) =>
        int.TryParse(source["SEQUENCE"]?.Value, CultureInfo.InvariantCulture, out var sequence) ? sequence : 0;

    /// <summary>Google has the kind in the first line of the description, and Thunderbird before a dash.</summary>
    private static string CellOf(IcsComponent source, string name) => name switch
    {
        "SUMMARY" => TitleOf(source),
        "DESCRIPTION" => Label().Match(source[name]?.Text ?? "").Value,
        _ => string.Join(',', source.All(name).Select(static property => property.Text.Split('\n')[0])),
    };

    /// <summary>The Chinese mark for rest, in brackets.</summary>
    [GeneratedRegex(@"[(\[【]休[)\]】]")]
    private static partial Regex OffInBrackets();

    /// <summary>The beginning of a text, up to a separator: "Observance" in "Observance - Many wear green".</summary>
    [GeneratedRegex(@"\A.{0,100}?(?= -( |$)|[:.;] |\n|$)|\A.{100}")]
    private static partial Regex Label();

    private void AddEvents()
    {
        foreach (var (source, dates) in _events)
        {
            var key = KeyOf(source);
            var isOutdated = key.Uid is not null && SequenceOf(source) < _latestSequences[key];
            if (!isOutdated && source["STATUS"]?.Is("CANCELLED") is not true)
                Add(source, dates);
            else if (_file.Wants(dates.ReadFirst().Days))
                _file.Warn(source.Line, "the event is left out, because it is cancelled or has a later version");
            if (dates.Error is { } error)
                _file.Refuse(error.Line, error.Message);
        }

        // A feed lists Easter year by year, because no rule gives its date, while Christmas repeats for ever. So the
        // years after the last single event have only some of their holidays. Days in January do not cause the warning.
        SortedSet<int> years = [.. from one in _events
            where !one.Dates.Repeats && KeyOf(one.Source).Date is null select one.Dates.ReadFirst().Days.First.Year];
        if (years.Count > 1 && _file.Rows.Exists(row =>
                row.Days.First.Year > years.Max && row.Days.First.Month > 1 && _file.Wants(row.Days)))
            _file.Warn(0, $"has only repeated events after {years.Max}; if holidays are missing, give --through");

        // DTEND should be the day after an event. If some events end at their start, the publisher may mean the last
        // day instead. The other events would then be read one day too short.
        if (_events.Any(static one => one.Dates.EndsAtItsStart)
            && _events.FirstOrDefault(static one => one.Source["DTEND"] is not null && !one.Dates.EndsAtItsStart).Source
                is { } other)
            _file.Warn(other.Line, "DTEND is read as the day after the event, but other events end at their DTSTART");
    }

    private void Add(IcsComponent source, IcsEvent dates)
    {
        var (days, isWhole) = dates.ReadFirst();
        if (dates.Error is not null)
            return;
        var begin = source["DTSTART"]!;
        var mark = MarkOf(source, days);
        var isWanted = dates.Repeats || _file.Wants(days);
        if (isWanted && source["SUMMARY"] is { } summary && summary.Parameter("ENCODING") is not null)
            _file.Refuse(summary.Line, "SUMMARY has an ENCODING; must be plain text");
        if (isWanted && !isWhole && days.Count > 1 && mark != DayMeaning.Skip)
        {
            var refusal = begin.Refuse("the event must last whole days. Times in UTC need X-WR-TIMEZONE in the file");
            _file.Refuse(refusal.Line, refusal.Message);
        }

        // Feeds put working days among their observances. Such a day has only its title, so no kind decides it.
        string[] cells = mark == DayMeaning.On
            ? [TitleOf(source)]
            : Array.ConvertAll(_file.Columns, column => CellOf(source, column.Name));
        if (!isWhole && mark is null or DayMeaning.Off)
        {
            mark = DayMeaning.Undecided;
            cells[0] = $"{cells[0]} (part of the day)".Trim();
        }

        // Only an event that replaces one date of a repeated event has a RECURRENCE-ID.
        var (uid, replacedDate) = KeyOf(source);
        foreach (var start in dates.ReadStarts(days.First, _file))
        {
            var occurrence = new DaySpan(start, start.AddDays(days.Count - 1));
            if (replacedDate is null && _replaced.Contains((uid, start)))
                continue;
            if (dates.Error is not null || !_file.Add(new(begin.Line, occurrence, mark, cells)))
                break;
        }
    }

    private DayMeaning? MarkOf(IcsComponent source, DaySpan days)
    {
        string[] labels = [.. CellOf(source, "CATEGORIES").Split(','), CellOf(source, "DESCRIPTION")];
        return source[AppleMark]?.Value switch
        {
            "WORK-HOLIDAY" => DayMeaning.Off,
            "ALTERNATE-WORKDAY" => DayMeaning.On,
            _ when labels.Any(static label => DayMarks.Only(label) == DayMeaning.On) => DayMeaning.On,
            _ when DayMarks.Of([TitleOf(source)], days) is { } mark => mark,

            // Chinese feeds label solar terms and memorial days, which are not free.
            _ when _marksDaysOff || labels.Any(static label => label is "节气" or "纪念日") => DayMeaning.Skip,
            _ => labels.Any(static label => DayMarks.Only(label) == DayMeaning.Off) ? DayMeaning.Off : null,
        };
    }
}
