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

/// <summary>
/// Finds what keeps tasks from running, for status and alerts: paused tasks and queues, stopped backfills, broken
/// chains, and holdups. A holdup is a run that blocks the later runs of tasks in order. It reads only the tasks and
/// queues that the key may see.
/// </summary>
internal sealed class TaskFindings(StateAccess state, IRecentRuns recentRuns, Zone defaultZone)
{
    /// <summary>How many tasks are read for one kind of finding.</summary>
    public const int MaxTasks = 1000;

    private const int MaxHoldups = 100;
    private const int TasksBetweenClockChecks = 1000;

    /// <summary>Paused tasks have no index. They are only a notice, so their search may end early.</summary>
    private static readonly TimeSpan MaxSearch = TimeSpan.FromMilliseconds(50);

    private readonly RestoreFindings _restores = new(state);

    private RunReports Reports => new(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);

    public static IEnumerable<Incident> FailingIncidents(StateAccess state) =>
        state.Tasks.OpenIncidents.Where(static incident => incident.Kind == IncidentKind.TaskFailing);

    /// <summary>
    /// The kind of the problem that keeps a run waiting; null if it is a problem of its own. It follows from the advice
    /// for the run: if a person should resume a queue, the cause is that paused queue.
    /// </summary>
    public static string? CauseOf(TaskTime run) => run.Next switch
    {
        { Action: NextActions.ResumeQueue } => FindingKinds.QueuePaused,
        { Action: NextActions.CreateTask } => FindingKinds.NeedsBroken,
        { Command: CommandLines.ResumeRestored } => FindingKinds.RestoreUnfinished,
        _ => null,
    };

    /// <summary>What keeps tasks from running. <see cref="FailureFindings"/> has what follows from that.</summary>
    /// <param name="holdups">The problems that <see cref="FindHoldups"/> has returned.</param>
    public Finding[] FindProblems(IEnumerable<Finding> holdups)
    {
        var hasPausedQueue =
            state.Tasks.Queues.All.Any(one => one.Limits.IsPaused && state.Guard?.Prefix.Covers(one.Name) != false);
        return
        [
            .. _restores.Find(),
            .. OfTasks(FindingKinds.AheadOfClock, recentRuns.FindAheadOfClock()),
            .. FindStoppedBackfills(),
            .. holdups.Select(static found => found with { CausedBy = CauseOf(found.WaitsFor!) }),
            .. hasPausedQueue ? Findings.OfQueues(state.AllQueues().Select(QueuePresenter.Of)) : [],
            .. OfTasks(
                FindingKinds.NeedsBroken, state.Tasks.Order.NewCheck().FindBlocked(),
                static task => string.Join(", ", task.Definition.Needs)),
            .. OfTasks(
                FindingKinds.PredecessorMissing, state.Tasks.Unlinked.All(), static task => task.Definition.Format),
        ];
    }

    /// <summary>
    /// Returns the problems for alerts. If the incident of a task already reports a problem, the kind of that incident
    /// becomes the cause, so that no second alert is sent. Problems whose tasks all have "alert": false are left out.
    /// </summary>
    public IEnumerable<Finding> FindForAlerts()
    {
        var incidentKinds = state.Tasks.OpenIncidents.Where(static incident => incident.IsOfTask()).ToLookup(
            static incident => new TaskId((long)incident.Subject).ToString(),
            static incident => IncidentNames.Of(incident.Kind));
        return
            from found in Causes.Link(FindProblems(FindHoldups().Problems))
            let blockerId = (found.WaitsFor ?? found.Backfill?.Run)?.TaskId
            let namedIds = (found.Tasks ?? []).Select(static task => task.TaskId)
            let ids = namedIds.Prepend(blockerId).OfType<string>().ToList()
            where ids.Count == 0 || ids.Exists(WantsAlerts)
            // A holdup is reported by an incident of its blocker or of any waiting task. A stopped backfill is reported
            // only by an incident of its blocker. Other problems have no blocker, and so find no incident.
            let reportedAs = found.WaitsFor is not null
                ? ids.SelectMany(id => incidentKinds[id])
                : incidentKinds[blockerId ?? ""]
            select found with { CausedBy = found.CausedBy ?? reportedAs.FirstOrDefault() };

        bool WantsAlerts(string id) => state.Tasks.Find(new TaskId(long.Parse(id, CultureInfo.InvariantCulture)))
            is { Definition.IsWithoutAlert: false };
    }

