using XCron.Daemon.Contract;
using XCron.Daemon.Overview;
using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;

namespace XCron.Daemon.Operations.Runs;

/// <summary>The rows of listRuns?status=outstanding, oldest first.</summary>
internal sealed class OutstandingRuns(StateAccess state, RunPresenter presenter)
{
    public const string Status = "outstanding";

    /// <summary>Returns one row more than the page needs, if there is one.</summary>
    public List<(RunPlace Place, TaskRunResponse Row)> Find(ListRunsOperation.Request request)
    {
        var found = new FirstFew<(TaskRecord Task, Debt Debt), RunPlace>(request.Limit + 1);
        var tasks = request.Record is { } only ? [(0, only.Id)] : state.Tasks.Debts.FindOutstanding();
        foreach (var (oldestMs, id) in tasks)
        {
            if (found.Last is { } last && oldestMs > -last.EndMs)
                break;
            if ((request.Record ?? state.Tasks.Find(id)) is not { Ledger: { } ledger } task
                || !request.MatchesTask(TaskRun.Due(task, oldestMs)))
                continue;
            foreach (var debt in ledger.Outstanding)
            {
                var place = RunPlace.OfDue(debt.ScheduledMs, id);
                var lastMs = ledger.IsOlder(debt) ? ledger.OlderUntilMs : debt.ScheduledMs;
                if (request.Covers(debt.ScheduledMs, lastMs, place))
                    found.Add((task, debt), place);
            }
        }

        var histories = new Dictionary<TaskRecord, List<FinishedRun>>(ReferenceEqualityComparer.Instance);
        return found.Take().ConvertAll(one =>
        {
            if (!histories.TryGetValue(one.Task, out var history))
                histories[one.Task] = history = DebtCauses.EndedRunsOf(one.Task);
            return (RunPlace.OfDue(one.Debt.ScheduledMs, one.Task.Id), RowOf(one.Task, one.Debt, history));
        });
    }

    private TaskRunResponse RowOf(TaskRecord task, Debt debt, List<FinishedRun> history)
    {
        var open = DebtCauses.OpenRunOf(task, debt);
        var row = presenter.Of(
            open is not null ? TaskRun.Of(task, open)
            : DebtCauses.EndedRunOf(history, debt) is { } ended ? TaskRun.Of(task, ended)
            : TaskRun.Due(task, debt.ScheduledMs));
        var isOlder = task.Ledger!.IsOlder(debt);
        row = row with
        {
            ScheduledTime = new Moment(debt.ScheduledMs),
            Missed = isOlder ? task.Ledger.OlderCount : 0,
            MissedUntil = isOlder ? new Moment(task.Ledger.OlderUntilMs) : null,
            OutstandingSince = new Moment(debt.DeadlineMs),
            Cause = DebtCauses.Of(task, debt).Name(),
        };
        return open is not null ? row : row with
        {
            Status = debt.Status is { } status ? RunPresenter.StatusName(status) : RunPresenter.Due,
            Work = debt.Work.Name() ?? (debt.Status == RunStatus.Skipped ? Work.NotStarted.Name() : null),
        };
    }
}
