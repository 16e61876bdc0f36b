using System.Collections.Concurrent;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the due runs that wait for their queues, for status, alerts and metrics. For each queue it keeps a verdict on
/// whether the backlog is "running out", which means that runs will miss their deadline. It reads tasks only while an
/// owner reports waiting runs, or an alert is open. Nothing here is stored: a node that starts learns the rates again,
/// and takes its first verdicts from the open alerts. Thread-safe.
/// </summary>
internal sealed class QueueBacklogs
{
    private readonly ITaskReader _tasks;
    private readonly ServiceMonitor _services;
    private readonly TimeProvider _time;
    private readonly ReusedResults<BacklogQuery, QueueBacklog[]> _results;
    private readonly ConcurrentDictionary<string, QueueProgress> _progress = new(StringComparer.Ordinal);

    // The verdict on each queue with a backlog. It needs no lock, because only searches use it, one at a time.
    private Dictionary<string, Verdict> _verdicts = [];

    // The timestamp at which each search last found the service of a queue failing, with an alert about it. Only
    // searches use it too.
    private readonly Dictionary<(string Queue, BacklogQuery Query), long> _seenFailing = [];

    public QueueBacklogs(ITaskReader tasks, ServiceMonitor services, TimeProvider time)
    {
        _tasks = tasks;
        _services = services;
        _time = time;
        _results = new(Search, time);
    }

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Call this every few seconds, so that it knows for how long a forecast has held.</summary>
    public QueueBacklog[] Find(BacklogQuery query) => _results.Find(query);

    /// <summary>When the last pause of a queue ended, or 0.</summary>
    public long ResumedMsOf(TaskQueue queue) => ProgressOf(queue).ResumedMs;

    public void AttemptGranted(TaskRecord task)
    {
        if (task is not { Queue: { } queue, Run: { } run })
            return;
        var sinceMs = Math.Max(run.ScheduledMs + run.DelayMs, task.CreateTimeMs);
        ProgressOf(queue).NoteStart(run.ClaimedMs, sinceMs, queue.Running);
    }

