using System.Collections.Concurrent;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the due runs that wait for their queues, for status, alerts and metrics. For each queue it keeps a verdict on
/// whether the backlog is "running out", which means that runs will miss their deadline. It reads tasks only while an
/// owner reports waiting runs. Nothing here is stored: a node that starts learns the rates again, and takes its first
/// verdicts from the open alerts. Thread-safe.
/// </summary>
internal sealed class QueueBacklogs
{
    private readonly ITaskReader _tasks;
    private readonly TimeProvider _time;
    private readonly ReusedResults<BacklogQuery, QueueBacklog[]> _results;
    private readonly ConcurrentDictionary<string, QueueProgress> _progress = new(StringComparer.Ordinal);

    // The verdict on each queue with a backlog. It needs no lock, because only searches use it, one at a time.
    private Dictionary<string, Verdict> _verdicts = [];

    public QueueBacklogs(ITaskReader tasks, TimeProvider time)
    {
        _tasks = tasks;
        _time = time;
        _results = new(Search, time);
    }

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Call this every few seconds, so that it knows for how long a forecast has held.</summary>
    public QueueBacklog[] Find(BacklogQuery query) => _results.Find(query);

    public WorkingRetries FindWorkingRetries(long nowMs, TimeSpan lateAfter) =>
        new(_tasks, queue => ProgressOf(queue).LastRetrySuccessMs, nowMs, (long)lateAfter.TotalMilliseconds);

    /// <summary>Counts a first attempt towards the rate of its queue. See <see cref="QueueProgress"/>.</summary>
    public void AttemptGranted(TaskRecord task)
    {
        if (task is not { Queue: { } queue, Run: { Attempt: 1 } run })
            return;
        var sinceMs = Math.Max(run.ScheduledMs + run.DelayMs, task.CreateTimeMs);
        ProgressOf(queue).NoteStep(run.ClaimedMs, sinceMs, queue.Running);
    }

    /// <summary>Counts a retry that has succeeded towards the rate of its queue.</summary>
    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (before.Queue is not { } queue || run is not { Status: RunStatus.Ok, Attempt: > 1 })
            return;
        var progress = ProgressOf(queue);

