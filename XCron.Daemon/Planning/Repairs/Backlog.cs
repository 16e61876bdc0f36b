using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// Explains to people why a task with in_order is behind: which time blocks the task, and how many times wait. It needs
/// time zones, so the applier does not use it.
/// </summary>
/// <remarks>
/// Monday's run of "export" has failed, and "pay" needs "export". On Tuesday, the root of the backlog of "pay" is
/// Monday's time of "export". Monday and Tuesday of "pay" wait behind it.
/// </remarks>
/// <param name="Root">The time that holds back all others. It can belong to another task.</param>
/// <param name="Time">The view of that time. Null if the task that is needed does not exist.</param>
/// <param name="Waiting">How many due times of the task's chain wait behind the root.</param>
internal sealed record Backlog(BlockingTime Root, TimeView? Time, long Waiting)
{
    /// <summary>Why the root has not succeeded. Null if its task does not exist.</summary>
    public DebtCause? Cause =>
        Root.Task is { } task ? DebtCauses.Of(task, Time!.Debt ?? new(Time.ScheduledMs, 0)) : null;

    /// <summary>
    /// Whether the root only waits for the end of a pause, which comes before the done_within of the root and of the
    /// task that waits for it.
    /// </summary>
    public bool IsResumedInTime { get; private init; }

    /// <summary>False while xcron is still trying, or will go on in time.</summary>
    public bool NeedsPerson => Cause switch
    {
        DebtCause.Paused => !IsResumedInTime,
        null or DebtCause.Failed or DebtCause.Skipped or DebtCause.Cancelled => true,
        DebtCause.Running => false,

        // A person must also act if no run of the time is open or to come, or if the queue is paused.
        _ => Repair.For(Time!) is Repair.Retry or Repair.MakeUp || Root.Task!.Queue is { Limits.IsPaused: true },
    };

    /// <summary>
    /// Returns null if the task is not in order, if nothing waits and nothing has gone wrong, or if the task only waits
    /// for a backfill that is not held back itself.
    /// </summary>
    public static Backlog? Of(TaskRecord task, ITaskReader state, long nowMs)
    {
        var order = state.Order;
        if (!task.Ordering.WaitsForEarlierTimes || order.EarlierThan(task, nowMs + 1) is not { } first)
            return null;

        // The oldest unsettled time holds nothing back if it is dismissed, and only its skip has yet to be recorded.
        if (first.Task!.IsAboutToSkip(first.ScheduledMs) && CountDue(first.Task, state, nowMs) == 0)
            return null;

        var root = FindRoot(first, order, state);
        if (root.IsBackfill)
            return null;

        var firstStep = order.FirstOf(task);
        var waiting = CountDue(firstStep, state, nowMs);

        // "first", the oldest unsettled time of the chain, must count once if it waits for another time, and not at
        // all if it is the root. If the schedule has yet to send it, CountDue has counted it, so that is taken back.
        var isFirstTheRoot = ReferenceEquals(root, first);
        if (!isFirstTheRoot)
            waiting++;
        var isFirstAmongDue = first.Task.Id == firstStep.Id && firstStep.IsStillDue(first.ScheduledMs);
        if (isFirstAmongDue)
            waiting--;

        var time = root.Task is null ? null : new TaskRunsView(root.Task, state.Failures).At(root.ScheduledMs);
        var backlog = new Backlog(root, time, Math.Max(0, waiting));
        var untilMs = backlog.Cause == DebtCause.Paused ? root.Task!.Pause?.UntilMs ?? 0 : 0;
        if (untilMs != 0)
        {
            var deadlineMs = Math.Min(DeadlineOf(root), DeadlineOf(first));
            return backlog with { IsResumedInTime = Math.Max(untilMs, nowMs) < deadlineMs };
        }

        // A root with a result has already had an attempt, or was skipped. If time is null, the root has no
        // task, and NeedsPerson is true.
        var isWorthShowing = waiting > 0 || backlog.NeedsPerson || time!.Result is not null;
        return isWorthShowing ? backlog : null;
    }

    /// <summary>How many times have come that the schedule has yet to send.</summary>
    public static long CountDue(TaskRecord task, ITaskLookup state, long nowMs)
    {
        var view = new RecordRunsView(task);
        var count = task.QueuedDueMs != 0 ? 1L : 0;
        var afterMs = Math.Max(task.NextDueMs - 1, view.DismissedUntilMs);
        if (task.NextDueMs != 0 && afterMs < nowMs)
        {
            // The next due time is counted separately. After a change of the hour, the schedule may not have it.
            var due = new ScheduleCache().FindDueTimes(task, state.Calendars);
            if (afterMs < task.NextDueMs)
                count++;
            count += due?.Count(Math.Max(afterMs, task.NextDueMs), nowMs) ?? 0;
            count -= view.Debts.Count(debt =>
                debt.State == DebtState.Dismissed && afterMs < debt.ScheduledMs && debt.ScheduledMs <= nowMs);
        }

        var maxRuns = task.Definition.Spec.MaxRuns;
        if (maxRuns != 0)
            count = Math.Min(count, maxRuns - task.CountedRuns);
        return Math.Max(0, count);
    }

    /// <summary>When a time becomes outstanding. One that has not come yet is not in the ledger.</summary>
    private static long DeadlineOf(BlockingTime time)
    {
        if (time.Task?.Ledger is not { } ledger)
            return long.MaxValue;
        var debt = ledger.Debts.FirstOrDefault(debt => debt.ScheduledMs == time.ScheduledMs);
        return debt.DeadlineMs != 0 ? debt.DeadlineMs : time.ScheduledMs + ledger.Spec.WithinMs;
    }

    /// <summary>
    /// Follows each blocking time to the time that it waits for, until it reaches a time that waits for nothing.
    /// </summary>
    private static BlockingTime FindRoot(BlockingTime first, Order order, ITaskReader state)
    {
        var root = first;

        // The set ends the loop in a cycle, which only an import can have made.
        var seen = new HashSet<(TaskId, long)>();
        while (root.Task is { } blocker && seen.Add((blocker.Id, root.ScheduledMs)))
        {
            var earlier = root.IsBackfill
                ? order.BlockingTimeOfBackfill(blocker)
                : order.BlockingTimeOf(blocker, root.ScheduledMs) ?? RunBefore(blocker, root.ScheduledMs, state);
            if (earlier is null)
                break;
            root = earlier;
        }

        return root;
    }

    /// <summary>
    /// The open run of an earlier step that this step waits for, or null. For example, Monday of a follower waits for
    /// Monday's run of its predecessor. <see cref="Order.BlockingTimeOf"/> does not find that run, because it is for
    /// the same time.
    /// </summary>
    private static BlockingTime? RunBefore(TaskRecord task, long timeMs, ITaskReader state)
    {
        if (task is not { IsInOrder: true, IsFollower: true })
            return null;
        var hasOwnRun = new TaskRunsView(task, state.Failures).At(timeMs).Latest is not null;
        if (hasOwnRun)
            return null;

        var before = state.Order.WithPredecessors(task)
            .FirstOrDefault(step => step.Runs.FindAt(timeMs) is { HasOwnBody: false });
        return before is null ? null : new BlockingTime(before.Definition.Name, before, timeMs, IsNeed: false);
    }
}
