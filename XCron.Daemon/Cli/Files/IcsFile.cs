using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli.Files;

/// <summary>
/// Decides which events of an ICS calendar are days off, which are working days, and which are neither. The format has
/// no field for that, so each publisher says it in another way.
/// </summary>
internal sealed partial class IcsFile
{
    private const int MaxEvents = 20_000;
    private const int MaxNamed = 10;
    private const string AppleMark = "X-APPLE-SPECIAL-DAY";

    private readonly DaysFile _file;
    private readonly (IcsComponent Source, IcsEvent Dates)[] _events;
    private readonly Dictionary<(string? Uid, string? Date), int> _latestSequences;

    // By UID: the dates of a repeated event that other events replace.
    private readonly ILookup<string?, DateOnly> _replaced;
    private readonly List<(string Reason, IcsComponent Event)> _leftOut = [];

    // Apple's calendar for China also has festivals and solar terms, and marks the days that are free.
    private readonly bool _marksDaysOff;

    private IcsFile(IcsComponent calendar, DaysFile file)
    {
        _file = file;
        var zone = calendar["X-WR-TIMEZONE"] is { } name ? IcsEvent.ZoneOf(name.Value) : null;
        _events = [.. from one in calendar.Children where one.Name == "VEVENT" select (one, new IcsEvent(one, zone))];
        _latestSequences = _events.GroupBy(static one => KeyOf(one.Source), static one => SequenceOf(one.Source))
            .ToDictionary(static versions => versions.Key, Enumerable.Max);
        _replaced = _events.Where(static one => KeyOf(one.Source) is (not null, not null))
            .ToLookup(static one => KeyOf(one.Source).Uid, static one => one.Dates.ReadReplaced());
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

        foreach (var calendar in root.Children)
        {
            if (calendar.Children.Count > MaxEvents)
                file.Refuse(calendar.Line, $"has {calendar.Children.Count} events; must have at most {MaxEvents}");
            else if (calendar["METHOD"] is { } method && method.Is("CANCEL"))
                file.Refuse(method.Line, "METHOD is CANCEL; must be a calendar that publishes days");
            else
                new IcsFile(calendar, file).AddEvents();
        }
    }

    private static string TitleOf(IcsComponent source) => source["SUMMARY"]?.Text ?? "";

    private static (string? Uid, string? Date) KeyOf(IcsComponent source) =>
        (source["UID"]?.Value, source["RECURRENCE-ID"]?.Value);

    private static int SequenceOf(IcsComponent source) =>
        int.TryParse(source["SEQUENCE"]?.Value, CultureInfo.InvariantCulture, out var sequence) ? sequence : 0;

    /// <summary>The categories, and the first line of the description, where Google has the kind of day.</summary>
    private static string[] KindsOf(IcsComponent source) =>
    [
        .. source.All("CATEGORIES").SelectMany(static list => list.Text.Split(',', StringSplitOptions.TrimEntries)),
        source["DESCRIPTION"]?.Text.Split('\n')[0] ?? "",
    ];

    private static DayMark MarkOf(IcsComponent source, DaySpan days) => source[AppleMark]?.Value switch
    {
        "WORK-HOLIDAY" => DayMark.Off,
        "ALTERNATE-WORKDAY" => DayMark.Working,
        _ when KindsOf(source).Any(DayWords.IsWorkingMark) => DayMark.Working,
        _ => DayWords.MarkOf(TitleOf(source), days),
    };

    private static FileProblem? RefuseMeaning(IcsComponent source, DayMark mark, bool isWhole)
    {
        var (summary, title) = (source["SUMMARY"], TitleOf(source));
        if (summary?.Parameter("ENCODING") is not null)
            return new(summary.Line, "SUMMARY has an ENCODING; must be plain text");
        if (mark == DayMark.Unclear)
            return summary!.Refuse("it can mean a day off or a working day, so write on or off before it");
        if (mark == DayMark.None && SeldomFree().IsMatch(title) && !KindsOf(source).Any(PublicHoliday().IsMatch))
        {
            return summary!.Refuse(
                "that is seldom a day off, and the file does not say which events are. Remove all events that are "
                + "none, or write off before this title");
        }

        return isWhole ? null : source["DTSTART"]!.Refuse(
            "the event must last whole days, from midnight to midnight. Times in UTC need X-WR-TIMEZONE in the file");
    }

    [GeneratedRegex(@"[(\[【]休[)\]】]")]
    private static partial Regex OffInBrackets();

