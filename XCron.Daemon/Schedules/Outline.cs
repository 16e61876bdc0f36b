namespace XCron.Daemon.Schedules;

/// <summary>
/// What a description says about a crontab line, whatever the language. It picks the form that a person would use for
/// the times of day: a list, a rhythm, or, if neither fits, the fields one by one.
/// </summary>
internal sealed class Outline
{
    private const int MaxTimesBeforeRhythm = 4;
    private const int MaxTimesToList = 12;
    private const int MaxWindows = 4;

    private readonly CrontabFields _fields;

    public Outline(CrontabFields fields)
    {
        _fields = fields;
        Seconds = Sets.Members(fields.Seconds);
        Minutes = Sets.Members(fields.Minutes);
        Hours = Sets.Members(fields.Hours);
        var count = Seconds.Count * Minutes.Count * Hours.Count;
        Rhythm = count > MaxTimesBeforeRhythm ? FindRhythm() : null;
        if (Rhythm is null && count <= MaxTimesToList)
        {
            Times =
            [
                .. from hour in Hours from minute in Minutes from second in Seconds select Time(hour, minute, second),
            ];
        }
    }

    public List<int> Seconds { get; }

    public List<int> Minutes { get; }

    public List<int> Hours { get; }

    /// <summary>The times of day if they are few and have no rhythm; otherwise null.</summary>
    public List<string>? Times { get; }

    public Rhythm? Rhythm { get; }

    public bool IsEveryHour => _fields.Hours == CrontabFields.AllHours;

    public bool IsEveryMinute => _fields.Minutes == CrontabFields.AllSixty;

    /// <summary>Whether the only second is 0. A field has one bit for each value, so this is bit 0 alone.</summary>
    public bool IsOnTheMinute => _fields.Seconds == 1;

    /// <summary>The whole hours that have times, such as 09:00 to 17:59; null if they are too scattered.</summary>
    public List<(string From, string To)>? HourWindows => Sets.Ranges(Hours) is { Count: <= MaxWindows } ranges
        ? [.. ranges.Select(static range => ($"{range.First:00}:00", $"{range.Last:00}:59"))]
        : null;

    /// <summary>
    /// Which of the day fields limit the days, and how. If a day must match only one field, and one of them has all
    /// days, then every day matches.
    /// </summary>
    public DayRule Days => (_fields.DaysOfMonth, _fields.DaysOfWeek, _fields.DayMatchesBoth) switch
    {
        (CrontabFields.AllDaysOfMonth, CrontabFields.AllDaysOfWeek, _) => DayRule.All,
        (CrontabFields.AllDaysOfMonth, _, false) or (_, CrontabFields.AllDaysOfWeek, false) => DayRule.All,
        (CrontabFields.AllDaysOfMonth, _, _) => DayRule.OfWeek,
        (_, CrontabFields.AllDaysOfWeek, _) => DayRule.OfMonth,
        (_, _, false) => DayRule.Either,
        _ => WeekOfMonth is null ? DayRule.Both : DayRule.OfWeek,
    };

    /// <summary>The days of the week that count in every week of the month.</summary>
    public List<int> Weekdays => WeekOfMonth is null ? Sets.Weekdays(_fields.DaysOfWeek) : [];

    /// <summary>The weekdays that count once a month: the first to fifth, or the last as 0.</summary>
    public List<(int Nth, int Weekday)> MonthlyWeekdays =>
    [
        // Each week has seven bits, from Sunday. For example, bit 8 is the second Monday.
        .. Sets.Members(WeekOfMonth is { } week ? (ulong)_fields.DaysOfWeek << 7 * week : _fields.Signs.Nth)
            .Select(static bit => (bit / 7 + 1, bit % 7)),
        .. Sets.Members(_fields.Signs.Last).Select(static day => (0, day)),
    ];

    /// <summary>
    /// The week of the month that the days of the month select, from 0; otherwise null. For example, if a day must
    /// match both "1-7" and Monday, it is the first Monday, and the week is 0.
    /// </summary>
    private int? WeekOfMonth
    {
        get
        {
            if (!_fields.DayMatchesBoth || !_fields.Signs.AreNone || Sets.Members(_fields.DaysOfWeek).Count > 2)
                return null;
            if (Sets.Ranges(Sets.Members(_fields.DaysOfMonth)) is not [var (first, last)])
                return null;
            var isWholeWeek = first % 7 == 1 && last == first + 6;
            return isWholeWeek ? first / 7 : null;
        }
    }

