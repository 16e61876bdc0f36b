namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>Says whether requests time out. That ends with a success long after the last timeout.</summary>
internal sealed class TimeoutWatch
{
    private const int MinQuietMs = 10_000;

    private double _quietFromMs;

    public bool Hangs { get; private set; }

    public void TimedOut(long timeoutMs, double nowMs)
    {
        Hangs = true;
        _quietFromMs = nowMs + Math.Max(MinQuietMs, 2 * timeoutMs);
    }

    public void Succeeded(double nowMs) => Hangs &= nowMs < _quietFromMs;
}
