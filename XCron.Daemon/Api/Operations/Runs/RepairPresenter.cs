using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Adds to the rows of one response how each run can be repaired, and what it waits for. <c>only</c> is the view of
/// the task if all rows are of one task, and otherwise null.
/// </summary>
internal sealed class RepairPresenter(StateAccess state, TaskRunsView? only)
{
    /// <summary>A view holds a whole history, so only a few are kept.</summary>
    private const int MaxViews = 32;

    private readonly Dictionary<TaskId, TaskRunsView?> _views = [];

    // The check for the task of the previous row. The next row is often of the same task.
    private RepairCheck? _check;

    /// <summary>The time of the task that a person should repair next, or null.</summary>
    public TaskTime? NextRepairOf(TaskRunsView view, Language language, Zone defaultZone)
    {
        var task = view.Task;
        var reports = new RunReports(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);
        if (Backlog.Of(task, state.Tasks, state.NowMs) is { } backlog)
        {
            // The blocking run can be of a task in another zone, but the reader is looking at this task.
            var blocker = reports.Of(backlog, task) with { Timezone = reports.ZoneOf(task).Timezone };
            return blocker.WithWords(language);
        }

        if (view.NextRepair is not { } time)
            return null;

        // To clients, a cause means that the run blocks other runs. This run blocks none.
        return reports.Of(task, time).WithWords(language) with { Cause = null };
    }

    /// <summary>
    /// The unsettled time for which a due time waits. Null if there is no due time (0), if it has not come yet or will
    /// be skipped, or if nothing holds it back.
    /// </summary>
    public TaskTime? WaitOf(TaskRecord task, long timeMs)
    {
        if (timeMs == 0 || timeMs > state.NowMs || task.IsAboutToSkip(timeMs))
            return null;
        return state.Tasks.Order.BlockingTimeOf(task, timeMs) is { } blocking
            ? RunReports.Of(blocking, state.Guard?.Prefix)
            : null;
    }

    public TaskRunResponse With(TaskRunResponse row, TaskRunsView view, TimeView time)
    {
        if (_check is null || _check.View != view)
            _check = new RepairCheck(state.Tasks, view, state.NowMs);
        var outcome = RunReports.Judge(_check, time);

        // InDoubt also tells the client that calls about many runs leave this one out. In a watched task, they do that
        // if a run of another schedule may be for the same period (RunIsNearby).
        return row with
        {
            Repair = RunReports.RepairOf(time, outcome),
            Caution = RunReports.CautionOf(outcome),
            Dismissed = time.Status == TimeStatus.Dismissed,
            InDoubt = outcome is RepairOutcome.InDoubt
                || (outcome is RepairOutcome.RunIsNearby && view.Task.IsWatched),
            WaitsFor = Repair.For(time) is Repair.Wait ? WaitOf(view.Task, time.ScheduledMs) : null,
        };
    }

    /// <summary>If a time has several rows, only the row of its latest run shows the repair.</summary>
    public TaskRunResponse With(TaskRunResponse row, TaskRun run)
    {
        if (run.Ended?.Status == RunStatus.Ok || ViewOf(run.Task) is not { } view)
            return row with { Repair = RepairWords.None };
        if (run.Ended is { Missed: > 1 } skips)
            return WithSkipped(row, view, skips);

        var time = view.At(run.ScheduledMs);
        var isLatest = time.Latest?.Sequence is not { } latestSequence || latestSequence == run.Cursor.Sequence;
        var hasNotStarted = run.DueMs != 0;
        if (hasNotStarted && time.Status != TimeStatus.Dismissed)
        {
            var wait = WaitOf(view.Task, run.DueMs);
            var status = wait is null ? row.Status : RunPresenter.Waiting;
            return row with { Repair = RepairWords.Wait, WaitsFor = wait, Status = status };
        }

        return isLatest
            ? With(row, view, time)
            : row with { Repair = RepairWords.None, Dismissed = time.Status == TimeStatus.Dismissed };
    }

    /// <summary>If the blocking time is in a task that the caller may not see, only its time is shown.</summary>
    /// <summary>A row for several skipped times shows the repair of its first unsettled time.</summary>
    private TaskRunResponse WithSkipped(TaskRunResponse row, TaskRunsView view, FinishedRun skips)
    {
        var times = new ScheduledTimes(state, view).Within(skips).Select(view.At)
            .Where(static time => time.Latest is null);
        return (times.FirstOrDefault(static time => time.IsUnsettled) ?? times.FirstOrDefault()) is { } first
            ? With(row, view, first)
            : row with { Repair = RepairWords.None };
    }

    private TaskRunsView? ViewOf(TaskId id)
    {
        if (only is not null)
            return only;
        if (_views.TryGetValue(id, out var view))
            return view;
        if (_views.Count == MaxViews)
            _views.Clear();
        view = state.Tasks.Find(id) is { } task ? state.ViewOf(task) : null;
        _views[id] = view;
        return view;
    }
}
