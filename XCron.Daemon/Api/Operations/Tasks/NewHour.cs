using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Corrects an update that changes the hour of a task that has in_order and runs at most once a day, so that no day
/// gets two runs or none. The day of the next due time keeps its one run: at the new hour if that is still to come, and
/// otherwise at the old hour. The task stores nothing for this, because its next due time says which day is next.
/// </summary>
/// <remarks>
/// On Monday at noon, a task moves from 18:00 to 06:00. Monday still runs at 18:00, and Tuesday at 06:00. If the task
/// moves from 06:00 to 18:00, Monday has had its run, so the next run is on Tuesday at 18:00.
/// <c>record</c> is the task before the update, and has no backlog. <c>calendars</c> exist after the update.
/// </remarks>
internal sealed class NewHour(ITaskReader state, CalendarTable calendars, TaskRecord record, long nowMs)
{
    /// <summary>If two expressions have the same days for so many runs, they count as having them for ever.</summary>
    private const int ComparedRuns = 400;

    private const int SecondsPerDay = 86_400;

    private static readonly ApiError HasNoDayLeft = new(ApiCode.BadExpression, ScheduleRefusals.NotAfterToday);

    /// <summary>Corrects an update that replaces the next due time. Returns the error, or null.</summary>
    public ApiError? KeepDay(UpdateTask update)
    {
        if (record is not { IsInOrder: true, IsFollower: false, NextDueMs: not 0 } || update.NextDueMs == 0)
            return null;
        var after = UpdateTaskHandler.Preview(record, update, state.Version);
        var oldTerms = record.Definition.Terms;
        var newTerms = after.Definition.Terms;
        if (!after.Definition.IsInOrder || newTerms.Timezone != oldTerms.Timezone)
            return null;
        if (ScheduleParser.Parse(oldTerms.Format, oldTerms.Timezone, nowMs) is not ScheduleParse.Parsed oldParsed)
            return null;
        if (ScheduleParser.Parse(newTerms.Format, newTerms.Timezone, nowMs) is not ScheduleParse.Parsed newParsed)
            return null;
        if (!HaveSameDays(oldParsed, newParsed))
            return null;

        var isNewHour = oldParsed.Schedule.NextAfter(nowMs) != newParsed.Schedule.NextAfter(nowMs);
        if (isNewHour && RefuseDismissed(newParsed.Zone) is { } refusal)
            return refusal;

        // The new due time depends on which day has run last. KeepsDay makes a batch refuse the update if the task uses
        // another due time before the update is applied.
        update.KeepsDay = isNewHour;

        // The three cases: the calendar changes, the task has no calendar, or it keeps its calendar.
        if (after.Definition.Calendar != record.Definition.Calendar)
            return KeepToday(update, after, newParsed.Zone);
        var hasCalendar = record.Plan is not null;
        if (!hasCalendar)
            return MoveToSameDay(update, after, newParsed.Zone);
        if (newTerms.Format != oldTerms.Format && newTerms.StartAtMs == oldTerms.StartAtMs)
            Replan(update, after, newParsed.Zone);
        return null;
    }

    /// <summary>Whether both are cron expressions that run on the same days, and once on each of them.</summary>
    private bool HaveSameDays(ScheduleParse.Parsed one, ScheduleParse.Parsed other)
    {
        if (one.Schedule is not CrontabSchedule || other.Schedule is not CrontabSchedule)
            return false;
        var zone = one.Zone;
        var last = DateOnly.MinValue;
        var oneMs = zone.StartOf(zone.DateOf(nowMs)) - 1;
        var otherMs = oneMs;
        for (var runs = 0; runs < ComparedRuns; runs++)
        {
            oneMs = one.Schedule.NextAfter(oneMs);
            otherMs = other.Schedule.NextAfter(otherMs);
            if (oneMs == 0 || otherMs == 0 || oneMs > UnixTime.LastDueMs)
                return runs > 0 && (oneMs == 0) == (otherMs == 0);
            var day = zone.DateOf(oneMs);
            if (day == last || day != zone.DateOf(otherMs))
                return false;
            last = day;
        }

        return true;
    }

