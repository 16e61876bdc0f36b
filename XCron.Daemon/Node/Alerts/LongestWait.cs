namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// For how long a run of this node has been free to go. A run is overdue from its scheduled time, also if a pause or
/// another run has held it back, and nothing stores when that ended. But a wait grows only as fast as the clock. So a
/// run that is suddenly an hour overdue has not waited for longer than the runs that were there before it.
/// </summary>
internal sealed class LongestWait
{
    // No run has been free to go since before this time.
    private long _sinceMs;
    private long _formerDueMs;

    /// <summary>Call this about once a second. Returns the wait in milliseconds.</summary>
    /// <param name="overdueMs">How long the oldest unsent run has been due.</param>
    /// <param name="nowMs">The wall clock.</param>
    public long Look(long overdueMs, long nowMs)
    {
        // One look can miss a run that is just being tried again, so two in a row must agree.
        var dueMs = nowMs - overdueMs;
        var oldestDueMs = Math.Min(dueMs, _formerDueMs);
        _formerDueMs = dueMs;

        // The clock may have been set back.
        _sinceMs = Math.Min(nowMs, Math.Max(_sinceMs, oldestDueMs));
        return Math.Min(overdueMs, nowMs - _sinceMs);
    }
}
