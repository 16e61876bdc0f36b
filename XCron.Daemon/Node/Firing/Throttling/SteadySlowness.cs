namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Tells a service that is slow from one that queues. With half as many requests at once, a queue is half as long. If
/// responses take as long as before, the <see cref="Brake"/> does not help. Not thread-safe.
/// </summary>
internal sealed class SteadySlowness
{
    private const int EnoughInRow = 4;

    /// <summary>Durations within this factor count as the same.</summary>
    private const double Tolerance = 1.25;

    // The slow success with the most requests beside it since the brake was applied.
    private (int AtOnce, double TookMs) _busiest;
    private int _inRow;
    private double _longestInRowMs;

    // What the service takes without a queue. 0 while that is not known.
    private double _steadyMs;

    // A request that began before this may have waited behind those that have timed out.
    private double _trustedFromMs;

    /// <summary>Notes a slow success. Returns whether the service takes that long without a queue.</summary>
    public bool Explains(in BegunRequest request, double tookMs, bool isBraked)
    {
        if (!isBraked || request.AtOnce >= _busiest.AtOnce)
            _busiest = (request.AtOnce, tookMs);

        var isNoFaster = 2 * request.AtOnce <= _busiest.AtOnce && tookMs * Tolerance >= _busiest.TookMs;
        if (isNoFaster && request.StartMs >= _trustedFromMs)
        {
            _inRow = _inRow + 1;
            _longestInRowMs = Math.Max(_longestInRowMs, tookMs);
        }
        else
        {
            _inRow = 0;
            _longestInRowMs = 0;
        }

        if (_inRow >= EnoughInRow)
            _steadyMs = _longestInRowMs;
        return tookMs <= Tolerance * _steadyMs;
    }

    /// <summary>A request has timed out, so there is a queue after all. It may be that of other senders.</summary>
    public void Forget(in BegunRequest request, double nowMs)
    {
        _steadyMs = 0;
        _inRow = 0;
        _trustedFromMs = nowMs + (2 * (nowMs - request.StartMs));
    }
}
