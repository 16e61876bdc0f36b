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

/// <summary>
/// Finds the problems tasks_failing and runs_outstanding for one request of status: one problem for each task that is
/// failing, and one for each task that has outstanding runs. A run is outstanding if it has not succeeded within its
/// task's done_within.
/// </summary>
/// <param name="causes">The problems of <see cref="TaskFindings"/>, which may explain these problems.</param>
internal sealed class FailureFindings(StateAccess state, IRecentRuns recentRuns, Zone defaultZone, Finding[] causes)
{
    private readonly RunReports _reports = new(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);

    /// <summary>The list is limited, so the tasks come first whose trouble no other problem explains.</summary>
    public Finding[] FindOutstanding()
    {
        var accounts = Find(state.Tasks.Debts.FindOutstanding().Select(static one => one.Task)).Select(state.AccountOf);

        // The stored total is that of the whole cluster, so the runs of a team are added up here.
        var count =
            state.Guard is null ? state.Tasks.Debts.Outstanding.Runs : accounts.Sum(static one => one.OutstandingCount);
        List<Finding> unexplained = [];
        List<Finding> caused = [];
        foreach (var found in accounts.Take(TaskFindings.MaxTasks).Select(OfOutstanding).OfType<Finding>())
        {
            var list = found.CausedBy is null ? unexplained : caused;
            list.Add(found);
            if (unexplained.Count > Findings.MaxOfKind)
                break;
        }

        return Findings.NameFirst(FindingKinds.RunsOutstanding, [.. unexplained, .. caused], count);
    }

    /// <summary>
    /// The list is limited, so the most important tasks come first: tasks with done_within, such as a settlement, then
    /// other periodic tasks, and then one-time tasks, such as orders.
    /// </summary>
    /// <param name="families">The findings about failed one-time tasks.</param>
    public Finding[] FindFailing(IEnumerable<Finding> families)
    {
        var failingSinceMs = (recentRuns.ReadFailingTasks(TaskType.Periodic) ?? [])
            .ToDictionary(static task => task.Task, static task => task.SinceMs);
        var incidentSinceMs = TaskFindings.FailingIncidents(state).ToDictionary(
            static incident => new TaskId((long)incident.Subject), static incident => incident.BeganMs);
        TaskRecord[] watchedWithFailures = [.. Find(state.Tasks.Debts.FindWithFailures()).Take(TaskFindings.MaxTasks)];

        // Two kinds of task are failing although their last run has not failed. With in_order, a run that keeps failing
        // is retried and never ends, so only its incident shows it. And a watched task can have an older failed run
        // that is no debt (see HasOlderFailureWithoutDebt).
        TaskRecord[] otherFailing =
        [
            .. Find(incidentSinceMs.Keys).Concat(watchedWithFailures.Where(HasOlderFailureWithoutDebt))
                .Where(static task => !task.HasFailed).DistinctBy(static task => task.Id),
        ];
        var newestFirst = failingSinceMs.OrderByDescending(static pair => (pair.Value, pair.Key))
            .Select(static pair => pair.Key);
        var byImportance = watchedWithFailures.Where(static task => task.HasFailed).Concat(otherFailing)
            .Concat(Find(newestFirst)).DistinctBy(static task => task.Id);

        // Each cause can explain one task, which then moves to the end. So take enough tasks to fill the list with
        // unexplained ones, and one more.
        var periodic = byImportance.Take(Findings.MaxOfKind + causes.Length + 1)
            .Select(task => OfFailing(task, SinceMsOf(task.Id)));

        Finding[] oneTime = [.. families];
        return Findings.NameFirst(
            FindingKinds.TasksFailing,
            [.. periodic.Concat(oneTime).OrderBy(static found => found.CausedBy is not null)],
            failingSinceMs.Count + otherFailing.Length + oneTime.Sum(static found => found.Count));

        long SinceMsOf(TaskId task) => failingSinceMs.GetValueOrDefault(task, incidentSinceMs.GetValueOrDefault(task));
    }

    /// <summary>
    /// For example, a person starts a run by hand on Monday, and it fails. It never becomes outstanding, and the
    /// success of Tuesday's run does not do its work.
    /// </summary>
    private bool HasOlderFailureWithoutDebt(TaskRecord task) =>
        !task.HasFailed && state.AccountOf(task).NextRepair is { Debt: null };

    /// <summary>
    /// Builds the finding for one task. If it has several runs to retry, the first action retries them all.
    /// </summary>
    private Finding Of(string kind, TaskAccount account, TaskTime? run)
    {
        var task = FoundTasks.Of(account.Task.Id, account.Task.Definition);
        var canRetryAll = account is { OutstandingCount: > 1, Task.IsInOrder: false }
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
            Actions = canRetryAll ? [retryAll, .. run!.Actions ?? []] : run?.Actions,
        };
    }

    /// <summary>Whether retry --all would send only outstanding runs, and none that has a caution.</summary>
    private bool RetriesOnlyOutstanding(TaskAccount account)
    {
        var check = state.CheckOf(account.Task);
        return account.Unsettled.All(time => RunReports.Judge(check, time) switch
        {
            // The command does not send these times.
            null or RepairOutcome.InDoubt => true,
            RepairOutcome.Opens => time.Debt is { State: DebtState.Outstanding },
            _ => false,
        });
    }

    /// <summary>
    /// If another problem waits for a run of this task, or its backfill is at such a run, the failure is listed as a
    /// consequence of that problem.
    /// </summary>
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
        if (Has(FindingKinds.BackfillStopped) && WaitsForBackfill(task, timeMs))
            return (FindingKinds.BackfillStopped, order.FirstOf(task));
        if (Has(FindingKinds.TimesWaiting) && Backlog.Of(task, state.Tasks, state.NowMs) is { } backlog)
            return (FindingKinds.TimesWaiting, backlog.Root.Task);
        if (TaskFindings.CauseOf(late) is { } kind)
            return (kind, null);

        // The run of this task, or of a step before it in its chain, may have failed for the same time.
        var failed = order.WithPredecessors(task).FirstOrDefault(step => state.Shows(step.Id) && step.HasFailed
            && state.AccountOf(step).At(timeMs) is { HasFailed: true, IsUnsettled: true });
        return (failed is null ? null : FindingKinds.TasksFailing, failed);
    }

    private bool WaitsForBackfill(TaskRecord task, long timeMs) =>
        state.Tasks.Order.HoldOf(task, timeMs) is { IsBackfill: true }
        || Backfills.HasYetToDo(task, timeMs, state.Tasks);

    private bool Has(string kind) => Array.Exists(causes, cause => cause.Kind == kind);

    private IEnumerable<TaskRecord> Find(IEnumerable<TaskId> ids) => ids.Select(state.Tasks.Find).OfType<TaskRecord>();
}
