using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds the problems tasks_failing, runs_outstanding and runs_unresolved, each once for a
/// task. A run is outstanding if it has not succeeded within its task's done_within. A daily or rarer task without
/// done_within has unresolved runs instead: those that have failed or were missed.
/// </summary>
/// <remarks>The tasks with "alert": false get findings of their own, which are notices.</remarks>
/// <param name="causes">The problems that may explain these problems.</param>
/// <param name="isQuiet">Whether it reads only the tasks with "alert": false, or only the others.</param>
internal sealed class FailureFinder(ProblemScope scope, Finding[] causes, bool isQuiet)
{
    private readonly RunReports _reports = scope.Reports;

    /// <summary>Finds runs_outstanding and tasks_failing.</summary>
    /// <param name="causes">The findings so far.</param>
    /// <param name="families">The findings about failed one-time tasks.</param>
    public static IEnumerable<Finding> Find(ProblemScope scope, Finding[] causes, Finding[] families)
    {
        var outstanding = ByIsQuiet(scope, scope.Tasks.Debts.FindOutstanding().Select(static one => one.Task));
        var failingSinceMs = (scope.Runs.ReadFailingTasks(TaskType.Periodic) ?? [])
            .ToDictionary(static task => task.Task, static task => task.SinceMs);
        var failing = ByIsQuiet(scope, failingSinceMs.Keys);

        // The stored total is that of the whole cluster, so only the runs of quiet tasks and of a team are added up.
        var quietRuns = CountOutstanding(outstanding[true]);
        var otherRuns = scope.Team is null
            ? scope.Tasks.Debts.Outstanding.Runs - quietRuns
            : CountOutstanding(outstanding[false]);
        var problems = Array.FindAll(causes, static cause => cause.Severity.Listing == Listing.Problem);
        return ForBoth(scope, problems, (finder, isQuiet) =>
        [
            .. finder.FindOutstanding(outstanding[isQuiet], isQuiet ? quietRuns : otherRuns),
            .. finder.FindFailing(
                failing[isQuiet].ToDictionary(static id => id, id => failingSinceMs[id]),
                Array.FindAll(families, found => found.Severity == Severity.Of(isProblem: !isQuiet))),
        ]);

        long CountOutstanding(IEnumerable<TaskId> ids) =>
            scope.Find(ids).Sum(task => (long)scope.Tasks.AccountOf(task).OutstandingCount);
    }

    public static IEnumerable<Finding> FindUnresolved(ProblemScope scope) =>
        ForBoth(scope, causes: [], static (finder, _) => finder.FindUnresolved());

    private static IEnumerable<Finding> ForBoth(
        ProblemScope scope, Finding[] causes, Func<FailureFinder, bool, Finding[]> find) =>
    [
        .. find(new(scope, causes, isQuiet: false), false),
        .. from found in find(new(scope, causes: [], isQuiet: true), true)
           where found.Severity.Listing != Listing.None
           select found with { Severity = Severity.Notice },
    ];

    private static ILookup<bool, TaskId> ByIsQuiet(ProblemScope scope, IEnumerable<TaskId> ids) =>
        scope.Find(ids).ToLookup(static task => task.Definition.IsWithoutAlert, static task => task.Id);

    /// <summary>The list is limited, so the tasks come first whose trouble no other problem explains.</summary>
    private Finding[] FindOutstanding(IEnumerable<TaskId> ids, long count)
    {
        var accounts = Find(ids).Select(scope.Tasks.AccountOf);
        List<Finding> unexplained = [];
        List<Finding> caused = [];
        foreach (var found in accounts.Take(TaskFinder.MaxTasks).Select(OfOutstanding).OfType<Finding>())
        {
            var list = found.CausedBy is null ? unexplained : caused;
            list.Add(found);
            if (unexplained.Count > Findings.MaxOfKind)
                break;
        }

        return Findings.NameFirst(TaskProblems.RunsOutstanding, [.. unexplained, .. caused], count);
    }

