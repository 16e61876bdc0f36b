using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Fills in the claim for a due time: which time to run or skip, and which due time comes next. After an outage or a
/// pause, the task's misfire setting decides which of the missed times run. The cost does not depend on the number of
/// missed times. A time of 0 means none.
/// </summary>
/// <remarks>
/// A daily task has missed Monday and Tuesday. With fire_once, the claim runs Tuesday and counts Monday as missed. With
/// fire_all, it runs Monday, and Tuesday is due next. With skip, it skips both days.
/// </remarks>
/// <param name="misfireThreshold">How late a run can start before it counts as missed.</param>
/// <param name="expireAtMs">When to remove a task that finishes at a given time.</param>
internal sealed class DuePlanner(TimeSpan misfireThreshold, Func<long, long> expireAtMs)
{
    /// <summary>The highest number of missed runs that misfire = fire_all makes up for.</summary>
    private const int MaxMadeUpRuns = 1000;

    private readonly long _thresholdMs = (long)misfireThreshold.TotalMilliseconds;

    /// <summary>
    /// Fills in the claim for the task's next due time, or turns it into a skip. The first reason to skip decides.
    /// </summary>
    public ClaimRun PlanDue(
        ClaimRun claim, TaskRecord record, in ScheduleSpec spec, ISchedule? schedule, long nowMs)
    {
        claim.ScheduledMs = record.NextDueMs;
        if (spec.Type == TaskType.OneShot)
        {
            return IsPastDeadline(record.NextRunMs, spec, nowMs)
                ? Skip(claim, SkipReason.Deadline, missed: 1, nowMs)
                : claim;
        }

        // latestMs is the latest time that is due by now. A time that is sent however late it is ignores the times
        // after it, so FireOnce below chooses that very time, and nothing is missed.
        var due = DueTimesOf(record, spec, schedule);
        var sendsEveryTime = IsSentHoweverLate(record, record.NextDueMs);
        var latestMs = sendsEveryTime ? record.NextDueMs : due.LatestBegun(record.NextDueMs, nowMs);
        if (IsPastEnd(spec, nowMs) && !sendsEveryTime)
            return SkipUpTo(claim, record, due, latestMs, SkipReason.End, nowMs);

        var misfire = sendsEveryTime ? Misfire.FireOnce : spec.Misfire;
        if (misfire == Misfire.Skip && nowMs - record.NextRunMs > _thresholdMs)
            return SkipUpTo(claim, record, due, latestMs, SkipReason.Misfire, nowMs);

        // Such a task would run only its latest time. If a task that it replaced in a restore has run that time, the
        // older times are not needed any more.
        var runsOnlyLatest = !sendsEveryTime && misfire is (Misfire.FireOnce or Misfire.Skip);
        if (runsOnlyLatest && IsLatestTaken(record, schedule!, latestMs, nowMs))
            return SkipUpTo(claim, record, due, latestMs, SkipReason.Superseded, nowMs);

        claim.ScheduledMs = misfire switch
        {
            Misfire.FireOnce or Misfire.Skip => latestMs,
            Misfire.FireAll => due.OldestKept(record.NextDueMs, latestMs, MaxMadeUpRuns),
            _ => throw new InvalidDataException($"misfire is {(int)spec.Misfire}, which this version does not know."),
        };

        if (record.SkipsDue(claim.ScheduledMs))
            return SkipUpTo(claim, record, due, claim.ScheduledMs, SkipReason.Dismissed, nowMs);

        // The chosen time may have run early, while the clock was ahead. Then only the times before it are skipped.
        if (claim.ScheduledMs != record.NextDueMs && HasRunAlready(record, claim.ScheduledMs))
        {
            var lastMs = due.LatestBegun(record.NextDueMs, claim.ScheduledMs - 1);
            return SkipUpTo(claim, record, due, lastMs, SkipReason.Misfire, nowMs);
        }

        claim.DelayMs = DelayOf(claim.ScheduledMs, record, due);
        if (!sendsEveryTime && IsPastDeadline(claim.ScheduledMs + claim.DelayMs, spec, nowMs))
        {
            // With fire_all, later due times may still be within their deadline. So the skip covers only the times that
            // are past it, and the next claim goes on with the others.
            var lostMs = spec.Misfire == Misfire.FireAll
                ? due.LatestBegun(claim.ScheduledMs, nowMs - spec.DeadlineMs - 1)
                : claim.ScheduledMs;
            return SkipUpTo(claim, record, due, lostMs, SkipReason.Deadline, nowMs);
        }

        claim.Missed = due.Count(record.NextDueMs, claim.ScheduledMs);
        claim.MissedUntilMs = claim.Missed == 0 ? 0 : due.Latest(record.NextDueMs, claim.ScheduledMs - 1);
        SetNextDue(claim, record, due, spec);
        return claim;
    }

