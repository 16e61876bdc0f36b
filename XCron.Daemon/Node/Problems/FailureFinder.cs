using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds the problems tasks_failing, runs_outstanding and runs_unresolved, each once for a task or a family. A run is
/// outstanding if it has not succeeded within its task's done_within. A daily or rarer task without done_within has
/// unresolved runs instead: those that have failed or were missed. It reads every task that has such trouble.
/// </summary>
/// <param name="causes">The problems that may explain these problems.</param>
internal sealed class FailureFinder(ProblemScope scope, Finding[] causes)
{
    private readonly RunReports _reports = scope.Reports;

    /// <summary>The tasks whose trouble no other problem explains come first.</summary>
    public IEnumerable<Finding> FindOutstanding()
    {
        var ids = scope.Tasks.Debts.FindOutstanding().ConvertAll(static one => one.Task);
        var incidents = new TaskIncidentIds(scope.Tasks, IncidentKind.RunsOutstanding);
        var families = scope.NewFamilies(TaskProblems.RunsOutstanding);
        foreach (var task in scope.Find(ids))
        {
            // A full finding is costly, so only the example of each family gets one.
            var view = scope.Tasks.ViewOf(task);
            if (view.Outstanding.FirstOrDefault() is not { ScheduledMs: not 0 } oldest)
                continue;
            var causedBy = CauseOf(view, oldest.ScheduledMs).Kind;
            var sinceMs = oldest.DeadlineMs != 0 ? oldest.DeadlineMs : scope.NowMs;
            families.Add(task.Id, task.Definition, new(sinceMs, IsProblem: true)
            {
                Count = view.OutstandingCount,
                CausedBy = causedBy,
                Rank = (causedBy is null ? 0 : 1, oldest.ScheduledMs),
                Traits = incidents.TraitsOf(task.Id),
            });
        }

        return Describe(families, (task, family) => WithSeverity(OfOutstanding(task), family));
    }

    /// <summary>
    /// The most important tasks come first: tasks with done_within, such as a settlement, then other periodic tasks,
    /// and then one-time tasks, such as orders. Those that another problem explains come last.
    /// </summary>
    /// <param name="oneTime">The findings about failed one-time tasks.</param>
    public IEnumerable<Finding> FindFailing(Finding[] oneTime)
    {
        var failingSinceMs = (scope.Runs.ReadFailingTasks(TaskType.Periodic) ?? [])
            .ToDictionary(static task => task.Task, static task => task.SinceMs);
        var watched = scope.Tasks.Debts.FindWithFailures();
        var incidents = new TaskIncidentIds(scope.Tasks, IncidentKind.TaskFailing);
        var families = scope.NewFamilies(TaskProblems.TasksFailing);
        foreach (var task in scope.Find(failingSinceMs.Keys.Union(watched).Union(incidents.BeganMs.Keys).Order()))
        {
            // A run in order that keeps failing never ends. In older data, only its incident shows the failure.
            var hasIncident = incidents.BeganMs.ContainsKey(task.Id);
            var isFailing = task.HasFailed ? task.Definition.Type == TaskType.Periodic : hasIncident;
            if (!isFailing && !(task.IsWatched && HasOlderFailureWithoutDebt(task)))
                continue;

            var sinceMs = SinceMsOf(task);
            var causedBy = CauseOfFailure(task);
            var needsAlert = isFailing && !TaskIncidents.FailsQuietly(task);
            families.Add(task.Id, task.Definition, new(sinceMs, IsProblem: true)
            {
                Last = task.OpenFailure ?? task.Runs.FindFailing()?.LastAttempt,
                CausedBy = causedBy,
                Rank = (causedBy is not null ? 2 : task.IsWatched || !task.HasFailed ? 0 : 1, -sinceMs),
                Traits = needsAlert ? incidents.TraitsOf(task.Id) : IncompleteTraits.None,
            });
        }

        var periodic = Describe(families, (task, family) => WithSeverity(OfFailing(task, SinceMsOf(task)), family));
        return periodic.Concat(oneTime).GroupBy(static found => found.Severity.Listing).SelectMany(ShareList);

        long SinceMsOf(TaskRecord task) =>
            failingSinceMs.TryGetValue(task.Id, out var sinceMs) || incidents.BeganMs.TryGetValue(task.Id, out sinceMs)
                ? sinceMs
                : scope.Tasks.ViewOf(task).LastFailureMs;
    }

