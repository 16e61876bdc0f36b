using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>The rules about calendar, day_off and working_days in creates and updates.</summary>
internal static class TaskCalendar
{
    /// <summary>Returns the error if the three fields do not fit each other and the schedule, or null.</summary>
    /// <param name="spec">Null if the task has no calendar.</param>
    public static ApiError? Check(in TaskDraft task, ISchedule schedule, out CalendarSpec? spec)
    {
        if (task.IsSet(TaskFields.Calendar))
        {
            spec = new CalendarSpec(
                task.Text(TaskFields.Calendar), DayOffOf(in task), task.Number(TaskFields.WorkingDays));
            return Check(spec.Value, schedule);
        }

        spec = null;
        if (task.IsSet(TaskFields.WorkingDays))
            return NeedsCalendar(TaskFields.WorkingDays);
        return task.IsSet(TaskFields.DayOff) ? NeedsCalendar(TaskFields.DayOff) : null;
    }

    public static ApiError? Check(CalendarSpec spec, ISchedule schedule) =>
        spec.RuleBy(CalendarSpec.EveryDay).Check(schedule) is { } message ? ApiError.BadRequest(message) : null;

    public static DayOff DayOffOf(in TaskDraft task) => (DayOff)TaskFields.DayOff.PositionIn(in task);

    /// <summary>Whether the task says "skip" itself. Without day_off, it skips too.</summary>
    public static bool HasChosenSkip(in TaskDraft task) => task.Number(TaskFields.DayOff) == CalendarSpec.ChosenSkip;

    public static ApiError NeedsCalendar(TaskField field) => ApiError.BadRequest(
        ScheduleRefusals.NeedsCalendar(field.Name));

    /// <summary>
    /// Whether an update keeps the way in which due times become runs. A new calendar is then like a change of the old
    /// one, and is handled by <see cref="SetPlan"/>.
    /// </summary>
    public static bool IsSameRule(in TaskDraft task, in TaskDraft before) =>
        DayOffOf(in task) == DayOffOf(in before) && task.IsSame(TaskFields.WorkingDays, in before)
        && (task.IsSet(TaskFields.Calendar) || !before.IsSet(TaskFields.Calendar));

    /// <summary>
    /// Sets the plan in an update that replaces the due time of a task with a calendar. The plan remembers which runs
    /// the task has had, by their marks (see <see cref="IWorkSchedule"/>). For example, Monday's run is done, and an
    /// update sets a calendar that moves Monday's runs to Tuesday. If the expression stays, that run is not repeated.
    /// </summary>
    /// <param name="task">The definition after the update.</param>
    /// <param name="record">The task before the update.</param>
    /// <param name="keepsTimes">Whether the new expression is due at the same times as the old one.</param>
    public static void SetPlan(
        UpdateTask update, in TaskDraft task, TaskRecord record, bool keepsTimes, CalendarTable calendars, long nowMs)
    {
        // The old plan stays if the due times do. But start_at must stay too: if it moved from Wednesday to Monday, the
        // old plan would make up for Monday and Tuesday. Either plan is marked as outdated, so that the owner of the
        // task plans it again.
        var before = TaskDraft.Decode(record.DefinitionBytes);
        var keepsPlan = keepsTimes && update.NextDueMs == record.NextDueMs
            && task.IsSame(TaskFields.StartAt, in before);
        var plan = CalendarPlanRules.Outdate(keepsPlan ? record.Plan ?? new CalendarPlan() : task.Plan)!;
        update.Plan = plan;

        // Only due times after StartMs count, so a new plan must start before the next due time.
        if (!keepsPlan)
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

        // Tell the plan which run the task has had last, so that it is not repeated. An old plan with a mark says that.
        // Without a mark, a run of today may show only in the time that the task leaves out.
        var hasSameFields = task.IsSame(TaskFields.Format, in before) && task.IsSame(TaskFields.Timezone, in before)
            && task.IsSame(TaskFields.WorkingDays, in before);
        var hasNoMark = record.Plan is null or { UsedMark: 0 };
        var passedOverMs = hasSameFields && hasNoMark ? PassedOverMs(record, calendars, nowMs) : 0;
        var hasHadTodaysRun =
            passedOverMs != 0 && planner.Zone.DateOf(passedOverMs) == planner.Zone.DateOf(nowMs);
        if (hasHadTodaysRun)
        {
            plan.UsedMs = passedOverMs;
            plan.UsedMark = CalendarPlanner.Of(record, calendars)?.Schedule.MarkOf(passedOverMs)
                ?? planner.MarkWithoutCalendar(passedOverMs);
        }
        else if (hasSameFields && !keepsPlan)
        {
            // The new plan takes over what the task has used. A task that had no calendar has no marks yet.
            plan.UsedMs = record.Plan?.UsedMs ?? new RecordRunsView(record).PassedDueMs;
            plan.UsedMark = record.Plan?.UsedMark ?? (plan.UsedMs == 0 ? 0 : planner.MarkWithoutCalendar(plan.UsedMs));
            plan.QueuedMark = record.Plan?.QueuedMark ?? 0;
        }

        // Plan the task at once if that only sets the next due time, which is all that an update can do. If it also
        // skips times, drops the queued time or may move debts, the plan stays outdated for the owner.
        if (new RecordRunsView(record).DebtCount == 0
            && planner.Replan(after, nowMs) is { NextDueMs: not 0, Missed: 0, DropsQueued: false } claim)
        {
            update.NextDueMs = claim.NextDueMs;
            update.NextDelayMs = claim.NextDelayMs;
            update.Plan = claim.Plan;
        }
    }

    /// <summary>
    /// Returns the coming time that a watched task leaves out, or 0. For example, the task ran on Monday at 09:00, and
    /// was then moved to 15:00. Its next due time is Tuesday at 15:00, so the result is Monday at 15:00. Only this gap
    /// shows that Monday has had its run.
    /// </summary>
    private static long PassedOverMs(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        task = CalendarPlanner.AsReplanned(task, calendars, nowMs);
        if (!task.IsWatched || task.NextDueMs == 0)
            return 0;
        if (new ScheduleCache().FindDueTimes(task, calendars) is not { } due)
            return 0;
        var comingMs = due.NextAfter(nowMs);
        return due.NextAfter(comingMs) == task.NextDueMs ? comingMs : 0;
    }
}
