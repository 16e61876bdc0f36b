namespace XCron.Daemon.Cli;

/// <summary>
/// Limits the wait for one node, at every stage of a call. The kernel of a frozen node still accepts connections and
/// data, so such a node looks like a busy one. Only the busy one responds to a second, small request.
/// </summary>
internal sealed class NodeMonitor : IAsyncDisposable
{
    /// <summary>After so long without progress, the node gets a probe.</summary>
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _end;
    private readonly TimeProvider _time;
    private readonly Task _watching;

    // A timestamp. The call writes it, and the loop reads it.
    private long _progressAt;

    /// <param name="probe">Sends the small request. It returns at any sign of life, and is cancelled otherwise.</param>
    /// <param name="maxSilence">How long even a living node may make no progress.</param>
    /// <param name="interrupt">Ctrl-C.</param>
    public NodeMonitor(
        Func<CancellationToken, Task> probe, TimeSpan maxSilence, TimeProvider time, CancellationToken interrupt)
    {
        _end = CancellationTokenSource.CreateLinkedTokenSource(interrupt);
        _time = time;
        NoteProgress();
        _watching = WatchAsync(probe, maxSilence);
    }

    /// <summary>Cancelled when the node is given up, and by Ctrl-C.</summary>
    public CancellationToken Token => _end.Token;

    /// <summary>Why the node was given up, or null.</summary>
    public string? Failure { get; private set; }

    private TimeSpan Silence => _time.GetElapsedTime(Volatile.Read(ref _progressAt));

    /// <summary>Call this when a part of a body was sent or received.</summary>
    public void NoteProgress() => Volatile.Write(ref _progressAt, _time.GetTimestamp());

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _watching;
        _end.Dispose();
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) =>
        TimeSpan.FromTicks(Math.Max(0, Math.Min(one.Ticks, other.Ticks)));

    private async Task WatchAsync(Func<CancellationToken, Task> probe, TimeSpan maxSilence)
    {
        var isAlive = true;
        while (isAlive && Silence < maxSilence)
        {
            var untilProbe = Silence < ProbeInterval ? ProbeInterval - Silence : ProbeInterval;
            await Task.Delay(Shorter(untilProbe, maxSilence - Silence), _time, Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Silence >= ProbeInterval && Silence < maxSilence && !Token.IsCancellationRequested)
                isAlive = await RespondsAsync(probe, Shorter(ProbeTimeout, maxSilence - Silence));
            if (Token.IsCancellationRequested)
                return;
        }

        var limit = isAlive ? maxSilence : Shorter(maxSilence, ProbeInterval + ProbeTimeout);
        Failure = $"no response within {limit.TotalSeconds} s";
        await _end.CancelAsync();
    }

    /// <summary>Progress of the call itself counts too.</summary>
    private async Task<bool> RespondsAsync(Func<CancellationToken, Task> probe, TimeSpan limit)
    {
        var before = Volatile.Read(ref _progressAt);
        using var timeout = new CancellationTokenSource(limit, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, Token);
        try
        {
            await probe(either.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return Volatile.Read(ref _progressAt) != before;
        }
    }
}
