using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// A run that is due and that no node has claimed, although no pause and no other run holds it back. Status uses it to
/// find the runs that wait for a queue or for a late node.
/// </summary>
/// <param name="SinceMs">Since when the run could have started.</param>
/// <param name="DeadlineMs">When it is too late to send the run. long.MaxValue means never.</param>
/// <param name="IsRetry">Whether an attempt of the run has failed.</param>
internal readonly record struct WaitingRun(long SinceMs, long DeadlineMs = long.MaxValue, bool IsRetry = false)
{
    /// <summary>Whether it is a retry with retry.for, which gets only a share of the turns in a queue.</summary>
    public bool UsesBudget { get; init; }

    /// <summary>Returns the waiting run of a task, or null. It ignores the limits of the task's queue.</summary>
    public static WaitingRun? Find(in TaskFrame task, ITaskReader tasks, long nowMs) =>
        FindNext(task, tasks) is { } next && next.SinceMs <= nowMs ? next : null;

    /// <summary>The same, even if the run or its retry is not due yet.</summary>
    public static WaitingRun? FindNext(in TaskFrame task, ITaskReader tasks) =>
        task.IsNew ? FirstRunOf(task) : NextRunOf(task.ToRecord(queue: null), tasks.Order);

    private static WaitingRun OfTime(long dueMs, long freeSinceMs, long deadlineMs) =>
        new(Math.Max(dueMs, freeSinceMs), deadlineMs == 0 ? long.MaxValue : dueMs + deadlineMs);

    /// <summary>A new task has no runs, so its record need not be decoded.</summary>
    private static WaitingRun? FirstRunOf(in TaskFrame task) =>
        task is { Phase: TaskPhase.Scheduled, NextDueMs: not 0 }
            ? OfTime(task.NextRunMs, task.CreateTimeMs, task.Definition.DeadlineMs)
            : null;

    private static WaitingRun? NextRunOf(TaskRecord task, Order order)
    {
        // A task sends one run after another. If Monday's run ends on Wednesday, Tuesday's run waits only from then on.
        var lastEndMs = task.LastRun is { Status: not RunStatus.Skipped } last ? last.EndMs : 0;
        var freeSinceMs = Math.Max(task.CreateTimeMs, lastEndMs);
        var isPaused = task.Phase == TaskPhase.Paused;
        foreach (var run in task.Runs)
        {
            if (!run.HasAttemptToCome || run.IsHeldBy(isPaused) || WaitsForOtherRun(task, run, order))
                continue;

            // A run without a time for its next attempt, such as one that was requeued, waits since its claim.
            var sinceMs = run.RetryAtMs != 0 ? run.RetryAtMs : run.ClaimedMs;

            // Only with retry.for does the deadline apply to a run that has begun.
            var usesBudget = task.RetriesForTime && run.RetrySinceMs != 0;
            var deadlineMs = usesBudget ? RetryWindow.DeadlineOf(task, run) : long.MaxValue;
            return new(Math.Max(sinceMs, freeSinceMs), deadlineMs, run.IsFailing) { UsesBudget = usesBudget };
        }

        // No open run waits. A due time can wait only if the task has no open run at all.
        if (isPaused || !task.Runs.IsEmpty)
            return null;

        var hasQueuedTime = task.QueuedDueMs != 0;
        var scheduledMs = hasQueuedTime ? task.QueuedDueMs : task.NextDueMs;
        if (scheduledMs == 0 || order.BlockingTimeOf(task, scheduledMs) is not null)
            return null;

        var startMs = hasQueuedTime ? task.QueuedDueMs : task.NextRunMs;
        return OfTime(startMs, freeSinceMs, task.Definition.DeadlineMs);
    }

    private static bool WaitsForOtherRun(TaskRecord task, OpenRun run, Order order)
    {
        var hasOtherUnderWay = task.Runs.CountUnderWay() > (run.IsUnderWay ? 1 : 0);
        return hasOtherUnderWay || task.Runs.WaitsForSameTime(run)
            || order.BlockingTimeOf(task, run.ScheduledMs) is not null;
    }
}
