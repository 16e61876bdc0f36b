namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// The <see cref="Brake"/> for retries to a service that queues behind a gateway. The gateway gives up with 502
/// or 504 long before the timeout of the task, and the service works on for nobody. The budget alone would keep it
/// that way. This learns the time limit of the gateway from such a response. Not thread-safe.
/// </summary>
internal sealed class GatewayBrake(int maxAtOnce)
{
    /// <summary>A quicker 502 comes from an instance that is down.</summary>
    private const long MinLimitMs = 250;

    private const long NoLimit = long.MaxValue;

    private long _limitMs = NoLimit;
    private (double TookMs, double EndMs) _latestSuccess;

    public Brake Brake { get; } = new(maxAtOnce);

    public void Succeeded(in BegunRequest request, int inFlight, double nowMs)
    {
        _latestSuccess = (nowMs - request.StartMs, nowMs);
        if (_latestSuccess.TookMs * Brake.ShareOfTimeout > _limitMs)
            _limitMs = NoLimit;
        Brake.Succeeded(request, _limitMs, inFlight, nowMs);
    }

    /// <summary>The response was 502 or 504. Returns whether the request had waited in the queue of the service.
    /// </summary>
    public bool GaveUp(in BegunRequest request, double nowMs)
    {
        var tookMs = (long)(nowMs - request.StartMs);
        if (tookMs < MinLimitMs)
            return false;

        // In a queue, those before it have only just made it. A bad item fails among quick successes.
        var hasWaited = _latestSuccess.EndMs >= request.StartMs && 2 * _latestSuccess.TookMs >= tookMs
            && Brake.IsMuchSlowerThanFastest(_latestSuccess.TookMs) && !Brake.IsOvertaken(request);
        if (hasWaited)
            Brake.Apply(_limitMs = tookMs, nowMs);
        Brake.TimedOut(request, nowMs);
        return hasWaited;
    }
}
