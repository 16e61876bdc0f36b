using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Rules for due times. Each due time is used once: it starts a run, waits, or is skipped. Then the task moves to a
/// later one. Pure functions, which return null if the claim is not granted.
/// </summary>
internal static class DueRules
{
    public static TaskRecord? Start(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        // The waiting due time is older, so START_QUEUED comes first. If an attempt is in progress, the new due time
        // has to wait (QUEUE).
        if (!ConsumesDue(record, claim, nowMs) || record.QueuedDueMs != 0 || record.Runs.CountUnderWay() > 0)
            return null;
        return Consume(record, claim, session, nowMs, version);
    }

    /// <summary>Open runs with attempts in progress continue in parallel to the new one.</summary>
    public static TaskRecord? StartBeside(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        if (!ConsumesDue(record, claim, nowMs) || record.QueuedDueMs != 0)
            return null;
        if (record.Runs.CountUnderWay() is not (>= 1 and < OpenRuns.Most))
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
        // A due time does not wait for a run that is waiting for its retry. START ends that run instead.
        if (!ConsumesDue(record, claim, nowMs) || record.QueuedDueMs != 0)
            return null;
        if (record.Runs.CountUnderWay() == 0)
            return null;

        // The next run is due, so waiting runs are not retried.
        return Pass(RunEnding.EndWaitingRetries(record, nowMs, 0), claim, SkipReason.Superseded, nowMs, 0) with
        {
            Revision = record.Revision + 1,
            QueuedDueMs = claim.ScheduledMs,
        };
    }

    public static TaskRecord? SkipDue(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (!ConsumesDue(record, claim, nowMs))
            return null;

        // Before the cluster version 0.4, a claim does not say which times it skips.
        var node = session.Node.Value;
        var before = claim.MissedUntilMs != 0
            ? record
            : record.WithEnded(RunEnding.Skipped(claim.ScheduledMs, claim.Reason, claim.Missed, nowMs, node));
        var after = Pass(before, claim, claim.Reason, nowMs, node) with { Revision = record.Revision + 1 };
        return RunEnding.Settle(after, RunEnding.PhaseAfterSkip(record), claim.ExpireAtMs);
    }

    /// <summary>
    /// Skips the waiting due time, because it could not start in time. If it was the last of max_runs, a later one
    /// replaces it.
    /// </summary>
    public static TaskRecord? SkipQueued(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (!MayServeQueued(record) || claim.NextDelayMs is < 0 or > int.MaxValue)
            return null;

        var skipped = RunEnding.Skipped(record.QueuedDueMs, claim.Reason, 1, nowMs, session.Node.Value);
        var after = record.WithEnded(skipped) with
        {
            Revision = record.Revision + 1,
            QueuedDueMs = 0,
            MissedCount = record.MissedCount + 1,
        };
        after = RunEnding.MakeUp(after, record.QueuedDueMs, claim.NextDueMs, claim.NextDelayMs);
        return RunEnding.Settle(after, RunEnding.PhaseAfterSkip(record), claim.ExpireAtMs);
    }

    /// <summary>
    /// Replaces the due time after a change of the calendar. This can finish the task, or give a finished one a run.
    /// </summary>
    public static TaskRecord? Replan(TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs)
    {
        if (record.Plan is null || !DueChange.IsValid(claim.NextDueMs, claim.NextDelayMs, 0) || claim.Missed < 0)
            return null;

        var after = Advance(record, claim) with
        {
            Revision = record.Revision + 1,
            QueuedDueMs = claim.DropsQueued ? 0 : record.QueuedDueMs,
        };
        if (claim.Missed > 0)
        {
            after = after.WithEnded(
                RunEnding.Skipped(claim.ScheduledMs, claim.Reason, claim.Missed, nowMs, session.Node.Value));
        }

        return record.IsFinished && claim.NextDueMs != 0
            ? after with { Phase = TaskPhase.Scheduled, ExpireAtMs = 0 }
            : RunEnding.Settle(after, RunEnding.PhaseAfterSkip(record), claim.ExpireAtMs);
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

    /// <summary>In order, the repair of a later time can be open, and waits for this one. So can a backfill.</summary>
    private static bool MayServeQueued(TaskRecord record) =>
        record is { QueuedDueMs: not 0, Phase: TaskPhase.Scheduled }
        && (record.Runs.IsEmpty || record.Runs.IdleBackfill is not null
            || (record.Ordering.WaitsForEarlierTimes && record.Runs.CountUnderWay() == 0));

    /// <summary>The retries of a run end when the next one is due.</summary>
    private static TaskRecord? Consume(
        TaskRecord record, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version)
    {
        var alone = RunEnding.EndWaitingRetries(record, nowMs, session.Node.Value);
        if (alone.Runs.Count >= OpenRuns.Most)
            return null;

        // A manual run can have exactly this time. It is then the run of the due time, and its id is not used twice.
        var sequence = RunSequences.Next(alone, claim.ScheduledMs, nowMs, version);
        if (alone.Runs.Find(sequence) is not null)
            return PassSuperseded(alone);

        var run = OpenRun.New(sequence, claim.ScheduledMs, DelayOf(record, claim), nowMs, version);
        var opened = Open(alone, run, session, nowMs);
        if (claim.Sending)
            opened = opened with { Runs = opened.Runs.With(opened.Run!.Announce()) };
        return PassSuperseded(opened);

        TaskRecord PassSuperseded(TaskRecord task) =>
            Pass(task, claim, SkipReason.Superseded, nowMs, session.Node.Value) with { Revision = record.Revision + 1 };
    }

    /// <summary>Moves to the next due time of the claim, and records the times that it has missed.</summary>
    private static TaskRecord Pass(TaskRecord record, ClaimRun claim, SkipReason reason, long nowMs, ulong node)
    {
        if (claim.MissedUntilMs == 0)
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

    private static TaskRecord Advance(TaskRecord record, ClaimRun claim) => record with
    {
        NextDueMs = claim.NextDueMs,
        NextDelayMs = (int)claim.NextDelayMs,
        MissedCount = record.MissedCount + claim.Missed,
    };

    /// <summary>
    /// The claimed due time can be later than the next one, because the misfire setting can skip some.
    /// </summary>
    private static bool ConsumesDue(TaskRecord record, ClaimRun claim, long nowMs) =>
        record.NextDueMs != 0 && (record.Phase == TaskPhase.Scheduled || claim.Reason == SkipReason.Dismissed)
        && record.NextDueMs <= claim.ScheduledMs && record.NextRunMs <= nowMs
        && claim.ScheduledMs <= nowMs && DelayOf(record, claim) <= nowMs - claim.ScheduledMs
        && (claim.NextDueMs == 0 || claim.NextDueMs > claim.ScheduledMs) && claim.Missed >= 0
        && claim.NextDelayMs is >= 0 and <= int.MaxValue;

    /// <summary>The record contains the jitter of the next due time. The claim contains that of a later one.</summary>
    private static long DelayOf(TaskRecord record, ClaimRun claim) =>
        claim.ScheduledMs == record.NextDueMs ? record.NextDelayMs : Math.Max(0, claim.DelayMs);
}

/// <summary>Replaces the due time of a record.</summary>
internal static class DueChange
{
    /// <param name="nextDueMs">The new due time, or 0.</param>
    /// <param name="nextDelayMs">The jitter of its run.</param>
    /// <param name="afterMs">The time after which it must be.</param>
    public static bool IsValid(long nextDueMs, long nextDelayMs, long afterMs) =>
        (nextDueMs == 0 || nextDueMs > afterMs) && nextDelayMs is >= 0 and <= int.MaxValue;
}
