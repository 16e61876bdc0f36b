using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Short cuts for the usual run: a one-time task starts on time and succeeds at once. Every node applies both steps of
/// every run, and the general rules copy the record many times for them. Each method returns null for any other case.
/// Invariant: a result has the same bytes as that of the general rules.
/// </summary>
internal static class OneTimeRules
{
    /// <summary>The short cut for <see cref="ClaimRules.Grant"/>.</summary>
    public static TaskRecord? Start(
        TaskRecord task, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        var isUsual = task is { IsNew: true, Phase: TaskPhase.Scheduled, NextDueMs: not 0, NextDelayMs: 0 }
            && claim is { Action: ClaimAction.Start, NextDueMs: 0, NextDelayMs: 0, Missed: 0, MissedUntilMs: 0 }
            && claim.ScheduledMs == task.NextDueMs && task.NextDueMs <= nowMs && !session.IsNone && IsOneTime(task);
        return !isUsual ? null : task with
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
        if (attempt is not { Outcome: AttemptOutcome.Succeeded, Work: 0, Error: "", Answer: "", Address: "" }
            || task is not { Phase: TaskPhase.Scheduled, NextDueMs: 0, QueuedDueMs: 0, History: null, Links: null }
            || task is not { Runs.Count: 1, Run: { Job: null, AfterRun: "", IsUrlChanged: false, Marks: 0 } open }
            || open.Sequence != attempt.RunSequence || !open.IsAttempt(attempt.Attempt, session) || !IsOneTime(task))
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
