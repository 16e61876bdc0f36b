using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Decides what the owner of a task has to claim for it now. A pure function of the record and the time.
/// </summary>
internal sealed class ClaimPlanner(OwnerSession self, FiringOptions options)
{
    private readonly DuePlanner _due = new(options.MisfireThreshold, options.ExpireAtMs);

    /// <summary>
    /// The state, for tasks with in_order, which depend on other tasks. Without it, they never start.
    /// </summary>
    public ITaskReader? Tasks { get; init; }

    /// <param name="record">The task.</param>
    /// <param name="terms">The terms of its schedule.</param>
    /// <param name="schedule">The schedule of the task. Required for a periodic task whose next time is due.</param>
    /// <param name="nowMs">The wall clock.</param>
    /// <param name="owners">Shows which other sessions are alive. Without it, none is.</param>
    /// <param name="outageEndMs">See <see cref="ReportOutage"/>.</param>
    /// <param name="version">The version of the cluster.</param>
    /// <returns>The claim, or null if there is nothing to do now.</returns>
    public ClaimRun? Plan(
        TaskRecord record, in ScheduleTerms terms, ISchedule? schedule, long nowMs, Ownership? owners,
        long outageEndMs, ClusterVersion version)
    {
        var claim = record.Runs.IsEmpty
            ? PlanIdle(record, terms, schedule, nowMs)
            : PlanBusy(record, record.Runs, terms, schedule, nowMs, owners, outageEndMs, version);
        if (claim is { Action: ClaimAction.Sweep } && version.Has(Rule.KeptFailures)
            && record is { KeptUntilMs: 0, IsUnrepairedOneTime: true }
            && options.KeptUntilMs(record.OpenFailure!.EndMs) is var untilMs && untilMs > nowMs)
        {
            claim.Action = ClaimAction.KeepFailed;
            claim.ExpireAtMs = untilMs;
        }

        if (!version.Has(Rule.RowsOfMissedTimes))
            claim?.MissedUntilMs = 0;
        return claim;
    }

    /// <summary>For a run that has waited for a slot until its deadline. It fails, and is not skipped.</summary>
    public ClaimRun PlanTooLate(TaskRecord record, long nowMs) => Ending(record, ClaimAction.EndRetries, 0, nowMs);

    private ClaimRun? PlanBusy(
        TaskRecord record, OpenRuns runs, in ScheduleTerms terms, ISchedule? schedule, long nowMs, Ownership? owners,
        long outageEndMs, ClusterVersion version)
    {
        if (runs.FindFirstToExpire(outageEndMs, alsoHeld: version.Has(Rule.HeldJobsExpire)) is { } job
            && job.Job!.ExpiryMs(outageEndMs) <= nowMs)
            return Ending(record, ClaimAction.Expire, job.Sequence, nowMs);
        if (RetryWindow.EndMs(record, self, version) <= nowMs && RetryWindow.FindWaiting(record, self) is { } over
            && (over.HasAttemptToCome || over.IsLost(owners ?? Ownership.Nobody, nowMs)))
            return Ending(record, ClaimAction.EndRetries, over.Sequence, nowMs);

        if (FindLost(runs, owners, nowMs) is { } lost)
        {
            if (!lost.IsHeld && ClaimRules.MaySendAgain(record, lost))
                return Claim(record, ClaimAction.Reclaim, lost.Sequence);

            // The run may have been sent, and must not be sent twice, or not in a pause.
            return Ending(record, ClaimAction.GiveUp, lost.Sequence, nowMs);
        }

        if (record.Ordering.WaitsForEarlierTimes)
            return PlanInOrder(record, terms, schedule, nowMs);

        // An idle follower finishes exactly at its end_at, so a waiting run gets no more time either.
        var isPaused = record.Phase == TaskPhase.Paused;
        if (version.Has(Rule.WaitingRunsExpire) && !isPaused && terms.EndAtMs != 0 && terms.EndAtMs < nowMs
            && runs.FindWaitingOfChain() is { } late)
        {
            var skip = Ending(record, ClaimAction.SkipWaiting, late.Sequence, nowMs);
            skip.Reason = SkipReason.End;
            return skip;
        }

        if (!isPaused && runs.IdleBackfill is { } backfill && GoesBefore(backfill, record, terms, nowMs))
            return PlanIdle(record, terms, schedule, nowMs);

        // A manual run is not dropped for the next due time, so it starts before that.
        var hasSlot = runs.CountUnderWay() < (terms.Overlap == Overlap.Allow ? OpenRuns.Most : 1);
        if (hasSlot && runs.FindNextToBegin(isPaused) is { } asked)
        {
            // A busy follower always has a new run, so a retry that was due before it must go first.
            var retry = asked.IsByHand ? null : runs.FindDueRetry(Math.Min(nowMs, asked.RetryAtMs - 1), isPaused);
            return Claim(record, ClaimAction.Retry, (retry ?? asked).Sequence);
        }

        if (IsDue(record, nowMs) && PlanDue(record, runs, terms, schedule, nowMs) is { } claim)
            return claim;
        return hasSlot && runs.FindDueRetry(nowMs, isPaused) is { } due
            ? Claim(record, ClaimAction.Retry, due.Sequence)
            : null;
    }

    /// <summary>
    /// Finds an attempt that no living session has. Those that were given back come last, because they may have to wait
    /// for the slots that the others have in their queue.
    /// </summary>
    private OpenRun? FindLost(OpenRuns runs, Ownership? owners, long nowMs)
    {
        OpenRun? returned = null;
        foreach (var run in runs)
        {
            if (run is { State: RunState.GivenBack, IsHeld: false })
                returned ??= run;
            else if (run.ClaimedBy != self && run.IsLost(owners ?? Ownership.Nobody, nowMs))
                return run;
        }

        return returned;
    }