    [GeneratedRegex(@"^(.* )?observances?$|^(season|节气|纪念日)$|\(observance\)", WrittenDates.AnyCase)]
    private static partial Regex Observance();

    /// <summary>In every language, Google's second line says where in its settings observances can be hidden.</summary>
    [GeneratedRegex(@"\A.{1,40}\n.{0,200}Google.{0,200}>")]
    private static partial Regex GoogleObservance();

    [GeneratedRegex(@"\(regional holiday\)|\(regionaler Feiertag\)", WrittenDates.AnyCase)]
    private static partial Regex Regional();

    [GeneratedRegex("half[- ]day|半[天日]", WrittenDates.AnyCase)]
    private static partial Regex HalfDay();

    [GeneratedRegex(
        "valentine|halloween|groundhog|april fool|daylight saving|(mother|father)'?s'? day"
        + "|情人节|母亲节|父亲节|万圣节|愚人节|^(立[春夏秋冬]|[小大][寒暑雪]|雨水|惊蛰|谷雨|小满|芒种|处暑|白露|寒露|霜降)$",
        WrittenDates.AnyCase)]
    private static partial Regex SeldomFree();

    [GeneratedRegex("(public|bank|national|federal) holiday", WrittenDates.AnyCase)]
    private static partial Regex PublicHoliday();

    private void AddEvents()
    {
        foreach (var (source, dates) in _events)
        {
            if ((Add(source, dates) ?? dates.Error) is { } error)
                _file.Refuse(error.Line, error.Message);
        }

        foreach (var events in _leftOut.GroupBy(static one => one.Reason, static one => one.Event))
        {
            string[] titles = [.. events.DistinctBy(TitleOf).Select(static one => $"{TitleOf(one)} (line {one.Line})")];
            var named = string.Join(", ", titles.Take(MaxNamed))
                + (titles.Length > MaxNamed ? $" and {titles.Length - MaxNamed} more" : "");
            _file.Warn(0, $"has events that are left out, because {events.Key}: {named}");
        }

        if (_events.Any(static one => one.Dates.EndsAtItsStart)
            && _events.FirstOrDefault(static one => one.Source["DTEND"] is not null && !one.Dates.EndsAtItsStart).Source
                is { } other)
            _file.Warn(other.Line, "DTEND is read as the day after the event, but other events end at their DTSTART");
    }

    /// <summary>Returns what is wrong with the meaning of the event, or null.</summary>
    private FileProblem? Add(IcsComponent source, IcsEvent dates)
    {
        var key = KeyOf(source);
        if (source["STATUS"]?.Is("CANCELLED") is true)
            return LeaveOut(source, "they are cancelled");
        if (key.Uid is not null && SequenceOf(source) < _latestSequences[key])
            return LeaveOut(source, "the file has a later version of them");

        var (days, isWhole) = dates.ReadFirst();
        if (dates.Error is not null)
            return null;
        var mark = MarkOf(source, days);
        if (mark != DayMark.Working && WhyNotFree(source, mark) is { } reason)
            return LeaveOut(source, reason);
        if (RefuseMeaning(source, mark, isWhole || (mark == DayMark.Working && days.Count == 1)) is { } refusal)
            return refusal;

        var starts = dates.ReadStarts(days.First, _file.LastWanted).Except(key.Date is null ? _replaced[key.Uid] : []);
        foreach (var start in starts.TakeWhile(_ => dates.Error is null))
        {
            var last = DateOnly.FromDayNumber(start.DayNumber + days.Count - 1);
            if (!_file.Add(source["DTSTART"]!.Line, new(start, last), isOff: mark != DayMark.Working))
                break;
        }

        return null;
    }

    private FileProblem? LeaveOut(IcsComponent source, string reason)
    {
        _leftOut.Add((reason, source));
        return null;
    }

    private string? WhyNotFree(IcsComponent source, DayMark mark)
    {
        var (title, kinds) = (TitleOf(source), KindsOf(source));
        var isObservance = kinds.Append(title).Any(Observance().IsMatch)
            || GoogleObservance().IsMatch(source["DESCRIPTION"]?.Text ?? "");
        return mark == DayMark.Off ? null
            : isObservance ? "they are observances"
            : mark == DayMark.PartOfDay || kinds.Any(HalfDay().IsMatch) ? "only a part of the day is free"
            : Regional().IsMatch(title) ? "they are free only in some regions"
            : _marksDaysOff && mark == DayMark.None ? "the file marks its days off, but not these"
            : null;
    }
}
