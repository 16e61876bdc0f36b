namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Helps the <see cref="AdaptiveConcurrencyLimit"/> to distinguish a service that is always slow from one that queues
/// requests. With half as many requests at once, a queue is half as long. Not thread-safe.
/// </summary>
/// <remarks>
/// With 64 requests at once, a response takes 8 s. The adaptive limit falls to 32. If responses now take 4 s, there
/// was a queue. If four in a row still take about 8 s, the service is just slow, and braking does not help.
/// </remarks>
internal sealed class SteadySlowness
{
    private const int EnoughInRow = 4;

    /// <summary>Durations within this factor count as the same.</summary>
    private const double Tolerance = 1.25;

    // The slow success with the most requests beside it since the adaptive limit was applied.
    private (int AtOnce, double TookMs) _busiest;

    // The successes in a row that were no faster than the busiest one, although they had half as many beside them.
    private int _inRow;
    private double _longestInRowMs;

    // What the service takes without a queue. 0 while that is not known.
    private double _steadyMs;

    // A request that began before this may have waited behind those that have timed out.
    private double _trustedFromMs;

    /// <summary>Notes a slow success. Returns whether the service takes that long without a queue.</summary>
    public bool Explains(in BegunRequest request, double tookMs, bool isLimited)
    {
        if (!isLimited || request.AtOnce >= _busiest.AtOnce)
            _busiest = (request.AtOnce, tookMs);

        var hadHalfTheLoad = 2 * request.AtOnce <= _busiest.AtOnce;
        var wasNoFaster = tookMs * Tolerance >= _busiest.TookMs;
        var isTrusted = request.StartMs >= _trustedFromMs;
        if (hadHalfTheLoad && wasNoFaster && isTrusted)
        {
            _inRow++;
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

    /// <summary>A request has timed out, so there is a queue after all. Other senders may have filled it.</summary>
    public void Forget(in BegunRequest request, double nowMs)
    {
        _steadyMs = 0;
        _inRow = 0;

        // Give the service twice the duration of this request to work off its queue.
        var tookMs = nowMs - request.StartMs;
        _trustedFromMs = nowMs + (2 * tookMs);
    }
}
