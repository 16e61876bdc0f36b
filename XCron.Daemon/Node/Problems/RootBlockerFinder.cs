using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds backfill_stopped and times_waiting. A root blocker is a run that blocks the later runs of tasks in order. If
/// Tuesday's run waits because Monday's run has failed, that is a problem. If a monthly report waits for the last
/// nightly job to end, that is only a notice.
/// </summary>
internal sealed class RootBlockerFinder(ProblemScope scope)
{
    public IEnumerable<Finding> Find()
    {
        var backfilling = scope.Tasks.Backfilling.Until(long.MaxValue, int.MaxValue);
        return
        [
            .. Group(TaskProblems.BackfillStopped, FindStoppedBackfills(backfilling)),
            .. Group(TaskProblems.TimesWaiting, FindRootBlockers(backfilling)),
        ];
    }

    private static FoundTask FoundOf(TaskRecord task) => FoundTasks.Of(task.Id, task.Definition);

    /// <summary>A family has its most urgent root blocker as the example, and counts the tasks that block.</summary>
    private IEnumerable<Finding> Group(ProblemKind kind, IEnumerable<RootBlocker> rootBlockers)
    {
        var families = scope.NewFamilies(kind);
        var byTask = rootBlockers.ToLookup(static rootBlocker => rootBlocker.Task.Id);
        foreach (var (index, same) in byTask.Index())
        {
            var (task, found, isMuted) = same.First();
            var run = new IncompleteRun(found.Since?.UnixMs ?? 0, IsProblem: found.Severity == Severity.Problem)
            {
                Rank = (0, index), CausedBy = found.CausedBy,
            };
            families.Add(task.Id, task.Definition, run, isMuted);
        }

        return from family in families.Take()
               from rootBlocker in byTask[family.Example.Task].Take(family.IsSingle ? int.MaxValue : 1)
               let found = FamilyFindings.WithExample(family, rootBlocker.Found)
               select FamilyFindings.Place(family, found with { Since = null });
    }

    private IEnumerable<RootBlocker> FindStoppedBackfills(TaskId[] backfilling) =>
        from task in scope.Find(backfilling)
        where task.Backfill?.Active is not null
        let backfill = scope.Reports.ProgressOf(task)
        where backfill.StoppedBy is not null
        let step = backfill.Run?.Name is { } name ? scope.Tasks.FindByName(name) : null
        let found = TaskProblems.BackfillStopped.About() with
        {
            Tasks = [FoundOf(task)],
            Count = backfill.Total - backfill.Done,
            Backfill = backfill,
        }
        select new RootBlocker(task, found, task.Definition.IsWithoutAlert && (step ?? task).Definition.IsWithoutAlert);

    /// <summary>Returns one for each run that blocks tasks in order, the most urgent first.</summary>
    private IEnumerable<RootBlocker> FindRootBlockers(TaskId[] backfilling)
    {
        // All steps of a chain count the same waiting times, so only the first step is listed.
        // A task whose backfill waits for a need is behind too, although its own times may be settled.
        var behind = scope.Tasks.Debts.FindBehind(scope.NowMs).Select(static entry => entry.Task).Concat(backfilling);
        var heads = scope.Find(behind).Select(FirstStepInOrder).DistinctBy(static task => task.Id);
        var incidents = new Lazy<TaskIncidentIds>(() => new(scope.Tasks, IncidentKind.TaskFailing));

        // The root of a backlog is the run that blocks it. Tasks with the same root get one finding. The most urgent
        // task is sorted first, so it decides whether that finding is a problem. Waiting counts the due times that wait
        // behind the root. It can be 0, as when Monday has failed and Tuesday is not due yet.
        return
            from task in heads
            let backlog = Backlog.Of(task, scope.Tasks, scope.NowMs)
            where backlog is not null
            let isProblem = backlog.NeedsPerson || IsLate(task) || IsInTrouble(backlog.Root.Task!)
            orderby backlog.NeedsPerson descending, isProblem descending, backlog.Root.ScheduledMs
            let waiter = new Waiter(task, backlog, isProblem)
            group waiter by (backlog.Root.Name, backlog.Root.Task?.Id, backlog.Time?.ScheduledMs) into sameBlocker
            select Of([.. sameBlocker]);

        TaskRecord FirstStepInOrder(TaskRecord task) =>
            scope.Tasks.Order.WithPredecessors(task).TakeWhile(step => step.IsInOrder && scope.Shows(step.Id))
                .LastOrDefault(task);

        bool IsLate(TaskRecord task) => scope.Tasks.ViewOf(task).OutstandingCount > 0;

        bool IsInTrouble(TaskRecord root) => scope.Shows(root.Id)
            && (IsLate(root) || root.HasFailed || incidents.Value.BeganMs.ContainsKey(root.Id));
    }

    private RootBlocker Of(Waiter[] all)
    {
        var first = all[0];
        var root = scope.Reports.Of(first.Backlog, first.Task);
        TaskRecord[] waiting = [.. from one in all where one.Backlog.Waiting > 0 select one.Task];
        var found = TaskProblems.TimesWaiting.About() with
        {
            Severity = Severity.Of(first.IsProblem),
            CausedBy = TaskFinder.CauseOf(root),
            WaitsFor = root with { Waiting = all.Sum(static one => one.Backlog.Waiting) },
            Tasks = Array.ConvertAll(waiting, FoundOf),
            Count = waiting.Length,
            Since = root.ScheduledTime,
        };

        // A blocker that is missing or belongs to another team has no name here.
        var blocker = first.Backlog.Root.Task is { } task && scope.Shows(task.Id) ? task : null;
        TaskRecord[] named = blocker is null ? waiting : [blocker, .. waiting];
        var isMuted = named.Length > 0 && Array.TrueForAll(named, static one => one.Definition.IsWithoutAlert);
        return new(blocker ?? first.Task, found, isMuted);
    }

    /// <param name="Task">The task by whose family it is grouped.</param>
    /// <param name="IsMuted">Whether all tasks that it names have "alert": false.</param>
    private sealed record RootBlocker(TaskRecord Task, Finding Found, bool IsMuted);

    private sealed record Waiter(TaskRecord Task, Backlog Backlog, bool IsProblem);
}
