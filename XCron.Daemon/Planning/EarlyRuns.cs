using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Planning;

/// <summary>
/// What a clock that was ahead has left in a task. It needs time zones, so it is not for the applier.
/// </summary>
internal static class EarlyRuns
{
    /// <summary>A run that is less early than this can come from clocks that merely differ.</summary>
    public const long MarginMs = 60_000;

    /// <summary>The beginning of 2025, before xcron existed. If the clock shows less, it is the wrong one.</summary>
    public const long FirstRightMs = 1_735_689_600_000;

    /// <summary>Whether the task has sent runs that are not due yet, and waits beyond its next time.</summary>
    public static bool IsAhead(TaskRecord task, CalendarTable calendars, long nowMs) =>
        nowMs >= FirstRightMs && task.NextDueMs > nowMs + MarginMs
        && new RecordAccount(task).LastDueMs > nowMs + MarginMs
        && NextRunAfter(task, calendars, nowMs).DueMs is not 0 and var dueMs && dueMs < task.NextDueMs;

    /// <summary>The next run as if none had been sent early. 0 if the task has no due times.</summary>
    public static (long DueMs, long DelayMs) NextRunAfter(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        if (task.Definition.DelayMs is not 0 and var delayMs)
            return (nowMs + delayMs, 0);

        var terms = task.Definition.Terms;
        var schedule = CalendarPlanner.Of(task, calendars)?.Schedule
            ?? new ScheduleCache().Find(terms, task.NextDueMs != 0 ? task.NextDueMs : task.CreateTimeMs) switch
            {
                IntervalSchedule every => every.Backdate(),
                var other => other,
            };
        return schedule is null || task.IsFollower
            ? default
            : DuePlanner.DueTimesOf(task, terms, schedule).NextRunAfter(nowMs);
    }
}
