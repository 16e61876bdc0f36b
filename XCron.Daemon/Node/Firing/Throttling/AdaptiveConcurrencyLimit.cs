namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Limits how many requests go at once to a service that queues them. Such a service refuses nothing. Once its queue is
/// so long that requests time out, all its work is wasted, so the limit must fall before that. The limit holds only
/// while the adaptive limit is <em>applied</em>, which a slow success does for some time. A timeout alone never applies
/// it. Times are the caller's milliseconds since its start, and never go back. Not thread-safe.
/// </summary>
/// <remarks>
/// For example, the timeout is 10 s. A request that used to take 1 s takes 5 s, and 20 requests succeed in that time.
/// So the service answers 40 within one timeout. If at least half of those 40 are in flight, its queue is filling up,
/// and the limit falls to three quarters of 40.
/// </remarks>
/// <param name="maxAtOnce">The slots of the host, until a request brings another number.</param>
internal sealed class AdaptiveConcurrencyLimit(int maxAtOnce)
{
    /// <summary>The limit keeps responses within this share of their timeout.</summary>
    public const double ShareOfTimeout = 0.75;

    /// <summary>The adaptive limit is released this many timeouts after the last slow success.</summary>
    private const int HoldsForTimeouts = 10;

    /// <summary>A response that takes this many times as long as the fastest one has probably waited.</summary>
    private const double DelayFactor = 1.8;

    /// <summary>Fewer successes during one request say too little about the rate of the service.</summary>
    private const int EnoughSuccesses = 5;

    private readonly SteadySlowness _steady = new();
    private int _maxAtOnce = maxAtOnce;
    private double _appliedUntilMs;
    private double _fastestMs = double.MaxValue;
    private long _begun;
    private long _successes;

    // The highest number of a request that has succeeded.
    private long _newestSuccess = -1;

    /// <summary>From 1 to the slots of the host.</summary>
    public int Limit { get; private set; } = maxAtOnce;

    /// <summary>
    /// <see cref="Limit"/>, or int.MaxValue while that limits nothing, because a host can gain slots.
    /// </summary>
    public int Allowed => Limit < _maxAtOnce ? Limit : int.MaxValue;

    public bool LimitsAt(double nowMs) => IsApplied(nowMs) && Limit < _maxAtOnce;

    public bool IsMuchSlowerThanFastest(double tookMs) => tookMs > DelayFactor * _fastestMs;

    /// <summary>Whether a later request has succeeded.</summary>
    public bool IsOvertaken(in BegunRequest request) => request.Number <= _newestSuccess;

    /// <param name="slots">The slots of the host. A queue can raise them.</param>
    /// <param name="atOnce">How many requests are in flight, with this one.</param>
    /// <param name="nowMs">When it begins.</param>
    public BegunRequest Begin(int slots, int atOnce, double nowMs)
    {
        Limit = LimitsAt(nowMs) ? Math.Min(Limit, slots) : slots;
        _maxAtOnce = slots;
        return new BegunRequest(_begun++, _successes, nowMs, atOnce);
    }

    /// <summary>
    /// Applies the adaptive limit, or keeps it applied for longer, without changing the limit. This is also called when
    /// a success on any node has come close to its timeout, because this node may see no success itself.
    /// </summary>
    public void Apply(long timeoutMs, double nowMs) => _appliedUntilMs = nowMs + (HoldsForTimeouts * timeoutMs);

    /// <param name="request">A request of this node.</param>
    /// <param name="timeoutMs">Its time limit.</param>
    /// <param name="inFlight">How many others are in flight.</param>
    /// <param name="nowMs">When it has ended.</param>
    public void Succeeded(in BegunRequest request, long timeoutMs, int inFlight, double nowMs)
    {
        var tookMs = nowMs - request.StartMs;
        _successes++;
        _newestSuccess = Math.Max(_newestSuccess, request.Number);
        _fastestMs = Math.Min(_fastestMs, tookMs);

        // The request has waited in a queue if it was slow, and the service is not always that slow. Any success raises
        // the limit by one, unless it has waited and come close to its timeout.
        var isSlow = tookMs > timeoutMs / 4.0 && IsMuchSlowerThanFastest(tookMs);
        var hasWaited = isSlow && !_steady.Explains(request, tookMs, isLimited: LimitsAt(nowMs));
        if (!hasWaited || tookMs < ShareOfTimeout * timeoutMs)
            Limit = Math.Min(Limit + 1, _maxAtOnce);

        // By Little's law, more requests at once than the service answers within one timeout would time out.
        var successesMeanwhile = _successes - request.SuccessesBefore;
        var perTimeout = (double)successesMeanwhile * timeoutMs / tookMs;
        var isFillingUp = successesMeanwhile >= EnoughSuccesses && inFlight >= perTimeout / 2;
        if (hasWaited && isFillingUp)
        {
            Apply(timeoutMs, nowMs);
            Limit = Math.Clamp((int)(ShareOfTimeout * perTimeout), 1, Limit);
        }
    }

    /// <summary>
    /// The service still has a request in its queue that has timed out there, so the limit falls by one. But if a later
    /// request has succeeded, the timeout had another cause.
    /// </summary>
    public void TimedOut(in BegunRequest request, double nowMs)
    {
        if (!IsApplied(nowMs) || IsOvertaken(request))
            return;
        Limit = Math.Max(1, Limit - 1);
        _steady.Forget(request, nowMs);
    }

    private bool IsApplied(double nowMs) => nowMs < _appliedUntilMs;
}

/// <summary>A request in flight.</summary>
/// <param name="Number">How many began before it.</param>
/// <param name="SuccessesBefore">How many had succeeded by then.</param>
/// <param name="StartMs">When it began.</param>
/// <param name="AtOnce">How many were then in flight, with this one.</param>
internal readonly record struct BegunRequest(long Number, long SuccessesBefore, double StartMs, int AtOnce);