    /// <summary>If both the old and the new calendar have a run today, today gets exactly one run.</summary>
    private ApiError? KeepToday(UpdateTask update, TaskRecord after, Zone zone)
    {
        var today = zone.DateOf(nowMs);
        var endOfYesterdayMs = zone.StartOf(today) - 1;
        var endOfTodayMs = zone.EndOf(today);
        var oldTask = CalendarPlanner.AsReplanned(record, state.Calendars, nowMs);
        if (new ScheduleCache().FindDueTimes(after, calendars) is not { } due
            || new ScheduleCache().FindDueTimes(oldTask, state.Calendars) is not { } oldDue)
            return null;
        var newTodayMs = due.NextAfter(endOfYesterdayMs);
        if (zone.DateOf(newTodayMs) != today || zone.DateOf(oldDue.NextAfter(endOfYesterdayMs)) != today)
            return null;

        if (oldTask.NextDueMs > endOfTodayMs && update.NextDueMs == newTodayMs)
        {
            // Today has had its run at the old hour, so the new hour must not give it a second one.
            (update.NextDueMs, update.NextDelayMs) = due.NextRunAfter(endOfTodayMs);
            update.Plan = CalendarPlanner.Of(after, calendars)?.Use(update.Plan, newTodayMs);
        }
        else if (newTodayMs <= nowMs && nowMs < oldTask.NextDueMs && oldTask.NextDueMs <= endOfTodayMs)
        {
            // The new hour has passed, but today's run is still to come at the old hour. So it stays there.
            update.NextDueMs = oldTask.NextDueMs;
            update.NextDelayMs = oldTask.NextDelayMs;
            update.KeepsDay = true;

            // The new plan must begin before today's new hour, or today would not be part of it. The hash 0 makes the
            // owner plan again.
            if (update.Plan is { } plan && plan.StartMs >= newTodayMs)
                update.Plan = new CalendarPlan(plan) { CalendarHash = 0, StartMs = newTodayMs - 1 };
        }

        return update.NextDueMs == 0 ? HasNoDayLeft : null;
    }

    /// <summary>
    /// A dismissal names a time and not a day. If Tuesday 06:00 is dismissed and the hour moves to 07:00, Tuesday would
    /// be sent after all. So the hour cannot change while a coming time is dismissed.
    /// </summary>
    private ApiError? RefuseDismissed(Zone zone)
    {
        var accounts = state.Order.WithFollowers(record).Select(static step => new RecordAccount(step)).ToList();
        var lastMs = accounts.SelectMany(static step => step.Debts)
            .Where(static debt => debt.State == DebtState.Dismissed).Select(static debt => debt.ScheduledMs)
            .Concat(accounts.Select(static step => step.DismissedUntilMs)).Max();
        return lastMs < record.NextDueMs ? null : new ApiError(
            ApiCode.Conflict,
            ScheduleRefusals.DismissedAtOldHour(DebtCauses.Format(lastMs, zone)),
            ApiReason.TimeSettled);
    }

    /// <summary>Moves the new next due time back or forward to the day of the old one.</summary>
    private ApiError? MoveToSameDay(UpdateTask update, TaskRecord after, Zone zone)
    {
        var day = zone.DateOf(record.NextDueMs);
        var newDay = zone.DateOf(update.NextDueMs);
        var terms = after.Definition.Terms;

        // The new hour has passed on that day, so the day keeps the old hour. But if the new start_at is after the old
        // due time, that time must not run.
        if (newDay > day && terms.StartAtMs <= record.NextDueMs)
        {
            update.NextDueMs = record.NextDueMs;
            update.NextDelayMs = record.NextDelayMs;
        }

        // Monday has run at 06:00, and the new hour 18:00 would give it a second run. So the task goes on with Tuesday.
        // But if the old start_at is still in the future, Monday has had no run, and may get this one.
        if (newDay < day && record.Definition.Terms.StartAtMs <= nowMs)
        {
            (update.NextDueMs, update.NextDelayMs) =
                new ScheduleCache().FindDueTimes(after, calendars)!.NextRunAfter(zone.StartOf(day) - 1);
        }

        return update.NextDueMs == 0 ? HasNoDayLeft : null;
    }

    /// <summary>
    /// Continues the calendar's plan at the new hour. The plan notes which due times are used, as times and as marks.
    /// These notes are widened to whole days: if Monday 06:00 is used, so is all of Monday, and Monday 18:00 gets no
    /// run.
    /// </summary>
    private void Replan(UpdateTask update, TaskRecord after, Zone zone)
    {
        var oldTask = CalendarPlanner.AsReplanned(record, state.Calendars, nowMs);
        var plan = PlanRules.Outdate(oldTask.Plan)!;
        update.Plan = plan;

        // A mark is day * SecondsPerDay + the second of the day. FirstMark is the lowest mark that is to run, so it
        // moves to the first second of its day. The other three say what is over, so they move to the end of theirs.
        plan.FirstMark -= plan.FirstMark % SecondsPerDay;
        if (plan.StartMs != 0)
            plan.StartMs = zone.EndOf(zone.DateOf(plan.StartMs));
        if (plan.UsedMark != 0)
            plan.UsedMark += SecondsPerDay - 1 - (plan.UsedMark % SecondsPerDay);
        if (plan.UsedMs != 0)
            plan.UsedMs = zone.EndOf(zone.DateOf(plan.UsedMs));

        after = after with { NextDueMs = oldTask.NextDueMs, NextDelayMs = oldTask.NextDelayMs, Plan = plan };
        if (CalendarPlanner.Of(after, calendars)?.Replan(after, nowMs) is { NextDueMs: not 0, Missed: 0 } claim)
        {
            update.NextDueMs = claim.NextDueMs;
            update.NextDelayMs = claim.NextDelayMs;
            update.Plan = claim.Plan;
        }
    }
}
