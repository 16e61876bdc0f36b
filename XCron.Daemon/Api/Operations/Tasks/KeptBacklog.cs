using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// The backlog of a task in order: its due times that have come and still wait. An update must keep them all, so this
/// refuses an edit that would drop one. If Monday and Tuesday wait, a new format is refused, and so is an end_at before
/// Tuesday's time.
/// </summary>
/// <remarks>
/// <c>times</c> is not empty, and has the oldest time first. For a follower, it includes the times that have yet to
/// reach the follower. <c>record</c> is the task before the edit.
/// </remarks>
internal sealed class KeptBacklog(ITaskReader state, TaskRecord record, List<long> times, long nowMs)
{
    private static readonly TaskField[] Schedule = [TaskFields.Format, TaskFields.Timezone, TaskFields.WorkingDays];

    /// <summary>Null if the task is not in order, or if no time waits.</summary>
    public static KeptBacklog? Of(TaskRecord task, ITaskReader state, long nowMs)
    {
        if (!task.Ordering.SendsEveryTime || state.Unlinked.Contains(task))
            return null;
        var steps = state.Order.OpenUpTo(task);
        long[] owed =
        [
            .. steps.SelectMany(static step => new RecordRunsView(step).Debts)
                .Where(static debt => debt.State != DebtState.Dismissed).Select(static debt => debt.ScheduledMs),
        ];

        // The time of a debt has come, even if the clock of this node is behind.
        nowMs = owed.Append(nowMs).Max();

        // The first step has the schedule. A follower also waits for the times that any step up to it still owes.
        var times = WaitingTimes.Of(steps[0], state.Calendars, nowMs);
        if (task.IsFollower)
            times = [.. times.Union(owed).Where(timeMs => FollowerRules.Takes(task, timeMs)).Order()];
        times.RemoveAll(task.Skips);
        return times.Count == 0 ? null : new KeptBacklog(state, task, times, nowMs);
    }

    /// <summary>The error if the new definition would drop one of the times, or null.</summary>
    public ApiError? Refuse(in TaskDraft task, in TaskDraft before)
    {
        foreach (var field in Schedule)
        {
            if (!task.IsSame(field, in before))
                return ErrorOf(field);
        }

        if (TaskCalendar.DayOffOf(in task) != TaskCalendar.DayOffOf(in before))
            return ErrorOf(TaskFields.DayOff);

        // A long backlog is not listed to its end. It then reaches up to now, and its times are counted in the first
        // task of the chain. A follower adds one for the time that the first task may already have started.
        var isCut = times.Count >= WaitingTimes.MaxListed;
        var unbegun = isCut
            ? Backlog.CountDue(state.Order.FirstOf(record), state, nowMs) + (record.IsFollower ? 1 : 0)
            : times.Count(timeMs => record.Runs.FindAt(timeMs) is null);
        var lastMs = isCut ? nowMs : times[^1];

        // A new max_runs, end_at or start_at must still allow all waiting times.
        if (NewLimit(TaskFields.MaxRuns, in task, in before) is { } maxRuns && maxRuns < record.CountedRuns + unbegun)
            return ErrorOf(TaskFields.MaxRuns);
        if (NewLimit(TaskFields.EndAt, in task, in before) is { } endMs && endMs < lastMs)
            return ErrorOf(TaskFields.EndAt);
        if (NewLimit(TaskFields.StartAt, in task, in before) is not { } startMs)
            return null;

        // The times of an interval count from its start, so any new start moves them.
        return startMs > times[0] || IsInterval(in task) ? ErrorOf(TaskFields.StartAt) : null;
    }

    public ApiError ErrorOf(TaskField field) => new(
        ApiCode.Conflict,
        TaskRefusals.HasBacklog(field.Path, WaitingTimes.Name(times, record, state)),
        ApiReason.EarlierTimeOpen);

    /// <summary>Leaves the next due time where it is. The owner then plans it by the calendar.</summary>
    public void Keep(UpdateTask update, in TaskDraft task, in TaskDraft before)
    {
        update.ReplacesDue = true;
        update.NextDueMs = record.NextDueMs;
        update.NextDelayMs = record.NextDelayMs;
        update.Plan = task.IsSet(TaskFields.Calendar) ? CalendarPlanRules.Outdate(record.Plan ?? new()) : null;

        // An earlier start_at does not make up for the times before the old one. A plan has only times after its
        // StartMs, so the - 1 keeps a time that is exactly at the old start_at.
        if (update.Plan is { StartMs: not 0 } plan)
            plan.StartMs = Math.Max(plan.StartMs, before.Number(TaskFields.StartAt) - 1);
    }

    private bool IsInterval(in TaskDraft task) => ScheduleParser.Parse(task.Text(TaskFields.Format), "UTC", nowMs)
        is ScheduleParse.Parsed { Schedule: IntervalSchedule };

    /// <summary>The value of a field if the edit sets or changes it. Otherwise null.</summary>
    private static long? NewLimit(TaskField field, in TaskDraft task, in TaskDraft before) =>
        task.IsSet(field) && !task.IsSame(field, in before) ? task.Number(field) : null;
}
