using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Planning;

/// <summary>
/// Finds tasks that have run too early because a clock was ahead, and computes when they should run next. It needs time
/// zones, so the applier does not use it.
/// </summary>
/// <remarks>
/// On Monday, the clock jumps to Tuesday, and the task sends Tuesday's run. When the clock is right again, the task
/// waits for Wednesday, although its schedule has earlier times.
/// </remarks>
internal static class EarlyRuns
{
    /// <summary>A run that is less early than this can come from clocks that merely differ.</summary>
    public const long MarginMs = 60_000;

    /// <summary>
    /// The beginning of 2025, before xcron existed. A clock that shows an earlier time is itself wrong.
    /// </summary>
    public const long FirstRightMs = 1_735_689_600_000;

    /// <summary>Whether the task has sent runs that are not due yet, and waits beyond its next time.</summary>
    public static bool IsAhead(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        if (nowMs < FirstRightMs || task.NextDueMs <= nowMs + MarginMs)
            return false;

        var hasUsedFutureTime = new RecordRunsView(task).LastDueMs > nowMs + MarginMs;
        if (!hasUsedFutureTime)
            return false;

        var rightDueMs = NextRunAfter(task, calendars, nowMs).DueMs;
        return rightDueMs != 0 && rightDueMs < task.NextDueMs;
    }

    /// <summary>The next run as if none had been sent early. 0 if the task has no due times.</summary>
    public static (long DueMs, long DelayMs) NextRunAfter(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        // A task with @delay has no fixed times, so its delay counts from now.
        var delayMs = task.Definition.DelayMs;
        if (delayMs != 0)
            return (nowMs + delayMs, 0);

        var spec = task.Definition.Spec;
        var schedule = CalendarPlanner.Of(task, calendars)?.Schedule ?? ScheduleWithoutCalendar(task, spec);
        return schedule is null || task.IsFollower
            ? default
            : DuePlanner.DueTimesOf(task, spec, schedule).NextRunAfter(nowMs);
    }

    /// <summary>
    /// An interval is extended into the past, so that it also has times before the task's next due time.
    /// </summary>
    private static ISchedule? ScheduleWithoutCalendar(TaskRecord task, in ScheduleSpec spec)
    {
        var anchorMs = task.NextDueMs != 0 ? task.NextDueMs : task.CreateTimeMs;
        var schedule = new ScheduleCache().Find(spec, anchorMs);
        return schedule is IntervalSchedule every ? every.Backdate() : schedule;
    }
}
