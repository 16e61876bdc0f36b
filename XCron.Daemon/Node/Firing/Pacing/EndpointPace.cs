namespace XCron.Daemon.Node.Firing.Pacing;

/// <summary>
/// How fast this node sends runs with retry.for to one endpoint. It learns from all requests to that endpoint.
/// docs/internals/pace.md has the table of its states. It has no clock: times are the caller's milliseconds, and never
/// go back. Not thread-safe.
/// </summary>
/// <param name="maxAtOnce">max_per_host.</param>
internal sealed class EndpointPace(int maxAtOnce)
{
    /// <summary>So many different runs must fail in a row before the others wait.</summary>
    public const int FailuresUntilDown = 20;

    public const int TrialEveryMs = 900;

    /// <summary>For this long after a success, a run that fails without overload has a reason of its own.</summary>
    public const int TrustedForMs = 10_000;

    private readonly Throttle _throttle = new(maxAtOnce);

    // The runs that have failed since the last success. Null while there are none.
    private HashSet<long>? _failedRuns;

    private bool _isDown;
    private double _nextTrialMs;
    private double _trustedUntilMs = double.MinValue;
    private double _hangsUntilMs;
    private double _fastestMs = double.MaxValue;
    private long _begun;
    private long _answered;

    // Earlier requests began before the service came back, so their failures say nothing about the present.
    private long _firstCurrent;

    public PaceState State => _isDown ? PaceState.Down : _throttle.Limits ? PaceState.Limited : PaceState.Healthy;

    public int InFlight { get; private set; }

    /// <summary>The requests in flight that began before the service came back. They may hang for long.</summary>
    public int Stale { get; private set; }

    /// <summary>Whether requests time out. That ends with a success long after the last timeout.</summary>
    public bool Hangs { get; private set; }

    /// <inheritdoc cref="Throttle.Window"/>
    public int Window => _throttle.Window;

    /// <summary>How long a run with retry.for must wait. Infinite if it waits for the end of a request.</summary>
    public double WaitMs(double nowMs) => State switch
    {
        PaceState.Healthy => 0,
        PaceState.Limited => _throttle.WaitMs(InFlight - Stale, nowMs),
        PaceState.Down => Math.Max(0, _nextTrialMs - nowMs),
    };

    /// <summary>A request begins. <see cref="End"/> must follow.</summary>
    /// <param name="isPaced">False for a run that has not waited for <see cref="WaitMs"/>.</param>
    /// <param name="nowMs">The time.</param>
    public PacedRequest Begin(bool isPaced, double nowMs)
    {
        InFlight++;
        if (isPaced && _isDown)
            _nextTrialMs = nowMs + TrialEveryMs;
        else if (isPaced && _throttle.Limits)
            _throttle.Begin(nowMs);
        return new PacedRequest(_begun++, _answered, nowMs);
    }

    public void End(in PacedRequest request, in Reply reply, double nowMs)
    {
        var isStale = request.Number < _firstCurrent;
        (InFlight, Stale) = (InFlight - 1, Stale - (isStale ? 1 : 0));
        if (reply.Kind == ReplyKind.None || (isStale && reply.Kind != ReplyKind.Success))
            return;

        var isOverload = reply.Kind is ReplyKind.Refusal or ReplyKind.Timeout;
        if (reply.Kind == ReplyKind.Timeout)
            (Hangs, _hangsUntilMs) = (true, nowMs + Math.Max(TrustedForMs, 2 * reply.TimeoutMs));
        if (reply.Kind == ReplyKind.Success)
            Succeed(nowMs);
        if (_isDown)
            return;

        if (isOverload)
            _throttle.Refuse(request.Number, _begun, nowMs);
        else
            Answer(request, reply.TimeoutMs, nowMs);
        if (isOverload || nowMs >= _trustedUntilMs)
            Fail(reply.Run, nowMs);
    }

    private void Succeed(double nowMs)
    {
        (_failedRuns, _trustedUntilMs) = (null, nowMs + TrustedForMs);
        Hangs &= nowMs < _hangsUntilMs;
        if (!_isDown)
            return;
        (_isDown, _firstCurrent, Stale) = (false, _begun, InFlight);
        _throttle.Restart(nowMs);
    }

    private void Fail(long run, double nowMs)
    {
        if ((_failedRuns ??= []).Add(run) && _failedRuns.Count == FailuresUntilDown)
            (_isDown, _failedRuns, _nextTrialMs) = (true, null, nowMs + TrialEveryMs);
    }

    /// <summary>The service has done the work of a request, whether or not the run has succeeded.</summary>
    private void Answer(in PacedRequest request, long timeoutMs, double nowMs)
    {
        var (tookMs, passed) = (nowMs - request.StartMs, ++_answered - request.AnsweredBefore);
        _fastestMs = Math.Min(_fastestMs, tookMs);
        _throttle.Answer(tookMs, nowMs);

        // A service that queues its requests refuses none. When they time out, it is too late: it then works on
        // requests that nobody waits for. So look at how many it answers within one timeout, once it has got slow.
        var inTime = timeoutMs * passed / tookMs;
        if (tookMs > timeoutMs / 4.0 && tookMs > 1.8 * _fastestMs && passed >= 5 && InFlight - Stale >= inTime / 2)
            _throttle.Brake(0.75 * inTime);
    }
}

internal enum PaceState
{
    Healthy,

    /// <summary>It has come back, or was overloaded. A <see cref="Throttle"/> says how much it gets.</summary>
    Limited,

    /// <summary>It gets only trials.</summary>
    Down,
}

/// <summary>A request in flight.</summary>
/// <param name="Number">How many began before it.</param>
/// <param name="AnsweredBefore">How many the service had answered by then.</param>
/// <param name="StartMs">When it began.</param>
internal readonly record struct PacedRequest(long Number, long AnsweredBefore, double StartMs);

/// <summary>What the end of a request says about its endpoint.</summary>
/// <param name="Kind">How it has ended.</param>
/// <param name="Run">Tells its run from others.</param>
/// <param name="TimeoutMs">Its time limit.</param>
internal readonly record struct Reply(ReplyKind Kind, long Run, long TimeoutMs);

internal enum ReplyKind
{
    /// <summary>The request was not sent.</summary>
    None,

    /// <summary>Also a response that forbids a retry, because only a service that works sends that.</summary>
    Success,

    /// <summary>A response such as 500, which may be about this run alone.</summary>
    Failure,

    /// <summary>Overload: 429, 502, 503, 504, or a connection that fails.</summary>
    Refusal,

    Timeout,
}
