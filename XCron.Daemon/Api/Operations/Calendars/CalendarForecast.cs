using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>
/// Finds the tasks whose future runs a new version of a calendar changes, for the response of setCalendar and apply. It
/// plans each task with both versions, as the task's owner would. Create one for each request: all calendars of the
/// request share its time limit, and the tasks beyond that limit are counted as not checked.
/// </summary>
internal sealed class CalendarForecast(StateAccess state, ApiSettings settings)
{
    private const int MaxTasks = 20;
    private const int MaxChanges = 5;

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(2);

    private readonly long _start = state.Time.GetTimestamp();
    private readonly long _nowMs = state.NowMs;
    private readonly DuePlanner _due = new(settings.MisfireThreshold, settings.ExpireAtMs);
    private readonly ScheduleCache _schedules = new();

    /// <summary>Whether the request declares a task. Its own item then warns of the periods that are dropped.</summary>
    public Func<string, bool> IsDeclared { get; init; } = static _ => false;

    /// <param name="before">The stored calendar.</param>
    /// <param name="after">The calendar that replaces it.</param>
    /// <param name="leftOut">Tasks that the same request deletes or gives another schedule.</param>
    /// <param name="warnings">The warnings about tasks, such as a lost run or one that starts at once.</param>
    public CalendarEffect Of(
        StoredCalendar before, StoredCalendar after, IEnumerable<TaskId> leftOut, out Wording[] warnings)
    {
        var found = new WarningList();
        TaskId[] ids = before.Hash == after.Hash ? [] : [.. state.Tasks.Calendars.TasksOf(after.Name).Except(leftOut)];
        Array.Sort(ids);
        var oldTable = TableOf(before);
        var newTable = TableOf(after);
        var days = new ChangedDays(before, after, _nowMs);
        var effects = new ChangeEffects(state, newTable, findChanged: static _ => null);
        List<AffectedTask> startingNow = [];
        List<AffectedTask> others = [];
        var affected = 0;
        var runsNow = 0;
        var notChecked = ids.Length;
        foreach (var id in ids.TakeWhile(_ => state.Time.GetElapsedTime(_start) < MaxTime))
        {
            // The task may just have been deleted or got another calendar.
            if (state.Tasks.Find(id) is not { } task || newTable.Of(task) is null)
            {
                notChecked--;
                continue;
            }

            var spec = task.Definition.Spec;

            // This node may lack the time zone of the task. The task then counts as not checked.
            if (_schedules.FindPlanner(task, spec, oldTable) is not { } oldPlanner
                || _schedules.FindPlanner(task, spec, newTable) is not { } planner)
                continue;

            notChecked--;

            // The task is passed as both before and after, because only its calendar changes.
            if (task.IsWatched)
                found.Add(effects.OfRuns(task, task, isWatched: true).Concat(OfDebts(task, spec, planner)));
            if (task.Ordering.SendsEveryTime)
                found.Add(BacklogWarnings.OfNewDays(state, task, task, newTable));

            // old.Task is the task as the stored calendar plans it now. The new calendar goes on from there.
            var old = new UpcomingTimes(task, oldPlanner, _nowMs);
            var next = new UpcomingTimes(old.Task, planner, _nowMs);
            var differences = new RunDifferences(
                old, next, planner.Zone, days.For(task.Definition.Calendar!.Value));
            if (!differences.DroppedAndAdded().Any())
                continue;

            affected++;
            if (!IsDeclared(task.Definition.Name))
                found.Add(DroppedPeriods.OfChange(task, before, after, _nowMs));
            var runsNowMs = NewlyDueMs(old, next, spec);
            if (runsNowMs != 0)
            {
                runsNow++;
                found.Add([OfRunAtOnce(task, planner.Zone.DateOf(runsNowMs), before)]);
            }

            var shown = runsNowMs != 0 ? startingNow : others;
            if (shown.Count < MaxTasks)
                shown.Add(Present(task, differences, runsNowMs));
        }

        warnings = found.ToArray();
        return new CalendarEffect
        {
            Affected = affected,
            RunsNow = runsNow,
            NotChecked = notChecked,
            Tasks = [.. startingNow.Concat(others).Take(MaxTasks)],
        };
    }

