namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// A second <see cref="AdaptiveConcurrencyLimit"/>, for retries to a service that queues behind a gateway. The gateway
/// gives up long before the timeout of the task, while the service still works on the request. More retries would keep
/// the service overloaded. So this learns the time limit of the gateway from such a response, and limits the requests
/// by that. Not thread-safe.
/// </summary>
internal sealed class GatewayConcurrencyLimit(int maxAtOnce)
{
    /// <summary>No gateway waits for less than this.</summary>
    private const long MinLimitMs = 250;

    private const long NoLimit = long.MaxValue;

    private long _limitMs = NoLimit;
    private (double TookMs, double EndMs) _latestSuccess;

    public AdaptiveConcurrencyLimit AdaptiveConcurrencyLimit { get; } = new(maxAtOnce);

    public void Succeeded(in BegunRequest request, int inFlight, double nowMs)
    {
        _latestSuccess = (nowMs - request.StartMs, nowMs);

        // A success that took much longer than the limit shows that the limit was wrong.
        if (_latestSuccess.TookMs * AdaptiveConcurrencyLimit.ShareOfTimeout > _limitMs)
            _limitMs = NoLimit;
        AdaptiveConcurrencyLimit.Succeeded(request, _limitMs, inFlight, nowMs);
    }

    /// <summary>A gateway has failed. Returns whether the request had waited in the queue of the service.</summary>
    public bool GaveUp(in BegunRequest request, double nowMs)
    {
        var tookMs = (long)(nowMs - request.StartMs);
        if (tookMs < MinLimitMs)
            return false;

        // A 504 after 3 s shows a queue if a success has just taken 2 s. If successes are quick, the item was bad.
        var followsSlowSuccess = _latestSuccess.EndMs >= request.StartMs
            && 2 * _latestSuccess.TookMs >= tookMs
            && AdaptiveConcurrencyLimit.IsMuchSlowerThanFastest(_latestSuccess.TookMs);
        var hasWaited = followsSlowSuccess && !AdaptiveConcurrencyLimit.IsOvertaken(request);
        if (hasWaited)
        {
            _limitMs = tookMs;
            AdaptiveConcurrencyLimit.Apply(_limitMs, nowMs);
        }

        AdaptiveConcurrencyLimit.TimedOut(request, nowMs);
        return hasWaited;
    }
}
