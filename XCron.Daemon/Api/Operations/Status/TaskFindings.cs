using System.Globalization;
using XCron.Daemon.Api.Operations.Queues;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>What is wrong with the tasks and queues that a key sees.</summary>
internal sealed class TaskFindings(StateAccess state, IRecentRuns recentRuns, Zone defaultZone)
{
    /// <summary>How many tasks are read for one kind of finding.</summary>
    public const int MaxTasks = 1000;

    private const int MaxHoldups = 100;

    /// <summary>Paused tasks have no index. They are only a notice, so their search may end early.</summary>
    private static readonly TimeSpan MaxSearch = TimeSpan.FromMilliseconds(50);

    private RunReports Reports => new(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);

    public static IEnumerable<Incident> FailingIncidents(StateAccess state) =>
        state.Tasks.OpenIncidents.Where(static incident => incident.Kind == IncidentKind.TaskFailing);

    /// <summary>The kind of the problem that keeps a run waiting; null if it is a problem of its own.</summary>
    public static string? CauseOf(TaskTime run) => run.Next switch
    {
        { Action: NextActions.ResumeQueue } => FindingKinds.QueuePaused,
        { Action: NextActions.CreateTask } => FindingKinds.NeedsBroken,
        { Command: CommandLines.ResumeRestored } => FindingKinds.RestoreUnfinished,
        _ => null,
    };

    /// <summary>What keeps tasks from running. <see cref="FailureFindings"/> has what follows from that.</summary>
    /// <param name="holdups">Those of <see cref="FindHoldups"/> that are problems.</param>
    public Finding[] FindProblems(IEnumerable<Finding> holdups)
    {
        var hasPausedQueue =
            state.Tasks.Queues.All.Any(one => one.Limits.IsPaused && state.Guard?.Prefix.Covers(one.Name) != false);
        return
        [
            .. Name(FindingKinds.RestoreUnfinished, [.. state.Tasks.Debts.FindPausedByRestore()]),
            .. Name(FindingKinds.AheadOfClock, recentRuns.FindAheadOfClock()),
            .. FindStoppedBackfills(),
            .. holdups.Select(static found => found with { CausedBy = CauseOf(found.WaitsFor!) }),
            .. hasPausedQueue ? Findings.OfQueues(state.AllQueues().Select(QueuePresenter.Of)) : [],
            .. Name(
                FindingKinds.NeedsBroken, state.Tasks.Order.NewCheck().FindBlocked(),
                static task => string.Join(", ", task.Definition.Needs)),
            .. Name(FindingKinds.PredecessorMissing, state.Tasks.Unlinked.All(), static task => task.Definition.Format),
        ];
    }

    /// <summary>
    /// The same for alerts. If the incident of a task tells of a problem already, its kind is the cause. Problems
    /// whose tasks all have "alert": false are left out.
    /// </summary>
    public IEnumerable<Finding> FindForAlerts()
    {
        var told = state.Tasks.OpenIncidents.Where(static one => one.IsOfTask()).ToLookup(
            static one => new TaskId((long)one.Subject).ToString(), static one => IncidentNames.Of(one.Kind));
        return
            from found in Causes.Link(FindProblems(FindHoldups()[true]))
            let run = (found.WaitsFor ?? found.Backfill?.Run)?.TaskId
            let ids = (found.Tasks ?? []).Select(static task => task.TaskId).Prepend(run).OfType<string>().ToList()
            where ids.Count == 0 || ids.Exists(Alerts)
            let tellers = found.WaitsFor is not null ? ids.SelectMany(id => told[id]) : told[run ?? ""]
            select found with { CausedBy = found.CausedBy ?? tellers.FirstOrDefault() };

        bool Alerts(string id) =>
            state.Tasks.Find(new TaskId(long.Parse(id, CultureInfo.InvariantCulture)))?.Definition.IsWithoutAlert
                == false;
    }