    /// <summary>
    /// The list is limited, so the most important tasks come first: tasks with done_within, such as a settlement, then
    /// other periodic tasks, and then one-time tasks, such as orders.
    /// </summary>
    private Finding[] FindFailing(Dictionary<TaskId, long> failingSinceMs, Finding[] oneTime)
    {
        var incidentSinceMs = TaskFinder.FailingIncidents(scope).ToDictionary(
            static incident => new TaskId((long)incident.Subject), static incident => incident.BeganMs);
        TaskRecord[] watchedWithFailures = [.. Find(scope.Tasks.Debts.FindWithFailures()).Take(TaskFinder.MaxTasks)];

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

        return Findings.NameFirst(
            TaskProblems.TasksFailing,
            [.. periodic.Concat(oneTime).OrderBy(static found => found.CausedBy is not null)],
            failingSinceMs.Count + otherFailing.Length + oneTime.Sum(static found => found.Count));

        long SinceMsOf(TaskId task) => failingSinceMs.GetValueOrDefault(task, incidentSinceMs.GetValueOrDefault(task));
    }

    /// <summary>
    /// One finding for each task with unresolved runs, the latest first. Those of tasks that are failing come last, as
    /// consequences. Only the findings that status lists have a run with advice.
    /// </summary>
    private Finding[] FindUnresolved()
    {
        var afterMs = scope.NowMs - (long)scope.FailedRetention.TotalMilliseconds;
        var tasks = Find(scope.Tasks.Unresolved.After(afterMs)).Take(TaskFinder.MaxTasks).ToList();
        var unresolved =
            from task in tasks
            let account = scope.Tasks.AccountOf(task)
            let isFailing = task.HasFailed || (task.IsWatched && HasOlderFailureWithoutDebt(task))
            let times = UnresolvedOf(account, afterMs, isFailing)
            where times.Count > 0
            orderby isFailing
            select (Account: account, Times: times, IsFailing: isFailing);
        Finding[] all =
        [
            .. unresolved.Select((one, index) =>
                OfUnresolved(one.Account, one.Times, one.IsFailing, isListed: index < Findings.MaxOfKind)),
        ];
        var listed = Findings.NameFirst(TaskProblems.RunsUnresolved, all, all.Sum(static found => found.Count))
            .Select(found => found with
            {
                More = found.Rest && tasks.Count == TaskFinder.MaxTasks,

                // The alert for a failing task tells of its earlier failures too.
                Severity = found.CausedBy is null ? Severity.Problem : Severity.WithoutAlert,
            });

        // A task that newer ones have pushed out of the list must not be reported as repaired.
        var unlisted = all.Skip(Findings.MaxOfKind).Select(static one => one with { Severity = Severity.Suspended });
        return [.. listed, .. unlisted];
    }

    /// <summary>The unresolved times of a task that no other problem shows, oldest first.</summary>
    private List<TimeAccount> UnresolvedOf(TaskAccount account, long afterMs, bool isFailing)
    {
        var task = account.Task;
        if (task.Unresolved is null || UnresolvedRules.NeedsOnlyLatest(task, scope.Tasks.Order.FirstOf(task)))
            return [];

        // A time is still due if a clock was ahead when it was missed.
        var failingMs = isFailing ? account.NextRepair?.ScheduledMs : null;
        return
        [
            .. from entry in task.Unresolved.All
               where entry.NoticedMs > afterMs && entry.ScheduledMs != failingMs
               where !task.IsStillDue(entry.ScheduledMs) && !Backfills.HasYetToDo(task, entry.ScheduledMs, scope.Tasks)
               let time = account.At(entry.ScheduledMs)
               where time is { IsUnsettled: true, Debt: null, Unresolved: not null }
               select time,
        ];
    }

    private Finding OfUnresolved(TaskAccount account, List<TimeAccount> times, bool isFailing, bool isListed)
    {
        var run = isListed ? _reports.Of(account.Task, times[0]) : null;
        return Of(TaskProblems.RunsUnresolved, account, run, times.Count) with
        {
            Count = times.Count,
            Since = new Moment(times.Min(static time => time.Unresolved!.Value.NoticedMs)),
            CausedBy = isFailing ? TaskProblems.TasksFailing.Name : null,
            CauseTaskId = account.Task.Id.ToString(),
        };
    }

