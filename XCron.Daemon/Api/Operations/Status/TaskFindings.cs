using XCron.Daemon.Api.Operations.Queues;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>What is wrong with the tasks and queues that a key sees.</summary>
internal sealed class TaskFindings(StateAccess state, IRecentRuns recentRuns, Zone defaultZone)
{
    /// <summary>How many tasks are read for one kind of finding.</summary>
    private const int MaxTasks = 1000;

    private const int MaxHoldups = 100;

    /// <summary>Paused tasks have no index. They are only a notice, so their search may end early.</summary>
    private static readonly TimeSpan MaxSearch = TimeSpan.FromMilliseconds(50);

    private RunReports Reports => new(state.Tasks, state.Guard?.Prefix, defaultZone, state.NowMs);

    /// <param name="holdups">Those of <see cref="FindHoldups"/> that are problems.</param>
    public Finding[] FindProblems(Finding[] holdups)
    {
        var blockers = holdups.Select(static found => found.WaitsFor!).ToArray();
        var backfills = FindStoppedBackfills();
        var hasPausedQueue =
            state.Tasks.Queues.All.Any(one => one.Limits.IsPaused && state.Guard?.Prefix.Covers(one.Name) != false);
        return
        [
            .. FindOfTasks(),
            .. backfills,
            .. holdups.Select(found => found with { CausedBy = CauseOf(found.WaitsFor!) }),
            .. FindOutstanding(blockers, backfills.Length > 0),
            .. hasPausedQueue ? Findings.OfQueues(state.AllQueues().Select(QueuePresenter.Of)) : [],
            .. Name(
                FindingKinds.NeedsBroken, state.Tasks.Order.NewCheck().FindBlocked(),
                static task => string.Join(", ", task.Definition.Needs)),
            .. Name(FindingKinds.PredecessorMissing, state.Tasks.Unlinked.All(), static task => task.Definition.Format),
            .. FindFailing(blockers, [.. backfills.Select(static one => one.Backfill!.Run).OfType<TaskTime>()]),
        ];
    }

    /// <summary>
    /// The problems that are no incident by themselves. The failure that stops a backfill can be one.
    /// </summary>
    public Finding[] FindUnwatched()
    {
        var failing = FailingIncidents().Select(static id => id.ToString()).ToHashSet();
        var backfills = FindStoppedBackfills().Where(one => !failing.Contains(one.Backfill!.Run?.TaskId ?? ""));
        return [.. FindOfTasks(), .. backfills];
    }