    /// <summary>
    /// Each run that blocks tasks in order, by whether it is a problem. A month that waits for its last night to
    /// end is none.
    /// </summary>
    public ILookup<bool, Finding> FindHoldups()
    {
        var failing = FailingIncidents(state).Select(static one => new TaskId((long)one.Subject)).ToHashSet();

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
            group (Task: FoundOf(task), Root: Reports.Of(backlog, task), IsProblem: isProblem)
                by (backlog.Root.Name, backlog.Root.Task?.Id, backlog.Time?.ScheduledMs) into same
            let waiters = same.Where(static one => one.Root.Waiting > 0).Select(static one => one.Task).ToArray()
            select (same.First().IsProblem, Found: new Finding
            {
                Kind = FindingKinds.TimesWaiting,
                WaitsFor = same.First().Root with { Waiting = same.Sum(static one => one.Root.Waiting) },
                Tasks = waiters,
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
        var started = state.Time.GetTimestamp();
        var paused = new SortedList<TaskId, FoundTask>();
        var hasMore = false;
        using var scan = new TaskScan(state.Tasks);
        for (var looks = 1; !hasMore && scan.MoveNext(); looks++)
        {
            var frame = new TaskFrame(scan.Frame);
            if (frame.Phase == TaskPhase.Paused && frame.Definition.Type == TaskType.Periodic
                && frame.ToRecord(queue: null) is { IsWatched: false } task)
            {
                paused[task.Id] = FoundOf(task, ResponseValue.OrNull(task.Pause?.Note ?? "")) with
                {
                    Since = Moment.OrNull(task.Pause?.TimeMs ?? 0),
                };
            }

            hasMore = paused.Count == MaxTasks
                || (looks % MaxTasks == 0 && state.Time.GetElapsedTime(started) > MaxSearch);
        }

        return Findings.Of(FindingKinds.TasksPaused, [.. paused.Values], hasMore);
    }

    /// <summary>A key with a prefix learns only of its tasks among the latest.</summary>
    public Finding[] FindDropped()
    {
        if (state.Tasks.Dropped.Read() is not { } dropped)
            return [];
        var seen = dropped.Latest.Where(task => state.Guard?.Prefix.Covers(task.Name) != false).Reverse().ToList();
        if (seen.Count == 0 || state.NowMs - seen[0].TimeMs > DroppedFailures.ShownForMs)
            return [];
        return
        [
            new()
            {
                Kind = FindingKinds.FailuresDropped,
                Count = state.Guard is null ? dropped.Count : seen.Count,
                More = state.Guard is not null && dropped.Count > dropped.Latest.Count,
                Since = new Moment(state.Guard is null ? dropped.FirstMs : seen[^1].TimeMs),
                Until = new Moment(seen[0].TimeMs),
                Tasks = seen.Select(static task => new FoundTask
                {
                    TaskId = new TaskId(task.TaskId).ToString(),
                    Name = ResponseValue.OrNull(task.Name),
                }),
            },
        ];
    }

    private Finding[] FindStoppedBackfills() =>
    [
        .. (from task in Find(state.Tasks.Backfilling.Until(long.MaxValue, int.MaxValue))
            where task.Backfill?.Active is not null
            let backfill = Reports.ProgressOf(task)
            where backfill.StoppedBy is not null
            select new Finding
            {
                Kind = FindingKinds.BackfillStopped,
                Tasks = [FoundOf(task)],
                Count = backfill.Total - backfill.Done,
                Backfill = backfill,
            }).Take(MaxHoldups),
    ];

    private Finding[] Name(string kind, TaskId[] ids, Func<TaskRecord, string>? detail = null)
    {
        FoundTask[] tasks = [.. Find(ids.Order()).Take(MaxTasks).Select(task => FoundOf(task, detail?.Invoke(task)))];
        return Findings.Of(kind, tasks, hasMore: tasks.Length == MaxTasks);
    }

    private IEnumerable<TaskRecord> Find(IEnumerable<TaskId> ids) => ids.Select(state.Tasks.Find).OfType<TaskRecord>();

    private static FoundTask FoundOf(TaskRecord task, string? detail = null) =>
        FoundTasks.Of(task.Id, task.Definition) with { Detail = detail };
}