    /// <summary>
    /// For example, a person starts a run by hand on Monday, and it fails. It never becomes outstanding, and the
    /// success of Tuesday's run does not do its work.
    /// </summary>
    private bool HasOlderFailureWithoutDebt(TaskRecord task) =>
        !task.HasFailed && scope.Tasks.AccountOf(task).NextRepair is { Debt: null };

    /// <summary>
    /// Builds the finding for one task. If it has several runs to retry, the first action retries them all.
    /// </summary>
    private Finding Of(ProblemKind kind, TaskAccount account, TaskTime? run, long runCount)
    {
        var task = FoundTasks.Of(account.Task.Id, account.Task.Definition);
        var canRetryAll = runCount > 1 && !account.Task.IsInOrder
            && run?.Next?.Action == NextActions.Retry && RetriesOnlyProblems(account);
        var retryAll = new NextStep
        {
            Action = OtherActions.RetryAll,
            Command = $"xcron retry {CommandLines.TargetOf(task.Name, task.TaskId)} --all",
        };
        return kind.About(task.Name) with
        {
            Tasks = [task],
            Run = run,
            Error = run?.Error,
            Actions = canRetryAll ? [retryAll, .. run!.Actions ?? []] : run?.Actions,
        };
    }

    /// <summary>Whether retry --all would send only outstanding or unresolved runs, and none with a caution.</summary>
    private bool RetriesOnlyProblems(TaskAccount account)
    {
        var check = new RepairCheck(scope.Tasks, account, scope.NowMs);
        return account.Unsettled.All(time => RunReports.Judge(check, time) switch
        {
            // The command does not send these times.
            null or RepairOutcome.InDoubt => true,
            RepairOutcome.Opens => time.Debt is { State: DebtState.Outstanding } || time.Unresolved is not null,
            _ => false,
        });
    }

    /// <summary>
    /// If another problem waits for a run of this task, or its backfill is at such a run, the failure is listed as a
    /// consequence of that problem.
    /// </summary>
    private Finding OfFailing(TaskRecord task, long sinceMs)
    {
        var account = scope.Tasks.AccountOf(task);
        var id = task.Id.ToString();
        return Of(TaskProblems.TasksFailing, account, _reports.OfFailure(account), account.OutstandingCount) with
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
        return Of(TaskProblems.RunsOutstanding, account, run, account.OutstandingCount) with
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
        var order = scope.Tasks.Order;
        if (Has(TaskProblems.BackfillStopped) && WaitsForBackfill(task, timeMs))
            return (TaskProblems.BackfillStopped.Name, order.FirstOf(task));
        if (Has(TaskProblems.TimesWaiting) && Backlog.Of(task, scope.Tasks, scope.NowMs) is { } backlog)
            return (TaskProblems.TimesWaiting.Name, backlog.Root.Task);
        if (TaskFinder.CauseOf(late) is { } kind)
            return (kind, null);

        // The run of this task, or of a step before it in its chain, may have failed for the same time.
        var failed = order.WithPredecessors(task).FirstOrDefault(step => scope.Shows(step.Id) && step.HasFailed
            && scope.Tasks.AccountOf(step).At(timeMs) is { HasFailed: true, IsUnsettled: true });
        return (failed is null ? null : TaskProblems.TasksFailing.Name, failed);
    }

    private bool WaitsForBackfill(TaskRecord task, long timeMs) =>
        scope.Tasks.Order.HoldOf(task, timeMs) is { IsBackfill: true }
        || Backfills.HasYetToDo(task, timeMs, scope.Tasks);

    private bool Has(ProblemKind kind) => Array.Exists(causes, cause => cause.Is(kind));

    private IEnumerable<TaskRecord> Find(IEnumerable<TaskId> ids) =>
        scope.Find(ids).Where(task => task.Definition.IsWithoutAlert == isQuiet);
}
