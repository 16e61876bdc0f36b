using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>
/// The due times that a task has not used yet, by one version of its calendar. The first time may have passed.
/// <see cref="RunDifferences"/> compares two of these.
/// The times can have one gap. For example, Tuesday was a day off, so its runs were merged into Monday's. While
/// Monday's runs go on, a new calendar makes Tuesday a working day. The task finishes Monday, and then leaves out the
/// times of Tuesday that Monday's runs have already used.
/// </summary>
internal sealed class UpcomingTimes
{
    /// <summary>A max_runs that lasts longer than this counts as no limit.</summary>
    private const long HorizonMs = WorkCalendar.MaxYears * 366 * 86_400_000L;

    private readonly DueTimes _due;

    // The gap is after this time and before ResumeMs. It is 0 if there is no gap.
    private readonly long _firstDayEndMs;

    public UpcomingTimes(TaskRecord task, CalendarPlanner planner, long nowMs)
    {
        var spec = task.Definition.Spec;
        Task = planner.AsReplanned(task, nowMs);
        Schedule = planner.Schedule;
        _due = DuePlanner.DueTimesOf(task, spec, Schedule);
        if (FirstMs == 0)
            return;

        // A mark names a run whatever the calendar is, and marks rise with time. In the example above, Monday's run at
        // 09:00 has also used the mark of Tuesday at 09:00, so the next run, Monday at 10:00, has a lower mark than the
        // highest used one. That shows the gap. To find its end, let the task use up Monday, and plan it again as its
        // owner would.
        if (Schedule.MarkOf(FirstMs) < Task.Plan!.UsedMark)
        {
            _firstDayEndMs = planner.Zone.EndOf(planner.Zone.DateOf(FirstMs));
            var plan = planner.Use(Task.Plan, _due.Latest(FirstMs, _firstDayEndMs));
            ResumeMs = planner.Replan(Task with { Plan = plan }, nowMs).NextDueMs;
            LastMs = ResumeMs == 0 ? _firstDayEndMs : 0;
        }

        if (spec.MaxRuns != 0)
        {
            var queuedRuns = Task.QueuedDueMs != 0 ? 1 : 0;
            LastMs = TimeOfRun(spec.MaxRuns - Task.CountedRuns - queuedRuns);
        }
    }

    /// <summary>The task as its owner plans it by this calendar.</summary>
    public TaskRecord Task { get; }

    public IWorkSchedule Schedule { get; }

    /// <summary>0 if no time is left.</summary>
    public long FirstMs => Task.NextDueMs;

    /// <summary>The first due time after the gap, or 0 if there is no gap or no such time.</summary>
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
        var spansGap = dueMs < ResumeMs && untilMs > _firstDayEndMs;
        return spansGap
            ? _due.Count(dueMs - 1, _firstDayEndMs) + _due.Count(ResumeMs - 1, untilMs)
            : _due.Count(dueMs - 1, untilMs);
    }

    /// <summary>
    /// Returns the due time of the run with this number, where the next run has number 1. The runs can be too many to
    /// walk through. So it widens a range until that has enough runs, and then bisects the range.
    /// </summary>
    private long TimeOfRun(long number)
    {
        var earlyMs = FirstMs - 1;
        var lateMs = FirstMs;
        while (Count(FirstMs, lateMs) < number)
        {
            if (lateMs - FirstMs > HorizonMs)
                return LastMs;
            earlyMs = lateMs;
            lateMs += Math.Max(1000, 3 * (lateMs - FirstMs));
        }

        // Schedules have at most one due time per second.
        while (lateMs - earlyMs > 1000)
        {
            var middleMs = earlyMs + ((lateMs - earlyMs) / 2);
            if (Count(FirstMs, middleMs) < number)
                earlyMs = middleMs;
            else
                lateMs = middleMs;
        }

        return NextFrom(earlyMs + 1);
    }
}
