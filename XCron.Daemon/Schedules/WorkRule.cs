using System.Numerics;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>How a task follows a calendar. Immutable and thread-safe.</summary>
/// <param name="dayOff">What happens to a due time on a day off.</param>
/// <param name="positions">Runs only on these working days of each month, where 1 is the first and -1 the last. Empty
/// for all.</param>
internal sealed class WorkRule(WorkCalendar calendar, DayOff dayOff, IReadOnlyList<int> positions)
{
    public const int MaxPosition = 31;

    /// <summary>Returns the days of a month, with day n as bit n.</summary>
    public delegate ulong DaysOfMonth(int year, int month);

    public WorkCalendar Calendar => calendar;

    public DayOff DayOff => dayOff;

    /// <summary>Sorted, with the positive positions first: 1, 2, -2, -1.</summary>
    public IReadOnlyList<int> Positions { get; } =
        [.. positions.Distinct().OrderBy(static position => (position < 0, position))];

    /// <summary>Returns why the rule cannot be used with a schedule, or null.</summary>
    public Wording? Check(ISchedule schedule)
    {
        if (Positions.Where(static one => one is 0 or > MaxPosition or < -MaxPosition).ToList() is [var wrong, ..])
            return ScheduleRefusals.WrongWorkingDay(wrong, MaxPosition);
        if (Positions.Count > 0 && dayOff != DayOff.Skip)
            return ScheduleRefusals.DayOffWithWorkingDays;
        return schedule switch
        {
            CrontabSchedule { Lines: var lines } when Positions.Count > 0 && !Outline.AreSaidByDays(lines, this) =>
                ScheduleRefusals.DaysLimitedTwice,

            // If runs move, all lines must have the same days. Otherwise Saturday's 18:00 and Sunday's 06:00 could both
            // move to Monday, and swap their order. A task remembers only the mark of its last run, so a change of the
            // calendar could then lose one of them.
            CrontabSchedule { Lines: var lines } when dayOff != DayOff.Skip && !lines.All(lines[0].HasDatesOf) =>
                ScheduleRefusals.PartsWithOtherDays,
            CrontabSchedule => null,
            IntervalSchedule when Positions.Count == 0 && dayOff == DayOff.Skip => null,
            IntervalSchedule => ScheduleRefusals.IntervalOnlySkips,
            _ => ScheduleRefusals.CalendarWithoutTimes,
        };
    }

    /// <summary>Returns the schedule on working days. <see cref="Check"/> must have accepted it.</summary>
    public IWorkSchedule Apply(ScheduleParse.Parsed parsed) => parsed.Schedule is CrontabSchedule crontab
        ? new WorkCrontabSchedule(crontab.Lines, parsed.Zone, this)
        : new WorkIntervalSchedule((IntervalSchedule)parsed.Schedule, parsed.Zone, calendar);

    /// <summary>Returns the day on which the due times of a day run; null if they do not run.</summary>
    public DateOnly? RunDayOf(DateOnly due) => dayOff switch
    {
        DayOff.Next => calendar.Nearest(due, 1),
        DayOff.Previous => calendar.Nearest(due, -1),
        _ => Has(Chosen(calendar.DaysOf(due.Year, due.Month)), due.Day) ? due : null,
    };

    /// <summary>Returns the days of a month that have runs, given the days on which the expression is due.</summary>
    public ulong RunDays(int year, int month, DaysOfMonth due)
    {
        var working = calendar.DaysOf(year, month);
        if (dayOff == DayOff.Skip)
            return due(year, month) & Chosen(working);

        var days = 0UL;
        for (; working != 0; working &= working - 1)
        {
            var day = BitOperations.TrailingZeroCount(working);
            if (LastDueDayOf(new DateOnly(year, month, day), due) is not null)
                days |= 1UL << day;
        }

        return days;
    }

    /// <summary>
    /// Returns the last due day whose runs take place on the given working day; null if there is none. For example,
    /// Monday is due but off, and runs move to the next day. Tuesday then gives Monday, unless Tuesday is due too.
    /// </summary>
    public DateOnly? LastDueDayOf(DateOnly working, DaysOfMonth due)
    {
        // The runs of the adjacent days off move to this day. If the days off never end, their runs do not move.
        var first = dayOff == DayOff.Next ? calendar.Nearest(working.AddDays(-1), -1)?.AddDays(1) : null;
        var last = dayOff == DayOff.Previous ? calendar.Nearest(working.AddDays(1), 1)?.AddDays(-1) : null;
        for (var date = last ?? working; date >= (first ?? working); date = date.AddDays(-1))
        {
            if (Has(due(date.Year, date.Month), date.Day))
                return date;
        }

        return null;
    }

    /// <summary>Returns how many of the positions are on or before a day of its month.</summary>
    public int PositionsUpTo(DateOnly date)
    {
        var working = calendar.DaysOf(date.Year, date.Month);
        return Positions.Count(position => DayAt(position, working) <= date.Day);
    }

    /// <summary>Returns those working days of a month that the positions select, or all if there are none.</summary>
    private ulong Chosen(ulong working)
    {
        var days = Positions.Count == 0 ? working : 0;
        foreach (var position in Positions)
            days |= 1UL << DayAt(position, working);
        return days & working;
    }

    /// <summary>
    /// Returns the day of the month at a position among its working days. It is 0 for a position before the first
    /// working day, and 32 for one after the last.
    /// </summary>
    private static int DayAt(int position, ulong working)
    {
        var earlier = position > 0 ? position - 1 : BitOperations.PopCount(working) + position;

        // Each pass removes the first of the remaining days.
        for (var i = 0; i < earlier; i++)
            working &= working - 1;
        return earlier < 0 ? 0 : Math.Min(32, BitOperations.TrailingZeroCount(working));
    }

    private static bool Has(ulong days, int day) => (days >> day & 1) != 0;
}

/// <summary>What happens to a due time on a day off.</summary>
internal enum DayOff
{
    Skip,

    /// <summary>It moves to the same time of the next working day.</summary>
    Next,

    /// <summary>It moves to the same time of the previous working day.</summary>
    Previous,
}