    /// <summary>
    /// Returns one finding for each run that blocks tasks in order. If Tuesday's run waits because Monday's run has
    /// failed, that is a problem. If a monthly report waits for the last nightly job to end, that is only a notice.
    /// </summary>
    public SortedFindings FindHoldups()
    {
        var failing = FailingIncidents(state).Select(static incident => new TaskId((long)incident.Subject)).ToHashSet();

        // All steps of a chain count the same waiting times, so only the first step is listed.
        // A task whose backfill waits for a need is behind too, although its own times may be settled.
        var behind = Find(state.Tasks.Debts.FindBehind(state.NowMs).Select(static entry => entry.Task)
            .Concat(state.Tasks.Backfilling.Until(long.MaxValue, MaxTasks)));
        var heads = behind.Take(MaxTasks).Select(FirstStepInOrder).DistinctBy(static task => task.Id);

        // The root of a backlog is the run that blocks it. Tasks with the same root get one finding. The most urgent
        // task is sorted first, so it decides whether that finding is a problem. Waiting counts the due times that wait
        // behind the root. It can be 0, as when Monday has failed and Tuesday is not due yet.
        var holdups =
            from task in heads
            let backlog = Backlog.Of(task, state.Tasks, state.NowMs)
            where backlog is not null
            let isProblem = backlog.NeedsPerson || IsLate(task) || IsInTrouble(backlog.Root.Task!)
            orderby backlog.NeedsPerson descending, isProblem descending, backlog.Root.ScheduledMs
            group (Task: FoundOf(task), Root: Reports.Of(backlog, task), IsProblem: isProblem)
                by (backlog.Root.Name, backlog.Root.Task?.Id, backlog.Time?.ScheduledMs) into sameBlocker
            let waiters = sameBlocker.Where(static one => one.Root.Waiting > 0).Select(static one => one.Task).ToArray()
            select (sameBlocker.First().IsProblem, Found: new Finding
            {
                Kind = FindingKinds.TimesWaiting,
                WaitsFor = sameBlocker.First().Root with { Waiting = sameBlocker.Sum(static one => one.Root.Waiting) },
                Tasks = waiters,
                Count = waiters.Length,
            });
        return SortedFindings.Of(holdups.Take(MaxHoldups));

        TaskRecord FirstStepInOrder(TaskRecord task) =>
            state.Tasks.Order.WithPredecessors(task).TakeWhile(step => step.IsInOrder && state.Shows(step.Id))
                .LastOrDefault(task);

        bool IsLate(TaskRecord task) => state.AccountOf(task).OutstandingCount > 0;

        bool IsInTrouble(TaskRecord root) =>
            state.Shows(root.Id) && (IsLate(root) || root.HasFailed || failing.Contains(root.Id));
    }

    /// <summary>The periodic tasks that are paused on purpose, and that done_within does not watch.</summary>
    public Finding[] FindPaused()
    {
        if (state.Guard is null && state.Tasks.Counters is { Paused: 0 })
            return [];
        var started = state.Time.GetTimestamp();
        var paused = new SortedList<TaskId, FoundTask>();
        List<long> endsMs = [];
        var hasMore = false;
        using var scan = new TaskScan(state.Tasks) { OnlyPeriodic = true };
        for (var scanned = 1; !hasMore && scan.MoveNext(); scanned++)
        {
            var frame = new TaskFrame(scan.Frame);
            if (frame.Phase == TaskPhase.Paused
                && frame.ToRecord(queue: null) is { IsWatched: false, IsPausedOnPurpose: true } task)
            {
                paused[task.Id] = FoundOf(task, ResponseValue.OrNull(task.Pause?.Note ?? "")) with
                {
                    Since = Moment.OrNull(task.Pause?.TimeMs ?? 0),
                };
                endsMs.Add(task.Pause?.UntilMs ?? 0);
            }

            if (paused.Count == MaxTasks)
                hasMore = true;
            else if (scanned % TasksBetweenClockChecks == 0)
                hasMore = state.Time.GetElapsedTime(started) > MaxSearch;
        }

        var doAllEnd = !hasMore && !endsMs.Contains(0);
        var until = doAllEnd ? Moment.OrNull(endsMs.DefaultIfEmpty().Max()) : null;
        return Array.ConvertAll(
            Findings.Of(FindingKinds.TasksPaused, [.. paused.Values], hasMore), found => found with { Until = until });
    }

    /// <summary>
    /// Returns the notice failures_dropped. The state does not name all dropped tasks, so a key with a prefix may have
    /// lost more than it is told.
    /// </summary>
    public Finding[] FindDropped()
    {
        if (state.Tasks.Dropped.Read() is not { } dropped)
            return [];
        var newestFirst =
            dropped.Latest.Where(task => state.Guard?.Prefix.Covers(task.Name) != false).Reverse().ToList();
        if (newestFirst.Count == 0 || state.NowMs - newestFirst[0].TimeMs > DroppedFailures.ShownForMs)
            return [];
        return
        [
            new()
            {
                Kind = FindingKinds.FailuresDropped,
                Count = state.Guard is null ? dropped.Count : newestFirst.Count,
                More = state.Guard is not null && dropped.Count > dropped.Latest.Count,
                Since = new Moment(state.Guard is null ? dropped.FirstMs : newestFirst[^1].TimeMs),
                Until = new Moment(newestFirst[0].TimeMs),
                Tasks = newestFirst.Select(static task => new FoundTask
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

    private Finding[] OfTasks(string kind, TaskId[] ids, Func<TaskRecord, string>? detail = null)
    {
        FoundTask[] tasks = [.. Find(ids.Order()).Take(MaxTasks).Select(task => FoundOf(task, detail?.Invoke(task)))];
        return Findings.Of(kind, tasks, hasMore: tasks.Length == MaxTasks);
    }

    private IEnumerable<TaskRecord> Find(IEnumerable<TaskId> ids) => ids.Select(state.Tasks.Find).OfType<TaskRecord>();

    private static FoundTask FoundOf(TaskRecord task, string? detail = null) =>
        FoundTasks.Of(task.Id, task.Definition) with { Detail = detail };
}
