using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>A run that could go, and that nobody has claimed. No pause and no other run holds it back.</summary>
/// <param name="SinceMs">Since when it could go.</param>
/// <param name="DeadlineMs">When it is skipped unless it has begun. The maximum for never.</param>
/// <param name="IsRetry">Whether an attempt has failed.</param>
internal readonly record struct WaitingRun(long SinceMs, long DeadlineMs = long.MaxValue, bool IsRetry = false)
{
    /// <summary>Null if the task has none. This does not look at its queue.</summary>
    public static WaitingRun? Find(in TaskFrame task, ITaskReader tasks, long nowMs)
    {
        var next = !task.IsNew ? NextOf(task.ToRecord(queue: null), tasks.Order)
            : task is { Phase: TaskPhase.Scheduled, NextDueMs: not 0 }
                ? OfTime(task.NextRunMs, task.CreateTimeMs, task.Definition.DeadlineMs)
            : null;
        return next?.SinceMs <= nowMs ? next : null;
    }

    private static WaitingRun? OfTime(long dueMs, long freeMs, long deadlineMs) =>
        new(Math.Max(dueMs, freeMs), deadlineMs == 0 ? long.MaxValue : dueMs + deadlineMs);

    private static WaitingRun? NextOf(TaskRecord task, Order order)
    {
        // A task sends one run after another, so none could go before the previous one had ended.
        var endMs = task.LastRun is { Status: not RunStatus.Skipped } last ? last.EndMs : 0;
        var freeMs = Math.Max(task.CreateTimeMs, endMs);
        var isPaused = task.Phase == TaskPhase.Paused;
        foreach (var run in task.Runs)
        {
            var hasOtherUnderWay = task.Runs.CountUnderWay() > (run.IsUnderWay ? 1 : 0);
            if (!run.HasAttemptToCome || run.IsHeldBy(isPaused) || hasOtherUnderWay || task.Runs.WaitsForSameTime(run)
                || order.HoldOf(task, run.ScheduledMs) is not null)
                continue;
            var sinceMs = run.RetryAtMs != 0 ? run.RetryAtMs : run.ClaimedMs;
            return new(Math.Max(sinceMs, freeMs), IsRetry: run.IsFailing);
        }

        var (timeMs, dueMs) =
            task.QueuedDueMs != 0 ? (task.QueuedDueMs, task.QueuedDueMs) : (task.NextDueMs, task.NextRunMs);
        var isHeld = isPaused || !task.Runs.IsEmpty || timeMs == 0 || order.HoldOf(task, timeMs) is not null;
        return isHeld ? null : OfTime(dueMs, freeMs, task.Definition.DeadlineMs);
    }
}
