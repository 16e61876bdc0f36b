using System.Numerics;
using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The local times that match any of a few crontab lines, as <see cref="CrontabCalendar"/> has them for one. A set of
/// lines is a number with line n as bit n. Thread-safe.
/// </summary>
internal sealed class CrontabUnion
{
    public const int MaxLines = 8;

    private const long None = CrontabCalendar.None;
    private const int SecondsPerDay = 86_400;

    private static readonly int EpochDay = new DateOnly(1970, 1, 1).DayNumber;

    private readonly WorkRule? _rule;
    private readonly CrontabCalendar[] _calendars;

    // For each set of lines, how many times of day it has, or 0 until that is needed. Threads write the same values.
    private readonly int[] _timesPerDay;

    /// <param name="lines">At most <see cref="MaxLines"/>.</param>
    /// <param name="rule">Skips or moves days by the task's calendar. Null if the task follows none.</param>
    public CrontabUnion(IReadOnlyList<CrontabFields> lines, WorkRule? rule = null)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(lines.Count, MaxLines);
        Lines = lines;
        _rule = rule;
        _calendars = new CrontabCalendar[lines.Count];
        _timesPerDay = lines.Count == 1 ? [] : new int[1 << lines.Count];
        for (var line = 0; line < lines.Count; line++)
        {
            _calendars[line] = new CrontabCalendar(lines[line], rule);
            OnClock |= lines[line].FollowsClock ? 1 << line : 0;
        }
    }

    public IReadOnlyList<CrontabFields> Lines { get; }

    public ReadOnlySpan<CrontabCalendar> Calendars => _calendars;

    /// <summary>The set of all lines.</summary>
    public int All => (1 << _calendars.Length) - 1;

    /// <summary>The lines with <see cref="CrontabFields.FollowsClock"/>.</summary>
    public int OnClock { get; }

    /// <summary>The earlier of two times. If one is None, the lowest long, Math.Max gives the other.</summary>
    public static long Earlier(long one, long other) =>
        one == None || other == None ? Math.Max(one, other) : Math.Min(one, other);

    /// <inheritdoc cref="CrontabCalendar.AtOrAfter"/>
    public long AtOrAfter(long wallSeconds) =>
        _calendars.Select(calendar => calendar.AtOrAfter(wallSeconds)).Aggregate(Earlier);

    /// <inheritdoc cref="CrontabCalendar.AtOrBefore"/>
    public long AtOrBefore(long wallSeconds) => _calendars.Max(calendar => calendar.AtOrBefore(wallSeconds));

    /// <inheritdoc cref="CrontabCalendar.DueDaysOf"/>
    public ulong DueDaysOf(int year, int month)
    {
        var days = 0UL;
        foreach (var calendar in _calendars)
            days |= calendar.DueDaysOf(year, month);
        return days;
    }

    /// <summary>Like <see cref="CrontabCalendar.Count"/>, for a set of lines. A shared time counts once.</summary>
    public long Count(int lines, long from, long end)
    {
        if (lines == 0 || end <= from)
            return 0;
        if (BitOperations.IsPow2(lines))
            return _calendars[BitOperations.Log2((uint)lines)].Count(from, end);

        // Adds up whole days, but the last day only until end. What the first day has before from is taken off.
        var firstDay = (int)Math.DivRem(from, SecondsPerDay, out var firstSecond);
        var lastDay = (int)Math.DivRem(end, SecondsPerDay, out var endSecond);
        Span<ulong> days = stackalloc ulong[MaxLines];
        var count = 0L;
        for (var day = firstDay; day <= lastDay;)
        {
            var (year, month, dayOfMonth) = DateOnly.FromDayNumber(day + EpochDay);
            for (var line = 0; line < _calendars.Length; line++)
                days[line] = Has(lines, line) ? _calendars[line].DaysOf(year, month) : 0;
            for (var length = DateTime.DaysInMonth(year, month); dayOfMonth <= length && day <= lastDay; day++)
            {
                var matching = LinesOn(days, dayOfMonth++);
                count += day == lastDay ? TimesBefore(matching, (int)endSecond) : TimesPerDay(matching);
                count -= day == firstDay ? TimesBefore(matching, (int)firstSecond) : 0;
            }
        }

        return count;
    }

    public string Describe(Language language) =>
        language == Language.Chinese ? ChineseWords.Describe(Lines, _rule) : EnglishWords.Describe(Lines, _rule);

    private static bool Has(long set, int value) => (set >> value & 1) != 0;

    /// <summary>The set of lines that match a day. For each line, days has day n of the month as bit n.</summary>
    private static int LinesOn(ReadOnlySpan<ulong> days, int dayOfMonth)
    {
        var lines = 0;
        for (var line = 0; line < days.Length; line++)
            lines |= (int)(days[line] >> dayOfMonth & 1) << line;
        return lines;
    }

    private int TimesPerDay(int lines)
    {
        if (_timesPerDay[lines] == 0)
            _timesPerDay[lines] = TimesBefore(lines, SecondsPerDay);
        return _timesPerDay[lines];
    }

    /// <summary>Returns how many times of day before the given second any of the lines has.</summary>
    private int TimesBefore(int lines, int secondOfDay)
    {
        var count = 0;
        var linesOfPreviousHour = 0;
        var perHour = 0;
        for (var hour = 0; lines != 0 && hour * 3600 < secondOfDay; hour++)
        {
            var linesOfHour = 0;
            for (var line = 0; line < _calendars.Length; line++)
                linesOfHour |= Has(_calendars[line].Fields.Hours, hour) ? lines & (1 << line) : 0;

            // An hour with the same lines as the hour before has the same count, unless only a part of it counts.
            var seconds = Math.Min(3600, secondOfDay - hour * 3600);
            if (linesOfHour != linesOfPreviousHour || seconds < 3600)
            {
                linesOfPreviousHour = linesOfHour;
                perHour = TimesInHourBefore(linesOfHour, seconds);
            }

            count += perHour;
        }

        return count;
    }

    private int TimesInHourBefore(int lines, int secondOfHour)
    {
        var count = 0;
        for (var minute = 0; lines != 0 && minute * 60 < secondOfHour; minute++)
        {
            var seconds = 0UL;
            for (var line = 0; line < _calendars.Length; line++)
            {
                var fields = _calendars[line].Fields;
                if (Has(lines, line) && Has((long)fields.Minutes, minute))
                    seconds |= fields.Seconds;
            }

            count += BitOperations.PopCount(seconds & ((1UL << Math.Min(60, secondOfHour - minute * 60)) - 1));
        }

        return count;
    }
}
