using XCron.Daemon.Api.Operations.Queues;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>What is wrong with the tasks and queues that a key sees.</summary>
internal sealed class TaskFindings(StateAccess state, IRecentRuns recentRuns)
{
    /// <summary>How many tasks are read for one kind of finding.</summary>
    private const int MaxTasks = 1000;

    private const int MaxHoldups = 100;

    /// <summary>Paused tasks have no index. They are only a notice, so their search may end early.</summary>
    private static readonly TimeSpan MaxSearch = TimeSpan.FromMilliseconds(50);

    public Finding[] FindProblems() =>
    [
        .. Findings.Of(FindingKinds.RunsOutstanding, CountOutstanding()),
        .. state.Tasks.Queues.All.Any(queue => queue.Limits.IsPaused && state.Guard?.Prefix.Covers(queue.Name) != false)
            ? Findings.OfQueues(state.AllQueues().Select(QueuePresenter.Of))
            : [],
        .. Name(
            FindingKinds.NeedsBroken, state.Tasks.Order.NewCheck().FindBlocked(),
            static task => string.Join(", ", task.Definition.Needs)),
        .. Name(
            FindingKinds.PredecessorMissing, state.Tasks.Unlinked.All(),
            static task => task.Definition.Format),
        .. Findings.Of(FindingKinds.TasksFailing, CountFailing()).Select(found =>
            state.Guard is null ? found with { Since = Moment.OrNull(recentRuns.ReadFailing().SinceMs) } : found),
    ];

    /// <summary>
    /// Each time that holds back tasks in order, by whether it is a problem. A month that waits for its last night to
    /// end is none.
    /// </summary>
    public ILookup<bool, Finding> FindHoldups()
    {
        var repairs = new RepairPresenter(state, null);
        var failing = FailingIncidents().ToHashSet();

        // All steps of a chain count the same waiting times, so the first one speaks for them.
        var heads = Find(state.Tasks.Debts.FindBehind(state.NowMs).Select(static one => one.Task)).Take(MaxTasks)
            .Select(task => state.Tasks.Order.Up(task).TakeWhile(step => step.IsInOrder && state.Shows(step.Id))
                .LastOrDefault(task))
            .DistinctBy(static task => task.Id);
        var holdups =
            from task in heads
            let backlog = Backlog.Of(task, state.Tasks, state.NowMs)
            where backlog is not null
            let isProblem = backlog.NeedsPerson || IsLate(task) || IsInTrouble(backlog.Root.Task!)
            orderby backlog.NeedsPerson descending, isProblem descending, backlog.Root.ScheduledMs
            group (Task: FoundOf(task), Root: repairs.Of(backlog), IsProblem: isProblem)
                by (backlog.Root.Name, backlog.Root.Task?.Id, backlog.Time?.ScheduledMs) into same
            let waiters = same.Where(static one => one.Root.Waiting > 0).Select(static one => one.Task).ToArray()
            select (same.First().IsProblem, Found: new Finding
            {
                Kind = FindingKinds.TimesWaiting,
                WaitsFor = same.First().Root with { Waiting = same.Sum(static one => one.Root.Waiting) },
                Tasks = waiters.Take(Findings.MaxNamedTasks),
                Count = waiters.Length,
            });
        return holdups.Take(MaxHoldups).ToLookup(static one => one.IsProblem, static one => one.Found);

        bool IsLate(TaskRecord task) => state.AccountOf(task).OutstandingCount > 0;

        bool IsInTrouble(TaskRecord root) =>
            state.Shows(root.Id) && (IsLate(root) || root.HasFailed || failing.Contains(root.Id));
    }

    /// <summary>The periodic tasks that are paused, and that done_within does not watch.</summary>
    public Finding[] FindPaused()
    {
        if (state.Guard is null && state.Tasks.Counters is { Paused: 0 })
            return [];
        var (started, paused, hasMore) = (state.Time.GetTimestamp(), new SortedList<TaskId, FoundTask>(), false);
        using var scan = new TaskScan(state.Tasks);
        for (var looks = 1; !hasMore && scan.MoveNext(); looks++)
        {
            var frame = new TaskFrame(scan.Frame);
            if (frame.Phase == TaskPhase.Paused && frame.Definition.Type == TaskType.Periodic
                && frame.ToRecord(queue: null) is { IsWatched: false } task)
                paused[task.Id] = FoundOf(task);
            hasMore = paused.Count == MaxTasks
                || (looks % MaxTasks == 0 && state.Time.GetElapsedTime(started) > MaxSearch);
        }

        return Findings.Of(FindingKinds.TasksPaused, [.. paused.Values], hasMore);
    }

    private long CountOutstanding() => state.Guard is null
        ? state.Tasks.Debts.Outstanding.Runs
        : Find(state.Tasks.Debts.FindOutstanding().Select(static one => one.Task))
            .Sum(task => state.AccountOf(task).OutstandingCount);

    /// <summary>A run in order that keeps failing has an incident, although it has not ended.</summary>
    private int CountFailing() => Find(FailingIncidents()).Count(static task => !task.HasFailed)
        + (state.Guard is null ? recentRuns.ReadFailing().Tasks : recentRuns.ReadFailingTasks()?.Length ?? 0);

    private IEnumerable<TaskId> FailingIncidents() =>
        from incident in state.Tasks.OpenIncidents
        where incident.Kind == IncidentKind.TaskFailing
        select new TaskId((long)incident.Subject);

    private Finding[] Name(string kind, TaskId[] ids, Func<TaskRecord, string> detail)
    {
        FoundTask[] tasks = [.. Find(ids.Order()).Take(MaxTasks).Select(task => FoundOf(task, detail(task)))];
        return Findings.Of(kind, tasks, hasMore: tasks.Length == MaxTasks);
    }

    private IEnumerable<TaskRecord> Find(IEnumerable<TaskId> ids) => ids.Select(state.Tasks.Find).OfType<TaskRecord>();

    private static FoundTask FoundOf(TaskRecord task, string? detail = null) => new()
    {
        TaskId = task.Id.ToString(),
        Name = ResponseValue.OrNull(task.Definition.Name),
        Detail = detail,
    };
}
