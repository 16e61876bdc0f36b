using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The rules for claims about due times, which <see cref="ClaimRules.Grant"/> calls. Each due time is used once: it
/// starts a run, is queued, or is skipped. Then the task moves on to a later time. For example, Monday's attempt is
/// still in progress on Tuesday. Tuesday then starts beside it, is queued until Monday ends, or is skipped. At most one
/// due time is queued, and a time of 0 means none. Pure functions, which return null if the claim is not granted.
/// </summary>
internal static class DueRules
{
    public static TaskRecord? Start(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        // A queued due time is older, so it starts first. While an attempt is in progress, the owner must claim
        // StartBeside, Queue or SkipDue instead.
        if (!ConsumesDue(record, claim, nowMs) || record.QueuedDueMs != 0 || record.Runs.CountUnderWay() > 0)
            return null;
        return Consume(record, claim, session, nowMs, version);
    }

    /// <summary>Starts a run in parallel to attempts that are in progress, if the task allows overlap.</summary>
    public static TaskRecord? StartBeside(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        if (!ConsumesDue(record, claim, nowMs) || record.QueuedDueMs != 0)
            return null;
        var underWay = record.Runs.CountUnderWay();
        if (underWay == 0 || underWay >= OpenRuns.MaxCount)
            return null;
        return record.Definition.Overlap == Overlap.Allow
            ? Consume(record, claim, session, nowMs, version)
            : null;
    }

    public static TaskRecord? StartQueued(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        if (!MayServeQueued(record))
            return null;

        var sequence = RunSequences.Next(record, record.QueuedDueMs, nowMs, version);
        var run = OpenRun.New(sequence, record.QueuedDueMs, Math.Max(0, claim.DelayMs), nowMs, version);
        return Open(record, run, session, nowMs) with { Revision = record.Revision + 1, QueuedDueMs = 0 };
    }

    public static TaskRecord? Queue(TaskRecord record, ClaimRun claim, long nowMs)
    {
        // A due time waits for an attempt on which the service may be working. If a run only waits for its retry, the
        // owner claims Start instead, which ends that run.
        if (!ConsumesDue(record, claim, nowMs) || record.QueuedDueMs != 0)
            return null;
        if (record.Runs.CountUnderWay() == 0 && record.BusyUntilMs == 0)
            return null;

        // The next run is due, so waiting runs are not retried.
        var withoutRetries = RunEnding.EndWaitingRetries(record, nowMs, RunEnding.NoNode);
        return MovePastMissed(withoutRetries, claim, SkipReason.Superseded, nowMs, RunEnding.NoNode) with
        {
            Revision = record.Revision + 1,
            QueuedDueMs = claim.ScheduledMs,
        };
    }

    public static TaskRecord? SkipDue(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (!ConsumesDue(record, claim, nowMs))
            return null;

        // MovePastMissed writes the row for the skipped times if the claim says which they are. Claims before the
        // cluster version 0.4 do not say that, so their row is written here.
        var node = session.Node.Value;
        var namesMissedTimes = claim.MissedUntilMs != 0;
        var before = namesMissedTimes
            ? record
            : record.WithEnded(RunEnding.RowOfSkip(claim.ScheduledMs, claim.Reason, claim.Missed, nowMs, node));
        var after = MovePastMissed(before, claim, claim.Reason, nowMs, node) with { Revision = record.Revision + 1 };
        return RunEnding.FinishTaskIfIdle(after, RunEnding.PhaseAfterSkip(record), claim.ExpireAtMs);
    }

    /// <summary>
    /// Skips the queued due time, because it could not start in time. If it was the last time that max_runs allows, a
    /// later due time replaces it.
    /// </summary>
    public static TaskRecord? SkipQueued(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (!MayServeQueued(record) || claim.NextDelayMs is < 0 or > int.MaxValue)
            return null;

        var skipped = RunEnding.RowOfSkip(record.QueuedDueMs, claim.Reason, count: 1, nowMs, session.Node.Value);
        var after = record.WithEnded(skipped) with
        {
            Revision = record.Revision + 1,
            QueuedDueMs = 0,
            MissedCount = record.MissedCount + 1,
        };

        // If the task has no next due time, it gets that of the claim. This is not the make-up that a person asks for.
        after = RunEnding.MakeUp(after, record.QueuedDueMs, claim.NextDueMs, claim.NextDelayMs);
        return RunEnding.FinishTaskIfIdle(after, RunEnding.PhaseAfterSkip(record), claim.ExpireAtMs);
    }

    /// <summary>
    /// Replaces the due time after a change of the calendar. This can finish the task, or give a finished one a run.
    /// </summary>
    public static TaskRecord? Replan(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        var isValid = DueChange.IsValid(claim.NextDueMs, claim.NextDelayMs, afterMs: 0) && claim.Missed >= 0;
        if (record.Plan is null || !isValid)
            return null;

        var after = Advance(record, claim) with
        {
            Revision = record.Revision + 1,
            QueuedDueMs = claim.DropsQueued ? 0 : record.QueuedDueMs,
        };
        if (claim.Missed > 0)
        {
            after = after.WithEnded(
                RunEnding.RowOfSkip(claim.ScheduledMs, claim.Reason, claim.Missed, nowMs, session.Node.Value));
        }

        return record.IsFinished && claim.NextDueMs != 0
            ? after with { Phase = TaskPhase.Scheduled, ExpireAtMs = 0 }
            : RunEnding.FinishTaskIfIdle(after, RunEnding.PhaseAfterSkip(record), claim.ExpireAtMs);
    }

