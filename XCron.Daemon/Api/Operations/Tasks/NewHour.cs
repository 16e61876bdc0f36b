using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Corrects an update that changes the hours of a task with done_within, so that no day gets a run more or less. A run
/// of today that is still to come is sent at its new hour, or at its old hour if the new one has passed. The task
/// stores nothing for this, because its next due time says how far the day is.
/// </summary>
/// <remarks>
/// On Monday at noon, a task moves from 18:00 to 06:00. Monday still runs at 18:00, and Tuesday at 06:00. If the task
/// moves from 06:00 to 18:00, Monday has had its run, so the next run is on Tuesday at 18:00. If it moves from 11:00
/// and 20:00 to 13:00 and 22:00, Monday has had its first run, so the next one is at 22:00.
/// <c>record</c> is the task before the update, and has no backlog. <c>calendars</c> exist after the update.
/// </remarks>
internal sealed class NewHour(ITaskReader state, CalendarTable calendars, TaskRecord record, long nowMs)
{
    /// <summary>If two expressions have the same days for so many runs, they count as having them for ever.</summary>
    private const int ComparedRuns = 400;

    private const int SecondsPerDay = 86_400;

    private static readonly ApiError HasNoDayLeft = new(ApiCode.BadExpression, ScheduleRefusals.NotAfterToday);

    /// <summary>Corrects an update that replaces the next due time. Returns the error, or null.</summary>
    public static ApiError? KeepDay(
        UpdateTask update, TaskRecord record, ITaskReader state, CalendarTable calendars, long nowMs)
    {
        if (record.NextDueMs == 0 || update.NextDueMs == 0 || update.Definition.View.Watch.WithinMs == 0)
            return null;

        // Without in_order, times may have passed in a pause or a queue. The update has kept them as due, because the
        // new schedule has them too. Or it skips them, and the task still owes them.
        if (!record.IsInOrder && update.NextDueMs <= nowMs)
            return null;
        var current = record.IsInOrder ? record : AfterPassedTimes(record, state.Calendars, nowMs);
        return current.NextDueMs == 0 ? null : new NewHour(state, calendars, current, nowMs).Correct(update);
    }

    /// <summary>The task as if it had used all its due times up to now.</summary>
    private static TaskRecord AfterPassedTimes(TaskRecord task, CalendarTable calendars, long nowMs)
    {
        task = CalendarPlanner.AsReplanned(task, calendars, nowMs);
        var isOverdue = task.NextDueMs != 0 && task.NextDueMs <= nowMs;
        if (!isOverdue || new ScheduleCache().FindDueTimes(task, calendars) is not { } due)
            return task;

        var (nextMs, delayMs) = due.NextRunAfter(nowMs);
        var plan = CalendarPlanner.Of(task, calendars)?.Use(task.Plan!, due.Latest(task.NextDueMs, nowMs));
        return task with { NextDueMs = nextMs, NextDelayMs = (int)delayMs, Plan = plan };
    }

    private ApiError? Correct(UpdateTask update)
    {
        var after = UpdateTaskHandler.Preview(record, update, state.Version);
        var oldSpec = record.Definition.Spec;
        var newSpec = after.Definition.Spec;
        if (newSpec.Timezone != oldSpec.Timezone)
            return null;
        if (ParseCron(oldSpec) is not { } oldParsed || ParseCron(newSpec) is not { } newParsed)
            return null;

        // The new due time depends on which run was the last. KeepsDay makes a batch refuse the update if the task uses
        // another due time before the update is applied.
        var zone = newParsed.Zone;
        var isNewHour = oldParsed.Schedule.NextAfter(nowMs) != newParsed.Schedule.NextAfter(nowMs);
        if (!HaveSameDays(oldParsed, newParsed))
            return KeepToday(update, after, zone);
        if (isNewHour && record.IsInOrder && after.IsInOrder && RefuseDismissed(zone) is { } refusal)
            return refusal;
        update.KeepsDay = isNewHour;

        // The three cases: the calendar changes, the task has no calendar, or it keeps its calendar.
        if (after.Definition.Calendar != record.Definition.Calendar)
            return KeepToday(update, after, zone);
        var hasCalendar = record.Plan is not null;
        if (!hasCalendar)
            return MoveToSameDay(update, after, zone);
        if (newSpec.Format != oldSpec.Format && newSpec.StartAtMs == oldSpec.StartAtMs)
            Replan(update, after, zone);
        return null;
    }

    private ScheduleParse.Parsed? ParseCron(in ScheduleSpec spec) =>
        ScheduleParser.Parse(spec.Format, spec.Timezone, nowMs)
            is ScheduleParse.Parsed { Schedule: CrontabSchedule } parsed ? parsed : null;

