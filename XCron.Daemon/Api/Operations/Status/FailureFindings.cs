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
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>One problem for each periodic task that is failing, and for each that has outstanding runs.</summary>
/// <param name="state">The tasks that a key sees.</param>
/// <param name="recentRuns">Knows which of them have failed.</param>
/// <param name="defaultZone">For a task that has no zone.</param>
/// <param name="causes">The problems of tasks that may explain these.</param>
internal sealed class FailureFindings(StateAccess state, IRecentRuns recentRuns, Zone defaultZone, Finding[] causes)
{
    private readonly RunReports _reports = new(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);

    /// <summary>Those without another cause get the places first.</summary>
    public Finding[] FindOutstanding()
    {
        var late = Find(state.Tasks.Debts.FindOutstanding().Select(static one => one.Task)).Select(state.AccountOf);
        var count =
            state.Guard is null ? state.Tasks.Debts.Outstanding.Runs : late.Sum(static one => one.OutstandingCount);
        List<Finding> own = [], caused = [];
        foreach (var found in late.Take(TaskFindings.MaxTasks).Select(OfOutstanding).OfType<Finding>())
        {
            (found.CausedBy is null ? own : caused).Add(found);
            if (own.Count > Findings.MaxOfKind)
                break;
        }

        return Findings.NameFirst(FindingKinds.RunsOutstanding, [.. own, .. caused], count);
    }

    /// <summary>A settlement comes before other periodic tasks, and these come before the orders.</summary>
    public Finding[] FindFailing(IEnumerable<Finding> families)
    {
        var failing = (recentRuns.ReadFailingTasks(TaskType.Periodic) ?? [])
            .ToDictionary(static one => one.Task, static one => one.SinceMs);
        var incidents = TaskFindings.FailingIncidents(state).ToDictionary(
            static one => new TaskId((long)one.Subject), static one => one.BeganMs);

        // A run in order that keeps failing has an incident, although it has not ended. And a failed run that was made
        // by hand for a task with done_within is never outstanding, and a later success does not do its work.
        TaskRecord[] watched = [.. Find(state.Tasks.Debts.FindWithFailures()).Take(TaskFindings.MaxTasks)];
        TaskRecord[] further =
        [
            .. Find(incidents.Keys)
                .Concat(watched.Where(task => !task.HasFailed && state.AccountOf(task).NextRepair is { Debt: null }))
                .Where(static task => !task.HasFailed).DistinctBy(static task => task.Id),
        ];
        var newestFirst = failing.OrderByDescending(static one => (one.Value, one.Key)).Select(static one => one.Key);
        var periodic = watched.Where(static task => task.HasFailed).Concat(further).Concat(Find(newestFirst))
            .DistinctBy(static task => task.Id).Take(Findings.MaxOfKind + causes.Length + 1)
            .Select(task => OfFailing(task, failing.GetValueOrDefault(task.Id, incidents.GetValueOrDefault(task.Id))));

        Finding[] orders = [.. families];
        return Findings.NameFirst(
            FindingKinds.TasksFailing,
            [.. periodic.Concat(orders).OrderBy(static found => found.CausedBy is not null)],
            failing.Count + further.Length + orders.Sum(static found => found.Count));
    }

    /// <summary>Several days of a task can be retried with one command.</summary>
    private Finding Of(string kind, TaskAccount account, TaskTime? run)
    {
        var task = FoundTasks.Of(account.Task.Id, account.Task.Definition);
        var hasSeveral = account is { OutstandingCount: > 1, Task.IsInOrder: false }
            && run?.Next?.Action == NextActions.Retry && RetriesOnlyOutstanding(account);
        var retryAll = new NextStep
        {
            Action = OtherActions.RetryAll,
            Command = $"xcron retry {CommandLines.TargetOf(task.Name, task.TaskId)} --all",
        };
        return new()
        {
            Kind = kind,
            Name = task.Name,
            Tasks = [task],
            Run = run,
            Error = run?.Error,
            Actions = hasSeveral ? [retryAll, .. run!.Actions ?? []] : run?.Actions,
        };
    }

    /// <summary>Whether retry --all would send only outstanding runs, and none that has a caution.</summary>
    private bool RetriesOnlyOutstanding(TaskAccount account)
    {
        var check = state.CheckOf(account.Task);
        return account.Unsettled.All(time => RunReports.Judge(check, time) switch
        {
            null or RepairOutcome.InDoubt => true,
            var outcome => outcome == RepairOutcome.Opens && time.Debt is { State: DebtState.Outstanding },
        });
    }

    private Finding OfFailing(TaskRecord task, long sinceMs)
    {
        var account = state.AccountOf(task);
        var id = task.Id.ToString();
        return Of(FindingKinds.TasksFailing, account, _reports.OfFailure(account)) with
        {
            Count = 1,
            Since = Moment.OrNull(sinceMs != 0 ? sinceMs : account.LastFailureMs),
            CausedBy = Array.Find(causes, cause => (cause.WaitsFor ?? cause.Backfill?.Run)?.TaskId == id)?.Kind,
            CauseTaskId = id,
        };
    }

    private Finding? OfOutstanding(TaskAccount account)
    {
        if (_reports.OfOutstanding(account) is not { } run)
            return null;

        var (kind, causeTask) = CauseOf(account.Task, run);
        return Of(FindingKinds.RunsOutstanding, account, run) with
        {
            Count = account.OutstandingCount,
            Since = Moment.OrNull(account.Outstanding.First().DeadlineMs),
            CausedBy = kind,
            CauseTaskId = causeTask?.Id.ToString(),
        };
    }

    /// <summary>The kind of the problem that keeps a run from being done, and the task of that problem.</summary>
    private (string? Kind, TaskRecord? Task) CauseOf(TaskRecord task, TaskTime late)
    {
        var timeMs = late.ScheduledTime.UnixMs;
        var order = state.Tasks.Order;
        if (Has(FindingKinds.BackfillStopped)
            && (order.HoldOf(task, timeMs) is { IsBackfill: true } || Backfills.HasYetToDo(task, timeMs, state.Tasks)))
            return (FindingKinds.BackfillStopped, order.FirstOf(task));
        if (Has(FindingKinds.TimesWaiting) && Backlog.Of(task, state.Tasks, state.NowMs) is { } backlog)
            return (FindingKinds.TimesWaiting, backlog.Root.Task);
        if (TaskFindings.CauseOf(late) is { } kind)
            return (kind, null);

        var failed = order.Up(task).FirstOrDefault(step => state.Shows(step.Id) && step.HasFailed
            && state.AccountOf(step).At(timeMs) is { HasFailed: true, IsUnsettled: true });
        return (failed is null ? null : FindingKinds.TasksFailing, failed);
    }

    private bool Has(string kind) => Array.Exists(causes, cause => cause.Kind == kind);

    private IEnumerable<TaskRecord> Find(IEnumerable<TaskId> ids) => ids.Select(state.Tasks.Find).OfType<TaskRecord>();
}