    /// <summary>
    /// Opens a run. The session makes the first attempt. If there is no session, the attempt still has to be claimed.
    /// </summary>
    public static TaskRecord Open(TaskRecord record, OpenRun run, OwnerSession session, long nowMs)
    {
        if (!session.IsNone)
            run = run.Claim(session, nowMs, record.Definition.IsSentAtMostOnce);
        return record with
        {
            RunSequence = Math.Max(record.RunSequence, run.Sequence),
            Runs = record.Runs.With(run),
        };
    }

    /// <summary>Whether the queued due time has its turn, so that it can start or be skipped.</summary>
    private static bool MayServeQueued(TaskRecord record)
    {
        if (record.QueuedDueMs == 0 || record.Phase != TaskPhase.Scheduled)
            return false;

        // It waits until the open runs have ended, but not for a backfill's run that has no attempt under way.
        if (record.Runs.IsEmpty || record.Runs.IdleBackfill is not null)
            return true;

        // With in_order, Tuesday's run can be open and wait for the queued Monday. If Monday waited for that run to
        // end, neither would ever go on.
        return record.Ordering.WaitsForEarlierTimes && record.Runs.CountUnderWay() == 0;
    }

    /// <summary>Opens the run of the claimed due time. Earlier runs that wait for a retry end now.</summary>
    private static TaskRecord? Consume(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        var node = session.Node.Value;
        var after = RunEnding.EndWaitingRetries(record, nowMs, node);
        if (after.Runs.Count >= OpenRuns.MaxCount)
            return null;

        // A manual run can have exactly this time. It is then the run of the due time, and its id is not used twice.
        var sequence = RunSequences.Next(after, claim.ScheduledMs, nowMs, version);
        if (after.Runs.Find(sequence) is null)
        {
            var run = OpenRun.New(sequence, claim.ScheduledMs, DelayOf(record, claim), nowMs, version);
            after = Open(after, run, session, nowMs);

            // The claim also says that the attempt is about to be sent, which saves a log entry.
            if (claim.Sending)
                after = after with { Runs = after.Runs.With(after.Run!.Announce()) };
        }

        return MovePastMissed(after, claim, SkipReason.Superseded, nowMs, node) with { Revision = record.Revision + 1 };
    }

    /// <summary>Moves to the next due time of the claim, and records the times that it has missed.</summary>
    private static TaskRecord MovePastMissed(
        TaskRecord record, ClaimRun claim, SkipReason reason, long nowMs, ulong node)
    {
        var namesMissedTimes = claim.MissedUntilMs != 0;
        if (!namesMissedTimes)
            return Advance(record, claim);
        var missed = new SkippedTimes
        {
            FirstMs = record.NextDueMs, LastMs = claim.MissedUntilMs, Count = claim.Missed,
        };
        return RunEnding.Miss(record, missed, reason, nowMs, node) with
        {
            NextDueMs = claim.NextDueMs,
            NextDelayMs = (int)claim.NextDelayMs,
        };
    }

    /// <summary>Like <see cref="MovePastMissed"/>, but only counts the missed times, and writes no row.</summary>
    private static TaskRecord Advance(TaskRecord record, ClaimRun claim) => record with
    {
        NextDueMs = claim.NextDueMs,
        NextDelayMs = (int)claim.NextDelayMs,
        MissedCount = record.MissedCount + claim.Missed,
    };

    /// <summary>
    /// Whether the claim may use a due time now. That time can be later than the task's next one: after an outage from
    /// Monday to Tuesday, the misfire setting can make the owner skip Monday and claim Tuesday.
    /// </summary>
    private static bool ConsumesDue(TaskRecord record, ClaimRun claim, long nowMs)
    {
        // Even a paused task skips a dismissed time.
        var isActive = record.Phase == TaskPhase.Scheduled || claim.Reason == SkipReason.Dismissed;
        var isUnused = record.NextDueMs != 0 && record.NextDueMs <= claim.ScheduledMs;
        var hasCome = record.NextRunMs <= nowMs && claim.ScheduledMs <= nowMs;
        var isJitterOver = DelayOf(record, claim) <= nowMs - claim.ScheduledMs;
        var movesForward = DueChange.IsValid(claim.NextDueMs, claim.NextDelayMs, afterMs: claim.ScheduledMs);
        return isActive && isUnused && hasCome && isJitterOver && movesForward && claim.Missed >= 0;
    }

    /// <summary>
    /// The jitter of the claimed time. The record has it for the next due time, and the claim for a later one.
    /// </summary>
    private static long DelayOf(TaskRecord record, ClaimRun claim) =>
        claim.ScheduledMs == record.NextDueMs ? record.NextDelayMs : Math.Max(0, claim.DelayMs);
}

/// <summary>Checks the due time that a command wants to give a task.</summary>
internal static class DueChange
{
    /// <summary>
    /// Whether the new due time is 0 (none) or after <paramref name="afterMs"/>, and its jitter fits the record.
    /// </summary>
    public static bool IsValid(long nextDueMs, long nextDelayMs, long afterMs) =>
        (nextDueMs == 0 || nextDueMs > afterMs) && nextDelayMs is >= 0 and <= int.MaxValue;
}
