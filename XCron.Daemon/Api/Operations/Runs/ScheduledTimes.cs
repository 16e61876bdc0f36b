using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Says which scheduled times a task has: those that its account names, and those of its schedule or its chain. A run
/// for any other time would have an id that the service has never seen.
/// </summary>
internal sealed class ScheduledTimes(StateAccess state, TaskAccount account)
{
    private const int SecondMs = 1000;

    /// <summary>The tasks before it in its chain, the nearest first.</summary>
    private IEnumerable<TaskRecord> Predecessors =>
        state.Tasks.Order.Up(account.Task).Skip(1).TakeWhile(task => state.Shows(task.Id));

    private IEnumerable<long> TimesOfChain => Predecessors.SelectMany(task => state.AccountOf(task).Times);

    /// <summary>
    /// Returns the time that a person means, or null if there is none or several. Lists for people show whole seconds,
    /// so such a time also finds the one within that second.
    /// </summary>
    public long? Find(long givenMs)
    {
        var lastMs = givenMs % SecondMs == 0 ? givenMs + SecondMs - 1 : givenMs;
        var stored = account.Task.Settled?.Between(givenMs, lastMs) ?? [];
        foreach (var times in (IEnumerable<long>[])[account.Times.Concat(stored), Around(givenMs), TimesOfChain])
        {
            var found = times.Where(timeMs => givenMs <= timeMs && timeMs <= lastMs).Distinct().ToList();
            if (found.Count > 0)
                return found.Contains(givenMs) ? givenMs : found is [var only] ? only : null;
        }

        return null;
    }

    /// <summary>For a due time whose day has a run at another hour: the time of that run. Otherwise the same time.
    /// </summary>
    public long OfSameDay(long timeMs)
    {
        var task = account.Task;
        var first = Predecessors.LastOrDefault() ?? account.Task;
        return SettledRules.AreKeptBy(task) && IsOfSchedule(timeMs) && BusinessDays.ZoneOf(first) is { } zone
            ? BusinessDays.Of(task, Predecessors.Prepend(task), state.Tasks.Failures, zone).FindRun(timeMs) ?? timeMs
            : timeMs;
    }

    /// <summary>As for a backfill, this includes the times before start_at, and those that a restore has taken out.
    /// </summary>
    public bool IsOfSchedule(long timeMs)
    {
        var first = Predecessors.LastOrDefault() ?? account.Task;
        var schedule = FindSchedule() is null || ScheduleParser.CountsFromStart(first.Definition.Terms.Format)
            ? null
            : new ScheduleCache().FindWithCalendar(first, state.Tasks.Calendars, state.NowMs);
        return schedule?.NextAfter(timeMs - 1) == timeMs || Around(timeMs).Contains(timeMs);
    }

    public ApiError NoSuchTime(long givenMs)
    {
        var zone = state.Tasks.ZoneOf(account.Task) ?? Zone.Utc;
        var nearest = account.Times.Concat(Around(givenMs)).Concat(TimesOfChain).Distinct()
            .OrderBy(timeMs => Math.Abs(timeMs - givenMs)).Take(2).Order().Select(Show).ToList();
        return new ApiError(
            ApiCode.NoSuchTask,
            ActionRefusals.NotScheduled(
                Show(givenMs),
                nearest.Count == 0
                    ? ""
                    : ActionRefusals.Nearest(string.Join(" and ", nearest), string.Join('、', nearest))),
            ApiReason.NoSuchTime);

        string Show(long timeMs) => $"{UnixTime.Format(timeMs)} ({DebtCauses.Format(timeMs, zone)})";
    }

    /// <summary>
    /// The times of a row of skipped times, as far as they can be told: the named ones, and the latest 1,000 by the
    /// schedule if that still fits the row.
    /// </summary>
    public IEnumerable<long> Within(FinishedRun row)
    {
        var firstMs = row.ScheduledMs;
        var lastMs = row.LastScheduledMs;
        yield return firstMs;
        foreach (var timeMs in account.Times.Where(timeMs => firstMs < timeMs && timeMs <= lastMs))
            yield return timeMs;
        if (account.Task is not { IsWatched: false, IsFollower: false } || FindSchedule() is not { } due
            || due.NextAfter(firstMs - 1) != firstMs || due.Count(firstMs, lastMs) != row.Missed - 1)
            yield break;

        var nextMs = due.OldestKept(firstMs, lastMs, Ledger.MaxDebts);
        for (; nextMs != 0 && nextMs < lastMs; nextMs = due.NextAfter(nextMs))
            yield return nextMs;
    }

    /// <summary>The due times from the next one on that have come, and have not been sent.</summary>
    public IEnumerable<long> Waiting()
    {
        var due = FindSchedule();
        var nowMs = state.NowMs;
        for (var timeMs = account.Task.NextDueMs; timeMs != 0 && timeMs <= nowMs; timeMs = due?.NextAfter(timeMs) ?? 0)
            yield return timeMs;
    }

    /// <summary>The due times just before a time, and from it on.</summary>
    private IEnumerable<long> Around(long timeMs)
    {
        if (FindSchedule() is not { } due)
            return account.Task.NextDueMs == 0 ? [] : [account.Task.NextDueMs];

        // After a change of the hour, the next due time can be none of the schedule's.
        var nextMs = (Predecessors.LastOrDefault() ?? account.Task).NextDueMs;
        return ((long[])[due.Latest(1, timeMs - 1), due.NextAfter(timeMs - 1), nextMs]).Where(static ms => ms > 1);
    }

    /// <summary>Null if the first task of the chain has no fixed times, or an interval whose phase is lost.</summary>
    private DueTimes? FindSchedule()
    {
        var first = Predecessors.LastOrDefault() ?? account.Task;
        var terms = first.Definition.Terms;
        return terms.Type != TaskType.Periodic || first.IsFollower || first.Definition.DelayMs != 0
            || (first.NextDueMs == 0 && ScheduleParser.CountsFromStart(terms.Format))
            ? null
            : new ScheduleCache().FindDueTimes(first, state.Tasks.Calendars);
    }
}
