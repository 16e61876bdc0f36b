using System.Diagnostics;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Decides whether a claim is granted, and computes the task's record after it. In a claim, the owner of a task asks
/// the log for one step, such as "start Monday's run" or "retry it". <c>ClaimHandler</c> calls <see cref="Grant"/>,
/// which picks the rule for that step. Each rule returns null if the claim is not granted. A claim is never granted
/// before its time by the claimer's clock. No due time is granted twice, because each claim of a due time moves the
/// task to a later time (<see cref="DueRules"/>). Pure functions.
/// </summary>
internal static class ClaimRules
{
    /// <summary>The error of a run that is sent at most once and whose outcome is unknown.</summary>
    public const string MayHaveBeenSent =
        "may have been sent: its node was lost before the outcome was recorded; not sent again (max_attempts 1)";

    public static void RequireKnown(ClaimRun claim)
    {
        if (claim.Action is < ClaimAction.Start or > ClaimAction.WaitOut)
            throw new InvalidDataException($"This version does not know the claim action {(int)claim.Action}.");
        if (claim.Reason is < SkipReason.Unspecified or > SkipReason.Dismissed)
            throw new InvalidDataException($"This version does not know the reason {(int)claim.Reason} to skip.");
    }

    /// <summary>Whether the session makes an attempt when the claim is granted.</summary>
    public static bool OpensAttempt(ClaimAction action) =>
        action is ClaimAction.Start or ClaimAction.StartBeside or ClaimAction.StartQueued or ClaimAction.Retry
            or ClaimAction.Reclaim;

    /// <summary>Whether the claim depends on the calendar by which the due times of the task were computed.</summary>
    public static bool UsesDue(ClaimAction action) =>
        action is ClaimAction.Start or ClaimAction.StartBeside or ClaimAction.Queue or ClaimAction.SkipDue
            or ClaimAction.StartQueued or ClaimAction.SkipQueued;

    /// <summary>
    /// Whether the claimed attempt already has a slot in its queue. The attempt of a lost owner keeps its slot. An
    /// attempt that was requeued has released its slot.
    /// </summary>
    public static bool HoldsSlot(TaskRecord record, ClaimRun claim) =>
        claim.Action == ClaimAction.Reclaim && RunOf(record, claim)?.State != RunState.Requeued;

    /// <summary>Whether a finished task has been kept long enough, and may be removed.</summary>
    public static bool MaySweep(TaskRecord record, long nowMs) =>
        record.IsFinished && record.Runs.IsEmpty && record.ExpireAtMs != 0 && record.ExpireAtMs <= nowMs
        && !record.IsNeverSwept;

    /// <summary>Whether the next attempt of a run is due, and would be made if no pause held it back.</summary>
    public static bool IsSentNow(TaskRecord record, OpenRun run, long nowMs, ClusterVersion version)
    {
        if (!run.WaitsForSending(nowMs))
            return false;
        if (run.State == RunState.Requeued && !MaySendAgain(record, run))
            return false;

        return nowMs <= RetryWindow.LastStartMs(record, run, version);
    }

    /// <summary>
    /// Whether a run can be sent again after its sender was lost. The outcome of the last attempt will never be known.
    /// With max_attempts 1, this is allowed only if the attempt was certainly not sent.
    /// </summary>
    public static bool MaySendAgain(TaskRecord record, OpenRun run) =>
        run.IsUnsent || !record.Definition.IsSentAtMostOnce;

    /// <param name="hasFallback">Only for <see cref="FormerJobRetry"/>.</param>
    public static TaskRecord? Grant(
        TaskRecord record, ClaimRun claim, OwnerSession session, Ownership owners, long nowMs,
        ClusterVersion version, bool hasFallback = false)
    {
        // The claim is about the attempt of a dead node, on which the service may still work.
        if (claim.RetryAtMs != 0 && version.Has(Rule.TasksWaitOutLostCalls))
            record = LostContact.WithBusyUntil(record, claim.RetryAtMs);

        return claim.Action switch
        {
            ClaimAction.Start => DueRules.Start(record, claim, session, nowMs, version),
            ClaimAction.StartBeside => DueRules.StartBeside(record, claim, session, nowMs, version),
            ClaimAction.Retry => Retry(record, claim, session, nowMs, version),
            ClaimAction.Reclaim => Reclaim(record, claim, session, owners, nowMs),
            ClaimAction.WaitOut => WaitOut(record, claim, owners, nowMs, version),
            ClaimAction.GiveUp => GiveUp(record, claim, owners, nowMs),
            ClaimAction.Queue => DueRules.Queue(record, claim, nowMs),
            ClaimAction.SkipDue => DueRules.SkipDue(record, claim, session, nowMs),
            ClaimAction.StartQueued => DueRules.StartQueued(record, claim, session, nowMs, version),
            ClaimAction.SkipQueued => DueRules.SkipQueued(record, claim, session, nowMs),
            ClaimAction.Replan => DueRules.Replan(record, claim, session, nowMs),
            ClaimAction.Expire =>
                JobRules.Expire(record, RunOf(record, claim), nowMs, claim.ExpireAtMs, version, hasFallback),
            ClaimAction.Finish => FollowerRules.Finish(record, nowMs, claim.ExpireAtMs),
            ClaimAction.SkipWaiting => SkipWaiting(record, claim, session, nowMs),
            ClaimAction.EndRetries => RetryWindow.End(record, claim, owners, nowMs, version),
            ClaimAction.KeepFailed => KeepFailed(record, claim, nowMs),
            _ => throw new UnreachableException($"{claim.Action} is no claim that changes a record."),
        };
    }

