using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Notices an outage after its end, which the <see cref="Reconciler"/> then reports. Register it as an observer of the
/// state. There are two kinds of outage:
/// <list type="bullet">
/// <item>No node could send, so the log has a gap before a renewal. Every node that sees that renewal when it is new
/// reports the gap, and the state keeps the first report.</item>
/// <item>The log went on, but writes failed on most nodes.</item>
/// </list>
/// </summary>
/// <remarks>
/// For example, all nodes lose power on Monday at 22:00, and start on Tuesday at 06:00. The first renewals of Tuesday
/// show a gap of eight hours. The report names that gap, and counts the runs that were due in it.
/// </remarks>
/// <param name="settled">Completes when the time can be trusted.</param>
/// <param name="time">The time of the cluster.</param>
internal sealed class OutageMonitor(ITaskReader tasks, IClusterHealth cluster, Task settled, TimeProvider time)
    : IStateObserver
{
    private const long MinGapMs = 60_000;

    /// <summary>Long enough for one node's report to reach the others.</summary>
    private const int TurnsBetweenReports = 5;

    // Only for the applier: the time of the last sign of life in the log, the index that was applied just before that
    // renewal, and whether its node was stopping.
    private long _aliveMs;
    private long _indexBeforeAlive = -1;
    private bool _hasStopped;

    // Only for the applier: the session of the last renewal.
    private OwnerSession _lastSession;

    // Written by the applier: the tasks when the log went on after a gap, until a sign of life ends that gap.
    // MayReport reads it.
    private volatile FrozenTasks? _afterGap;

    // The applier puts a gap here, with the tasks as they were at its end. The iteration takes it.
    private Gap? _gap;

    // Written by the iteration, read by the reconciler: counted, and not in the log yet.
    private volatile Finding? _unreported;

    // Only for the iteration: writes have failed for long enough, and the iteration saw that last at this timestamp.
    private (Finding Outage, long Seen)? _failing;

    // Written by the iteration, read by MayReport: whether the iteration has something that may become a report.
    private volatile bool _isWorking;

    public required NodeId Self { get; init; }

    /// <summary>The time between two iterations.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>
    /// Whether a report may be on its way. An outage passes these fields in this order, and then reaches the state. So
    /// ask this before you read the state. Thread-safe.
    /// </summary>
    public bool MayReport
    {
        get
        {
            // An idle single node does not renew again, so it would wait for ever.
            var awaitsSignOfLife = _afterGap is not null && !cluster.IsAlone;
            return awaitsSignOfLife || Volatile.Read(ref _gap) is not null || _isWorking;
        }
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    public void SessionRenewed(LiveSession session)
    {
        var atMs = session.LastRenewal.NowMs;
        var minMs = Math.Max(MinGapMs, 2 * session.LastRenewal.HoldMs);

        // A single node renews only during calls, so a gap between its own renewals is no outage.
        var followsGap = atMs - _aliveMs >= minMs && !(cluster.IsAlone && session.Session == _lastSession);
        _lastSession = session.Session;
        if (followsGap && IsRecent(atMs, minMs) && !session.LastRenewal.Draining && tasks.Counters.Tasks > 0)
            _afterGap ??= tasks.Freeze();

        // A renewal does not prove that the cluster worked at its time. One that was proposed at 03:00, in the middle
        // of an outage, can be committed at 06:00. So it is a sign of life only if its node had already applied the
        // previous sign of life.
        if (session.LastRenewal.Applied <= _indexBeforeAlive)
            return;

        if (_afterGap is { } frozen)
        {
            // An idle single node does not renew. After a crash, the log does not show when it failed.
            var isExact = _aliveMs != 0 && (_hasStopped || !cluster.IsAlone);
            Interlocked.Exchange(ref _gap, new Gap(_aliveMs, atMs, minMs, isExact, frozen))?.Tasks.Dispose();
            _afterGap = null;
        }

        NoteAlive(atMs);
        _indexBeforeAlive = tasks.Applied.Value;
        _hasStopped = session.LastRenewal.Draining;
    }

    /// <summary>
    /// A single node renews rarely, so the end of a run is its sign of life. In a cluster it is none, because a result
    /// can be committed long after its time.
    /// </summary>
    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (tasks.Ownership.Live.Length <= 1)
            _aliveMs = Math.Max(_aliveMs, run.EndMs);
    }

    public void StateReplaced()
    {
        _afterGap?.Dispose();
        _aliveMs = 0;
        _indexBeforeAlive = -1;
        _hasStopped = false;
        _afterGap = null;
        foreach (var live in tasks.Ownership.Live)
            NoteAlive(live.LastRenewal.NowMs);
    }

    /// <summary>Call this about once a second, from one thread at a time.</summary>
    public Task RunOnceAsync()
    {
        if (settled.IsCompleted && Volatile.Read(ref _gap) is not null)
        {
            _isWorking = true;
            var gap = Interlocked.Exchange(ref _gap, null)!;
            using (gap.Tasks)
                _unreported = Judge(gap) ?? _unreported;
        }

        WatchWrites();
        _unreported = FindUnreported();
        _isWorking = _unreported is not null || _failing is not null;
        return Task.CompletedTask;
    }

    /// <summary>An outage that is not in the state yet, or null. Thread-safe.</summary>
    public Finding? FindUnreported() => _unreported is { } outage && !IsReported(outage) ? outage : null;

    private static bool IsInLimitedQueue(TaskRecord task) => task.Queue is { Limits.AreNone: false };

    /// <summary>False for an old renewal that this node applies while it catches up.</summary>
    private bool IsRecent(long atMs, long withinMs) => Math.Abs(NowMs - atMs) < withinMs;

    /// <summary>
    /// Notes an outage while writes fail on most nodes, and reports it when they work again. Each node has measured
    /// slightly different times. So they wait in the order of their ids, and later ones find the report of the first.
    /// </summary>
    private void WatchWrites()
    {
        if (cluster.FindWritesFailingOnMost() is var (firstMs, lastMs) && lastMs - firstMs >= MinGapMs)
        {
            var soFar = ClusterProblems.Outage.About(detail: ClusterProblems.WritesFailing.Name) with
            {
                Since = new(firstMs), Until = new(lastMs),
            };
            _failing = (soFar, time.GetTimestamp());
        }
        else if (_failing is var (outage, seen) && _unreported is null)
        {
            var rank = 1 + tasks.Ownership.Live.Count(live => live.Session.Node.Value < Self.Value);
            if (time.GetElapsedTime(seen) >= rank * TurnsBetweenReports * Interval)
            {
                _unreported = outage;
                _failing = null;
            }
        }
    }

    /// <summary>Whether the outages in the state already cover this one, except for less than a minute.</summary>
    private bool IsReported(Finding outage)
    {
        var fromMs = outage.Since!.Value.UnixMs;
        var toMs = outage.Until!.Value.UnixMs;
        var knownMs = tasks.OpenIncidents.FindingsOf(ClusterProblems.Outage).Sum(known =>
            Math.Max(0, Math.Min(toMs, known.Until!.Value.UnixMs) - Math.Max(fromMs, known.Since!.Value.UnixMs)));
        return toMs - fromMs - knownMs < MinGapMs;
    }

    /// <summary>A time in the future comes from a wrong clock, and must not hide the gaps before it.</summary>
    private void NoteAlive(long atMs)
    {
        var limitMs = NowMs + MinGapMs;
        var believedMs = atMs <= limitMs ? atMs : 0;

        // The limit also applies to the former value, because this node's clock may have been set back since.
        _aliveMs = Math.Min(Math.Max(_aliveMs, believedMs), limitMs);
    }

    /// <summary>Null if the gap was no outage.</summary>
    private Finding? Judge(Gap gap)
    {
        // This node may have started with a clock that was ahead.
        if (gap.ToMs - NowMs >= gap.MinMs)
            return null;

        var count = 0L;
        var firstMs = gap.ToMs;
        foreach (var task in gap.Tasks.Tasks())
        {
            var wasDueInGap = task.NextDueMs != 0 && task.NextRunMs >= gap.FromMs && task.NextRunMs <= gap.ToMs;
            if (!wasDueInGap || task.Phase == TaskPhase.Paused)
                continue;
            count += Backlog.CountDue(task, tasks, gap.ToMs);

            // Only a run that nothing else kept waiting proves that no node was there.
            if (task.Runs.IsEmpty && !IsInLimitedQueue(task)
                && tasks.Order.BlockingTimeOf(task, task.NextDueMs) is null)
                firstMs = Math.Min(firstMs, task.NextRunMs);
        }

        var fromMs = gap.IsExact ? gap.FromMs : firstMs;
        return gap.ToMs - fromMs < gap.MinMs
            ? null
            : ClusterProblems.Outage.About() with { Since = new(fromMs), Until = new(gap.ToMs), Count = count };
    }

    /// <param name="FromMs">The last sign of life before the gap. 0 if the log has none.</param>
    /// <param name="MinMs">A shorter gap is no outage.</param>
    /// <param name="IsExact">Whether the outage began at FromMs. Otherwise, the first missed run shows when.</param>
    /// <param name="Tasks">The tasks as they were at the end of the gap.</param>
    private sealed record Gap(long FromMs, long ToMs, long MinMs, bool IsExact, FrozenTasks Tasks);
}
