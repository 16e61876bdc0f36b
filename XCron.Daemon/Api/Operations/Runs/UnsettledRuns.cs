using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Makes the lists of listRuns that have one row for each scheduled time, oldest first: the outstanding times, the
/// unsettled times of one task, and the waiting times of a task with in_order.
/// </summary>
internal sealed class UnsettledRuns(StateAccess state, RunPresenter presenter)
{
    public const string Outstanding = "outstanding";
    public const string Unsettled = "unsettled";

    /// <summary>
    /// How many times of a task are computed from its schedule, because the state does not list them.
    /// </summary>
    private const int MaxUnnamed = 3000;

    private readonly RepairPresenter _repairs = new(state, null);

    /// <summary>Returns one row more than the page needs, if there is one.</summary>
    public List<(RunCursor Cursor, TaskRunResponse Row)> Find(ListRunsOperation.Request request)
    {
        var found = new FirstFew<(TaskRunsView View, long TimeMs), RunCursor>(request.Limit + 1);
        var isOutstanding = request.Status == Outstanding;
        var isWaiting = request.Status == RunPresenter.Waiting;

        // A single task needs no place in the order of oldest debts, so its oldestMs is 0.
        var tasks = request.Record is { } only ? [(0, only.Id)] : state.Tasks.Debts.FindOutstanding();
        foreach (var (oldestMs, id) in tasks)
        {
            // The tasks come in the order of their oldest debts. If the page is full and ends on Monday, a task whose
            // oldest debt is Tuesday ends the search. The cursor of a row stores its time negated, in EndMs.
            if (found.Last is { } last && oldestMs > -last.EndMs)
                break;
            var task = request.Record ?? state.Tasks.Find(id);

            // The filters take a run. This one only carries the name, URL and queue of the task, so its time is 0.
            if (task is null || !TaskRun.Due(task, 0).IsOfTaskIn(request))
                continue;

            var view = state.ViewOf(task);
            var times = isOutstanding ? view.Outstanding.Select(TimeOf) : UnsettledOf(state, view, isWaiting);
            foreach (var timeMs in times)
            {
                // A full ledger only counts its older debts, and its first row stands for all of them. That row matches
                // if since and until include any part of their span, so its lastMs is the end of that span. Every other
                // row is later than that, and its lastMs is its own time.
                var lastMs = Math.Max(timeMs, isOutstanding ? view.OlderDebts.UntilMs : 0);
                var cursor = RunCursor.OfDue(timeMs, id);
                if (request.Covers(timeMs, lastMs, cursor))
                    found.Add((view, timeMs), cursor);
            }
        }

        return found.Take().ConvertAll(one =>
        {
            var row = RowOf(one.View, one.View.At(one.TimeMs), isOnlyTask: request.Record is not null);
            row = isWaiting ? row with { Status = RunPresenter.Waiting } : row;
            return (RunCursor.OfDue(one.TimeMs, one.View.Task.Id), row);
        });

        static long TimeOf(Debt debt) => debt.ScheduledMs;
    }

    /// <summary>
    /// For a task without a ledger. False if the list lacks some of the skipped times in the task's history, because
    /// they are too many or the schedule has changed.
    /// </summary>
    public bool ListsAllSkipped(ListRunsOperation.Request request, TaskRunsView view)
    {
        var times = new ScheduledTimes(state, view);
        var room = MaxUnnamed;
        foreach (var skips in view.Skips.Where(HasUnnamedTimes))
        {
            var listed = times.Within(skips).Take(room).ToList();
            room -= listed.Count;
            if (skips.IsDismissed || view.Task.IsFollower)
                continue;

            var lacksTimes = listed.Distinct().Count() < skips.Missed;
            var cursor = RunCursor.OfDue(skips.LastScheduledMs, view.Task.Id);
            if (lacksTimes && request.Covers(skips.ScheduledMs, skips.LastScheduledMs, cursor))
                return false;
        }

        return true;
    }

    /// <summary>The times of a task that are not done, in no order.</summary>
    public static IEnumerable<long> UnsettledOf(StateAccess state, TaskRunsView view, bool onlyWaiting = false)
    {
        var times = new ScheduledTimes(state, view);
        var hasBacklog =
            view.Task.Ordering.WaitsForEarlierTimes || (onlyWaiting && view.Task.Phase == TaskPhase.Paused);
        var backlog = hasBacklog ? times.Waiting() : [];
        var skipped = view.Skips.Where(HasUnnamedTimes).SelectMany(times.Within);
        var computed = backlog.Concat(skipped).Take(MaxUnnamed).Select(view.At);
        return computed.Where(static time => time.IsUnsettled).Concat(view.Unsettled)
            .Where(time => !onlyWaiting || time is { Status: TimeStatus.Coming } or { Latest.Open.IsWaiting: true })
            .Select(static time => time.ScheduledMs).Distinct();
    }

    /// <summary>
    /// The history stores only the first and the last of several skipped times. If they are more than two, those in
    /// between must be computed.
    /// </summary>
    private static bool HasUnnamedTimes(FinishedRun skips) => skips.Missed > 2;

    private TaskRunResponse RowOf(TaskRunsView view, TimeView time, bool isOnlyTask)
    {
        var task = view.Task;
        var older = view.OlderDebts;
        var isOlder = time.Debt is not null && time.ScheduledMs <= older.UntilMs;
        var row = _repairs.With(presenter.Of(TaskRun.Of(task, time), isOnlyTask ? view : null), view, time) with
        {
            ScheduledTime = new Moment(time.ScheduledMs),
            Missed = isOlder ? older.Count : 0,
            MissedUntil = isOlder ? new Moment(older.UntilMs) : null,
        };

        // The history has forgotten the run or the skip.
        if (time is { Debt: null, Latest: null, Skip: null, Unresolved: { } unresolved })
            return row with { Status = RunPresenter.StatusName(unresolved.Status), Work = time.Work.Name() };
        if (time.Debt is not { } debt)
            return row;
        if (debt.State == DebtState.Outstanding)
        {
            var cause = state.Tasks.Order.CauseOf(task, debt);
            row = row with { OutstandingSince = new Moment(debt.DeadlineMs), Cause = cause.Name() };
        }

        if (time.Latest?.Open is { } open)
            return open.State == RunState.AwaitingRetry ? row with { Work = time.Work.Name() } : row;

        // No run is open. The history may have forgotten the latest run, but the debt still knows how it has ended. If
        // the time was skipped, no work has started.
        return row with
        {
            Status = debt.Status is { } status ? RunPresenter.StatusName(status) : RunPresenter.Due,
            Work = time.Work.Name() ?? (debt.Status == RunStatus.Skipped ? Work.NotStarted.Name() : null),
        };
    }
}