    /// <summary>The latest come first. Those of tasks that are failing come last, as consequences.</summary>
    public IEnumerable<Finding> FindUnresolved()
    {
        var afterMs = scope.NowMs - (long)scope.FailedRetention.TotalMilliseconds;
        var families = scope.NewFamilies(TaskProblems.RunsUnresolved);
        foreach (var task in scope.Find(scope.Tasks.Unresolved.After(afterMs)))
        {
            var isFailing = IsFailing(task);
            if (UnresolvedOf(scope.Tasks.ViewOf(task), afterMs, isFailing) is not [_, ..] times)
                continue;
            families.Add(task.Id, task.Definition, new(NoticedMsOf(times), IsProblem: !isFailing)
            {
                Count = times.Count,
                CausedBy = isFailing ? TaskProblems.TasksFailing.Name : null,
                Rank = (0, -task.Unresolved!.LastNoticedMs),
            });
        }

        return Describe(families, (task, family) => OfUnresolved(task, afterMs) is { } found

            // The alert for a failing task tells of its earlier failures too.
            ? found with { Severity = family.Part == IncompletePart.Problem ? Severity.Problem : Severity.WithoutAlert }
            : null);
    }

    private static Finding? WithSeverity(Finding? found, IncompleteFamily family) =>
        found is null ? null : found with { Severity = FamilyFindings.OfFailure(family) };

    private static long NoticedMsOf(List<TimeView> times) =>
        times.Min(static time => time.Unresolved!.Value.NoticedMs);

    /// <summary>If the example has recovered since it was read, another task takes its place.</summary>
    /// <param name="describe">Returns the finding about one task, or null if it has no such trouble.</param>
    private IEnumerable<Finding> Describe(
        IncompleteFamilies families, Func<TaskRecord, IncompleteFamily, Finding?> describe) =>
        from family in families.Take()
        let example = scope.Find(family.Tasks.Select(FoundTasks.IdOf).Prepend(family.Example.Task))
            .Select(task => describe(task, family)).FirstOrDefault(static found => found is not null)
        where example is not null
        select FamilyFindings.Place(family, FamilyFindings.WithExample(family, example));

    /// <summary>Periodic and one-time tasks share one list, and one item for the rest.</summary>
    private IEnumerable<Finding> ShareList(IGrouping<Listing, Finding> same)
    {
        Finding[] named = [.. same.Where(static one => !one.Rest).OrderBy(static one => one.CausedBy is not null)];
        Finding[] others = [.. named.Skip(scope.Limits.MaxListed), .. same.Where(static one => one.Rest)];
        if (same.Key == Listing.None || others.Length == 0)
            return named;

        var rest = TaskProblems.TasksFailing.About() with
        {
            Rest = true,
            Count = others.Sum(static found => found.Count),
            Tasks = [.. others.SelectMany(static found => found.Tasks!.Take(found.Rest ? int.MaxValue : 1))],
            CausedBy = Array.TrueForAll(others, static found => found.CausedBy is not null) ? others[0].CausedBy : null,
            Severity = others.MinBy(static found => found.Severity.Alert)!.Severity,
            WithoutAlert = others[0].WithoutAlert,
        };
        return named.Select((one, index) => index < scope.Limits.MaxListed ? one : FamilyFindings.Unlist(one))
            .Append(rest);
    }

    private bool IsFailing(TaskRecord task) => task.HasFailed || (task.IsWatched && HasOlderFailureWithoutDebt(task));

    /// <summary>The unresolved times of a task that no other problem shows, oldest first.</summary>
    private List<TimeView> UnresolvedOf(TaskRunsView view, long afterMs, bool isFailing)
    {
        var task = view.Task;
        if (task.Unresolved is null || UnresolvedRules.NeedsOnlyLatest(task, scope.Tasks.Order.FirstOf(task)))
            return [];

        // A time is still due if a clock was ahead when it was missed.
        var failingMs = isFailing ? view.NextRepair?.ScheduledMs : null;
        return
        [
            .. from entry in task.Unresolved.All
               where entry.NoticedMs > afterMs && entry.ScheduledMs != failingMs
               where !task.IsStillDue(entry.ScheduledMs) && !Backfills.HasYetToDo(task, entry.ScheduledMs, scope.Tasks)
               let time = view.At(entry.ScheduledMs)
               where time is { IsUnsettled: true, Debt: null, Unresolved: not null }
               select time,
        ];
    }

    private Finding? OfUnresolved(TaskRecord task, long afterMs)
    {
        var view = scope.Tasks.ViewOf(task);
        var isFailing = IsFailing(task);
        if (UnresolvedOf(view, afterMs, isFailing) is not [var oldest, ..] times)
            return null;

        return Of(TaskProblems.RunsUnresolved, view, _reports.Of(task, oldest), times.Count) with
        {
            Count = times.Count,
            Since = new Moment(NoticedMsOf(times)),
            CausedBy = isFailing ? TaskProblems.TasksFailing.Name : null,
            CauseTaskId = task.Id.ToString(),
            CauseTaskName = task.Definition.Name,
        };
    }