    /// <summary>Returns whether words such as "every working day" say all that the rule does.</summary>
    public bool IsSaidByDays(WorkRule rule) => Days == DayRule.All && rule.DayOff == DayOff.Skip;

    public static bool AreSaidByDays(IEnumerable<CrontabFields> lines, WorkRule rule) =>
        lines.All(fields => new Outline(fields).IsSaidByDays(rule));

    /// <summary>
    /// Returns the rhythm of the finest field that has several values, or null if there is none. For example, "*/15
    /// 9-17 * * *" is every 15 minutes from 09:00 to 17:45.
    /// </summary>
    private Rhythm? FindRhythm()
    {
        List<(int First, int Last)> eachHour = [.. Hours.Select(static hour => (hour, hour))];
        if (Seconds.Count > 1)
        {
            var step = Sets.StepAround(Seconds, 60);
            if (IsEveryMinute)
                return Over(Sets.Ranges(Hours), step, TimeUnit.Second);
            return Sets.Ranges(Minutes).Count == 1 ? Over(eachHour, step, TimeUnit.Second) : null;
        }

        if (Minutes.Count > 1)
        {
            // The minutes 0, 20, 40 keep their step from one hour to the next. 0, 25, 50 keep it only within an hour.
            if (Sets.StepAround(Minutes, 60) is > 0 and var step)
                return Over(Sets.Ranges(Hours), step, TimeUnit.Minute);
            return Minutes.Count > 2 ? Over(eachHour, Sets.StepOf(Minutes), TimeUnit.Minute) : null;
        }

        if (IsEveryHour)
            return null;
        if (Sets.StepAround(Hours, 24) is > 0 and var hours)
            return new Rhythm(hours, TimeUnit.Hour, [], Time(Hours[0], Minutes[0], Seconds[0]));
        if (Sets.StepOf(Hours) > 0)
            return Over([(Hours[0], Hours[^1])], Sets.StepOf(Hours), TimeUnit.Hour);
        var ranges = Sets.Ranges(Hours);
        return ranges.TrueForAll(static range => range.Last > range.First) ? Over(ranges, 1, TimeUnit.Hour) : null;
    }

    /// <summary>
    /// Returns a rhythm within these ranges of hours. Null if the step is 0, which means uneven values, or if other
    /// words are clearer.
    /// </summary>
    private Rhythm? Over(List<(int First, int Last)> hours, int step, TimeUnit unit)
    {
        if (step == 0 || hours.Count > MaxWindows)
            return null;
        if (hours is not [(0, 23)])
        {
            var windows = hours.Select(range =>
                (Time(range.First, Minutes[0], Seconds[0]), Time(range.Last, Minutes[^1], Seconds[^1])));
            return new Rhythm(step, unit, [.. windows], Start: null);
        }

        if (Minutes[0] == 0 && Seconds[0] == 0)
            return new Rhythm(step, unit, [], Start: null);

        // "At 5 and 35 minutes past every hour" and "Every 5 minutes at second 30" are clearer than a start.
        var values = unit == TimeUnit.Second ? Seconds : Minutes;
        return values[0] != 0 && values.Count > MaxTimesBeforeRhythm
            ? new Rhythm(step, unit, [], Time(0, Minutes[0], Seconds[0]))
            : null;
    }

    private string Time(int hour, int minute, int second) =>
        IsOnTheMinute ? $"{hour:00}:{minute:00}" : $"{hour:00}:{minute:00}:{second:00}";
}

/// <summary>Times of day with equal distances.</summary>
/// <param name="Windows">The first and last time of each part of the day; empty if it goes on around the clock.</param>
/// <param name="Start">Around the clock: the first time of the day, unless that goes without saying.</param>
internal sealed record Rhythm(int Step, TimeUnit Unit, List<(string From, string To)> Windows, string? Start);

internal enum TimeUnit
{
    Second,
    Minute,
    Hour,
}

internal enum DayRule
{
    All,
    OfMonth,
    OfWeek,

    /// <summary>A day must match the day of the month or the day of the week.</summary>
    Either,

    /// <summary>A day must match both fields.</summary>
    Both,
}
