using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds what keeps tasks from running, for status and alerts: paused tasks and queues, broken chains, and what
/// <see cref="RootBlockerFinder"/> finds. It reads only the tasks and queues that the key may see.
/// </summary>
internal sealed class TaskFinder(ProblemScope scope)
{
    /// <summary>How many tasks are read for a finding that can say "at least".</summary>
    public const int MaxTasks = 1000;

    private const int TasksBetweenClockChecks = 1000;

    /// <summary>Paused tasks have no index. They are only a notice, so their search may end early.</summary>
    private static readonly TimeSpan MaxSearch = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The kind of the problem that keeps a run waiting; null if it is a problem of its own. It follows from the advice
    /// for the run: if a person should resume a queue, the cause is that paused queue.
    /// </summary>
    public static string? CauseOf(TaskTime run) => run.Next switch
    {
        { Action: NextActions.ResumeQueue } => TaskProblems.QueuePaused.Name,
        { Action: NextActions.CreateTask } => TaskProblems.NeedsBroken.Name,
        { Command: CommandLines.ResumeRestored } => TaskProblems.RestoreUnfinished.Name,
        _ => null,
    };

    /// <summary>False if all tasks that the finding names have "alert": false. It is then only a notice.</summary>
    public static bool WantsAlerts(Finding found, ProblemScope scope)
    {
        var ids = (found.Tasks ?? []).Select(FoundTasks.IdOf).ToList();
        return ids.Count == 0 || found.More || scope.Find(ids).Any(static task => !task.Definition.IsWithoutAlert);
    }

    /// <summary>What keeps tasks from running. <see cref="FailureFinder"/> has what follows from that.</summary>
    public IEnumerable<Finding> Find() =>
    [
        .. OfTasks(TaskProblems.AheadOfClock, scope.Runs.FindAheadOfClock()),
        .. new RootBlockerFinder(scope).Find(),
        .. FindPausedQueues(),
        .. OfTasks(
            TaskProblems.NeedsBroken, scope.Tasks.Order.NewCheck().FindBlocked(),
            static task => string.Join(", ", task.Definition.Needs)),
        .. OfTasks(TaskProblems.PredecessorMissing, scope.Tasks.Unlinked.All(), static task => task.Definition.Format),
    ];

    public IEnumerable<Finding> FindNotices() =>
        from found in FindPaused().Concat(FindDropped()).Concat(HeldBackFinder.Find(scope))
        select found with { Severity = Severity.Notice };

    /// <summary>Counting a team's runs reads its tasks, so that is done only if a queue is paused.</summary>
    private IEnumerable<Finding> FindPausedQueues() =>
        from queue in scope.Tasks.Queues.All.Any(one => one.Limits.IsPaused && scope.Team?.Covers(one.Name) != false)
            ? VisibleQueues.Of(scope.Tasks, scope.Team, scope.NowMs)
            : []
        where queue.Limits.IsPaused
        select TaskProblems.QueuePaused.About(queue.Name) with { Count = queue.Waiting };

    /// <summary>The periodic tasks that are paused on purpose, and that done_within does not watch.</summary>
    private Finding[] FindPaused()
    {
        if (scope.Team is null && scope.Tasks.Counters is { Paused: 0 })
            return [];
        var started = scope.Time.GetTimestamp();
        var paused = new SortedList<TaskId, FoundTask>();
        List<long> endsMs = [];
        var hasMore = false;
        using var scan = new TaskScan(scope.Tasks) { OnlyPeriodic = true };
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
                hasMore = scope.Time.GetElapsedTime(started) > MaxSearch;
        }

        var doAllEnd = !hasMore && !endsMs.Contains(0);
        var until = doAllEnd ? Moment.OrNull(endsMs.DefaultIfEmpty().Max()) : null;
        return Array.ConvertAll(
            TaskProblems.TasksPaused.About([.. paused.Values], hasMore), found => found with { Until = until });
    }

    /// <summary>
    /// Returns the notice failures_dropped. The state does not name all dropped tasks, so a key with a prefix may have
    /// lost more than it is told.
    /// </summary>
    private Finding[] FindDropped()
    {
        if (scope.Tasks.Dropped.Read() is not { } dropped)
            return [];
        var newestFirst =
            dropped.Latest.Where(task => scope.Team?.Covers(task.Name) != false).Reverse().ToList();
        if (newestFirst.Count == 0 || scope.NowMs - newestFirst[0].TimeMs > DroppedFailures.ShownForMs)
            return [];
        return
        [
            TaskProblems.FailuresDropped.About() with
            {
                Count = scope.Team is null ? dropped.Count : newestFirst.Count,
                More = scope.Team is not null && dropped.Count > dropped.Latest.Count,
                Since = new Moment(scope.Team is null ? dropped.FirstMs : newestFirst[^1].TimeMs),
                Until = new Moment(newestFirst[0].TimeMs),
                Tasks = newestFirst.Select(static task => new FoundTask
                {
                    TaskId = new TaskId(task.TaskId).ToString(),
                    Name = ResponseValue.OrNull(task.Name),
                }),
            },
        ];
    }

    private Finding[] OfTasks(ProblemKind kind, TaskId[] ids, Func<TaskRecord, string>? detail = null)
    {
        FoundTask[] tasks =
            [.. scope.Find(ids.Order()).Take(MaxTasks).Select(task => FoundOf(task, detail?.Invoke(task)))];
        return Array.ConvertAll(
            kind.About(tasks, hasMore: tasks.Length == MaxTasks),
            found => WantsAlerts(found, scope)
                ? found
                : found with { Severity = Severity.Notice, WithoutAlert = true });
    }

    private static FoundTask FoundOf(TaskRecord task, string? detail = null) =>
        FoundTasks.Of(task.Id, task.Definition) with { Detail = detail };
}
