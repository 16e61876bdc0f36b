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
/// Decides what the owner of a task has to claim for it now: start, retry, take over, queue or skip a run, let a long
/// job expire, or finish or remove the task. It only reads the state, and has no clock of its own.
/// </summary>
internal sealed class ClaimPlanner(OwnerSession self, FiringOptions options)
{
    private readonly DuePlanner _due = new(options.MisfireThreshold, options.ExpireAtMs);

    /// <summary>
    /// The state, for tasks with in_order, which depend on other tasks. Without it, they never start.
    /// </summary>
    public ITaskReader? Tasks { get; init; }

    /// <remarks>
    /// The schedule is required for a periodic task whose next time is due. If <paramref name="owners"/> is null, no
    /// other session counts as alive. <paramref name="outageEndMs"/> is the end of the last period in which the workers
    /// of long jobs may have been unable to report, see <see cref="ReportOutage"/>.
    /// </remarks>
    /// <returns>The claim, or null if there is nothing to do now.</returns>
    public ClaimRun? Plan(
        TaskRecord record, in ScheduleSpec spec, ISchedule? schedule, long nowMs, Ownership? owners,
        long outageEndMs, ClusterVersion version)
    {
        var claim = record.Runs.IsEmpty && !LostContact.IsBusy(record, nowMs)
            ? PlanIdle(record, spec, schedule, nowMs)
            : PlanBusy(record, record.Runs, spec, schedule, nowMs, owners, outageEndMs, version);
        if (claim is { Action: ClaimAction.Sweep })
            KeepIfFailed(claim, record, nowMs);
        return claim;
    }

    /// <summary>
    /// For a run that has waited for a slot until its deadline. It fails, and is not skipped. The sequence 0 stands for
    /// the run that was claimed last.
    /// </summary>
    public ClaimRun PlanTooLate(TaskRecord record, long nowMs) =>
        Ending(record, ClaimAction.EndRetries, runSequence: 0, nowMs);

    /// <summary>
    /// Turns the sweep into a claim that keeps the task until failed_retention, if it is a failed one-time task that
    /// nobody has retried or dismissed.
    /// </summary>
    private void KeepIfFailed(ClaimRun sweep, TaskRecord record, long nowMs)
    {
        var wasKeptAlready = record.KeptUntilMs != 0;
        if (wasKeptAlready || !record.IsUnrepairedOneTime)
            return;
        var untilMs = options.KeptUntilMs(record.OpenFailure!.EndMs);
        if (untilMs <= nowMs)
            return;
        sweep.Action = ClaimAction.KeepFailed;
        sweep.ExpireAtMs = untilMs;
    }

    /// <summary>Plans for a task that has open runs or is busy. The first rule that finds a claim wins.</summary>
    private ClaimRun? PlanBusy(
        TaskRecord record, OpenRuns runs, in ScheduleSpec spec, ISchedule? schedule, long nowMs, Ownership? owners,
        long outageEndMs, ClusterVersion version)
    {
        var urgent = ExpireLongJob(record, nowMs, outageEndMs)
            ?? EndRetries(record, nowMs, owners, version)
            ?? TakeOverLost(record, nowMs, owners);
        if (urgent is not null)
            return urgent;
        if (LostContact.IsBusy(record, nowMs))
        {
            var mayQueue = IsDue(record, nowMs) && !record.Ordering.WaitsForEarlierTimes;
            return mayQueue ? PlanDue(record, runs, spec, schedule, nowMs) : null;
        }

        if (record.Ordering.WaitsForEarlierTimes)
            return PlanInOrder(record, spec, schedule, nowMs);

        var isPaused = record.Phase == TaskPhase.Paused;
        if (!isPaused && SkipWaitingAfterEnd(record, spec, nowMs) is { } skip)
            return skip;
        if (!isPaused && runs.IdleBackfill is { } backfill && ScheduleGoesBefore(backfill, record, spec, nowMs))
            return PlanIdle(record, spec, schedule, nowMs);

        // A run that has not begun is a manual run or the run of a follower. It is not dropped for the next due time,
        // so it starts before that. The action Retry also starts such a first attempt.
        var mayBeginRun = runs.CountUnderWay() < (spec.Overlap == Overlap.Allow ? OpenRuns.MaxCount : 1);
        if (mayBeginRun && runs.FindNextToBegin(isPaused) is { } notBegun)
        {
            // A follower can get new runs all the time. Its retries would starve, unless a retry that was due before
            // the new run goes first. The new run is due at its RetryAtMs, although it is no retry.
            var retry = notBegun.IsByHand
                ? null
                : runs.FindDueRetry(Math.Min(nowMs, notBegun.RetryAtMs - 1), isPaused);
            return Claim(record, ClaimAction.Retry, (retry ?? notBegun).Sequence);
        }

        if (IsDue(record, nowMs) && PlanDue(record, runs, spec, schedule, nowMs) is { } claim)
            return claim;
        if (mayBeginRun && runs.FindDueRetry(nowMs, isPaused) is { } due)
            return Claim(record, ClaimAction.Retry, due.Sequence);
        return null;
    }

