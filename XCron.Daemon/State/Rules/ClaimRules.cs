using System.Diagnostics;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Computes the record after a claim, or null if the claim is not granted. Pure functions. A claim is never granted
/// before its time by the claimer's clock, and no due time is granted twice, because each claim of a due time moves the
/// task to a later one (<see cref="DueRules"/>).
/// </summary>
internal static class ClaimRules
{
    /// <summary>The error of a run that is sent at most once and whose outcome is unknown.</summary>
    public const string MayHaveBeenSent =
        "may have been sent: its node was lost before the outcome was recorded; not sent again (max_attempts 1)";

    public static void RequireKnown(ClaimRun claim)
    {
        if (claim.Action is < ClaimAction.Start or > ClaimAction.KeepFailed)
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

    /// <summary>An attempt of a lost owner still has its place in its queue. One that was given back has not.</summary>
    public static bool HasPlace(TaskRecord record, ClaimRun claim) =>
        claim.Action == ClaimAction.Reclaim && RunOf(record, claim)?.State != RunState.GivenBack;

    public static bool MaySweep(TaskRecord record, long nowMs) =>
        record.IsFinished && record.Runs.IsEmpty && record.ExpireAtMs != 0 && record.ExpireAtMs <= nowMs
        && !record.IsNeverSwept;

    /// <summary>Whether the next attempt of a run is due, and would be made if no pause held it back.</summary>
    public static bool IsSentNow(TaskRecord record, OpenRun run, long nowMs) =>
        run.WaitsForSending(nowMs) && (run.State != RunState.GivenBack || MaySendAgain(record, run))
        && !(record.RetriesForTime && RetryWindow.LastStartMs(record, run, ClusterVersions.Newest) < nowMs);

    /// <summary>
    /// Whether a run can be sent again after its sender was lost. The outcome of the last attempt will never be known.
    /// With max_attempts 1, this is allowed only if the attempt was certainly not sent.
    /// </summary>
    public static bool MaySendAgain(TaskRecord record, OpenRun run) =>
        run.IsUnsent || !record.Definition.IsSentAtMostOnce;

    public static TaskRecord? Grant(
        TaskRecord record, ClaimRun claim, OwnerSession session, Ownership owners, long nowMs,
        ClusterVersion version) =>
        claim.Action switch
        {
            ClaimAction.Start => DueRules.Start(record, claim, session, nowMs, version),
            ClaimAction.StartBeside => DueRules.StartBeside(record, claim, session, nowMs, version),
            ClaimAction.Retry => Retry(record, claim, session, nowMs),
            ClaimAction.Reclaim => Reclaim(record, claim, session, owners, nowMs),
            ClaimAction.GiveUp => GiveUp(record, claim, owners, nowMs),
            ClaimAction.Queue => DueRules.Queue(record, claim, nowMs),
            ClaimAction.SkipDue => DueRules.SkipDue(record, claim, session, nowMs),
            ClaimAction.StartQueued => DueRules.StartQueued(record, claim, session, nowMs, version),
            ClaimAction.SkipQueued => DueRules.SkipQueued(record, claim, session, nowMs),
            ClaimAction.Replan => DueRules.Replan(record, claim, session, nowMs),
            ClaimAction.Expire => JobRules.Expire(record, RunOf(record, claim), nowMs, claim.ExpireAtMs, version),
            ClaimAction.Finish => FollowerRules.Finish(record, nowMs, claim.ExpireAtMs),
            ClaimAction.SkipWaiting => SkipWaiting(record, claim, session, nowMs),
            ClaimAction.EndRetries => RetryWindow.End(record, claim, owners, nowMs, version),
            ClaimAction.KeepFailed => record.IsUnrepairedOneTime && MaySweep(record, nowMs)
                ? record with { Revision = record.Revision + 1, KeptUntilMs = claim.ExpireAtMs }
                : null,
            _ => throw new UnreachableException($"{claim.Action} is no claim that changes a record."),
        };

    private static TaskRecord? Retry(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs) =>
        RunOf(record, claim) is { IsUnderWay: false } run && run.RetryAtMs <= nowMs
        && !run.IsHeldBy(record.Phase == TaskPhase.Paused)
        && (record.Runs.CountUnderWay() == 0 || record.Definition.Overlap == Overlap.Allow)
            ? NextAttempt(record, run, session, nowMs)
            : null;

    /// <summary>The task may have stopped being a follower while the run waited. It can then finish here.</summary>
    private static TaskRecord? SkipWaiting(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs) =>
        RunOf(record, claim) is { State: RunState.NotBegun, IsByHand: false } run
            ? RunEnding.Settle(
                RunEnding.Skip(record, run, claim.Reason, nowMs, session.Node.Value),
                RunEnding.PhaseAfterSkip(record),
                claim.ExpireAtMs)
            : null;

    private static TaskRecord? Reclaim(
        TaskRecord record, ClaimRun claim, OwnerSession session, Ownership owners, long nowMs) =>
        LostRunOf(record, claim, owners, nowMs) is { IsHeld: false } run && MaySendAgain(record, run)
            ? NextAttempt(record, WorkRules.Lose(run, nowMs), session, nowMs)
            : null;

    /// <summary>
    /// The run may have been sent and must not be sent twice, so it has failed. A long job waits for a report instead.
    /// A run that a pause holds only frees its slot, and is decided after the resume.
    /// </summary>
    private static TaskRecord? GiveUp(TaskRecord record, ClaimRun claim, Ownership owners, long nowMs)
    {
        if (LostRunOf(record, claim, owners, nowMs) is not { } run || (!run.IsHeld && MaySendAgain(record, run)))
            return null;
        if (run is { IsHeld: true, MayBeAtWork: false })
            return record.WithRun(run with { State = RunState.GivenBack, ClaimedBy = OwnerSession.None });

        return run.Job is { IsRevoked: false }
            ? JobRules.Accept(record, run, nowMs)
            : RunEnding.End(
                record,
                run.EndedAs(RunStatus.Failed, nowMs) with { Error = MayHaveBeenSent, Work = Work.InDoubt },
                claim.ExpireAtMs);
    }

    private static OpenRun? LostRunOf(TaskRecord record, ClaimRun claim, Ownership owners, long nowMs) =>
        RunOf(record, claim) is { } run && run.IsLost(owners, nowMs) ? run : null;

    private static OpenRun? RunOf(TaskRecord record, ClaimRun claim) =>
        claim.RunSequence == 0 ? record.Run : record.Runs.Find(claim.RunSequence);

    private static TaskRecord NextAttempt(TaskRecord record, OpenRun run, OwnerSession session, long nowMs) =>
        record.WithRun(run.Claim(session, nowMs, record.Definition.IsSentAtMostOnce));
}
