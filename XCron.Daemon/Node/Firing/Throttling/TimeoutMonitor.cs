namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Says whether an endpoint <i>hangs</i>, which means that its requests time out. It hangs from a timeout until a
/// success that comes at least 10 s, and two timeouts, after the last timeout. Not thread-safe.
/// </summary>
internal sealed class TimeoutMonitor
{
    private const int MinQuietMs = 10_000;

    private double _quietFromMs;

    public bool Hangs { get; private set; }

    public void TimedOut(long timeoutMs, double nowMs)
    {
        Hangs = true;
        _quietFromMs = nowMs + Math.Max(MinQuietMs, 2 * timeoutMs);
    }

    public void Succeeded(double nowMs)
    {
        if (nowMs >= _quietFromMs)
            Hangs = false;
    }
}
