using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Decides when the new owner of a task takes over an attempt that an ended session has claimed. Nobody knows whether
/// that attempt was sent, and the service may still be working on it.
/// </summary>
internal sealed class LostClaims
{
    /// <summary>After its wait, the run needs time to get a turn.</summary>
    private const long RoomForTurnMs = 10_000;

    /// <summary>Whether a request of an ended session, with this timeout, can still be open at its service.</summary>
    public Func<OwnerSession, TimeSpan, bool> MayStillCall { get; init; } = static (_, _) => false;

    /// <summary>The latest time at which the process of an ended session can have died.</summary>
    public Func<OwnerSession, long> AliveUntilMs { get; init; } = static _ => long.MaxValue;

    /// <summary>Whether taking over this attempt now could exceed max_concurrent of its queue at the target.</summary>
    public bool IsSlotInUse(TaskRecord record, ClaimRun claim)
    {
        var takesOver = claim.Action is ClaimAction.Reclaim or ClaimAction.GiveUp or ClaimAction.EndRetries;
        if (!takesOver || record.Queue is not { Limits.MaxConcurrent: > 0 } || FindSent(record, claim) is not { } run)
            return false;

        // The queue does not stand still for the whole of a long timeout.
        var waitMs = Math.Min(record.Definition.TimeoutMs, SlowCalls.SlowAfterMs);
        return MayStillCall(run.ClaimedBy, TimeSpan.FromMilliseconds(waitMs));
    }

    /// <summary>
    /// Changes a claim that would send the run again, if the death of its node has lost the contact. The run then waits
    /// until the timeout is over. That wait never ends a run: if no attempt would fit after it, the claim stays.
    /// </summary>
    public void WaitOutIfAtWork(TaskRecord record, ClaimRun claim, long nowMs, ClusterVersion version)
    {
        if (claim.Action is not (ClaimAction.Reclaim or ClaimAction.GiveUp))
            return;
        if (FindSent(record, claim) is not { Job: null } run || !ClaimRules.MaySendAgain(record, run))
            return;
        var diedMs = Math.Min(nowMs, AliveUntilMs(run.ClaimedBy));
        if (diedMs - run.ClaimedMs < AttemptFailure.LostAfterMs || RunEnding.HasNextCome(record, run, version))
            return;

        // A claimed attempt can wait for a slot before it is sent.
        var sentMs = Math.Min(diedMs, run.ClaimedMs + SlowCalls.SlowAfterMs);
        var retryAtMs = sentMs + record.Definition.TimeoutMs;
        var withRoom = new RetryTime.Attempt(sentMs + RoomForTurnMs, nowMs) { HasLostContact = true };
        var counted = run.RetrySinceMs != 0 ? run : run with { RetrySinceMs = run.ClaimedMs };
        if (retryAtMs <= nowMs || RetryTime.WithinLimits(record, counted, withRoom, retryAtMs + RoomForTurnMs) == 0)
            return;

        claim.Action = ClaimAction.WaitOut;
        claim.RetryAtMs = retryAtMs;
    }

    private static OpenRun? FindSent(TaskRecord record, ClaimRun claim) =>
        record.Runs.Find(claim.RunSequence) is { State: RunState.Claimed, IsUnsent: false } run ? run : null;
}
