using System.Threading.Channels;

namespace XCron.Daemon.Platform.Timing;

/// <summary>
/// Wakes one waiting loop. Several calls of Set before the loop wakes count as one. Set is thread-safe.
/// </summary>
internal sealed class ChangeSignal
{
    private readonly Channel<bool> _channel = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    public void Set() => _channel.Writer.TryWrite(true);

    public async ValueTask WaitAsync(CancellationToken cancellationToken) =>
        await _channel.Reader.ReadAsync(cancellationToken);

    /// <summary>
    /// Waits for the signal, but at most for the given time. It does not tell which of the two ended the wait.
    /// </summary>
    public async ValueTask WaitAsync(TimeSpan atMost, TimeProvider time, CancellationToken cancellationToken)
    {
        await using var late = time.CreateTimer(
            static state => ((ChangeSignal)state!).Set(), this, atMost, Timeout.InfiniteTimeSpan);
        await WaitAsync(cancellationToken);
    }
}
