using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>
/// Explains what a calendar does to the runs in the preview of a schedule: which days off skip or move runs.
/// </summary>
internal sealed class CalendarPreview(ScheduleParse.Parsed parsed, CalendarSpec spec, StoredCalendar calendar)
{
    private const int MaxDaysOff = 100;

    private readonly WorkRule _rule = spec.RuleBy(calendar.Days);

    public ISchedule Schedule => _rule.Apply(parsed);

    /// <summary>The days off on which the expression is due, as far as they concern the runs of a period.</summary>
    public DayOffResponse[] DaysOff(long afterMs, long lastRunMs)
    {
        // With working_days, such as "the last working day of the month", no run is skipped or moved.
        if (spec.WorkingDays != 0)
            return [];

        // The runs of the days off just before the period can move into it. If the period begins on Monday, the search
        // begins after Friday, because Saturday's run moves to Monday.
        var firstDate = parsed.Zone.DateOf(afterMs);
        var lastDate = parsed.Zone.DateOf(lastRunMs);
        if (spec.DayOff == DayOff.Next && calendar.Days.Nearest(firstDate.AddDays(-1), direction: -1) is { } working)
            afterMs = parsed.Zone.EndOf(working);
        return
        [
            .. DueDates(afterMs).TakeWhile(date => date <= lastDate || _rule.RunDayOf(date) <= lastDate)
                .Where(date => !calendar.Days.IsWorkingDay(date)).Take(MaxDaysOff)
                .Select(date => new DayOffResponse
                {
                    Date = CalendarJson.TextOf(date),
                    MovedTo = _rule.RunDayOf(date) is { } moved ? CalendarJson.TextOf(moved) : null,
                }),
        ];
    }

    public Wording? Warning(long lastRunMs) => parsed.Zone.DateOf(lastRunMs) > calendar.Through
        ? ChangeWarnings.CalendarEnds(calendar.Name, calendar.Through)
        : null;

    public Wording[] OfDroppedPeriods(long afterMs) => DroppedPeriods.Of(parsed, spec, calendar, afterMs);

    /// <summary>The dates on which the expression alone is due, each once.</summary>
    private IEnumerable<DateOnly> DueDates(long afterMs)
    {
        // With runs that move to the previous working day, and a calendar whose working days end, every later date
        // moves back into the period. The caller would then never stop, so the search has a limit.
        const int MaxDates = WorkCalendar.MaxYears * 366;
        for (var count = 0; count < MaxDates; count++)
        {
            var dueMs = parsed.Schedule.NextAfter(afterMs);
            if (dueMs == 0)
                yield break;
            var date = parsed.Zone.DateOf(dueMs);
            if (date.Year > WorkCalendar.LastYear)
                yield break;
            yield return date;
            afterMs = Math.Max(dueMs, parsed.Zone.EndOf(date));
        }
    }
}
