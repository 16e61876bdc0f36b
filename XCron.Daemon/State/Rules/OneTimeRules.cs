using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The fast path for the usual run: a one-time task starts on time and succeeds at once. Every node applies both steps
/// of every run, and the general rules would copy the record many times. <c>ClaimHandler</c> and <c>FinishHandler</c>
/// try these methods first, and use the general rules if they return null. Invariant: a result has the same bytes as
/// the result of the general rules.
/// </summary>
internal static class OneTimeRules
{
    /// <summary>The short cut for <see cref="ClaimRules.Grant"/>.</summary>
    public static TaskRecord? Start(
        TaskRecord task, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        if (task is not { IsNew: true, Phase: TaskPhase.Scheduled, NextDueMs: not 0, NextDelayMs: 0 })
            return null;
        if (claim is not { Action: ClaimAction.Start, NextDueMs: 0, NextDelayMs: 0, Missed: 0, MissedUntilMs: 0 })
            return null;

        var isDue = claim.ScheduledMs == task.NextDueMs && task.NextDueMs <= nowMs;
        if (!isDue || session.IsNone || !IsOneTime(task))
            return null;

        return task with
        {
            Revision = task.Revision + 1,
            NextDueMs = 0,
            RunSequence = 1,
            Run = new OpenRun
            {
                State = RunState.Claimed,
                Sequence = 1,
                ScheduledMs = claim.ScheduledMs,
                Attempt = 1,
                ClaimedBy = session,
                ClaimedMs = nowMs,
                IsUnsent = !claim.Sending && task.Definition.IsSentAtMostOnce,
                Work = version.Has(Rule.StoredWork) ? Work.NotStarted : Work.None,
            },
        };
    }

    /// <summary>The short cut for <see cref="FinishRules.Record"/>.</summary>
    public static TaskRecord? Succeed(TaskRecord task, FinishAttempt attempt, OwnerSession session)
    {
        // The success has nothing to store, and the task has nothing but this one plain run.
        if (attempt is not { Outcome: AttemptOutcome.Succeeded, Work: 0, Error: "", Answer: "", Address: "" })
            return null;
        if (task is not { Phase: TaskPhase.Scheduled, NextDueMs: 0, QueuedDueMs: 0, History: null, Links: null })
            return null;
        if (task is not { Runs.Count: 1, Run: { Job: null, AfterRun: "", IsUrlChanged: false, Flags: 0 } open })
            return null;

        var isCurrentAttempt = open.Sequence == attempt.RunSequence && open.IsAttempt(attempt.Attempt, session);
        if (!isCurrentAttempt || !IsOneTime(task))
            return null;

        var run = new FinishedRun
        {
            Sequence = open.Sequence,
            ScheduledMs = open.ScheduledMs,
            Attempt = open.Attempt,
            Status = RunStatus.Ok,
            HttpStatus = attempt.HttpStatus,
            StartMs = attempt.StartMs,
            EndMs = attempt.EndMs,
            NodeId = session.Node.Value,
            HasHungUp = attempt.HungUp,
        };
        return task with
        {
            Revision = task.Revision + 1,
            Phase = TaskPhase.Completed,
            ExpireAtMs = attempt.ExpireAtMs,
            RunCount = task.RunCount + 1,
            Runs = default,
            LastRun = run,
            JustEnded = [run],
        };
    }

    private static bool IsOneTime(TaskRecord task) => task.Definition.Type == TaskType.OneShot;
}
