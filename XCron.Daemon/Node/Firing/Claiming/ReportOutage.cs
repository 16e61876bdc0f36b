using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// A long job must not fail for its silence while its worker could not report. So this remembers when the last possible
/// outage ended: at the start of this process, and after it had no majority, was paused, saw its clock jump, could not
/// write a report, or applied an import. Only the owner of a task lets its long jobs expire, and the owner notices
/// every outage of the cluster in one of these ways. Thread-safe.
/// </summary>
internal sealed class ReportOutage(TimeProvider time)
{
    // Written by any thread that notices an outage, read by the timing loop and the claims.
    private long _endMs = time.GetUtcNow().ToUnixTimeMilliseconds();

    public long EndMs => Volatile.Read(ref _endMs);

    public void EndsNow() => Volatile.Write(ref _endMs, time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>When the first long job of a task fails unless a report comes; long.MaxValue for never.</summary>
    public long ExpiryOf(TaskRecord task)
    {
        var endMs = EndMs;
        return task.Runs.FindFirstToExpire(endMs, alsoHeld: true)?.Job!.ExpiryMs(endMs) ?? long.MaxValue;
    }
}