    /// <summary>
    /// Skips all times that became due during the current run, because of overlap = skip or because another run is
    /// already waiting.
    /// </summary>
    public ClaimRun SkipOverlapped(
        ClaimRun claim, TaskRecord record, in ScheduleSpec spec, ISchedule? schedule, long nowMs)
    {
        if (spec.Type == TaskType.OneShot)
            return claim;
        var due = DueTimesOf(record, spec, schedule);
        return SkipUpTo(claim, record, due, due.LatestBegun(record.NextDueMs, nowMs), SkipReason.Overlap, nowMs);
    }

    /// <summary>
    /// Fills in the claim for the due time that has waited for the previous run. It starts unless it is too late.
    /// </summary>
    public ClaimRun PlanQueued(
        ClaimRun claim, TaskRecord record, in ScheduleSpec spec, ISchedule? schedule, long nowMs)
    {
        claim.Action = ClaimAction.StartQueued;
        if (spec.JitterMs != 0 && spec.Type == TaskType.Periodic)
            claim.DelayMs = DueTimesOf(record, spec, schedule).DelayMs(record.QueuedDueMs);
        var runMs = record.QueuedDueMs + claim.DelayMs;
        var isPastDeadline = IsPastDeadline(runMs, spec, nowMs);
        var isMissed = IsMissed(runMs, record, spec, nowMs);
        var isPastEnd = IsPastEnd(spec, nowMs);
        if (IsSentHoweverLate(record, record.QueuedDueMs) || (!isPastDeadline && !isPastEnd && !isMissed))
            return claim;

        claim.Action = ClaimAction.SkipQueued;
        claim.Reason = (isPastDeadline, isPastEnd) switch
        {
            (isPastDeadline: true, _) => SkipReason.Deadline,
            (_, isPastEnd: true) => SkipReason.End,
            _ => SkipReason.Misfire,
        };
        claim.DelayMs = 0;
        if (record.NextDueMs == 0 && spec.Type == TaskType.Periodic && spec.MaxRuns != 0)
        {
            // This may have been the last of max_runs. Only actual runs count, so another due time replaces it.
            var due = DueTimesOf(record, spec, schedule);
            (claim.NextDueMs, claim.NextDelayMs) = due.NextRunAfter(new RecordRunsView(record).LastDueMs);
        }

        claim.ExpireAtMs = expireAtMs(nowMs);
        return claim;
    }

    /// <summary>
    /// The due time that replaces a run which was dropped before it started. This is needed if max_runs counted the
    /// dropped run and there is no other due time left. 0 if none is needed or available.
    /// </summary>
    public static (long DueMs, long DelayMs) Replacement(
        TaskRecord record, OpenRun run, in ScheduleSpec spec, ISchedule? schedule)
    {
        if (run.IsByHand || schedule is null)
            return (0, 0);

        // The replacement must come after the next due time as well. Before the drop is recorded, another claim can
        // take that time as the last of max_runs, and it must not be due a second time.
        var due = DueTimesOf(record, spec, schedule);
        return due.NextRunAfter(Math.Max(new RecordRunsView(record).LastDueMs, record.NextDueMs));
    }

    /// <summary>The next due time that has not run yet. A future time can have run while the clock was ahead.</summary>
    public static (long DueMs, long DelayMs) NextRunAfter(TaskRecord record, DueTimes due, long afterMs)
    {
        var next = due.NextRunAfter(afterMs);
        while (next.DueMs != 0 && HasRunAlready(record, next.DueMs))
            next = due.NextRunAfter(next.DueMs);
        return next;
    }