    /// <summary>Whether both cron expressions run on the same days, and once on each of them.</summary>
    private bool HaveSameDays(ScheduleParse.Parsed one, ScheduleParse.Parsed other)
    {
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

    /// <summary>
    /// If both schedules have runs today, today gets as many runs as one of them has, or a number in between. So it
    /// gets exactly two runs if both have two.
    /// </summary>
    private ApiError? KeepToday(UpdateTask update, TaskRecord after, Zone zone)
    {
        var oldTask = CalendarPlanner.AsReplanned(record, state.Calendars, nowMs);
        if (new ScheduleCache().FindDueTimes(after, calendars) is not { } due
            || new ScheduleCache().FindDueTimes(oldTask, state.Calendars) is not { } oldDue)
            return null;

        var today = zone.DateOf(nowMs);
        var oldTimes = BusinessDays.TimesOf(today, oldDue, zone);
        var newTimes = BusinessDays.TimesOf(today, due, zone);
        var isOverdue = Math.Min(oldTask.NextDueMs, update.NextDueMs) < zone.StartOf(today);
        if (oldTimes.Count == 0 || newTimes.Count == 0 || isOverdue)
            return null;
        update.KeepsDay |= !oldTimes.SequenceEqual(newTimes);

        var used = oldTimes.Count - CountComing(oldTimes, oldTask.NextDueMs);
        var runs = used + CountComing(newTimes, update.NextDueMs);
        var wanted = Math.Clamp(
            runs, Math.Min(oldTimes.Count, newTimes.Count), Math.Max(oldTimes.Count, newTimes.Count));
        if (runs == wanted)
            return null;

        // The day goes on with the last of its new times. Those before them stand for the runs that it has had.
        var first = newTimes.Count - (wanted - used);
        if (runs < wanted)
            return KeepPassed(update, oldTask, due, newTimes[first], zone);

        (update.NextDueMs, update.NextDelayMs) = due.NextRunAfter(newTimes[first - 1]);
        update.Plan = CalendarPlanner.Of(after, calendars)?.Use(update.Plan, newTimes[first - 1]);
        return update.NextDueMs == 0 ? HasNoDayLeft : null;

        // The next due time counts by itself, because it can be at the hour of an earlier schedule.
        int CountComing(List<long> times, long nextMs) =>
            nextMs > zone.EndOf(today) ? 0 : Math.Min(times.Count, 1 + times.Count(timeMs => timeMs > nextMs));
    }

    /// <summary>
    /// Keeps a run of today whose new time has passed. It stays at its old hour if that comes before the next new time.
    /// Otherwise it is due at once, for its new time.
    /// </summary>
    private ApiError? KeepPassed(UpdateTask update, TaskRecord oldTask, DueTimes due, long passedMs, Zone zone)
    {
        var usedMs = Math.Max(new RecordRunsView(record).PassedDueMs, update.Skipped?.LastMs ?? 0);
        if (passedMs < oldTask.NextDueMs && oldTask.NextDueMs < due.NextAfter(passedMs))
        {
            update.NextDueMs = oldTask.NextDueMs;
            update.NextDelayMs = oldTask.NextDelayMs;
        }
        else if (passedMs <= usedMs)
        {
            var tomorrow = zone.DateOf(nowMs).AddDays(1);
            return new ApiError(ApiCode.Conflict, ScheduleRefusals.LosesRunsOfToday(tomorrow));
        }
        else if (passedMs > record.CreateTimeMs)
        {
            (update.NextDueMs, update.NextDelayMs) = due.NextRunAfter(passedMs - 1);
        }
        else
        {
            // The task did not exist yet at that time, so the new schedule owes no run for it.
            return null;
        }

        // The new plan must begin before the passed time, or that run would not be part of it. The hash 0 makes the
        // owner plan again.
        update.KeepsDay = true;
        if (update.Plan is { } plan && plan.StartMs >= passedMs)
            update.Plan = new CalendarPlan(plan) { CalendarHash = 0, StartMs = passedMs - 1 };
        return null;
    }

    /// <summary>
    /// A dismissal names a time and not a day. If Tuesday 06:00 is dismissed and the hour moves to 07:00, Tuesday would
    /// be sent after all. So the hour cannot change while a coming time is dismissed.
    /// </summary>
    private ApiError? RefuseDismissed(Zone zone)
    {
        var views = state.Order.WithFollowers(record).Select(static step => new RecordRunsView(step)).ToList();
        var lastMs = views.SelectMany(static step => step.Debts)
            .Where(static debt => debt.State == DebtState.Dismissed).Select(static debt => debt.ScheduledMs)
            .Concat(views.Select(static step => step.DismissedUntilMs)).Max();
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
        var spec = after.Definition.Spec;

        // The new hour has passed on that day, so the day keeps the old hour. But if the new start_at is after the old
        // due time, that time must not run.
        if (newDay > day && spec.StartAtMs <= record.NextDueMs)
        {
            update.NextDueMs = record.NextDueMs;
            update.NextDelayMs = record.NextDelayMs;
        }

        // Monday has run at 06:00, and the new hour 18:00 would give it a second run. So the task goes on with Tuesday.
        // But if the old start_at is still in the future, Monday has had no run, and may get this one.
        if (newDay < day && record.Definition.Spec.StartAtMs <= nowMs)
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
        var plan = CalendarPlanRules.Outdate(oldTask.Plan)!;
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
