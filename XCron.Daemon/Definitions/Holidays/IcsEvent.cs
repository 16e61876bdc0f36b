using System.Globalization;
using System.Text.RegularExpressions;
using NodaTime;
using NodaTime.TimeZones;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>The dates of one VEVENT. A time counts as it stands on the clock of the event's own zone.</summary>
/// <param name="zone">The zone of the calendar, for times in UTC, or null.</param>
internal sealed partial class IcsEvent(IcsComponent source, DateTimeZone? zone)
{
    private const int FirstYear = 1600;

    private static readonly string[] TimeFormats = ["yyyyMMdd", "yyyyMMdd'T'HHmmss", "yyyyMMdd'T'HHmmss'Z'"];
    private static readonly string[] GivenOnce = ["DTSTART", "DTEND", "DURATION", "RRULE", "SUMMARY"];

    /// <summary>Outlook keeps a whole day in a time zone, and may export it in another one.</summary>
    private readonly bool _isAllDay = source["X-MICROSOFT-CDO-ALLDAYEVENT"]?.Is("TRUE") ?? false;

    /// <summary>The first thing that was wrong. The results mean nothing then.</summary>
    public FileProblem? Error { get; private set; }

    /// <summary>Whether DTEND is a date that repeats DTSTART, which some programs write for one day.</summary>
    public bool EndsAtItsStart => source["DTEND"] is { Value.Length: 8 } end && end.Value == source["DTSTART"]?.Value;

    public bool Repeats => (source["RRULE"] ?? source["RDATE"]) is not null;

    /// <summary>Finds a zone by its name at IANA or in Windows.</summary>
    public static DateTimeZone? ZoneOf(string name) => DateTimeZoneProviders.Tzdb.GetZoneOrNull(
        TzdbDateTimeZoneSource.Default.WindowsToTzdbIds.GetValueOrDefault(name, name));

    /// <summary>The date of another event that this one replaces. It must have a RECURRENCE-ID.</summary>
    public DateOnly ReadReplaced()
    {
        var replaced = source["RECURRENCE-ID"]!;
        if (replaced.Parameter("RANGE") is not null)
            Error ??= new(replaced.Line, "RECURRENCE-ID has RANGE; must change only one date");
        return DateOf(replaced, replaced.Value);
    }

    /// <summary>The days of the first occurrence, and whether it fills them.</summary>
    public (DaySpan Days, bool IsWhole) ReadFirst()
    {
        if (GivenOnce.Select(name => source.All(name).ElementAtOrDefault(1)).OfType<IcsProperty>().FirstOrDefault()
            is { } second)
            Error ??= new(second.Line, $"{second.Name} is given twice in one event");
        if (source["DTSTART"] is not { } begin)
        {
            Error ??= new(source.Line, "the event has no DTSTART");
            return default;
        }

        var start = TimeOf(begin, begin.Value);
        var ending = source["DTEND"] ?? source["DURATION"];
        var end = ending switch
        {
            null => start,
            { Name: "DTEND" } => TimeOf(ending, ending.Value),
            _ => After(start, ending),
        };
        if (end < start)
            Error ??= ending!.Refuse("must not be before DTSTART");

        // The end does not belong to the event, but some programs end a day at 23:59.
        var days = new DaySpan(
            DateOnly.FromDateTime(start), DateOnly.FromDateTime(end > start ? end.AddTicks(-1) : start));
        return (days, start == start.Date && end is { TimeOfDay.Ticks: 0 } or { Hour: 23, Minute: 59 });
    }

    /// <summary>The first day of each occurrence.</summary>
    /// <param name="first">The first day of the first occurrence.</param>
    /// <param name="file">Says which dates are wanted, and counts the work for rules.</param>
    public DateOnly[] ReadStarts(DateOnly first, DaysFile file)
    {
        if (source["EXRULE"] is { } exceptions)
            Error ??= exceptions.Refuse("list these dates in EXDATE");
        var starts = source["RRULE"] is { } rule ? Repeat(rule, first, file) : [first];
        return [.. starts.Concat(DatesOf("RDATE")).Except(DatesOf("EXDATE"))];
    }

    private static DateTime Local(DateTime utc, DateTimeZone zone) =>
        Instant.FromDateTimeUtc(DateTime.SpecifyKind(utc, DateTimeKind.Utc)).InZone(zone).ToDateTimeUnspecified();

    [GeneratedRegex(
        @"^\+?P(?=.)((?<W>[0-9]{1,3})W)?((?<D>[0-9]{1,4})D)?"
        + "(T((?<H>[0-9]{1,5})H)?((?<M>[0-9]{1,6})M)?((?<S>[0-9]{1,8})S)?)?$",
        WrittenDates.AnyCase)]
    private static partial Regex Length();