    /// <summary>
    /// For example, a person starts a run by hand on Monday, and it fails. It never becomes outstanding, and the
    /// success of Tuesday's run does not do its work.
    /// </summary>
    private bool HasOlderFailureWithoutDebt(TaskRecord task) =>
        !task.HasFailed && scope.Tasks.ViewOf(task).NextRepair is { Debt: null };

    /// <summary>
    /// Builds the finding for one task. If it has several runs to retry, the first action retries them all.
    /// </summary>
    private Finding Of(ProblemKind kind, TaskRunsView view, TaskTime? run, long runCount)
    {
        var task = FoundTasks.Of(view.Task.Id, view.Task.Definition);
        var canRetryAll = runCount > 1 && !view.Task.IsInOrder
            && run?.Next?.Action == NextActions.Retry && RetriesOnlyProblems(view);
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
    private bool RetriesOnlyProblems(TaskRunsView view)
    {
        var check = new RepairCheck(scope.Tasks, view, scope.NowMs);
        return view.Unsettled.All(time => RunReports.Judge(check, time) switch
        {
            // The command does not send these times.
            null or RepairOutcome.InDoubt => true,
            RepairOutcome.Opens => time.Debt is { State: DebtState.Outstanding } || time.Unresolved is not null,
            _ => false,
        });
    }

    private Finding OfFailing(TaskRecord task, long sinceMs)
    {
        var view = scope.Tasks.ViewOf(task);
        return Of(TaskProblems.TasksFailing, view, _reports.OfFailure(view), view.OutstandingCount) with
        {
            Count = 1,
            Since = Moment.OrNull(sinceMs),
            CausedBy = CauseOfFailure(task),
            CauseTaskId = task.Id.ToString(),
            CauseTaskName = task.Definition.Name,
        };
    }

    /// <summary>
    /// If another problem waits for a run of this task, or its backfill is at such a run, the failure is listed as a
    /// consequence of that problem.
    /// </summary>
    private string? CauseOfFailure(TaskRecord task)
    {
        var id = task.Id.ToString();
        return Array.Find(causes, cause => (cause.WaitsFor ?? cause.Backfill?.Run) is { } blocker
            && (blocker.TaskId == id || (task.IsInOrder && cause.Covers(task.Definition.Name))))?.Kind;
    }

    private Finding? OfOutstanding(TaskRecord task)
    {
        var view = scope.Tasks.ViewOf(task);
        if (_reports.OfOutstanding(view) is not { } run)
            return null;

        var (kind, causeTask) = CauseOf(view, run.ScheduledTime.UnixMs);
        return Of(TaskProblems.RunsOutstanding, view, run, view.OutstandingCount) with
        {
            Count = view.OutstandingCount,
            Since = Moment.OrNull(view.Outstanding.First().DeadlineMs),
            CausedBy = kind,
            CauseTaskId = causeTask?.Id.ToString(),
            CauseTaskName = causeTask?.Definition.Name,
        };
    }

    /// <summary>The kind of the problem that keeps a run from being done, and the task of that problem.</summary>
    private (string? Kind, TaskRecord? Task) CauseOf(TaskRunsView view, long timeMs)
    {
        var task = view.Task;
        var order = scope.Tasks.Order;
        if (Has(TaskProblems.BackfillStopped) && WaitsForBackfill(task, timeMs))
            return (TaskProblems.BackfillStopped.Name, order.FirstOf(task));
        if (Has(TaskProblems.TimesWaiting) && Backlog.Of(task, scope.Tasks, scope.NowMs) is { } backlog)
            return (TaskProblems.TimesWaiting.Name, backlog.Root.Task);
        if (TaskFinder.CauseOf(_reports.Of(task, view.At(timeMs))) is { } kind)
            return (kind, null);

        // The run of this task, or of a step before it in its chain, may have failed for the same time.
        var failed = order.WithPredecessors(task).FirstOrDefault(step => scope.Shows(step.Id) && step.HasFailed
            && scope.Tasks.ViewOf(step).At(timeMs) is { HasFailed: true, IsUnsettled: true });
        return (failed is null ? null : TaskProblems.TasksFailing.Name, failed);
    }

    private bool WaitsForBackfill(TaskRecord task, long timeMs) =>
        scope.Tasks.Order.BlockingTimeOf(task, timeMs) is { IsBackfill: true }
        || Backfills.HasYetToDo(task, timeMs, scope.Tasks);

    private bool Has(ProblemKind kind) => Array.Exists(causes, cause => cause.Is(kind));
}