        // With waitedSinceMs 0, a retry is never taken as a sign that the queue was idle.
        progress.NoteStep(run.EndMs, waitedSinceMs: 0, queue.Running);
        progress.LastRetrySuccessMs = run.EndMs;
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
            _progress[queue.Name] = new(limits, resumedMs) { LastRetrySuccessMs = former.LastRetrySuccessMs };
        }

        foreach (var (name, _) in _progress)
        {
            if (_tasks.Queues.Find(name) is null)
                _progress.TryRemove(name, out _);
        }
    }

    private QueueProgress ProgressOf(TaskQueue queue) =>
        _progress.GetOrAdd(queue.Name, static (_, limits) => new(limits, resumedMs: 0), queue.Limits);

    private QueueBacklog[] Search(BacklogQuery query)
    {
        var nowMs = NowMs;
        var lateByMs = nowMs - (long)query.LateAfter.TotalMilliseconds;
        var backlogs = _tasks.Queues.All.Where(static queue => queue.Waiting > 0).ToDictionary(
            static queue => queue.Name, queue => new QueueBacklog(queue, ProgressOf(queue), nowMs, lateByMs));
        if (backlogs.Count > 0)
            ReadTasks(backlogs, query, nowMs);

        _verdicts = backlogs.ToDictionary(static one => one.Key, one => Judge(one.Value, query.LateAfter));
        return [.. backlogs.Values.Where(HasWantedRun).OrderBy(static one => one.Name, StringComparer.Ordinal)];
    }

    /// <summary>Whether the backlog has a run of a task that the query selects.</summary>
    private static bool HasWantedRun(QueueBacklog backlog) => backlog.OldestMs != long.MaxValue;

    private void ReadTasks(Dictionary<string, QueueBacklog> backlogs, BacklogQuery query, long nowMs)
    {
        var working = FindWorkingRetries(nowMs, query.LateAfter);
        using var scan = new TaskScan(_tasks) { DueByMs = nowMs };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (_tasks.Queues.Of(task.Definition) is not { } queue
                || !backlogs.TryGetValue(queue.Name, out var backlog))
                continue;

            var isWanted = query.Team?.Covers(task.Definition.Utf8Name) != false
                && !(query.OnlyAlerting && task.Definition.IsWithoutAlert);
            if (WaitingRun.Find(task, _tasks, nowMs) is { } run)
                backlog.Add(task, run, isWanted);
            if (FindFailingOneTimeRun(task) is { } failing && !working.OnlyWaitsForItsTurn(task, failing))
                backlog.AddRetrying(failing.FailingSinceMs, isWanted);
        }
    }

    private static OpenRun? FindFailingOneTimeRun(in TaskFrame task) =>
        task is { IsRunning: true, Phase: TaskPhase.Scheduled, Definition.Type: TaskType.OneShot }
            ? task.ToRecord(queue: null).Runs.FindFailing()
            : null;

    /// <summary>
    /// Returns the new verdict on a backlog, and writes it into the backlog. The verdict changes only after the
    /// forecast has contradicted it for late_after. With a late_after of 60 seconds, a forecast that is bad for 40
    /// seconds changes nothing.
    /// </summary>
    private Verdict Judge(QueueBacklog backlog, TimeSpan lateAfter)
    {
        var verdict = _verdicts.GetValueOrDefault(backlog.Name) ?? FirstVerdictOn(backlog.Name);

        // The forecast counts the runs that will miss their deadline. While the rate of the queue is unknown, there is
        // no forecast, and the verdict stays.
        var atRisk = backlog.CountAtRisk();
        var isAtRisk = atRisk is null ? verdict.IsRunningOut : atRisk.Value.All > 0;
        var differsSince = verdict.DiffersSince ?? _time.GetTimestamp();
        var followsForecast = isAtRisk == verdict.IsRunningOut || _time.GetElapsedTime(differsSince) >= lateAfter;
        verdict = followsForecast
            ? verdict with { IsRunningOut = isAtRisk, DiffersSince = null }
            : verdict with { DiffersSince = differsSince };

        // The verdict is about the whole queue, but the query may want only the runs of one team. That team is not
        // warned if its own runs have no deadline, or if only the runs of others are at risk.
        var concernsOnlyOthers = !backlog.HasDeadlines || atRisk is { All: > 0, Wanted: 0 };
        backlog.IsRunningOut = verdict.IsRunningOut && !concernsOnlyOthers;
        backlog.HasLasted = verdict.WasReported || _time.GetElapsedTime(verdict.FirstSeen) >= lateAfter;
        return verdict;
    }

    private Verdict FirstVerdictOn(string queue)
    {
        var alerts = _tasks.OpenIncidents.FindingsOf(FindingKinds.QueueBacklog).Where(found => found.Name == queue)
            .ToList();
        return new(
            FirstSeen: _time.GetTimestamp(),
            WasReported: alerts.Count > 0,
            IsRunningOut: alerts.Exists(static found => found.RunningOut));
    }

    /// <param name="FirstSeen">The timestamp at which this node found the backlog.</param>
    /// <param name="WasReported">Whether it had an alert then.</param>
    /// <param name="IsRunningOut">Whether runs will miss their deadline.</param>
    /// <param name="DiffersSince">The timestamp since which the forecast says otherwise, or null.</param>
    private sealed record Verdict(long FirstSeen, bool WasReported, bool IsRunningOut, long? DiffersSince = null);
}

/// <param name="LateAfter">For how long a run must have waited to be late, and a forecast must have held.</param>
internal sealed record BacklogQuery(TimeSpan LateAfter)
{
    /// <inheritdoc cref="UndoneQuery.Team"/>
    public NamePrefix? Team { get; init; }

    /// <inheritdoc cref="UndoneQuery.OnlyAlerting"/>
    public bool OnlyAlerting { get; init; }
}
