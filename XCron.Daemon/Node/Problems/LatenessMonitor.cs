using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Judges whether this node sends runs late. That goes by how long they have really waited, so that the overdue run of
/// a task that was just resumed is no problem.
/// </summary>
internal sealed class LatenessMonitor(ITaskReader tasks, UnsentRuns unsent, Func<TimeSpan> lateAfter, TimeProvider time)
{
    /// <summary>Runs that were late at the start are soon sent. The reconciler must have time to see them.</summary>
    private static readonly TimeSpan StartIsShownFor = TimeSpan.FromSeconds(5);

    private readonly long _startMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private readonly LongestWait _longestWait = new();
    private readonly OutageCatchUp _catchUp = new(tasks, unsent, lateAfter, time);
    private readonly ReusedResults<TimeSpan, LateRuns> _lateRuns = new(unsent.Describe, time);

    private Ownership _ownership = Ownership.Nobody;

    // How late runs were at the start of this process. It is kept until it is known whether an outage explains it.
    private long _unjudgedAtStartMs;

    // The part of that which no outage explains, and the timestamp of this verdict.
    private (long LateMs, long Judged) _atStart;

    // Replaced by each iteration. Requests and the reconciler read it.
    private volatile Lateness _verdict = new(LateMs: 0, IsUnknown: true);

    public Lateness Verdict => _verdict;

    /// <summary>A node whose state is stale waits for runs that others have long sent.</summary>
    public void NoteStale() => _verdict = new(LateMs: 0, IsUnknown: true);

    /// <summary>Call this about once a second, from one thread at a time.</summary>
    /// <param name="overdueMs">How long the oldest unsent run has been due.</param>
    /// <param name="lateAtStartMs">How late an outage has made the runs that were claimed since the last call.</param>
    /// <param name="mayReportOutage">Whether this node has noticed an outage that is not in the state yet.</param>
    public void RunOnce(long overdueMs, long lateAtStartMs, bool mayReportOutage)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var ownership = tasks.Ownership;
        if (!ownership.Owners.SequenceEqual(_ownership.Owners))
            _longestWait.NoteTakeover(nowMs);
        _ownership = ownership;
        var waitMs = _longestWait.Measure(overdueMs, nowMs);

        // Right after a start, runs that an outage has made late can be sent before they are seen as overdue.
        _unjudgedAtStartMs = Math.Max(_unjudgedAtStartMs, lateAtStartMs);
        if (mayReportOutage)
        {
            NoteStale();
            return;
        }

        var limitMs = lateAfter().TotalMilliseconds;
        if (_unjudgedAtStartMs > limitMs && _startMs - _unjudgedAtStartMs > OutageCatchUp.FindEndMs(tasks, nowMs))
            _atStart = (_unjudgedAtStartMs, time.GetTimestamp());
        _unjudgedAtStartMs = 0;

        var atStartMs = time.GetElapsedTime(_atStart.Judged) < StartIsShownFor ? _atStart.LateMs : 0;
        var isLate = atStartMs > 0 || (waitMs > limitMs && !_catchUp.Explains(nowMs - waitMs, nowMs));

        // An open alert lasts while runs are half as late, so their tasks matter from then on.
        var runs = waitMs > limitMs / 2 ? _lateRuns.Find(isLate ? lateAfter() : lateAfter() / 2) : null;
        _verdict = new(isLate ? Math.Max(overdueMs, atStartMs) : 0, IsUnknown: false)
        {
            AreAllMuted = runs is { AreAllMuted: true } && atStartMs == 0,
            FullHost = runs?.FullHost,
        };
    }
}

/// <param name="LateMs">How overdue the oldest run is, if the node is late. Otherwise 0.</param>
internal sealed record Lateness(long LateMs, bool IsUnknown)
{
    /// <inheritdoc cref="LateRuns.AreAllMuted"/>
    public bool AreAllMuted { get; init; }

    /// <inheritdoc cref="LateRuns.FullHost"/>
    public string? FullHost { get; init; }
}