    private ClaimRun? PlanIdle(TaskRecord record, in ScheduleTerms terms, ISchedule? schedule, long nowMs)
    {
        if (record is { Ordering.WaitsForEarlierTimes: true } and not { NextDueMs: 0, QueuedDueMs: 0 })
            return PlanInOrder(record, terms, schedule, nowMs);
        if (record.Phase == TaskPhase.Paused)
            return null;
        if (record.QueuedDueMs != 0)
            return _due.ServeQueued(Claim(record), record, terms, schedule, nowMs);
        if (record.NextDueMs != 0)
        {
            return IsDue(record, nowMs)
                ? _due.Consume(Claim(record, ClaimAction.Start), record, terms, schedule, nowMs)
                : null;
        }

        if (record.WakeAtMs(self) is var wakeMs && (wakeMs == 0 || wakeMs > nowMs))
            return null;
        return record is { IsFollower: true, IsFinished: false }
            ? Ending(record, ClaimAction.Finish, 0, nowMs)
            : Claim(record, ClaimAction.Sweep);
    }

    /// <summary>A dismissed time is skipped even in a pause, because other tasks may wait for it.</summary>
    private ClaimRun? PlanInOrder(TaskRecord record, in ScheduleTerms terms, ISchedule? schedule, long nowMs)
    {
        if (record.Skips(record.NextDueMs) && record.NextRunMs <= nowMs)
            return _due.Consume(Claim(record, ClaimAction.SkipDue), record, terms, schedule, nowMs);

        var (atMs, run) = Tasks?.Order.NextStart(record) ?? default;
        return atMs == 0 || atMs > nowMs ? null
            : run is not null ? Claim(record, ClaimAction.Retry, run.Sequence)
            : record.QueuedDueMs != 0 ? _due.ServeQueued(Claim(record), record, terms, schedule, nowMs)
            : _due.Consume(Claim(record, ClaimAction.Start), record, terms, schedule, nowMs);
    }

    /// <summary>Handles the next due time while runs are open.</summary>
    private ClaimRun? PlanDue(
        TaskRecord record, OpenRuns runs, in ScheduleTerms terms, ISchedule? schedule, long nowMs)
    {
        // No time is skipped because of a backfill. It stays due until the attempt has ended.
        if (terms.Overlap != Overlap.Allow && runs.OfBackfill is { IsUnderWay: true })
            return null;

        // Times that were due before the current run started were missed, and are not skipped because of overlap. With
        // fire_all, they wait for their turn. With fire_once, the latest one runs after the queued one.
        var claimed = runs.CountUnderWay();
        var isOlder = record.NextRunMs <= FirstClaimedMs(runs);
        if (record.QueuedDueMs != 0)
        {
            return isOlder || terms.Overlap == Overlap.Allow
                ? null
                : _due.SkipOverlapped(Claim(record, ClaimAction.SkipDue), record, terms, schedule, nowMs);
        }

        if (claimed == 0)
        {
            // A run is no longer retried when the next one is due.
            return _due.Consume(Claim(record, ClaimAction.Start), record, terms, schedule, nowMs);
        }

        switch (terms.Overlap)
        {
            case Overlap.Allow:
                return claimed < OpenRuns.Most
                    ? _due.Consume(Claim(record, ClaimAction.StartBeside), record, terms, schedule, nowMs)
                    : null;
            case Overlap.Skip or Overlap.Queue when isOlder && terms.Misfire == Misfire.FireAll:
                return null;
            case Overlap.Skip:
                return _due.SkipOverlapped(Claim(record, ClaimAction.SkipDue), record, terms, schedule, nowMs);
            case Overlap.Queue:
                return _due.Consume(Claim(record, ClaimAction.Queue), record, terms, schedule, nowMs);
            default:
                throw new InvalidDataException($"overlap is {(int)terms.Overlap}, which this version does not know.");
        }
    }

    /// <summary>A claim that can finish the task.</summary>
    private ClaimRun Ending(TaskRecord record, ClaimAction action, long runSequence, long nowMs)
    {
        var claim = Claim(record, action, runSequence);
        claim.ExpireAtMs = options.ExpireAtMs(nowMs);
        return claim;
    }

    /// <summary>
    /// Whether the schedule goes before the next attempt of a backfill. A schedule that always has a time waiting
    /// takes turns with it.
    /// </summary>
    private static bool GoesBefore(OpenRun backfill, TaskRecord record, in ScheduleTerms terms, long nowMs) =>
        record.QueuedDueMs != 0
            ? record.QueuedDueMs <= backfill.RetryAtMs
            : IsDue(record, nowMs) && (terms.Misfire != Misfire.FireAll || record.NextRunMs <= backfill.RetryAtMs);

    private static bool IsDue(TaskRecord record, long nowMs) =>
        record.NextDueMs != 0 && record.NextRunMs <= nowMs && record.Phase == TaskPhase.Scheduled;

    private static long FirstClaimedMs(OpenRuns runs)
    {
        var firstMs = long.MaxValue;
        foreach (var run in runs)
            firstMs = run.IsUnderWay ? Math.Min(firstMs, run.ClaimedMs) : firstMs;
        return firstMs;
    }

    private static ClaimRun Claim(
        TaskRecord record, ClaimAction action = ClaimAction.Unspecified, long runSequence = 0) => new()
        {
            TaskId = record.Id.Value,
            Revision = record.Revision,
            Action = action,
            RunSequence = runSequence,
        };
}
