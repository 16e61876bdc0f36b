namespace XCron.Daemon.Node.Problems;

/// <summary>
/// An upper bound of how long any run of this node has waited while nothing held it back. For example, a task that was
/// paused for an hour is resumed. Its run is an hour overdue at once, and nothing stores when the pause ended. But a
/// second ago no run was overdue, so this one has waited for a second at most.
/// </summary>
internal sealed class LongestWait
{
    /// <summary>A node needs some seconds to read the tasks of new shards.</summary>
    private const long TakeoverMs = 10_000;

    // The wait of every run began at this time or later.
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
