using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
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
/// Keeps the days of a task in order that runs at most once a day, when its time of day changes. The day of its
/// next due time keeps its one run: at the new hour if that is still to come, and otherwise at the old one. Nothing is
/// stored for this, because the next due time already says which day has the turn.
/// </summary>
/// <param name="state">All tasks.</param>
/// <param name="calendars">Those that will exist with the update.</param>
/// <param name="record">The task as it is. No time waits for it.</param>
/// <param name="nowMs">The time of the update.</param>
internal sealed class NewHour(ITaskReader state, CalendarTable calendars, TaskRecord record, long nowMs)
{
    /// <summary>Two expressions with the same days for so many runs are taken to have them for ever.</summary>
    private const int ComparedRuns = 400;

    private const int SecondsPerDay = 86_400;

    private static readonly ApiError HasNoDayLeft = new(ApiCode.BadExpression, ScheduleRefusals.NotAfterToday);

    /// <summary>Corrects an update that replaces the next due time. Returns the error, or null.</summary>
    public ApiError? KeepDay(UpdateTask update)
    {
        if (record is not { IsInOrder: true, IsFollower: false, NextDueMs: not 0 } || update.NextDueMs == 0)
            return null;
        var after = UpdateTaskHandler.Preview(record, update, state.Version);
        var old = record.Definition.Terms;
        var terms = after.Definition.Terms;
        if (!after.Definition.IsInOrder || terms.Timezone != old.Timezone
            || ScheduleParser.Parse(old.Format, old.Timezone, nowMs) is not ScheduleParse.Parsed before
            || ScheduleParser.Parse(terms.Format, terms.Timezone, nowMs) is not ScheduleParse.Parsed parsed
            || !HaveSameDays(before, parsed))
            return null;

        var isNewHour = before.Schedule.NextAfter(nowMs) != parsed.Schedule.NextAfter(nowMs);
        if (isNewHour && RefuseDismissed(parsed.Zone) is { } refusal)
            return refusal;
        update.KeepsDay = isNewHour && state.Version.Has(Rule.KeptDays);
        if (after.Definition.Calendar != record.Definition.Calendar)
            return KeepToday(update, after, parsed.Zone);
        if (record.Plan is null)
            return Move(update, after, parsed.Zone);
        if (terms.Format != old.Format && terms.StartAtMs == old.StartAtMs)
            Replan(update, after, parsed.Zone);
        return null;
    }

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
            if (zone.DateOf(oneMs) is var day && (day == last || day != zone.DateOf(otherMs)))
                return false;
            last = day;
        }

        return true;
    }

    /// <summary>If today has a run by both the old and the new calendar, it keeps exactly that one.</summary>
    private ApiError? KeepToday(UpdateTask update, TaskRecord after, Zone zone)
    {
        var today = zone.DateOf(nowMs);
        var beforeMs = zone.StartOf(today) - 1;
        var endMs = zone.EndOf(today);
        var planned = CalendarPlanner.AsReplanned(record, state.Calendars, nowMs);
        if (new ScheduleCache().FindDueTimes(after, calendars) is not { } due
            || new ScheduleCache().FindDueTimes(planned, state.Calendars) is not { } oldDue)
            return null;
        var todayMs = due.NextAfter(beforeMs);
        if (zone.DateOf(todayMs) != today || zone.DateOf(oldDue.NextAfter(beforeMs)) != today)
            return null;

        if (planned.NextDueMs > endMs && update.NextDueMs == todayMs)
        {
            // Today has had its run at the old hour.
            (update.NextDueMs, update.NextDelayMs) = due.NextRunAfter(endMs);
            update.Plan = CalendarPlanner.Of(after, calendars)?.Use(update.Plan, todayMs);
        }
        else if (todayMs <= nowMs && nowMs < planned.NextDueMs && planned.NextDueMs <= endMs)
        {
            // Today's run is still to come at the old hour.
            update.NextDueMs = planned.NextDueMs;
            update.NextDelayMs = planned.NextDelayMs;
            update.KeepsDay = state.Version.Has(Rule.KeptDays);
            if (update.Plan is { } plan && plan.StartMs >= todayMs)
                update.Plan = new CalendarPlan(plan) { CalendarHash = 0, StartMs = todayMs - 1 };
        }

        return update.NextDueMs == 0 ? HasNoDayLeft : null;
    }

    /// <summary>A dismissal names a time, so its day would be sent at the new hour.</summary>
    private ApiError? RefuseDismissed(Zone zone)
    {
        var ledgers = state.Order.Down(record).Select(static step => new RecordAccount(step)).ToList();
        var lastMs = ledgers.SelectMany(static step => step.Debts)
            .Where(static debt => debt.State == DebtState.Dismissed).Select(static debt => debt.ScheduledMs)
            .Concat(ledgers.Select(static step => step.DismissedUntilMs)).Max();
        return lastMs < record.NextDueMs ? null : new ApiError(
            ApiCode.Conflict,
            ScheduleRefusals.DismissedAtOldHour(DebtCauses.Format(lastMs, zone)),
            ApiReason.TimeSettled);
    }

    private ApiError? Move(UpdateTask update, TaskRecord after, Zone zone)
    {
        var day = zone.DateOf(record.NextDueMs);
        var newDay = zone.DateOf(update.NextDueMs);
        var terms = after.Definition.Terms;
        if (newDay > day && terms.StartAtMs <= record.NextDueMs)
        {
            update.NextDueMs = record.NextDueMs;
            update.NextDelayMs = record.NextDelayMs;
        }

        // A start_at in the future is another reason for a later day.
        if (newDay < day && record.Definition.Terms.StartAtMs <= nowMs)
        {
            (update.NextDueMs, update.NextDelayMs) =
                new ScheduleCache().FindDueTimes(after, calendars)!.NextRunAfter(zone.StartOf(day) - 1);
        }

        return update.NextDueMs == 0 ? HasNoDayLeft : null;
    }

    /// <summary>The plan goes on. Each of its marks now stands for its whole day, whatever the hour is.</summary>
    private void Replan(UpdateTask update, TaskRecord after, Zone zone)
    {
        var planned = CalendarPlanner.AsReplanned(record, state.Calendars, nowMs);
        var plan = update.Plan = PlanRules.Outdate(planned.Plan)!;
        plan.FirstMark -= plan.FirstMark % SecondsPerDay;
        if (plan.StartMs != 0)
            plan.StartMs = zone.EndOf(zone.DateOf(plan.StartMs));
        if (plan.UsedMark != 0)
            plan.UsedMark += SecondsPerDay - 1 - (plan.UsedMark % SecondsPerDay);
        if (plan.UsedMs != 0)
            plan.UsedMs = zone.EndOf(zone.DateOf(plan.UsedMs));

        after = after with { NextDueMs = planned.NextDueMs, NextDelayMs = planned.NextDelayMs, Plan = plan };
        if (CalendarPlanner.Of(after, calendars)?.Replan(after, nowMs) is { NextDueMs: not 0, Missed: 0 } claim)
        {
            update.NextDueMs = claim.NextDueMs;
            update.NextDelayMs = claim.NextDelayMs;
            update.Plan = claim.Plan;
        }
    }
}