    private IEnumerable<DateOnly> Repeat(IcsProperty text, DateOnly first, DaysFile file)
    {
        // A rule runs to the end of the year, to show that the file reaches that year.
        DateOnly? through = file.LastWanted is { } wanted ? new(wanted.Year, 12, 31) : null;
        var rule = IcsRule.Parse(text.Value, first);
        if (rule is null)
            Error ??= text.Refuse(IcsRule.Expected);
        else if (rule is { Count: null, Until: null } && through is null)
            Error ??= text.Refuse("it has no end, so give --through with the last date that you need");
        DateOnly? until = rule?.Until is { } written ? ReadUntil(text, written) : null;
        var last = new[] { until, through }.Min();
        var limit = first.AddYears(IcsRule.MaxYears);
        if (last > limit)
            Error ??= text.Refuse($"must end within {IcsRule.MaxYears} years of DTSTART; --through ends it earlier");

        // Some feeds begin all rules on one old date. That does no harm if the rule has its month, and --from cuts it.
        if (rule is { HasFirst: false } && (file.Wants(new(first)) || rule.LacksMonth))
            Error ??= text.Refuse("DTSTART is none of its dates, so correct one of them");
        return Error is null ? rule!.Dates(last ?? limit, file.CountRuleDays) : [];
    }

    /// <summary>
    /// The last date of a rule. UNTIL is in UTC even if DTSTART has a zone, so it is converted: 20260930T160000Z is the
    /// beginning of 1 October in Shanghai.
    /// </summary>
    private DateOnly ReadUntil(IcsProperty rule, string until)
    {
        var begin = source["DTSTART"]!;
        if (!until.EndsWith('Z') || begin.Value.EndsWith('Z'))
            return DateOf(rule, until);
        var utc = Parse(rule, until);
        var startTime = TimeOf(begin, begin.Value).TimeOfDay;

        // The last day counts only if the event begins by UNTIL. If it begins at 09:00 and UNTIL is 08:00 on Friday,
        // subtracting the 9 hours gives Thursday.
        if (begin.Parameter("TZID") is { } name && ZoneOf(name) is { } own)
            return DateOnly.FromDateTime(Local(utc, own) - startTime);

        // A whole day has no zone. Outlook gives the midnight at which the last day begins for its author, and Google
        // the second before the next midnight. Around noon in UTC, it is midnight in both New Zealand and Hawaii.
        var endsDay = utc.Minute % 30 == 29;
        var midnight = endsDay ? utc.AddMinutes(1) : utc;
        if (startTime == TimeSpan.Zero && midnight.Hour is < 10 or > 12)
            return DateOnly.FromDateTime(midnight.AddHours(12)).AddDays(endsDay ? -1 : 0);
        if (zone is null)
            Error ??= rule.Refuse("the time zone of DTSTART is unknown, so write UNTIL as a date");
        return DateOnly.FromDateTime(Local(utc, zone ?? DateTimeZone.Utc) - startTime);
    }

    private IEnumerable<DateOnly> DatesOf(string name) =>
        from list in source.All(name) from value in list.Value.Split(',') select DateOf(list, value.Trim());

    private DateOnly DateOf(IcsProperty property, string value) => DateOnly.FromDateTime(TimeOf(property, value));

    private DateTime TimeOf(IcsProperty property, string value)
    {
        var time = Parse(property, value);

        // Midnight in UTC is not converted: 20301225T000000Z means 25 December in every zone.
        if (value.EndsWith('Z') && zone is not null && time != time.Date)
            time = Local(time, zone);

        // A whole day that was exported in another zone does not begin at midnight, so it is rounded to the nearest
        // one. Around noon it is not: that can be midnight of the next day in New Zealand, or of the same day in
        // Hawaii.
        return _isAllDay && time.Hour is < 10 or > 12 ? time.AddHours(12).Date : time;
    }

    private DateTime Parse(IcsProperty property, string value)
    {
        if (DateTime.TryParseExact(
                value, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var time)
            && time.Year is >= FirstYear and <= WorkCalendar.LastYear)
            return time;
        Error ??= property.Refuse(
            $"must be a date such as 20261001 or a time such as 20261001T000000, up to {WorkCalendar.LastYear}");
        return DateTime.UnixEpoch;
    }

    private DateTime After(DateTime start, IcsProperty duration)
    {
        var parts = Length().Match(duration.Value);
        if (!parts.Success)
            Error ??= duration.Refuse("must be a duration such as P1D");
        return start + new TimeSpan((Part("W") * 7) + Part("D"), Part("H"), Part("M"), Part("S"));

        int Part(string group) =>
            parts.Groups[group].Success ? int.Parse(parts.Groups[group].Value, CultureInfo.InvariantCulture) : 0;
    }
}
