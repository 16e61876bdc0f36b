using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Adds to the rows of one response what the accounts of their tasks say about them.</summary>
/// <param name="state">Has the tasks.</param>
/// <param name="only">The account, if all rows are of one task.</param>
internal sealed class RepairPresenter(StateAccess state, TaskAccount? only)
{
    /// <summary>An account holds a whole history, so only a few are kept.</summary>
    private const int MaxAccounts = 32;

    private readonly Dictionary<TaskId, TaskAccount?> _accounts = [];

    // That of the latest row.
    private RepairCheck? _check;

    /// <param name="account">The task.</param>
    /// <param name="language">That of the message.</param>
    /// <param name="defaultZone">For a task that has no zone.</param>
    public TaskTime? NextRepairOf(TaskAccount account, Language language, Zone defaultZone)
    {
        var task = account.Task;
        var reports = new RunReports(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);
        if (Backlog.Of(task, state.Tasks, state.NowMs) is { } backlog)
            return reports.Of(backlog, task).WithWords(language);

        // Clients take a cause for the sign that the run blocks others.
        return account.NextRepair is { } time ? reports.Of(task, time).WithWords(language) with { Cause = null } : null;
    }

    /// <summary>Null unless the time has come, and another one holds it back.</summary>
    public TaskTime? WaitOf(TaskRecord task, long timeMs) =>
        timeMs != 0 && timeMs <= state.NowMs && !task.IsAboutToSkip(timeMs)
        && state.Tasks.Order.HoldOf(task, timeMs) is { } hold
            ? Of(hold)
            : null;

    public TaskRunResponse With(TaskRunResponse row, TaskAccount account, TimeAccount time)
    {
        _check = _check?.Account == account ? _check : new RepairCheck(state.Tasks, account, state.NowMs);
        var outcome = RunReports.Judge(_check, time);
        return row with
        {
            Repair = RunReports.RepairOf(time, outcome),
            Caution = RunReports.CautionOf(outcome),
            Dismissed = time.Standing == Standing.Dismissed,
            InDoubt = outcome is RepairOutcome.InDoubt
                || (outcome is RepairOutcome.RunIsNearby && account.Task.IsWatched),
            WaitsFor = Repair.For(time) is Repair.Wait ? WaitOf(account.Task, time.ScheduledMs) : null,
        };
    }

    /// <summary>Of several rows of one time, only that of its latest run has the repair.</summary>
    public TaskRunResponse With(TaskRunResponse row, TaskRun run)
    {
        if (run.Ended?.Status == RunStatus.Ok || AccountOf(run.Task) is not { } account)
            return row with { Repair = RepairWords.None };
        if (run.Ended is { Missed: > 1 } skips)
            return WithSkipped(row, account, skips);

        var time = account.At(run.ScheduledMs);
        var isLatest = (time.Latest?.Sequence ?? run.Place.Sequence) == run.Place.Sequence;
        if (run.DueMs != 0 && time.Standing != Standing.Dismissed)
        {
            var wait = WaitOf(account.Task, run.DueMs);
            var status = wait is null ? row.Status : RunPresenter.Waiting;
            return row with { Repair = RepairWords.Wait, WaitsFor = wait, Status = status };
        }

        return isLatest
            ? With(row, account, time)
            : row with { Repair = RepairWords.None, Dismissed = time.Standing == Standing.Dismissed };
    }

    private TaskTime Of(Hold hold) => state.Guard?.Prefix.Covers(hold.Name) == false
        ? new() { ScheduledTime = new Moment(hold.ScheduledMs) }
        : new()
        {
            TaskId = hold.Task?.Id.ToString(),
            Name = ResponseValue.OrNull(hold.Name),
            ScheduledTime = new Moment(hold.ScheduledMs),
        };

    private TaskRunResponse WithSkipped(TaskRunResponse row, TaskAccount account, FinishedRun skips)
    {
        var times = new ScheduledTimes(state, account).Within(skips).Select(account.At)
            .Where(static time => time.Latest is null);
        return (times.FirstOrDefault(static time => time.IsUnsettled) ?? times.FirstOrDefault()) is { } first
            ? With(row, account, first)
            : row with { Repair = RepairWords.None };
    }

    private TaskAccount? AccountOf(TaskId id)
    {
        if (only is not null)
            return only;
        if (_accounts.TryGetValue(id, out var account))
            return account;
        if (_accounts.Count == MaxAccounts)
            _accounts.Clear();
        return _accounts[id] = state.Tasks.Find(id) is { } task ? state.AccountOf(task) : null;
    }
}