    /// <summary>
    /// Each run that blocks tasks in order, by whether it is a problem. A month that waits for its last night to
    /// end is none.
    /// </summary>
    public ILookup<bool, Finding> FindHoldups()
    {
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

    private Finding[] FindOfTasks() =>
    [
        .. Name(FindingKinds.RestoreUnfinished, [.. state.Tasks.Debts.FindPausedByRestore()]),
        .. Name(FindingKinds.AheadOfClock, recentRuns.FindAheadOfClock()),
    ];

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

    private bool WaitsForBackfill(TaskRecord task, TaskTime late) =>
        state.Tasks.Order.HoldOf(task, late.ScheduledTime.UnixMs) is { IsBackfill: true }
        || Backfills.HasYetToDo(task, late.ScheduledTime.UnixMs, state.Tasks);

    /// <summary>The kind of the problem that keeps a run waiting; null if it is a problem of its own.</summary>
    private static string? CauseOf(TaskTime run) => run.Next switch
    {
        { Action: NextActions.ResumeQueue } => FindingKinds.QueuePaused,
        { Action: NextActions.CreateTask } => FindingKinds.NeedsBroken,
        { Command: CommandLines.ResumeRestored } => FindingKinds.RestoreUnfinished,
        _ => null,
    };

    /// <summary>It is a consequence only if every task that it counts has another problem as its cause.</summary>
    private Finding[] FindOutstanding(TaskTime[] blockers, bool isBackfillStopped)
    {
        var late = Find(state.Tasks.Debts.FindOutstanding().Select(static one => one.Task)).Select(state.AccountOf);
        var count =
            state.Guard is null ? state.Tasks.Debts.Outstanding.Runs : late.Sum(static one => one.OutstandingCount);
        var (cause, looks) = ((string?)null, 0);
        foreach (var account in count == 0 ? [] : late)
        {
            var run = Reports.OfOutstanding(account);
            var own = run is null || ++looks > MaxTasks ? null
                : isBackfillStopped && WaitsForBackfill(account.Task, run) ? FindingKinds.BackfillStopped
                : CauseOf(account.Task, run, blockers);
            if (own is null)
                return [new() { Kind = FindingKinds.RunsOutstanding, Count = count, Run = run }];
            cause ??= own;
        }

        return [.. Findings.Of(FindingKinds.RunsOutstanding, count).Select(found => found with { CausedBy = cause })];
    }

    private string? CauseOf(TaskRecord task, TaskTime late, TaskTime[] blockers) =>
        blockers.Length > 0 && Backlog.Of(task, state.Tasks, state.NowMs) is not null ? FindingKinds.TimesWaiting
        : CauseOf(late) ?? (state.Tasks.Order.Up(task).Any(step => state.Shows(step.Id) && step.HasFailed
            && state.AccountOf(step).At(late.ScheduledTime.UnixMs) is { HasFailed: true, IsUnsettled: true })
            ? FindingKinds.TasksFailing
            : null);

    private Finding[] FindFailing(TaskTime[] blockers, TaskTime[] ofBackfills)
    {
        // A run in order that keeps failing has an incident, although it has not ended. And a failed run that was made
        // by hand for a task with done_within is never outstanding, and a later success does not do its work.
        TaskRecord[] watched = [.. Find(state.Tasks.Debts.FindWithFailures()).Take(MaxTasks)];
        TaskRecord[] further =
        [
            .. Find(FailingIncidents())
                .Concat(watched.Where(task => !task.HasFailed && state.AccountOf(task).NextRepair is { Debt: null }))
                .Where(static task => !task.HasFailed).DistinctBy(static task => task.Id),
        ];
        var count = further.Length
            + (state.Guard is null ? recentRuns.ReadFailing().Tasks : recentRuns.ReadFailingTasks()?.Length ?? 0);
        if (count == 0)
            return [];

        // A settlement comes before the orders. One more than there are blockers is enough to find another task.
        var ids = blockers.Concat(ofBackfills).Select(static run => run.TaskId).ToHashSet();
        var first = watched.Where(static task => task.HasFailed).Concat(further).Concat(LatestFailing(ids.Count + 1))
            .FirstOrDefault(task => !ids.Contains(task.Id.ToString()));
        return
        [
            new()
            {
                Kind = FindingKinds.TasksFailing,
                Count = count,
                Detail = first is null ? null : FindCommonPrefix(first),
                Since = state.Guard is null ? Moment.OrNull(recentRuns.ReadFailing().SinceMs) : null,
                CausedBy = first is not null ? null
                    : blockers.Length > 0 ? FindingKinds.TimesWaiting
                    : FindingKinds.BackfillStopped,
                Run =
                    first is not null && state.AccountOf(first).NextRepair is { } time ? Reports.Of(first, time) : null,
            },
        ];
    }

    /// <summary>
    /// How the names of a family begin, if several of its tasks have failed. Null if a late run can do harm.
    /// </summary>
    private string? FindCommonPrefix(TaskRecord first)
    {
        var family = FamilyOf(first);
        if (family.IndexOf('*') is not (> 0 and var id))
            return null;

        var failed = LatestFailing(MaxTasks).Where(task => FamilyOf(task) == family).ToList();
        var hasOthers = failed.Exists(task => task.Id != first.Id);
        return hasOthers && failed.TrueForAll(static task => task.Definition.DeadlineMs == 0) ? family[..id] : null;

        static string FamilyOf(TaskRecord task) =>
            task.Definition.Type == TaskType.OneShot ? Family.Of(task.Definition.Name, url: "") : "";
    }

    private IEnumerable<TaskRecord> LatestFailing(int count) =>
        Find(
            (recentRuns.ReadFailingTasks() ?? [])
                .OrderByDescending(static one => (one.Type == TaskType.Periodic, one.LastMs)).Take(count)
                .Select(static one => one.Task));

    private IEnumerable<TaskId> FailingIncidents() =>
        from incident in state.Tasks.OpenIncidents
        where incident.Kind == IncidentKind.TaskFailing
        select new TaskId((long)incident.Subject);

    private Finding[] Name(string kind, TaskId[] ids, Func<TaskRecord, string>? detail = null)
    {
        FoundTask[] tasks = [.. Find(ids.Order()).Take(MaxTasks).Select(task => FoundOf(task, detail?.Invoke(task)))];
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
