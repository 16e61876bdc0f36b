using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Decides whether the late runs of this node belong to an outage, which has its own alert. They do while the node
/// catches up: the runs that the outage has delayed become fewer, and no later run is late. Not thread-safe.
/// </summary>
internal sealed class OutageCatchUp(ITaskReader tasks, UnsentRuns unsent, Func<TimeSpan> lateAfter, TimeProvider time)
{
    /// <summary>An outage that ends further in the future was reported by a wrong clock.</summary>
    private const long MaxAheadMs = 60_000;

    private readonly ReusedResults<long, (long Delayed, long Later)> _unsent =
        new(endMs => unsent.Count(endMs, lateAfter()), time);

    // The end of the outage that the node catches up on, and its delayed runs at the last check.
    private long _endMs;
    private long _delayed;

    // The timestamp at which those runs last became fewer.
    private long _progress;

    /// <summary>When the latest outage in the state has ended. 0 if there is none.</summary>
    public static long FindEndMs(ITaskReader tasks, long nowMs) =>
        tasks.OpenIncidents.FindingsOf(ClusterProblems.Outage).Select(static outage => outage.Until!.Value.UnixMs)
            .Where(endMs => endMs - nowMs < MaxAheadMs).DefaultIfEmpty().Max();

    /// <summary>The part of a lateness that came after the latest outage.</summary>
    public static long OwnSecondsOf(long lateMs, ITaskReader tasks, long nowMs) =>
        (long)Math.Round(Math.Max(0, Math.Min(lateMs, nowMs - FindEndMs(tasks, nowMs))) / 1000.0);

    /// <summary>Call this about once a second while runs are late.</summary>
    /// <param name="sinceMs">Since when the oldest unsent run has waited.</param>
    /// <param name="nowMs">The wall clock.</param>
    public bool Explains(long sinceMs, long nowMs)
    {
        var endMs = FindEndMs(tasks, nowMs);
        if (sinceMs > endMs)
            return false;

        var (delayed, later) = _unsent.Find(endMs);
        if (endMs != _endMs || delayed < _delayed)
            _progress = time.GetTimestamp();
        _endMs = endMs;
        _delayed = delayed;
        return later == 0 && time.GetElapsedTime(_progress) <= lateAfter();
    }
}
