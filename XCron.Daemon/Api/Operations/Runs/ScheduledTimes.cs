using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Says which scheduled times a task has: those that its view names, and those of its schedule or its chain. A run
/// for any other time would have an id that the service has never seen.
/// </summary>
internal sealed class ScheduledTimes(StateAccess state, TaskRunsView view)
{
    private const int SecondMs = 1000;

    /// <summary>Whether the due times follow from the clock alone. Those of an interval do not.</summary>
    public bool HasCron =>
        FindSchedule() is not null && !ScheduleParser.CountsFromStart(FirstOfChain.Definition.Spec.Format);

    /// <summary>The tasks before this task in its chain that the caller may see, the nearest first.</summary>
    private IEnumerable<TaskRecord> Predecessors =>
        state.Tasks.Order.WithPredecessors(view.Task).Skip(1).TakeWhile(task => state.Shows(task.Id));

    /// <summary>The first task of the chain, which has the schedule.</summary>
    private TaskRecord FirstOfChain => Predecessors.LastOrDefault() ?? view.Task;

    private IEnumerable<long> TimesOfChain => Predecessors.SelectMany(task => state.ViewOf(task).Times);

    /// <summary>
    /// Returns the time that a person means, or null if there is none or several. Lists for people show whole seconds,
    /// so 06:00:00 also finds a run at 06:00:00.250.
    /// </summary>
    public long? Find(long givenMs)
    {
        // A whole second stands for all its milliseconds. The first source with a match decides.
        var lastMs = givenMs % SecondMs == 0 ? givenMs + SecondMs - 1 : givenMs;
        var settled = view.Task.Settled?.Between(givenMs, lastMs) ?? [];
        IEnumerable<long>[] sources = [view.Times.Concat(settled), Around(givenMs), TimesOfChain];
        foreach (var times in sources)
        {
            var found = times.Where(timeMs => givenMs <= timeMs && timeMs <= lastMs).Distinct().ToList();
            if (found.Contains(givenMs))
                return givenMs;
            if (found.Count > 0)
                return found.Count == 1 ? found[0] : null;
        }

        return null;
    }

    /// <summary>
    /// Returns the time of the run that stands for the day of a due time, or else the due time itself. If Monday ran
    /// at 06:00 and the schedule now says 07:00, then Monday 07:00 gives Monday 06:00.
    /// </summary>
    public long OfSameDay(long timeMs)
    {
        var task = view.Task;
        var first = FirstOfChain;
        if (!SettledRules.AreKeptBy(task) || !IsOfSchedule(timeMs) || BusinessDays.ZoneOf(first) is not { } zone)
            return timeMs;
        return BusinessDays.Of(task, Predecessors.Prepend(task), state.Tasks.Failures, zone).FindRun(timeMs) ?? timeMs;
    }

    /// <summary>
    /// Whether the chain's schedule has this time. As in a backfill, that includes the times before start_at, and the
    /// times that a restore has taken out.
    /// </summary>
    public bool IsOfSchedule(long timeMs)
    {
        var schedule =
            HasCron ? new ScheduleCache().FindWithCalendar(FirstOfChain, state.Tasks.Calendars, state.NowMs) : null;
        return schedule?.NextAfter(timeMs - 1) == timeMs || Around(timeMs).Contains(timeMs);
    }

    public ApiError NoSuchTime(long givenMs) =>
        new(ApiCode.NoSuchTask, ActionRefusals.NotScheduled(Show(givenMs), NearestTo(givenMs)), ApiReason.NoSuchTime);

    /// <summary>The end of a sentence that names the two nearest times, if there are any.</summary>
    public Wording NearestTo(long givenMs)
    {
        var nearest = view.Times.Concat(Around(givenMs)).Concat(TimesOfChain).Distinct()
            .OrderBy(timeMs => Math.Abs(timeMs - givenMs)).Take(2).Order().Select(Show).ToList();
        return nearest.Count == 0
            ? Wording.None
            : ActionRefusals.Nearest(string.Join(" and ", nearest), string.Join('、', nearest));
    }

    /// <summary>
    /// Lists the times within a row of skipped times, which stores only the first, the last and their number. The list
    /// has the times that the view knows, and the latest 1,000 of the schedule if that still fits the row.
    /// </summary>
    public IEnumerable<long> Within(FinishedRun row)
    {
        var firstMs = row.ScheduledMs;
        var lastMs = row.LastScheduledMs;
        yield return firstMs;
        foreach (var timeMs in view.Times.Where(timeMs => firstMs < timeMs && timeMs <= lastMs))
            yield return timeMs;
        if (view.Task.IsWatched || view.Task.IsFollower || FindSchedule() is not { } due)
            yield break;

        // The schedule may have changed since the skip. It fits if it has the row's first time, and as many times as
        // the row has counted. Count leaves out the first time, while Missed includes it.
        var fitsRow = due.NextAfter(firstMs - 1) == firstMs && due.Count(firstMs, lastMs) == row.Missed - 1;
        if (!fitsRow)
            yield break;

        // Begin with the oldest of the latest 1,000 times.
        var nextMs = due.OldestKept(firstMs, lastMs, Ledger.MaxDebts);
        for (; nextMs != 0 && nextMs < lastMs; nextMs = due.NextAfter(nextMs))
            yield return nextMs;
    }

    /// <summary>The due times from the task's next due time up to now. None of them has been sent.</summary>
    public IEnumerable<long> Waiting()
    {
        var due = FindSchedule();
        var nowMs = state.NowMs;
        for (var timeMs = view.Task.NextDueMs; timeMs != 0 && timeMs <= nowMs; timeMs = due?.NextAfter(timeMs) ?? 0)
            yield return timeMs;
    }

    private string Show(long timeMs) =>
        $"{UnixTime.Format(timeMs)} ({DebtCauses.Format(timeMs, state.Tasks.ZoneOf(view.Task) ?? Zone.Utc)})";

    /// <summary>The last due time before a time, the first due time from it on, and the next due time.</summary>
    private IEnumerable<long> Around(long timeMs)
    {
        if (FindSchedule() is not { } due)
            return view.Task.NextDueMs == 0 ? [] : [view.Task.NextDueMs];

        // After a change of the hour, the schedule may not have the next due time.
        var nextMs = FirstOfChain.NextDueMs;

        // 0 means no time. Latest returns its lower limit, 1, if the schedule has no earlier time.
        long[] times = [due.Latest(1, timeMs - 1), due.NextAfter(timeMs - 1), nextMs];
        return times.Where(static ms => ms > 1);
    }

    /// <summary>
    /// Null if the first task of the chain has no fixed times. Also null for an interval without a next due time,
    /// because the times of an interval can be computed only from one of them.
    /// </summary>
    private DueTimes? FindSchedule()
    {
        var first = FirstOfChain;
        var spec = first.Definition.Spec;
        if (spec.Type != TaskType.Periodic || first.IsFollower || first.Definition.DelayMs != 0)
            return null;

        var hasLostPhase = first.NextDueMs == 0 && ScheduleParser.CountsFromStart(spec.Format);
        return hasLostPhase ? null : new ScheduleCache().FindDueTimes(first, state.Tasks.Calendars);
    }
}