    public void OpenRunsChanged(TaskRecord before, TaskRecord after)
    {
        if (after.Queue is not { } queue)
            return;
        foreach (var run in after.Runs)
        {
            if (before.Runs.Find(run.Sequence) is { } former && run.HasFailedSince(former))
                ProgressOf(queue).NoteEnd(run.LastAttempt!.EndMs, isRetried: true);
        }
    }

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (before.Queue is { } queue && before.Runs.Find(run.Sequence)?.HoldsSlot(queue.Name) == true)
            ProgressOf(queue).NoteEnd(run.EndMs, isRetried: false);
    }

    /// <summary>Starts a new measurement for each queue that has new limits, and forgets deleted queues.</summary>
    public void QueuesChanged()
    {
        foreach (var queue in _tasks.Queues.All)
        {
            var former = ProgressOf(queue);
            var limits = queue.Limits;
            if (former.Limits == limits)
                continue;
            var resumedMs = former.Limits.IsPaused ? NowMs : former.ResumedMs;
            _progress[queue.Name] = new(limits, resumedMs, beganMs: NowMs);
        }

        foreach (var (name, _) in _progress)
        {
            if (_tasks.Queues.Find(name) is null)
                _progress.TryRemove(name, out _);
        }
    }

    private QueueProgress ProgressOf(TaskQueue queue) => _progress.TryGetValue(queue.Name, out var progress)
        ? progress
        : _progress.GetOrAdd(queue.Name, new QueueProgress(queue.Limits, resumedMs: 0, beganMs: NowMs));

    private QueueBacklog[] Search(BacklogQuery query)
    {
        var nowMs = NowMs;
        var lateByMs = nowMs - (long)query.LateAfter.TotalMilliseconds;
        var alerts = _tasks.Queues.All.Any() ? _tasks.OpenIncidents.FindingsOf(TaskProblems.QueueBacklog).ToList() : [];
        var backlogs = _tasks.Queues.All
            .Where(queue => queue.Waiting > 0 || HasBadForecast(queue) || alerts.Exists(one => one.Name == queue.Name))
            .Select(queue => new QueueBacklog(queue, ProgressOf(queue), nowMs, lateByMs))
            .ToDictionary(static backlog => backlog.Name);
        if (backlogs.Count > 0)
            ReadTasks(backlogs, query, nowMs);

        _verdicts = backlogs.ToDictionary(static one => one.Key, one => Judge(one.Value, alerts, query.LateAfter));
        NoteFailingServices(backlogs, query);
        var wanted = backlogs.Values.Where(one => one.Count > 0 || (query.OnlyAlerting && one.HasSuspendedRuns));
        return [.. wanted.OrderBy(static one => one.Name, StringComparer.Ordinal)];
    }

    /// <summary>Nothing waits for a moment when all runs have just failed. That must not end a bad forecast.</summary>
    private bool HasBadForecast(TaskQueue queue) =>
        _verdicts.GetValueOrDefault(queue.Name) is { IsRunningOut: true } or { DiffersSince: not null };

    private void ReadTasks(Dictionary<string, QueueBacklog> backlogs, BacklogQuery query, long nowMs)
    {
        using var scan = new TaskScan(_tasks) { DueByMs = nowMs };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (_tasks.Queues.Of(task.Definition) is not { } queue
                || !backlogs.TryGetValue(queue.Name, out var backlog))
                continue;

            var isWanted = query.Team?.Covers(task.Definition.Utf8Name) != false
                && !(query.OnlyAlerting && task.Definition.IsWithoutAlert);
            var isPaused = task.Phase == TaskPhase.Paused;
            var mayBeSuspended = isWanted && task.Definition.Type == TaskType.OneShot && (task.IsRunning || isPaused);
            var unsent = mayBeSuspended ? UnsentRun.Find(task) : null;
            var isRetrying = !isPaused && unsent is { Run.IsFailing: true };
            var isAtFailingService =
                isRetrying && !_services.HealthOf(task.Definition.Utf8Url, nowMs, query.LateAfter).Works;
            if (isAtFailingService)
                backlog.NoteFailingService();

            var next = WaitingRun.FindNext(task, _tasks);
            var isWaiting = next?.SinceMs <= nowMs;
            if (next is { } run && (isWaiting || run.UsesBudget))
                backlog.Add(task, run, isWanted, isAtFailingService);

            var hasTimeLeft = unsent is { Deadline: { LengthMs: not 0 } deadline } && !deadline.IsOverAt(nowMs);
            var isSuspended = isPaused ? unsent?.SinceMs <= nowMs : isRetrying && !isWaiting;
            backlog.HasSuspendedRuns |= hasTimeLeft && isSuspended;
        }
    }

    /// <summary>
    /// Sets <see cref="QueueBacklog.IsExplainedByService"/>. Each query has its own answer, because the failing service
    /// of one team does not explain to another team why its runs will be late.
    /// </summary>
    private void NoteFailingServices(Dictionary<string, QueueBacklog> backlogs, BacklogQuery query)
    {
        foreach (var (key, seen) in _seenFailing)
        {
            if (_time.GetElapsedTime(seen) >= query.LateAfter)
                _seenFailing.Remove(key);
        }

        foreach (var (name, backlog) in backlogs)
        {
            if (backlog.IsServiceFailing && _tasks.OpenIncidents.FindingsOf(TaskProblems.RunsRetrying).Any())
                _seenFailing[(name, query)] = _time.GetTimestamp();
            backlog.IsExplainedByService = backlog.IsServiceFailing || _seenFailing.ContainsKey((name, query));
        }
    }

    /// <summary>
    /// Returns the new verdict on a backlog, and writes it into the backlog. The verdict changes only after the
    /// forecast has contradicted it for late_after. With a late_after of 60 seconds, a forecast that is bad for 40
    /// seconds changes nothing.
    /// </summary>
    private Verdict Judge(QueueBacklog backlog, List<Finding> alerts, TimeSpan lateAfter)
    {
        var verdict = _verdicts.GetValueOrDefault(backlog.Name) ?? FirstVerdictOn(backlog.Name, alerts);

        // The forecast counts the runs that will miss their deadline. While the rate of the queue is unknown, there is
        // no forecast, and the verdict stays.
        var atRisk = backlog.CountAtRisk();
        if (atRisk is { } known)
            verdict = Follow(verdict, isAtRisk: known.All > 0, backlog, lateAfter);

        // The verdict is about the whole queue, but the query may want only the runs of one team. That team is not
        // warned if its own runs have no deadline, or if only the runs of others are at risk.
        var concernsOnlyOthers = !backlog.HasDeadlines || atRisk is { All: > 0, Wanted: 0 };
        backlog.IsRunningOut = verdict.IsRunningOut && !concernsOnlyOthers;
        backlog.HasLasted = verdict.WasReported || _time.GetElapsedTime(verdict.FirstSeen) >= lateAfter;
        return verdict;
    }

    private Verdict Follow(Verdict verdict, bool isAtRisk, QueueBacklog backlog, TimeSpan lateAfter)
    {
        var differsSince = verdict.DiffersSince ?? _time.GetTimestamp();
        var hasHeld = _time.GetElapsedTime(differsSince) >= lateAfter;
        var cannotWait = backlog.IsHopeless || backlog.IsStallUrgent;
        var mayChange = isAtRisk ? (hasHeld && backlog.IsRateTrusted) || cannotWait : hasHeld;
        return isAtRisk == verdict.IsRunningOut || mayChange
            ? verdict with { IsRunningOut = isAtRisk, DiffersSince = null }
            : verdict with { DiffersSince = differsSince };
    }

    private Verdict FirstVerdictOn(string queue, List<Finding> alerts) => new(
        FirstSeen: _time.GetTimestamp(),
        WasReported: alerts.Exists(alert => alert.Name == queue),
        IsRunningOut: alerts.Exists(alert => alert.Name == queue && alert.RunningOut));

    /// <param name="FirstSeen">The timestamp at which this node found the backlog.</param>
    /// <param name="WasReported">Whether it had an alert then.</param>
    /// <param name="IsRunningOut">Whether runs will miss their deadline.</param>
    /// <param name="DiffersSince">The timestamp since which the forecast says otherwise, or null.</param>
    private sealed record Verdict(long FirstSeen, bool WasReported, bool IsRunningOut, long? DiffersSince = null);
}

/// <param name="LateAfter">For how long a run must have waited to be late, and a forecast must have held.</param>
internal sealed record BacklogQuery(TimeSpan LateAfter)
{
    /// <inheritdoc cref="IncompleteQuery.Team"/>
    public NamePrefix? Team { get; init; }

    /// <summary>
    /// Whether to leave out the tasks with "alert": false, and to add the backlogs that have only
    /// <see cref="QueueBacklog.HasSuspendedRuns"/>.
    /// </summary>
    public bool OnlyAlerting { get; init; }
}
