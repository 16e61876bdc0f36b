using XCron.Daemon.Contract;
using XCron.Daemon.Overview;
using XCron.Daemon.Tasks.Accounts;
using XCron.Daemon.Tasks.Runs;

namespace XCron.Daemon.Operations.Runs;

/// <summary>The lists of listRuns that have one row for each scheduled time, oldest first.</summary>
internal sealed class UnsettledRuns(StateAccess state, RunPresenter presenter)
{
    public const string Outstanding = "outstanding";
    public const string Unsettled = "unsettled";

    /// <summary>Returns one row more than the page needs, if there is one.</summary>
    public List<(RunPlace Place, TaskRunResponse Row)> Find(ListRunsOperation.Request request)
    {
        var found = new FirstFew<(TaskAccount Account, long TimeMs), RunPlace>(request.Limit + 1);
        var tasks = request.Record is { } only ? [(0, only.Id)] : state.Tasks.Debts.FindOutstanding();
        foreach (var (oldestMs, id) in tasks)
        {
            if (found.Last is { } last && oldestMs > -last.EndMs)
                break;
            if ((request.Record ?? state.Tasks.Find(id)) is not { } task || !request.MatchesTask(TaskRun.Due(task, 0)))
                continue;

            var account = state.AccountOf(task);
            var isOutstanding = request.Status == Outstanding;
            foreach (var timeMs in isOutstanding ? account.Outstanding.Select(TimeOf) : UnsettledOf(account))
            {
                var place = RunPlace.OfDue(timeMs, id);
                if (request.Covers(timeMs, Math.Max(timeMs, isOutstanding ? account.OlderDebts.UntilMs : 0), place))
                    found.Add((account, timeMs), place);
            }
        }

        return found.Take().ConvertAll(one =>
            (RunPlace.OfDue(one.TimeMs, one.Account.Task.Id), RowOf(one.Account, one.Account.At(one.TimeMs))));

        static long TimeOf(Debt debt) => debt.ScheduledMs;
    }

    private IEnumerable<long> UnsettledOf(TaskAccount account) =>
        account.Skips.Where(static row => row.Missed > 2).SelectMany(new ScheduledTimes(state, account).Within)
            .Take(Ledger.MaxDebts + RunHistory.MaxKept).Select(account.At).Where(static time => time.IsUnsettled)
            .Concat(account.Unsettled).Select(static time => time.ScheduledMs).Distinct();

    private TaskRunResponse RowOf(TaskAccount account, TimeAccount time)
    {
        var (task, older) = (account.Task, account.OlderDebts);
        var isOlder = time.Debt is not null && time.ScheduledMs <= older.UntilMs;
        var row = RepairPresenter.With(presenter.Of(TaskRun.Of(task, time)), task, time) with
        {
            ScheduledTime = new Moment(time.ScheduledMs),
            Missed = isOlder ? older.Count : 0,
            MissedUntil = isOlder ? new Moment(older.UntilMs) : null,
        };
        if (time.Debt is not { } debt)
            return row;
        if (debt.State == DebtState.Outstanding)
            row = row with { OutstandingSince = new Moment(debt.DeadlineMs), Cause = DebtCauses.Of(task, debt).Name() };
        return time.Latest is { IsOpen: true } ? row : row with
        {
            Status = debt.Status is { } status ? RunPresenter.StatusName(status) : RunPresenter.Due,
            Work = time.Work.Name() ?? (debt.Status == RunStatus.Skipped ? Work.NotStarted.Name() : null),
        };
    }
}
