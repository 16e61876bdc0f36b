namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// An upper bound of the time for which a run of this node has been free to go. A run is overdue from its scheduled
/// time, also if it was paused, and nothing stores when a pause ended. But a wait grows only as fast as the clock. So a
/// run that is suddenly an hour overdue has waited no longer than the runs that were there before it.
/// </summary>
internal sealed class LongestWait
{
    /// <summary>A node needs some seconds to read the tasks of new shards.</summary>
    private const long TakeoverMs = 10_000;

    // No run has been free to go since before this time.
    private long _sinceMs;
    private long _formerDueMs;
    private long? _takeoverMs;

    /// <summary>The runs that appear now can have waited on another node, so all their lateness counts.</summary>
    public void NoteTakeover(long nowMs) => _takeoverMs = nowMs;

    /// <summary>Call this about once a second. Returns the wait in milliseconds.</summary>
    /// <param name="overdueMs">How long the oldest unsent run has been due.</param>
    /// <param name="nowMs">The wall clock.</param>
    public long Measure(long overdueMs, long nowMs)
    {
        // One measurement can miss a run that is just being tried again, so two in a row must agree.
        var dueMs = nowMs - overdueMs;
        var oldestDueMs = Math.Min(dueMs, _formerDueMs);
        _formerDueMs = dueMs;

        // The bound is never in the future, also if the clock was set back.
        var isTakingOver = nowMs - _takeoverMs is >= 0 and < TakeoverMs;
        _sinceMs = isTakingOver ? 0 : Math.Min(nowMs, Math.Max(_sinceMs, oldestDueMs));
        return Math.Min(overdueMs, nowMs - _sinceMs);
    }
}
