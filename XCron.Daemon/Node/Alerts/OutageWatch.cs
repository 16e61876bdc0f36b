using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Notices that no node could send for a while: the log has a gap before a renewal. Every node that sees that renewal
/// when it is new reports the outage, and the state keeps the first report. Register it as an observer of the state.
/// </summary>
/// <param name="tasks">The state.</param>
/// <param name="replica">Takes the report.</param>
/// <param name="isAlone">A single node renews only when it starts and stops, so a gap alone says nothing.</param>
/// <param name="settled">Completes when the time can be trusted.</param>
/// <param name="time">The time of the cluster.</param>
internal sealed class OutageWatch(
    ITaskReader tasks, IReplica replica, Func<bool> isAlone, Task settled, TimeProvider time)
    : IStateObserver
{
    private const long MinGapMs = 60_000;

    // Only for the applier: the last sign of life in the log, and whether it was a stop.
    private long _aliveMs;
    private bool _hasStopped;

    // The applier puts a gap here, with the tasks as they were at its end. The turn takes it.
    private Gap? _gap;

    // Only for the turn: counted, and not in the log yet.
    private Finding? _unreported;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    public void SessionRenewed(LiveSession session)
    {
        var (atMs, minMs) = (session.LastRenewal.NowMs, Math.Max(MinGapMs, 2 * session.LastRenewal.HoldMs));
        if (atMs - _aliveMs >= minMs && Math.Abs(NowMs - atMs) < minMs && !session.LastRenewal.Draining
            && tasks.Counters.Tasks > 0)
        {
            var isExact = _aliveMs != 0 && (_hasStopped || !isAlone());
            Interlocked.Exchange(ref _gap, new Gap(_aliveMs, atMs, minMs, isExact, tasks.Freeze()))?.Tasks.Dispose();
        }

        NoteAlive(atMs);
        _hasStopped = session.LastRenewal.Draining;
    }

    public void RunEnded(TaskRecord before, FinishedRun run) => _aliveMs = Math.Max(_aliveMs, run.EndMs);

    public void StateReplaced()
    {
        (_aliveMs, _hasStopped) = (0, false);
        foreach (var live in tasks.Ownership.Live)
            NoteAlive(live.LastRenewal.NowMs);
    }

    /// <summary>Call this about once a second, from one thread at a time.</summary>
    public async Task TurnAsync()
    {
        if (settled.IsCompleted && Interlocked.Exchange(ref _gap, null) is { } gap)
        {
            using (gap.Tasks)
                _unreported = Judge(gap) ?? _unreported;
        }

        if (_unreported is { } outage && tasks.Version.Has(Rule.FindingsAsIncidents)
            && await replica.ProposeAsync(ProblemWatch.Report(outage, isOver: false, NowMs)) is ProposeOutcome.Applied)
            _unreported = null;
    }

    /// <summary>A time in the future comes from a wrong clock, and must not hide the gaps before it.</summary>
    private void NoteAlive(long atMs)
    {
        var limitMs = NowMs + MinGapMs;
        _aliveMs = Math.Min(Math.Max(_aliveMs, atMs <= limitMs ? atMs : 0), limitMs);
    }

    /// <summary>Null if the gap was no outage.</summary>
    private Finding? Judge(Gap gap)
    {
        // This node may have started with a clock that was ahead.
        if (gap.ToMs - NowMs >= gap.MinMs)
            return null;

        var (count, firstMs) = (0L, gap.ToMs);
        foreach (var task in gap.Tasks.Tasks())
        {
            if (task.NextDueMs == 0 || task.NextRunMs > gap.ToMs || task.NextRunMs < gap.FromMs
                || task.Phase == TaskPhase.Paused)
                continue;
            count += Backlog.CountDue(task, tasks, gap.ToMs);

            // Only a run that nothing else kept waiting proves that no node was there.
            if (task.Runs.IsEmpty && task.Queue is not { Limits.AreNone: false }
                && tasks.Order.HoldOf(task, task.NextDueMs) is null)
                firstMs = Math.Min(firstMs, task.NextRunMs);
        }

        var fromMs = gap.IsExact ? gap.FromMs : firstMs;
        return gap.ToMs - fromMs < gap.MinMs
            ? null
            : new() { Kind = FindingKinds.Outage, Since = new(fromMs), Until = new(gap.ToMs), Count = count };
    }

    private sealed record Gap(long FromMs, long ToMs, long MinMs, bool IsExact, FrozenTasks Tasks);
}
