using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>Why a task in order is behind, for people. It needs time zones, so the applier does not use it.</summary>
/// <param name="Root">The one time that holds back all others. It can be another task's.</param>
/// <param name="Time">Its account; null if its task is missing.</param>
/// <param name="Waiting">How many due times of the task's chain wait behind it.</param>
internal sealed record Backlog(Hold Root, TimeAccount? Time, long Waiting)
{
    public DebtCause? Cause =>
        Root.Task is { } task ? DebtCauses.Of(task, Time!.Debt ?? new(Time.ScheduledMs, 0)) : null;

    /// <summary>False while xcron is still trying.</summary>
    public bool NeedsPerson => Cause switch
    {
        null or DebtCause.Paused or DebtCause.Failed or DebtCause.Skipped or DebtCause.Cancelled => true,
        DebtCause.Running => false,

        // A time can be owed although it never had a run, and none is to come.
        _ => Repair.For(Time!) is Repair.Retry or Repair.MakeUp || Root.Task!.Queue is { Limits.IsPaused: true },
    };

    /// <summary>Null if the task is not in order, if nothing waits or has gone wrong, or behind a backfill.</summary>
    public static Backlog? Of(TaskRecord task, ITaskReader state, long nowMs)
    {
        var order = state.Order;
        if (!task.Ordering.WaitsForEarlierTimes || order.EarlierThan(task, nowMs + 1) is not { } first)
            return null;
        if (first.Task!.IsAboutToSkip(first.ScheduledMs) && CountDue(first.Task, state, nowMs) == 0)
            return null;

        // Only an import can have made a cycle.
        var root = first;
        var seen = new HashSet<(TaskId, long)>();
        while (root.Task is { } holder && seen.Add((holder.Id, root.ScheduledMs))
            && (order.HoldOf(holder, root.ScheduledMs) ?? RunBefore(holder, root.ScheduledMs, state)) is { } earlier)
            root = earlier;
        if (root.IsBackfill)
            return null;

        // The first unsettled time of the chain waits too, unless it is the root.
        var head = order.FirstOf(task);
        var waiting = CountDue(head, state, nowMs) + (ReferenceEquals(root, first) ? 0 : 1)
            - (first.Task.Id == head.Id && head.IsStillDue(first.ScheduledMs) ? 1 : 0);
        var time = root.Task is null ? null : new TaskAccount(root.Task, state.Failures).At(root.ScheduledMs);
        var backlog = new Backlog(root, time, Math.Max(0, waiting));
        return waiting > 0 || backlog.NeedsPerson || time!.Result is not null ? backlog : null;
    }

    /// <summary>How many times have come that the schedule has yet to send.</summary>
    public static long CountDue(TaskRecord task, ITaskLookup state, long nowMs)
    {
        var account = new RecordAccount(task);
        var count = task.QueuedDueMs != 0 ? 1L : 0;
        var afterMs = Math.Max(task.NextDueMs - 1, account.DismissedUntilMs);
        if (task.NextDueMs != 0 && afterMs < nowMs)
        {
            // After a change of the hour, the next due time can be none of the schedule's.
            var due = new ScheduleCache().FindDueTimes(task, state.Calendars);
            count += (afterMs < task.NextDueMs ? 1 : 0) + (due?.Count(Math.Max(afterMs, task.NextDueMs), nowMs) ?? 0)
                - account.Debts.Count(debt => debt.State == DebtState.Dismissed
                    && afterMs < debt.ScheduledMs && debt.ScheduledMs <= nowMs);
        }

        var maxRuns = task.Definition.Terms.MaxRuns;
        return Math.Max(0, maxRuns == 0 ? count : Math.Min(count, maxRuns - task.CountedRuns));
    }

    /// <summary>
    /// The open run of an earlier step that this step waits for, or null. <see cref="Order.HoldOf"/> does not find it,
    /// because it belongs to the same time.
    /// </summary>
    private static Hold? RunBefore(TaskRecord task, long timeMs, ITaskReader state) =>
        task is { IsInOrder: true, IsFollower: true } && new TaskAccount(task, state.Failures).At(timeMs).Latest is null
        && state.Order.Up(task).FirstOrDefault(one => one.Runs.FindAt(timeMs) is { HasOwnBody: false }) is { } before
            ? new Hold(before.Definition.Name, before, timeMs, IsNeed: false)
            : null;
}
