using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Cli.Files;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>
/// Decides which events of an ICS calendar are days off, which are working days, and which are neither. The format has
/// no field for that, so each publisher says it in another way.
/// </summary>
/// <remarks>
/// The <see cref="DayMark"/> of an event is what it says outright, such as "off" in its title. Its
/// <see cref="DayKind"/> is what the publisher calls it, such as "Observance". An event without a mark is a day off,
/// unless <see cref="WhyNotFree"/> or <see cref="RefuseMeaning"/> has a reason against that.
/// </remarks>
internal sealed partial class IcsFile
{
    private const int MaxEvents = 20_000;
    private const int MaxNamed = 10;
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

    // By UID: the dates of a repeated event that other events replace.
    private readonly ILookup<string?, DateOnly> _replaced;
    private readonly List<(string Remark, IcsComponent Event)> _remarks = [];
    private readonly SortedSet<int> _yearsOfSingleEvents = [];
    private readonly List<(IcsComponent Event, DaySpan Days)> _daysOff = [];

    // Whether the file marks its days off. Events without a mark are then no days off. For example, Apple's calendar
    // for China also has festivals and solar terms.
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
            if (calendar["METHOD"] is { } method && method.Is("CANCEL"))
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

    /// <summary>
    /// The categories, and the first line of the description. Google has the kind of day there, and Thunderbird has it
    /// before a dash. What follows a known kind is prose, which can mention any other kind.
    /// </summary>
    private static string[] KindsOf(IcsComponent source)
    {
        var line = source["DESCRIPTION"]?.Text.Split('\n')[0] ?? "";
        var labels = Label().Match(line).Value.Split(',', StringSplitOptions.TrimEntries);
        return
        [
            .. source.All("CATEGORIES").SelectMany(static all => all.Text.Split(',', StringSplitOptions.TrimEntries)),
            .. DayKinds.Of(labels) == DayKind.Unknown ? [line] : labels,
        ];
    }

    private static bool IsRegional(IcsComponent source, DayKind kind) =>
        kind is DayKind.Regional or DayKind.CommonRegional || Regional().IsMatch(TitleOf(source))
        || (RegionalUid().IsMatch(source["UID"]?.Value ?? "") && TitleOf(source).EndsWith(')'));

    /// <summary>A common regional holiday is free in most regions, unless its title ends with a bracket.</summary>
    private static bool IsInMostRegions(string title, DayKind kind) => kind != DayKind.Regional
        && (MostRegions().IsMatch(title) || (kind == DayKind.CommonRegional && !title.EndsWith(')')));

    private static DayMark MarkOf(IcsComponent source, DaySpan days) => source[AppleMark]?.Value switch
    {
        "WORK-HOLIDAY" => DayMark.Off,
        "ALTERNATE-WORKDAY" => DayMark.Working,
        _ when KindsOf(source).Any(static kind => DayWords.IsWorkingMark(kind) || DayKinds.Of(kind) == DayKind.Working)
            => DayMark.Working,
        _ => DayWords.MarkOf(MostRegions().Replace(TitleOf(source), "("), days),
    };

    /// <summary>Refuses an event if its title is unreadable or doubtful, or if it does not last whole days.</summary>
    private static FileProblem? RefuseMeaning(IcsComponent source, DayMark mark, bool isWhole)
    {
        var summary = source["SUMMARY"];
        var title = TitleOf(source);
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

    /// <summary>The Chinese word for "off" in brackets.</summary>
    [GeneratedRegex(@"[(\[【]休[)\]】]")]
    private static partial Regex OffInBrackets();

    /// <summary>The beginning of a line, up to a separator: "Observance" in "Observance - Many wear green".</summary>
    [GeneratedRegex(@"^.{1,50}?(?= -( |$)|[:.;] | \(|$)")]
    private static partial Regex Label();

    /// <summary>Thunderbird's UID ends with the regions in the title, or with "all". GOV.UK's begins alike.</summary>
    [GeneratedRegex("^[0-9a-f]{32}-[0-9]{4}-(?!all$)[^@]+$")]
    private static partial Regex RegionalUid();

    /// <summary>Most of the United Kingdom lives in England.</summary>
    [GeneratedRegex(@"\((all except|most regions|eng|england)\b", WrittenDates.AnyCase)]
    private static partial Regex MostRegions();

    /// <summary>In every language, Google's second line says where in its settings observances can be hidden.</summary>
    [GeneratedRegex(@"\A.{1,40}\n.{0,200}Google.{0,200}>")]
    private static partial Regex GoogleObservance();

    [GeneratedRegex(@"\(regional holiday\)|\(regionaler Feiertag\)", WrittenDates.AnyCase)]
    private static partial Regex Regional();

    [GeneratedRegex("(half|part)[- ]day|半[天日]", WrittenDates.AnyCase)]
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
        if (_events.Count(one => Wants(one.Dates)) is > MaxEvents and var count)
        {
            _file.Refuse(0, $"has {count} events; must have at most {MaxEvents}, so cut it with --from and --through");
            return;
        }

        foreach (var (source, dates) in _events)
        {
            if ((Add(source, dates) ?? dates.Error) is { } error && Wants(dates))
                _file.Refuse(error.Line, error.Message);
        }

        // A feed lists Easter year by year, because no rule gives its date, while Christmas repeats for ever. So the
        // years after the last single event have only some of their holidays. Days in January do not cause the warning.
        if (_yearsOfSingleEvents is { Count: > 1, Max: var year }
            && _file.Days.Keys.Any(date => date.Year > year && date.Month > 1 && _file.Wants(new(date))))
            _file.Warn(0, $"has only repeated events after {year}; if holidays are missing, end it with --through");

        var wanted = _events.Where(one => Wants(one.Dates)).Select(static one => one.Source).ToHashSet();
        foreach (var events in from one in _remarks where wanted.Contains(one.Event) group one.Event by one.Remark)
        {
            string[] titles = [.. events.DistinctBy(TitleOf).Select(static one => $"{TitleOf(one)} (line {one.Line})")];
            var named = string.Join(", ", titles.Take(MaxNamed))
                + (titles.Length > MaxNamed ? $" and {titles.Length - MaxNamed} more" : "");
            _file.Warn(0, $"has events that {events.Key}: {named}");
        }

        WarnOfIgnoredProperties();

        // DTEND should be the day after an event. If some events end at their start, the publisher may mean the last
        // day instead. The other events would then be read one day too short.
        if (_events.Any(static one => one.Dates.EndsAtItsStart)
            && _events.FirstOrDefault(static one => one.Source["DTEND"] is not null && !one.Dates.EndsAtItsStart).Source
                is { } other)
            _file.Warn(other.Line, "DTEND is read as the day after the event, but other events end at their DTSTART");
    }