    /// <summary>Keeps a failed one-time task beyond its usual removal, so that a person can still retry it.</summary>
    private static TaskRecord? KeepFailed(TaskRecord record, ClaimRun claim, long nowMs) =>
        record.IsUnrepairedOneTime && MaySweep(record, nowMs)
            ? record with { Revision = record.Revision + 1, KeptUntilMs = claim.ExpireAtMs }
            : null;

    /// <summary>
    /// Starts the next attempt of a waiting run. That is a retry, or the first attempt of a manual run or of a
    /// follower's run.
    /// </summary>
    private static TaskRecord? Retry(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        if (RunOf(record, claim) is not { IsUnderWay: false } run)
            return null;
        var isDue = run.RetryAtMs <= nowMs || (run.MayBeWoken && run.EarliestRetryMs <= nowMs);
        if (!isDue || run.IsHeldBy(isPaused: record.Phase == TaskPhase.Paused))
            return null;

        if (run.HasLostContact && RetryTime.NextRunMs(record, run, version) <= nowMs)
            run = run with { IsLastTry = true };
        var mustWaitForOtherRun = record.Runs.CountUnderWay() != 0 && record.Definition.Overlap != Overlap.Allow;
        return mustWaitForOtherRun ? null : NextAttempt(record, run, session, nowMs);
    }

    /// <summary>Skips a follower's run that has not begun.</summary>
    private static TaskRecord? SkipWaiting(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (RunOf(record, claim) is not { State: RunState.NotBegun, IsByHand: false } run)
            return null;

        // The task may have stopped being a follower while the run waited. The task can then finish here.
        var after = RunEnding.Skip(record, run, claim.Reason, nowMs, session.Node.Value);
        return RunEnding.FinishTaskIfIdle(after, RunEnding.PhaseAfterSkip(record), claim.ExpireAtMs);
    }

    /// <summary>Starts another attempt in place of an attempt that will never get a result.</summary>
    private static TaskRecord? Reclaim(
        TaskRecord record, ClaimRun claim, OwnerSession session, Ownership owners, long nowMs) =>
        LostRunOf(record, claim, owners, nowMs) is { IsHeld: false } run && MaySendAgain(record, run)
            ? NextAttempt(record, WorkRules.Lose(run, nowMs), session, nowMs)
            : null;

    /// <summary>
    /// Records that a lost attempt has lost contact with its service. The run frees its slot, and waits for its retry.
    /// The attempt may never have been sent, so it does not count towards max_attempts.
    /// </summary>
    private static TaskRecord? WaitOut(
        TaskRecord record, ClaimRun claim, Ownership owners, long nowMs, ClusterVersion version)
    {
        if (LostRunOf(record, claim, owners, nowMs) is not { State: RunState.Claimed, Job: null } run)
            return null;
        var failed = WorkRules.Fail(run, WorkRules.LostAttemptOf(run, nowMs));
        var waiting = failed.AwaitRetry(claim.RetryAtMs, mayBeAccepted: false);
        return record.WithRun(
            waiting with { Failures = run.Failures, HasLostContact = version.Has(Rule.TasksWaitOutLostCalls) });
    }

    /// <summary>
    /// Handles a lost attempt that cannot be sent again now. For example, a node dies while it sends Monday's run, and
    /// the task has max_attempts 1. The service may have got the request, so Monday's run fails.
    /// </summary>
    private static TaskRecord? GiveUp(TaskRecord record, ClaimRun claim, Ownership owners, long nowMs)
    {
        if (LostRunOf(record, claim, owners, nowMs) is not { } run)
            return null;

        var canBeReclaimed = !run.IsHeld && MaySendAgain(record, run);
        if (canBeReclaimed)
            return null;

        // A pause holds the run, and no worker can have it. So the run only frees its slot in the queue. The owner
        // decides about the run after the resume.
        if (run is { IsHeld: true, MayBeAtWork: false })
            return record.WithRun(run with { State = RunState.Requeued, ClaimedBy = OwnerSession.None });

        // A worker may have the long job, so the run waits for a report.
        if (run.Job is { IsRevoked: false })
            return JobRules.Accept(record, run, nowMs);

        var failure = run.EndedAs(RunStatus.Failed, nowMs) with { Error = MayHaveBeenSent, Work = Work.InDoubt };
        return RunEnding.End(record, failure, claim.ExpireAtMs);
    }

    private static OpenRun? LostRunOf(TaskRecord record, ClaimRun claim, Ownership owners, long nowMs) =>
        RunOf(record, claim) is { } run && run.IsLost(owners, nowMs) ? run : null;

    /// <summary>The run that a claim is about. The sequence 0 means the run that was claimed last.</summary>
    private static OpenRun? RunOf(TaskRecord record, ClaimRun claim) =>
        claim.RunSequence == 0 ? record.Run : record.Runs.Find(claim.RunSequence);

    private static TaskRecord NextAttempt(TaskRecord record, OpenRun run, OwnerSession session, long nowMs) =>
        record.WithRun(run.Claim(session, nowMs, record.Definition.IsSentAtMostOnce));
}
