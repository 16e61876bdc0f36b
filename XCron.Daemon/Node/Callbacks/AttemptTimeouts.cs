using System.Collections.Concurrent;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Gives each attempt a token with a timer. Few timers fire, so the next attempt can reuse both. The pool is never
/// larger than the highest number of concurrent attempts. Thread-safe.
/// </summary>
internal sealed class AttemptTimeouts(TimeProvider time)
{
    private readonly ConcurrentQueue<CancellationTokenSource> _idle = new();

    /// <summary>Dispose the result once, when nothing of the attempt uses its token any more.</summary>
    public Timeout Begin(TimeSpan limit, CancellationToken stopping)
    {
        if (_idle.TryDequeue(out var source))
            source.CancelAfter(limit);
        else
            source = new CancellationTokenSource(limit, time);
        return new Timeout(
            this, source, stopping.UnsafeRegister(static state => ((CancellationTokenSource)state!).Cancel(), source));
    }

    internal readonly struct Timeout(
        AttemptTimeouts owner, CancellationTokenSource source, CancellationTokenRegistration link) : IDisposable
    {
        /// <summary>Cancelled at the limit, or by the stop.</summary>
        public CancellationToken Token => source.Token;

        public void Dispose()
        {
            // If the stop is cancelling the source right now, nobody may reset or dispose it.
            if (!link.Unregister() && link != default)
                return;
            if (source.TryReset())
                owner._idle.Enqueue(source);
            else
                source.Dispose();
        }
    }
}
