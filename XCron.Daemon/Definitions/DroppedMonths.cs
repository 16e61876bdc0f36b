using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Refuses a schedule from which its calendar would drop all runs of some month, unless the task has day_off. For
/// example, a payroll with "0 9 25 * *" would have no run in a month whose 25th is a Sunday.
/// </summary>
internal static class DroppedMonths
{
    /// <summary>Within so many years, each date of a yearly task falls on each day of the week.</summary>
    private const long AheadMs = 12 * 366 * 86_400_000L;

    /// <summary>Returns the error, or null. The schedule of the task must be valid.</summary>
    public static ApiError? Refuse(in TaskDraft task, CalendarTable calendars, long nowMs)
    {
        var hasChosen = task.Has(TaskFields.DayOff) || task.IsSet(TaskFields.DayOff);
        if (hasChosen || task.IsSet(TaskFields.WorkingDays) || !task.IsSet(TaskFields.Calendar))
            return null;
        if (calendars.Find(task.Text(TaskFields.Calendar)) is not { } calendar)
            return null;

        var fromMs = Math.Max(nowMs, task.Number(TaskFields.StartAt) - 1);
        var endMs = task.IsSet(TaskFields.EndAt) ? task.Number(TaskFields.EndAt) : long.MaxValue;
        var parsed = (ScheduleParse.Parsed)ScheduleParser.Parse(
            task.Text(TaskFields.Format), task.Text(TaskFields.Timezone), fromMs);
        if (FindFirst(parsed, calendar.Days, fromMs, Math.Min(endMs, fromMs + AheadMs)) is not { } month)
            return null;

        var canMove = TaskCalendar.Check(new CalendarSpec(calendar.Name, DayOff.Next, 0), parsed.Schedule) is null;
        return ApiError.BadRequest(TaskRefusals.DropsMonth(calendar.Name, month, canMove)) with
        {
            MayBeRepeatedCreate = true,
        };
    }

    /// <summary>The first day of the first month that has a due time within the range, and loses all of them.</summary>
    private static DateOnly? FindFirst(ScheduleParse.Parsed parsed, WorkCalendar days, long fromMs, long endMs)
    {
        for (var dueMs = parsed.Schedule.NextAfter(fromMs); dueMs != 0 && dueMs <= endMs;)
        {
            var date = parsed.Zone.DateOf(dueMs);
            if (date.Year >= WorkCalendar.LastYear)
                return null;
            var first = new DateOnly(date.Year, date.Month, 1);
            var nextMonthMs = parsed.Zone.StartOf(first.AddMonths(1));

            // An interval has no times before it begins, so its first month may only look empty.
            var isWholeMonth = parsed.Schedule is not IntervalSchedule || parsed.Zone.StartOf(first) > fromMs;
            if (isWholeMonth && !HasRun(parsed, days, parsed.Zone.StartOf(first), nextMonthMs))
            {
                // A calendar that only lists its working days has ended after the last. calendar_ending reports that.
                return days.Nearest(first, direction: 1) is null ? null : first;
            }

            dueMs = parsed.Schedule.NextAfter(Math.Max(dueMs, nextMonthMs - 1));
        }

        return null;
    }

    private static bool HasRun(ScheduleParse.Parsed parsed, WorkCalendar days, long firstMs, long endMs)
    {
        for (var dueMs = parsed.Schedule.NextAfter(firstMs - 1); dueMs != 0 && dueMs < endMs;)
        {
            var date = parsed.Zone.DateOf(dueMs);
            if (days.IsWorkingDay(date))
                return true;
            dueMs = parsed.Schedule.NextAfter(Math.Max(dueMs, parsed.Zone.EndOf(date)));
        }

        return false;
    }
}
