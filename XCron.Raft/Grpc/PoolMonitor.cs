using Microsoft.Extensions.Logging;
using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>
/// Warns when work waits long in the thread pool. Kestrel and the HTTP client run there, so heartbeats wait as long.
/// </summary>
internal sealed class PoolMonitor(TimeProvider time, ILogger logger) : IThreadPoolWorkItem
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    // Half of the default election timeout.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);

    // Set by the node's loop and cleared by the pool. The other fields belong to the pool while it is set.
    private volatile bool _isQueued;
    private long _queuedAt = time.GetTimestamp();
    private long? _warnedAt;

    /// <summary>Queues a probe if one is due. Call this regularly from the node's loop.</summary>
    public void Look()
    {
        if (_isQueued || time.GetElapsedTime(_queuedAt) < ProbeInterval)
            return;

        (_queuedAt, _isQueued) = (time.GetTimestamp(), true);
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        var waited = time.GetElapsedTime(_queuedAt);
        if (waited >= MaxWait && (_warnedAt is not { } warnedAt || time.GetElapsedTime(warnedAt) >= WarningInterval))
        {
            _warnedAt = time.GetTimestamp();
            RaftTrace.PoolStarved(logger, (long)waited.TotalMilliseconds, ThreadPool.ThreadCount);
        }

        _isQueued = false;
    }
}