    private ClaimRun? ExpireLongJob(TaskRecord record, long nowMs, long outageEndMs)
    {
        var first = record.Runs.FindFirstToExpire(outageEndMs, alsoHeld: true);
        if (first is null || first.Job!.ExpiryMs(outageEndMs) > nowMs)
            return null;
        return Ending(record, ClaimAction.Expire, first.Sequence, nowMs);
    }

    /// <summary>Ends a run that may get no further attempt, unless a living session is making one.</summary>
    private ClaimRun? EndRetries(TaskRecord record, long nowMs, Ownership? owners, ClusterVersion version)
    {
        var run = RetryWindow.FindWaiting(record, self, version);
        if (run is null || RetryWindow.LastStartMs(record, run, version) >= nowMs)
            return null;
        var isUnattended = run.HasAttemptToCome || run.IsLost(owners ?? Ownership.Nobody, nowMs);
        return isUnattended ? Ending(record, ClaimAction.EndRetries, run.Sequence, nowMs) : null;
    }

    private ClaimRun? TakeOverLost(TaskRecord record, long nowMs, Ownership? owners)
    {
        if (FindLost(record.Runs, owners, nowMs) is not { } lost)
            return null;
        if (!lost.IsHeld && ClaimRules.MaySendAgain(record, lost))
            return Claim(record, ClaimAction.Reclaim, lost.Sequence);

        // The run may have been sent already. Either its task forbids a second request, or a pause holds the run.
        return Ending(record, ClaimAction.GiveUp, lost.Sequence, nowMs);
    }

    /// <summary>
    /// Skips the run of a follower that still waits when its end_at has passed. A follower without runs finishes
    /// exactly at its end_at, so a waiting run gets no more time either.
    /// </summary>
    private ClaimRun? SkipWaitingAfterEnd(TaskRecord record, in ScheduleSpec spec, long nowMs)
    {
        var hasEnded = spec.EndAtMs != 0 && spec.EndAtMs < nowMs;
        if (!hasEnded || record.Runs.FindWaitingOfChain() is not { } late)
            return null;
        var skip = Ending(record, ClaimAction.SkipWaiting, late.Sequence, nowMs);
        skip.Reason = SkipReason.End;
        return skip;
    }

    /// <summary>
    /// Finds an attempt that no living session has. Attempts that were requeued come last, because they may
    /// have to wait for the slots that lost attempts still hold in their queue.
    /// </summary>
    private OpenRun? FindLost(OpenRuns runs, Ownership? owners, long nowMs)
    {
        OpenRun? returned = null;
        foreach (var run in runs)
        {
            if (run is { State: RunState.Requeued, IsHeld: false })
                returned ??= run;
            else if (run.ClaimedBy != self && run.IsLost(owners ?? Ownership.Nobody, nowMs))
                return run;
        }

        return returned;
    }

    /// <summary>Plans for a task without open runs, or whose backfill lets the schedule go first.</summary>
    private ClaimRun? PlanIdle(TaskRecord record, in ScheduleSpec spec, ISchedule? schedule, long nowMs)
    {
        var hasTimeToCome = record.NextDueMs != 0 || record.QueuedDueMs != 0;
        if (record.Ordering.WaitsForEarlierTimes && hasTimeToCome)
            return PlanInOrder(record, spec, schedule, nowMs);
        if (record.Phase == TaskPhase.Paused)
            return null;
        if (record.QueuedDueMs != 0)
            return _due.PlanQueued(Claim(record), record, spec, schedule, nowMs);
        if (record.NextDueMs != 0)
        {
            return IsDue(record, nowMs)
                ? _due.PlanDue(Claim(record, ClaimAction.Start), record, spec, schedule, nowMs)
                : null;
        }

        // No time is left. The task wakes only to finish at its end_at, or to be removed.
        var wakeMs = record.WakeAtMs(self);
        if (wakeMs == 0 || wakeMs > nowMs)
            return null;
        return record is { IsFollower: true, IsFinished: false }
            ? Ending(record, ClaimAction.Finish, runSequence: 0, nowMs)
            : Claim(record, ClaimAction.Sweep);
    }

