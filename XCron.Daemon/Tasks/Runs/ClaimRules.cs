using System.Diagnostics;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks.Runs;

/// <summary>
/// Applies a command with claims. Each claim is granted only if the session owns the task at this point in the log and
/// the record has not changed since the session read it. The code of the result is the number of granted claims.
/// </summary>
internal static class ClaimHandler
{
    public static ApplyResult Apply(StateTables tables, ClaimRuns command)
    {
        var session = SessionMessage.Read(command.Session);
        var owners = tables.Owners.Current;
        var granted = 0;
        foreach (var wait in command.Waits)
            QueueHandlers.Apply(tables, wait, session);
        foreach (var claim in command.Claims)
        {
            // Check this first. An action of a newer version must stop this node, even if the claim would not be
            // granted.
            ClaimRules.RequireKnown(claim);

            var id = new TaskId(claim.TaskId);
            if (tables.Tasks.Find(id) is not { } record || record.Revision != claim.Revision
                || !owners.MayClaim(session, record))
                continue;

            if (Grant(tables, record, claim, session, command.NowMs))
                granted++;
            else
                tables.Observers.TaskChanged(id, record);
        }

        return new ApplyResult(granted);
    }

    private static bool Grant(StateTables tables, TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (claim.Action == ClaimAction.Sweep)
        {
            if (!ClaimRules.MaySweep(record, nowMs))
                return false;

            tables.Sweep(record);
            return true;
        }

        if (record.Plan is not null && ClaimRules.UsesDue(claim.Action) && tables.Calendars.IsOutdated(record))
            return false;
        if (ClaimRules.OpensAttempt(claim.Action) && record.Queue is { HasPlace: false } queue
            && (queue.Limits.IsPaused || !ClaimRules.HasPlace(record, claim)))
            return false;
        if (ClaimRules.Grant(record, claim, session, tables.Owners.Current, nowMs, tables.Version) is not { } after)
            return false;

        var earlier = after.Run is null ? null : record.Runs?.Find(after.Run.Sequence);
        var hasAttempt = ClaimRules.OpensAttempt(claim.Action) && after.Run is { } run
            && run.Attempt != earlier?.Attempt;
        if (hasAttempt && !claim.Secret.IsEmpty)
        {
            var isInDoubt = tables.Version >= ClusterVersion.V04 && earlier is { MayBeAtWork: true };
            after = JobRules.WithToken(after, claim.Secret, isInDoubt);
        }

        if (ClaimRules.UsesDue(claim.Action) || claim.Missed > 0)
            after = RunEnding.Overtake(after, claim.ScheduledMs, tables.Version);
        if (claim.Plan is not null && record.Plan is not null)
            after = after with { Plan = claim.Plan };
        after = tables.Change(record, after);
        if (hasAttempt)
            tables.Observers.AttemptGranted(session, after);
        return true;
    }
}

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
        if (claim.Action is < ClaimAction.Start or > ClaimAction.SkipWaiting)
            throw new InvalidDataException($"This version does not know the claim action {(int)claim.Action}.");
        if (claim.Reason is < SkipReason.Unspecified or > SkipReason.Calendar)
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
        record.IsFinished && record.Runs is null && record.ExpireAtMs != 0 && record.ExpireAtMs <= nowMs
        && !record.IsNeverSwept;

    /// <summary>
    /// Whether a run can be sent again after its sender was lost. The outcome of the last attempt will never be known.
    /// With max_attempts 1, this is allowed only if the attempt was certainly not sent.
    /// </summary>
    public static bool MaySendAgain(TaskRecord record, OpenRun run) =>
        run.IsUnsent || !EncodedDefinition.IsSentAtMostOnce(record.Definition);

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
            _ => throw new UnreachableException($"{claim.Action} is no claim that changes a record."),
        };

    private static TaskRecord? Retry(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs) =>
        RunOf(record, claim) is { IsUnderWay: false } run && run.RetryAtMs <= nowMs
        && !run.IsHeldBy(record.Phase == TaskPhase.Paused)
        && (record.Runs!.CountUnderWay() == 0 || EncodedDefinition.OverlapOf(record.Definition) == Overlap.Allow)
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
        LostRunOf(record, claim, owners, nowMs) is { } run && MaySendAgain(record, run)
            ? NextAttempt(record, run, session, nowMs)
            : null;

    /// <summary>
    /// The run may have been sent and must not be sent twice, so it has failed. A long job waits for a report instead.
    /// </summary>
    private static TaskRecord? GiveUp(TaskRecord record, ClaimRun claim, Ownership owners, long nowMs)
    {
        if (LostRunOf(record, claim, owners, nowMs) is not { } run || MaySendAgain(record, run))
            return null;

        return run.Job is { IsRevoked: false }
            ? JobRules.Accept(record, run, nowMs)
            : RunEnding.End(
                record, run.EndedAs(RunStatus.Failed, nowMs) with { Error = MayHaveBeenSent }, claim.ExpireAtMs);
    }

    private static OpenRun? LostRunOf(TaskRecord record, ClaimRun claim, Ownership owners, long nowMs) =>
        RunOf(record, claim) is { } run && run.IsLost(owners, nowMs) ? run : null;

    private static OpenRun? RunOf(TaskRecord record, ClaimRun claim) =>
        claim.RunSequence == 0 ? record.Run : record.Runs?.Find(claim.RunSequence);

    private static TaskRecord NextAttempt(TaskRecord record, OpenRun run, OwnerSession session, long nowMs) =>
        record.WithRun(run.Claim(session, nowMs, EncodedDefinition.IsSentAtMostOnce(record.Definition)));
}
