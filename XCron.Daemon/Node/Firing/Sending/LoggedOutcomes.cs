using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Reports to the throttling how attempts have ended according to the log. Only the log has the ends of long jobs,
/// and the attempts of other nodes. For the thread of the applier.
/// </summary>
internal sealed class LoggedOutcomes(ITaskReader tasks, OwnerSession self, FiringLoad load, TimeProvider time)
{
    /// <summary>With less time than this left, a run also fails because no further retry fits.</summary>
    private const long RoomForRetryMs = 1000;

    public void RunEnded(TaskRecord before, OpenRun open, FinishedRun run)
    {
        if (run.Status != RunStatus.Ok && !HasFinalAnswer(before, open, run))
            return;

        // Another node's clock may be ahead.
        var endMs = Math.Min(run.EndMs, time.GetUtcNow().ToUnixTimeMilliseconds());
        var endsOutage = load.Outages.NoteSuccess(before, endMs);
        load.Endpoints.NoteAnswered(before, open, run, isOwned: tasks.Ownership.Of(before) == self, endsOutage);
        var wasRetry = open.RetrySinceMs != 0;
        if (wasRetry && before.Queue is { Limits.MaxConcurrent: > 0 } queue)
            load.LimiterOf(queue.Name).RetrySlots.Earn(queue.Limits.MaxConcurrent);
    }

    public void AttemptFailed(TaskId id, FinishedRun attempt)
    {
        if (tasks.Find(id) is not { } task)
            return;
        if (task.Runs.Find(attempt.Sequence) is { FailingSinceMs: not 0 } run)
            load.Outages.NoteFailure(task, run, attempt);

        var tookMs = attempt.EndMs - attempt.StartMs;
        if (tookMs >= RetrySlots.SlowMs && task is { RetriesForTime: true, Queue: { } queue })
            load.LimiterOf(queue.Name).RetrySlots.NoteSlowFailure(tookMs, wasRetry: attempt.Attempt > 1);
    }

    /// <summary>
    /// Whether the service or its worker has forbidden a retry. The log does not say so. But only that and a lost
    /// contact let a run fail at an attempt while retry.for has time left.
    /// </summary>
    private static bool HasFinalAnswer(TaskRecord task, OpenRun open, FinishedRun run)
    {
        var endsWithAttempt = open.State is RunState.Claimed or RunState.Accepted;
        if (run.Status != RunStatus.Failed || !endsWithAttempt || !task.RetriesForTime)
            return false;
        if (AttemptFailure.MayWorkUntilMs(task, run) != 0)
            return false;

        // Ask until when a further attempt could have begun. For a first attempt or a retry by hand, RetrySinceMs is
        // still 0, and retry.for would count from the start of this attempt.
        var sinceMs = open.RetrySinceMs != 0 ? open.RetrySinceMs : run.StartMs;
        return RetryWindow.LastStartMs(task, open, sinceMs) - run.EndMs > RoomForRetryMs;
    }
}