    private static CalendarTable TableOf(StoredCalendar calendar)
    {
        var table = new CalendarTable();
        table.Put(calendar);
        return table;
    }

    private static Wording OfRunAtOnce(TaskRecord task, DateOnly day, StoredCalendar before) =>
        before.Days.IsWorkingDay(day)
            ? PlanWarnings.MovesRunToPast(day, DebtWarnings.NameOf(task))
            : PlanWarnings.ReopensDay(day, DebtWarnings.NameOf(task));

    private static AffectedTask Present(TaskRecord task, RunDifferences differences, long runsNowMs)
    {
        var changes = differences.First(MaxChanges + 1);
        return new AffectedTask
        {
            TaskId = task.Id.ToString(),
            Name = ResponseValue.OrNull(task.Definition.Name),
            Paused = task.Phase == TaskPhase.Paused,
            RunsNow = Moment.OrNull(runsNowMs),
            Changes = [.. changes.Take(MaxChanges)],
            More = changes.Count > MaxChanges,
        };
    }

    /// <summary>Warns of the debts that end because the new calendar does not have their times.</summary>
    private IEnumerable<Wording> OfDebts(TaskRecord task, ScheduleSpec spec, CalendarPlanner planner)
    {
        var view = state.ViewOf(task);
        if (view.DebtCount == 0 || task.Ordering.SendsEveryTime)
            yield break;

        var claim = DebtPlanner.Complete(planner.Replan(task, _nowMs), task, spec, planner.Schedule, _nowMs)!;
        var replanned = state.ViewOf(DebtRules.Replan(planner.AsReplanned(task, _nowMs), claim.Owed, _nowMs));

        // With only_latest, a debt that gives way to another time is not lost, so only the numbers are compared.
        var ended = task.Watch.OnlyLatest
            ? view.DebtCount - replanned.DebtCount
            : view.Times.Count(timeMs => view.At(timeMs).Debt is not null && replanned.At(timeMs).Debt is null);
        if (ended > 0)
            yield return DebtWarnings.OfEnded(ended, Wording.Same(DebtWarnings.NameOf(task)));
    }

    /// <summary>
    /// Returns the due time of a run that starts at once only because of the new calendar, or 0. For example, Monday's
    /// run is due at 02:00, and at noon Monday becomes a working day.
    /// </summary>
    private long NewlyDueMs(UpcomingTimes old, UpcomingTimes next, in ScheduleSpec spec)
    {
        var dueMs = RunsNowMs(next, spec);
        return dueMs != 0 && dueMs != RunsNowMs(old, spec) ? dueMs : 0;
    }

    /// <summary>Returns a due time that has passed and that the task's rule for misfires lets run now, or 0.</summary>
    private long RunsNowMs(UpcomingTimes times, in ScheduleSpec spec)
    {
        var task = times.Task;
        var isDue = task.Phase != TaskPhase.Paused && task.NextDueMs != 0 && task.NextRunMs <= _nowMs;
        if (!isDue)
            return 0;
        if (spec.Overlap == Overlap.Skip && task.Runs.CountUnderWay() > 0)
            return 0;

        // With in_order, the run waits if an earlier time is unsettled. The ledger may still owe a day that this
        // calendar does not have, so its debts are planned again before asking.
        if (task.Ordering.WaitsForEarlierTimes
            && state.Tasks.Order.BlockingTimeOf(
                DebtRules.Replan(task, new OwedTimes(), _nowMs), task.NextDueMs) is not null)
            return 0;
        return _due.PlanDue(new() { Action = ClaimAction.Start }, task, spec, times.Schedule, _nowMs) switch
        {
            { Action: ClaimAction.Start } start => start.ScheduledMs,

            // The owner skips the missed times, but the time after them may be due as well.
            var skip => skip.NextDueMs + skip.NextDelayMs <= _nowMs ? skip.NextDueMs : 0,
        };
    }
}