    public static DueTimes DueTimesOf(TaskRecord record, in ScheduleSpec spec, ISchedule? schedule)
    {
        if (schedule is null)
            throw new InvalidDataException($"No schedule can be made of '{spec.Format}' in '{spec.Timezone}'.");
        if (record.Taken is { } taken)
            schedule = new UntakenSchedule(schedule, taken);
        return new DueTimes(schedule, record.Id.Value, spec.StartAtMs, spec.EndAtMs, spec.JitterMs);
    }

    /// <summary>
    /// The jitter of a due time. For the next due time, the stored value holds, even if the definition has changed
    /// since.
    /// </summary>
    private static long DelayOf(long dueMs, TaskRecord record, DueTimes due) =>
        dueMs == record.NextDueMs ? record.NextDelayMs : due.DelayMs(dueMs);

    private static void SetNextDue(ClaimRun claim, TaskRecord record, DueTimes due, in ScheduleSpec spec)
    {
        // CountedRuns does not include this run yet.
        if (spec.MaxRuns == 0 || record.CountedRuns + 1 < spec.MaxRuns)
            (claim.NextDueMs, claim.NextDelayMs) = NextRunAfter(record, due, claim.ScheduledMs);
    }

    /// <summary>
    /// Whether the task remembers a run for this time. The number of a time's first run is that time, so a time above
    /// the highest number has had none. That comparison saves the search of the history.
    /// </summary>
    private static bool HasRunAlready(TaskRecord record, long dueMs) =>
        dueMs <= record.RunSequence && new RecordRunsView(record).Remembers(dueMs);

    /// <summary>
    /// Whether the latest time of the schedule was run by a task that this task has replaced in a restore.
    /// </summary>
    private static bool IsLatestTaken(TaskRecord record, ISchedule schedule, long latestUntakenMs, long nowMs) =>
        record.Taken is not null && record.IsTaken(schedule.LatestAtOrBefore(nowMs, latestUntakenMs));

    private static bool IsSentHoweverLate(TaskRecord record, long dueMs) =>
        record.Ordering.SendsEveryTime || record.IsDelayedByBackfill(dueMs);

    private static bool IsPastDeadline(long runMs, in ScheduleSpec spec, long nowMs) =>
        spec.DeadlineMs != 0 && nowMs - runMs > spec.DeadlineMs;

    /// <summary>
    /// Whether a queued run could not start for too long after the previous run had ended, because no node could run it
    /// or the task was paused. The duration of the previous run does not count.
    /// </summary>
    private bool IsMissed(long runMs, TaskRecord record, in ScheduleSpec spec, long nowMs)
    {
        var couldStartMs = Math.Max(Math.Max(runMs, record.BusyUntilMs), record.LastRun?.EndMs ?? 0);
        if (nowMs - couldStartMs <= _thresholdMs || spec.Type != TaskType.Periodic)
            return false;

        var isLaterTimeDue = record.NextDueMs != 0 && record.NextRunMs <= nowMs;
        return spec.Misfire == Misfire.Skip || (spec.Misfire == Misfire.FireOnce && isLaterTimeDue);
    }

    /// <summary>A run that was due before end_at can still start late, within the misfire threshold.</summary>
    private bool IsPastEnd(in ScheduleSpec spec, long nowMs) =>
        spec.EndAtMs != 0 && nowMs - spec.EndAtMs > _thresholdMs;

    /// <summary>Turns the claim into a skip of all times from the next due time to <paramref name="lastMs"/>.</summary>
    private ClaimRun SkipUpTo(
        ClaimRun claim, TaskRecord record, DueTimes due, long lastMs, SkipReason reason, long nowMs)
    {
        claim.ScheduledMs = record.NextDueMs;
        claim.MissedUntilMs = lastMs;
        (claim.NextDueMs, claim.NextDelayMs) = NextRunAfter(record, due, lastMs);
        return Skip(claim, reason, 1 + due.Count(record.NextDueMs, lastMs), nowMs);
    }

    private ClaimRun Skip(ClaimRun claim, SkipReason reason, long missed, long nowMs)
    {
        claim.Action = ClaimAction.SkipDue;
        claim.Reason = reason;
        claim.DelayMs = 0;
        claim.Missed = missed;
        if (claim.NextDueMs == 0)
            claim.ExpireAtMs = expireAtMs(nowMs);
        return claim;
    }
}