    /// <summary>
    /// Plans for a task with in_order. Tuesday starts only when Monday is settled, so until then the only claim is a
    /// retry of Monday.
    /// </summary>
    private ClaimRun? PlanInOrder(TaskRecord record, in ScheduleSpec spec, ISchedule? schedule, long nowMs)
    {
        // A dismissed time is skipped even in a pause, because other tasks may wait for it.
        if (record.Skips(record.NextDueMs) && record.NextRunMs <= nowMs)
            return _due.PlanDue(Claim(record, ClaimAction.SkipDue), record, spec, schedule, nowMs);

        var (atMs, run) = Tasks?.Order.NextStart(record) ?? default;
        if (atMs == 0 || atMs > nowMs)
            return null;
        if (run is not null)
            return Claim(record, ClaimAction.Retry, run.Sequence);
        if (record.QueuedDueMs != 0)
            return _due.PlanQueued(Claim(record), record, spec, schedule, nowMs);
        return _due.PlanDue(Claim(record, ClaimAction.Start), record, spec, schedule, nowMs);
    }

    /// <summary>Handles the next due time while runs are open, or the service may still be working.</summary>
    private ClaimRun? PlanDue(
        TaskRecord record, OpenRuns runs, in ScheduleSpec spec, ISchedule? schedule, long nowMs)
    {
        // No time is skipped because of a backfill. It stays due until the attempt has ended.
        if (spec.Overlap != Overlap.Allow && runs.OfBackfill is { IsUnderWay: true })
            return null;

        // After an outage, Monday's run starts on Wednesday. Tuesday was due before that start, so it was missed, and
        // does not overlap. With fire_all, it waits for its turn. With fire_once, it runs after the queued time.
        var underWay = runs.CountUnderWay();
        var isBusy = LostContact.IsBusy(record, nowMs);
        var beganMs = isBusy ? LostContact.BusySinceMs(record) : FirstClaimedMs(runs);
        var wasMissed = record.NextRunMs <= beganMs;

        // A pause has held Monday's retry until Wednesday. Wednesday's run would end it, and so waits for one attempt.
        // It also waits for the attempt after a lost contact.
        var mayRunBeside = spec.Overlap == Overlap.Allow;
        if (wasMissed && runs.Any(run =>
            (run.IsResumed && !(mayRunBeside && run.IsUnderWay)) || LostContact.GoesFirst(record, run)))
            return null;
        if (record.QueuedDueMs != 0)
        {
            // Only one time can be queued. The next one stays due, or is skipped because it overlaps.
            return wasMissed || spec.Overlap == Overlap.Allow
                ? null
                : _due.SkipOverlapped(Claim(record, ClaimAction.SkipDue), record, spec, schedule, nowMs);
        }

        if (underWay == 0 && !isBusy)
        {
            // The open runs only wait. This start ends those that wait for a retry.
            return _due.PlanDue(Claim(record, ClaimAction.Start), record, spec, schedule, nowMs);
        }

        switch (spec.Overlap)
        {
            case Overlap.Allow:
                return underWay < OpenRuns.MaxCount
                    ? _due.PlanDue(Claim(record, ClaimAction.StartBeside), record, spec, schedule, nowMs)
                    : null;
            case Overlap.Skip or Overlap.Queue when wasMissed && spec.Misfire == Misfire.FireAll:
                return null;
            case Overlap.Skip:
                return _due.SkipOverlapped(Claim(record, ClaimAction.SkipDue), record, spec, schedule, nowMs);
            case Overlap.Queue:
                return _due.PlanDue(Claim(record, ClaimAction.Queue), record, spec, schedule, nowMs);
            default:
                throw new InvalidDataException($"overlap is {(int)spec.Overlap}, which this version does not know.");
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
    /// Whether the schedule goes before the next attempt of a backfill. A due time usually does. But a schedule that is
    /// catching up always has a time waiting, so it takes turns with the backfill: the earlier one goes first.
    /// </summary>
    private static bool ScheduleGoesBefore(OpenRun backfill, TaskRecord record, in ScheduleSpec spec, long nowMs)
    {
        if (record.QueuedDueMs != 0)
            return record.QueuedDueMs <= backfill.RetryAtMs;
        if (!IsDue(record, nowMs))
            return false;
        return spec.Misfire != Misfire.FireAll || record.NextRunMs <= backfill.RetryAtMs;
    }

    private static bool IsDue(TaskRecord record, long nowMs) =>
        record.NextDueMs != 0 && record.NextRunMs <= nowMs && record.Phase == TaskPhase.Scheduled;

    private static long FirstClaimedMs(OpenRuns runs)
    {
        var firstMs = long.MaxValue;
        foreach (var run in runs)
        {
            if (run.IsUnderWay)
                firstMs = Math.Min(firstMs, run.ClaimedMs);
        }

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
