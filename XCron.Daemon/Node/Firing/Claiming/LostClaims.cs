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
        var hasSlots = record.Queue is { Limits.MaxConcurrent: > 0 };
        if (!TakesOver(claim) || !hasSlots || FindSent(record, claim) is not { } run)
            return false;

        // The queue does not stand still for the whole of a long timeout.
        var waitMs = Math.Min(record.Definition.TimeoutMs, SlowCalls.SlowAfterMs);
        return MayStillCall(run.ClaimedBy, TimeSpan.FromMilliseconds(waitMs));
    }

    /// <summary>
    /// Changes a claim about an attempt whose node has died, if that has lost the contact. The task then waits until
    /// the timeout is over. The attempt may never have left, so a run that this wait would end is sent at once.
    /// </summary>
    public void WaitOutIfAtWork(TaskRecord record, ClaimRun claim, long nowMs, ClusterVersion version)
    {
        if (!TakesOver(claim) || FindSent(record, claim) is not { Job: null } run)
            return;
        var busyUntilMs = run.ClaimedMs + record.Definition.TimeoutMs;
        var diedMs = Math.Min(nowMs, AliveUntilMs(run.ClaimedBy));
        if (diedMs - run.ClaimedMs < AttemptFailure.LostAfterMs || busyUntilMs <= nowMs)
            return;

        if (ClaimRules.MaySendAgain(record, run) && busyUntilMs + RoomForTurnMs < LastStartMs(record, run, version))
            claim.Action = ClaimAction.WaitOut;
        if (claim.Action == ClaimAction.WaitOut || version.Has(Rule.TasksWaitOutLostCalls))
            claim.RetryAtMs = claim.Action == ClaimAction.Reclaim ? 0 : busyUntilMs;
    }

    private static bool TakesOver(ClaimRun claim) =>
        claim.Action is ClaimAction.Reclaim or ClaimAction.GiveUp or ClaimAction.EndRetries;

    /// <summary>Until when a run that waits for its timeout would still get its attempt.</summary>
    private static long LastStartMs(TaskRecord record, OpenRun run, ClusterVersion version)
    {
        var lastMs = RetryWindow.RetryDeadlineOf(record, run);
        var waitsOut = version.Has(Rule.TasksWaitOutLostCalls);
        if (!waitsOut && record.RetriesForTime)
            lastMs = RetryWindow.LastStartMs(record, run, run.RetrySinceMs != 0 ? run.RetrySinceMs : run.ClaimedMs);
        var nextRunWaits = waitsOut && LostContact.HoldsOtherRuns(record);
        return nextRunWaits ? lastMs : Math.Min(lastMs, RetryTime.NextRunMs(record, run, version));
    }

    private static OpenRun? FindSent(TaskRecord record, ClaimRun claim) =>
        record.Runs.Find(claim.RunSequence) is { State: RunState.Claimed, IsUnsent: false } run ? run : null;
}
