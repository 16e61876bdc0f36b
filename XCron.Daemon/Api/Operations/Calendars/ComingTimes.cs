using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>The due times that a task has left by one version of its calendar. The first may have passed.</summary>
internal sealed class ComingTimes
{
    /// <summary>A max_runs that lasts longer than this counts as no limit.</summary>
    private const long HorizonMs = WorkCalendar.MaxYears * 366 * 86_400_000L;

    private readonly DueTimes _due;

    // The times after the first day and before ResumeMs are used already.
    private readonly long _firstDayEndMs;

    public ComingTimes(TaskRecord task, CalendarPlanner planner, long nowMs)
    {
        var terms = task.Definition.Terms;
        Task = planner.AsReplanned(task, nowMs);
        Schedule = planner.Schedule;
        _due = DuePlanner.DueTimesOf(task, terms, Schedule);
        if (FirstMs == 0)
            return;

        // It is finishing a day whose runs were merged. After that day, its owner plans it again.
        if (Schedule.MarkOf(FirstMs) < Task.Plan!.UsedMark)
        {
            _firstDayEndMs = planner.Zone.EndOf(planner.Zone.DateOf(FirstMs));
            var plan = planner.Use(Task.Plan, _due.Latest(FirstMs, _firstDayEndMs));
            ResumeMs = planner.Replan(Task with { Plan = plan }, nowMs).NextDueMs;
            LastMs = ResumeMs == 0 ? _firstDayEndMs : 0;
        }

        if (terms.MaxRuns != 0)
            LastMs = TimeOfRun(terms.MaxRuns - Task.CountedRuns - (Task.QueuedDueMs != 0 ? 1 : 0));
    }

    /// <summary>The task as its owner plans it by this calendar.</summary>
    public TaskRecord Task { get; }

    public IWorkSchedule Schedule { get; }

    /// <summary>0 if no time is left.</summary>
    public long FirstMs => Task.NextDueMs;

    /// <summary>The time that follows the first day, if the task leaves out times before it. Otherwise 0.</summary>
    public long ResumeMs { get; }

    /// <summary>No due time is after this one. 0 if only the schedule decides that.</summary>
    public long LastMs { get; }

    /// <summary>Returns the first due time at or after a time; 0 for none.</summary>
    public long NextFrom(long fromMs)
    {
        if (FirstMs == 0 || fromMs <= FirstMs)
            return FirstMs;
        var dueMs = _due.NextAfter(fromMs - 1);
        if (dueMs > _firstDayEndMs && dueMs < ResumeMs)
            dueMs = ResumeMs;
        return LastMs != 0 && dueMs > LastMs ? 0 : dueMs;
    }

    /// <summary>Counts from one of the due times up to a later time, both inclusive.</summary>
    public long Count(long dueMs, long untilMs)
    {
        untilMs = LastMs == 0 ? untilMs : Math.Min(untilMs, LastMs);
        return dueMs < ResumeMs && untilMs > _firstDayEndMs
            ? _due.Count(dueMs - 1, _firstDayEndMs) + _due.Count(ResumeMs - 1, untilMs)
            : _due.Count(dueMs - 1, untilMs);
    }

    /// <summary>Searches by counting, because the runs can be too many to walk through.</summary>
    private long TimeOfRun(long number)
    {
        var earlyMs = FirstMs - 1;
        var lateMs = FirstMs;
        while (Count(FirstMs, lateMs) < number)
        {
            if (lateMs - FirstMs > HorizonMs)
                return LastMs;
            earlyMs = lateMs;
            lateMs = lateMs + Math.Max(1000, 3 * (lateMs - FirstMs));
        }

        // Schedules have at most one due time per second.
        while (lateMs - earlyMs > 1000)
        {
            var middleMs = earlyMs + ((lateMs - earlyMs) / 2);
            (earlyMs, lateMs) = Count(FirstMs, middleMs) < number ? (middleMs, lateMs) : (earlyMs, middleMs);
        }

        return NextFrom(earlyMs + 1);
    }
}
