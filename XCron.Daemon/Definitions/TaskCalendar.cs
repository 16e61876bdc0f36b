using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>The rules about calendar, day_off and working_days in creates and updates.</summary>
internal static class TaskCalendar
{
    /// <summary>Returns the error if the three fields do not fit each other and the schedule, or null.</summary>
    /// <param name="task">A periodic task.</param>
    /// <param name="schedule">The schedule of its format.</param>
    /// <param name="terms">Null if it has no calendar.</param>
    public static ApiError? Check(in TaskDraft task, ISchedule schedule, out CalendarTerms? terms)
    {
        if (task.IsSet(TaskFields.Calendar))
        {
            terms = new CalendarTerms(
                task.Text(TaskFields.Calendar),
                (DayOff)task.Number(TaskFields.DayOff),
                task.Number(TaskFields.WorkingDays));
            return Check(terms.Value, schedule);
        }

        terms = null;
        return task.IsSet(TaskFields.WorkingDays) ? NeedsCalendar(TaskFields.WorkingDays)
            : task.IsSet(TaskFields.DayOff) || task.Has(TaskFields.DayOff) ? NeedsCalendar(TaskFields.DayOff)
            : null;
    }

    public static ApiError? Check(CalendarTerms terms, ISchedule schedule) =>
        terms.RuleBy(CalendarTerms.EveryDay).Check(schedule) is { } message ? ApiError.BadRequest(message) : null;

    public static ApiError NeedsCalendar(TaskField field) => ApiError.BadRequest(
        ScheduleRefusals.NeedsCalendar(field.Name));

    /// <summary>
    /// Whether an update keeps the way in which due times become runs. A new calendar is then like a change of the old
    /// one, and is handled by <see cref="SetPlan"/>.
    /// </summary>
    public static bool IsSameRule(in TaskDraft task, in TaskDraft before) =>
        task.IsSame(TaskFields.DayOff, in before) && task.IsSame(TaskFields.WorkingDays, in before)
        && (task.IsSet(TaskFields.Calendar) || !before.IsSet(TaskFields.Calendar));

    /// <summary>
    /// Completes an update that replaces the due time of a task with a calendar. If the expression stays, the task
    /// remembers its runs, so that none of them comes again on another day.
    /// </summary>
    public static void SetPlan(
        UpdateTask update, in TaskDraft task, TaskRecord record, bool isSameGrid, CalendarTable calendars, long nowMs)
    {
        // With an earlier start_at, the old plan would make up for the times before the old one.
        var before = TaskDraft.Decode(record.DefinitionBytes);
        var isKept = isSameGrid && update.NextDueMs == record.NextDueMs && task.IsSame(TaskFields.StartAt, in before);
        var plan = update.Plan = PlanRules.Outdate(isKept ? record.Plan ?? new CalendarPlan() : task.Plan)!;
        if (!isKept)
            plan.StartMs = Math.Min(plan.StartMs, update.NextDueMs - 1);
        var after = record with
        {
            DefinitionBytes = update.Definition.ToByteArray(),
            NextDueMs = update.NextDueMs,
            NextDelayMs = (int)update.NextDelayMs,
            QueuedDueMs = update.DropsQueued ? update.QueuedDueMs : record.QueuedDueMs,
            Plan = plan,
        };
        if (CalendarPlanner.Of(after, calendars) is not { } planner)
            return;

        var hasSameTimes = task.IsSame(TaskFields.Format, in before) && task.IsSame(TaskFields.Timezone, in before)
            && task.IsSame(TaskFields.WorkingDays, in before);
        if (hasSameTimes && record.Plan is null or { UsedMark: 0 }
            && PassedOverMs(record, calendars, nowMs) is not 0 and var usedMs
            && planner.Zone.DateOf(usedMs) == planner.Zone.DateOf(nowMs))
        {
            plan.UsedMs = usedMs;
            plan.UsedMark = CalendarPlanner.Of(record, calendars)?.Schedule.MarkOf(usedMs)
                ?? planner.MarkWithoutCalendar(usedMs);
        }
        else if (hasSameTimes && !isKept)
        {
            plan.UsedMs = record.Plan?.UsedMs ?? new RecordAccount(record).PassedDueMs;
            plan.UsedMark = record.Plan?.UsedMark ?? (plan.UsedMs == 0 ? 0 : planner.MarkWithoutCalendar(plan.UsedMs));
            plan.QueuedMark = record.Plan?.QueuedMark ?? 0;
        }

        // An update can only set a due time. If the new plan needs more than that, or moves debts, the owner makes it.
        if (new RecordAccount(record).DebtCount == 0
            && planner.Replan(after, nowMs) is { NextDueMs: not 0, Missed: 0, DropsQueued: false } claim)
        {
            update.NextDueMs = claim.NextDueMs;
            update.NextDelayMs = claim.NextDelayMs;
            update.Plan = claim.Plan;
        }
    }

    /// <summary>
    /// The coming time that a task in order leaves out, or 0. After a new hour, only its next due time says that today
    /// has had its run.
    /// </summary>
    private static long PassedOverMs(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        task = CalendarPlanner.AsReplanned(task, calendars, nowMs);
        return task is { IsInOrder: true, NextDueMs: not 0 }
            && new ScheduleCache().FindDueTimes(task, calendars) is { } due && due.NextAfter(nowMs) is var timeMs
            && due.NextAfter(timeMs) == task.NextDueMs
                ? timeMs
                : 0;
    }
}