    private void WarnOfIgnoredProperties()
    {
        var knowsAllKinds = _daysOff.Select(static one => KindsOf(one.Event))
            .All(static labels => labels is [""] || DayKinds.Of(labels) != DayKind.Unknown);
        string[] known = knowsAllKinds ? [.. KnownProperties, "CATEGORIES", "DESCRIPTION"] : KnownProperties;
        var ignored = new IgnoredColumns();
        foreach (var (source, days) in _daysOff)
        {
            var unknown = source.Properties.Where(property => !known.Contains(property.Name));
            ignored.Add(days.First, days.Last, unknown.Select(static one => (one.Name, one.Text.Split('\n')[0])));
        }

        _file.WarnOfFile(ignored.Warnings("property", namesColumn: "SUMMARY"));
    }

    /// <summary>
    /// Whether the event may have days within --from and --through. If it repeats or is faulty, its first days do not
    /// tell.
    /// </summary>
    private bool Wants(IcsEvent dates) =>
        _file.Wants(dates.ReadFirst().Days) || dates.Repeats || dates.Error is not null;

    /// <summary>
    /// Adds the days of an event, or notes why it is left out. Returns what is wrong with its meaning, or null. A
    /// mistake in its dates is in <see cref="IcsEvent.Error"/>.
    /// </summary>
    private FileProblem? Add(IcsComponent source, IcsEvent dates)
    {
        // key.Date is the RECURRENCE-ID. Only an event that replaces one date of a repeated event has it.
        var key = KeyOf(source);
        if (source["STATUS"]?.Is("CANCELLED") is true)
            return LeaveOut(source, "they are cancelled");
        if (key.Uid is not null && SequenceOf(source) < _latestSequences[key])
            return LeaveOut(source, "the file has a later version of them");

        var (days, isWhole) = dates.ReadFirst();
        if (dates.Error is not null)
            return null;
        var mark = MarkOf(source, days);
        var kind = DayKinds.Of(KindsOf(source));
        if (mark != DayMark.Working && WhyNotFree(source, mark, kind) is { } reason)
            return LeaveOut(source, reason);

        // An event that marks one working day need not last from midnight to midnight.
        var countsAsWhole = isWhole || (mark == DayMark.Working && days.Count == 1);
        if (RefuseMeaning(source, mark, countsAsWhole) is { } refusal)
            return refusal;

        if (mark == DayMark.None && (kind == DayKind.Sector || IsRegional(source, kind)))
            _remarks.Add(("count as days off, although some regions or employers work", source));
        else if (mark != DayMark.Working && Wants(dates))
            _daysOff.Add((source, days));
        if (!dates.Repeats && key.Date is null)
            _yearsOfSingleEvents.Add(days.First.Year);

        // A rule runs to the end of the year, to show that the file reaches that year.
        DateOnly? end = _file.LastWanted is { } through ? new(through.Year, 12, 31) : null;
        var starts = dates.ReadStarts(days.First, end).Except(key.Date is null ? _replaced[key.Uid] : []);
        foreach (var start in starts.TakeWhile(_ => dates.Error is null))
        {
            var last = DateOnly.FromDayNumber(start.DayNumber + days.Count - 1);
            if (!_file.Add(source["DTSTART"]!.Line, new(start, last), mark))
                break;
        }

        return null;
    }

    private FileProblem? LeaveOut(IcsComponent source, string reason)
    {
        _remarks.Add(($"are left out, because {reason}", source));
        return null;
    }

    private string? WhyNotFree(IcsComponent source, DayMark mark, DayKind kind)
    {
        var title = TitleOf(source);
        var kinds = KindsOf(source);
        var isObservance = kind == DayKind.Observance || DayKinds.Of(title) == DayKind.Observance
            || title.Contains("(observance)", StringComparison.OrdinalIgnoreCase)
            || GoogleObservance().IsMatch(source["DESCRIPTION"]?.Text ?? "");

        // A title that says "off" wins over all reasons below, so that users can correct an event. But "Day off for St
        // Andrew's Day" is only a feed's name for a substitute day.
        if (mark == DayMark.Off && !title.StartsWith("Day off for ", StringComparison.OrdinalIgnoreCase))
            return null;
        if (isObservance)
            return "they are observances";
        if (mark == DayMark.PartOfDay || kinds.Any(HalfDay().IsMatch))
            return "only a part of the day is free";
        if (kind == DayKind.Optional)
            return "they are optional";
        if (IsRegional(source, kind) && !IsInMostRegions(title, kind))
            return "they are free only in some regions (load yours as a list)";
        return _marksDaysOff && mark == DayMark.None ? "the file marks its days off, but not these" : null;
    }
}
