namespace XCron.Daemon.Platform.Timing;

/// <summary>
/// Waits between retries, which double from the shortest to the longest. Each is shortened by a random part of up to
/// one half, so that nodes that failed together do not retry together. Thread-safe.
/// </summary>
internal sealed class Backoff
{
    private readonly Lock _gate = new();
    private readonly TimeSpan _least;
    private readonly TimeSpan _most;
    private readonly Random _random;
    private TimeSpan _next;

    public Backoff(TimeSpan least, TimeSpan most, Random random)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(least, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(most, least);
        _least = least;
        _most = most;
        _random = random;
        _next = least;
    }

    public TimeSpan Next()
    {
        lock (_gate)
        {
            var wait = _next * (1 - (_random.NextDouble() / 2));
            _next = _next * 2 < _most ? _next * 2 : _most;
            return wait;
        }
    }

    /// <summary>Call this after a success. The next wait is then the shortest again.</summary>
    public void Reset()
    {
        lock (_gate)
            _next = _least;
    }
}
