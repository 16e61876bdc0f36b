using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Runtime.CompilerServices;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Lets the TLS handshakes with one service compute on half of the cores. Each takes milliseconds, so the hundreds of a
/// wide queue would otherwise fill the thread pool, and all other callbacks would wait behind them. Code that awaits
/// this has a turn until it next waits. So a handshake that waits for the network holds up no other. Thread-safe.
/// </summary>
[SuppressMessage("Performance", "CA1822", Justification = "await needs members of the instance.")]
internal sealed class HandshakeLimiter : INotifyCompletion
{
    /// <summary>Services share these by their hash, so that there is nothing to forget.</summary>
    private static readonly HandshakeLimiter[] All = [.. Enumerable.Range(0, 64).Select(_ => new HandshakeLimiter())];

    private readonly TaskScheduler _scheduler = new ConcurrentExclusiveSchedulerPair(
        TaskScheduler.Default, Math.Max(1, Environment.ProcessorCount / 2), maxItemsPerTask: 1).ConcurrentScheduler;

    public bool IsCompleted => false;

    public static HandshakeLimiter Of(DnsEndPoint service) =>
        All[(uint)HashCode.Combine(service.Host, service.Port) % All.Length];

    public HandshakeLimiter GetAwaiter() => this;

    /// <summary>If SslStream saw the scheduler, it would move its work back to the thread pool.</summary>
    public void OnCompleted(Action continuation) =>
        Task.Factory.StartNew(continuation, CancellationToken.None, TaskCreationOptions.HideScheduler, _scheduler);

    public void GetResult()
    {
    }
}
