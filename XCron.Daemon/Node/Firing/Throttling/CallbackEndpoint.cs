namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// An endpoint is one path of a target, with ids replaced: /orders/17 and /orders/18 are the same endpoint. This has
/// what the node has learned about it: its adaptive limits, its retry budgets, and whether it hangs or is down.
/// </summary>
/// <remarks>
/// Only <see cref="Endpoints"/> changes it, under its lock. The dispatcher and the timing loop read single values
/// without that lock. If they just miss a change, they check again when the request that caused it frees its slot.
/// </remarks>
internal sealed class CallbackEndpoint
{
    /// <summary>Retries count as held back for this long after one had to wait. They ask once a second.</summary>
    private const int HeldForMs = 2000;

    /// <summary>An endpoint does not count as down for this long after a success.</summary>
    private const int WorksForMs = 10_000;

    // By the name of their queue, which is empty for none.
    private readonly Dictionary<string, Retries> _retries = new(StringComparer.Ordinal);

    // A second adaptive limit, driven by gateway errors. Applies only to ordinary retries.
    private readonly GatewayConcurrencyLimit _gateway;

    private int _retriesInFlight;
    private double _heldUntilMs;
    private double _worksUntilMs;

    public CallbackEndpoint(EndpointId id, bool isShared, int maxAtOnce)
    {
        Id = id;
        IsShared = isShared;
        AdaptiveConcurrencyLimit = new AdaptiveConcurrencyLimit(maxAtOnce);
        _gateway = new GatewayConcurrencyLimit(maxAtOnce);
        Plain = new Lane(this, LaneKind.Plain);
        First = new Lane(this, LaneKind.First);
    }

    public EndpointId Id { get; }

    /// <summary>Whether it stands for all paths of its target that have found no room for their own.</summary>
    public bool IsShared { get; }

    /// <summary>
    /// The attempts that no adaptive limit applies to: those without retry.for, or brought forward by a person.
    /// </summary>
    public Lane Plain { get; }

    /// <summary>The first attempts of tasks with retry.for. Their retries are in <see cref="RetriesOf"/>.</summary>
    public Lane First { get; }

    public AdaptiveConcurrencyLimit AdaptiveConcurrencyLimit { get; }

    public TimeoutMonitor AllRequests { get; } = new();

    /// <summary>
    /// Ignores the timeouts of retries. A run that hangs again and again says nothing about new runs.
    /// </summary>
    public TimeoutMonitor WithoutRetries { get; } = new();

    /// <summary>Whether retries were held back while nothing succeeded. A success ends that. It limits nothing.
    /// </summary>
    public bool IsDown { get; private set; }

    /// <summary>How many ready queues and open attempts use this endpoint.</summary>
    public int Users { get; set; }

    /// <summary>Its node in the list of endpoints without users. Null until it first loses all users.</summary>
    public LinkedListNode<(CallbackEndpoint Endpoint, double SinceMs)>? Idle { get; set; }

    private int InFlight => Plain.InFlight + First.InFlight + _retriesInFlight;

    public bool IsLimited(double nowMs) => nowMs < _heldUntilMs || AdaptiveConcurrencyLimit.LimitsAt(nowMs);

    /// <summary>How many requests at once the adaptive limits allow when one of this lane begins.</summary>
    public int LimitOf(Lane lane) => lane.Kind switch
    {
        LaneKind.Plain => int.MaxValue,
        LaneKind.First or LaneKind.Last => AdaptiveConcurrencyLimit.Allowed,
        LaneKind.Retry => Math.Min(AdaptiveConcurrencyLimit.Allowed, _gateway.AdaptiveConcurrencyLimit.Allowed),
    };

    /// <summary>
    /// Whether an attempt of this lane must wait. First attempts do not wait for retries, which may hang.
    /// </summary>
    public bool IsBraking(Lane lane) => First.InFlight + (lane.HasRetries ? _retriesInFlight : 0) >= LimitOf(lane);

    public void NoteHeldBack(double nowMs) => _heldUntilMs = nowMs + HeldForMs;

    /// <summary>Counts a request that begins. <paramref name="slots"/> is the number of slots of its host.</summary>
    public BegunRequest Begin(Lane lane, int slots, double nowMs)
    {
        CountInFlight(lane, 1);

        // Both adaptive limits see every request, so they give it the same numbers.
        _gateway.AdaptiveConcurrencyLimit.Begin(slots, InFlight, nowMs);
        return AdaptiveConcurrencyLimit.Begin(slots, InFlight, nowMs);
    }

    /// <summary>Counts a request that has ended or become slow, for the budget and the adaptive limits.</summary>
    public void End(Lane lane, in BegunRequest request, in Reply reply, double nowMs)
    {
        CountInFlight(lane, -1);
        if (reply.Kind != ReplyKind.NotSent)
            lane.Retries?.Budget.Settle(reply.WasTaken);
        if (reply.Kind == ReplyKind.Failure)
            lane.Retries?.Budget.NoteFailure();
        if (reply.Kind is ReplyKind.Success or ReplyKind.JobTaken)
        {
            AdaptiveConcurrencyLimit.Succeeded(request, reply.TimeoutMs, InFlight, nowMs);
            _gateway.Succeeded(request, InFlight, nowMs);
        }

        // The service is overloaded behind its gateway, so the retries lose what they have saved.
        if (reply.Kind == ReplyKind.GatewayError && _gateway.GaveUp(request, nowMs))
        {
            foreach (var retries in _retries.Values)
                retries.Budget.Forfeit();
        }

        if (reply.Kind == ReplyKind.Timeout)
            AdaptiveConcurrencyLimit.TimedOut(request, nowMs);
    }

    /// <summary>Learns whether the endpoint hangs or is down.</summary>
    public void NoteHealth(Lane lane, in Reply reply, double nowMs)
    {
        if (reply.Kind is ReplyKind.Success or ReplyKind.JobTaken)
        {
            AllRequests.Succeeded(nowMs);
            WithoutRetries.Succeeded(nowMs);
            IsDown = false;
            _worksUntilMs = nowMs + WorksForMs;
        }

        if (reply.Kind is ReplyKind.Timeout or ReplyKind.Slow)
        {
            AllRequests.TimedOut(reply.TimeoutMs, nowMs);
            if (!lane.HasRetries)
                WithoutRetries.TimedOut(reply.TimeoutMs, nowMs);
        }

        var hasFailed =
            reply.Kind is ReplyKind.Failure or ReplyKind.Refusal or ReplyKind.GatewayError or ReplyKind.Timeout;
        var holdsRetriesBack = nowMs < _heldUntilMs;
        var hasRecentSuccess = nowMs < _worksUntilMs;
        if (hasFailed && holdsRetriesBack && !hasRecentSuccess)
            IsDown = true;
    }

    public Retries RetriesOf(string queue, double nowMs)
    {
        if (!_retries.TryGetValue(queue, out var retries))
        {
            // Queues come and go. Their budgets are kept for as long as an idle endpoint.
            foreach (var (name, other) in _retries)
            {
                if (other.Users == 0 && nowMs - other.UsedMs > Endpoints.IdleForMs)
                    _retries.Remove(name);
            }

            retries = new Retries(this);
            _retries[queue] = retries;
        }

        retries.UsedMs = nowMs;
        return retries;
    }

    private void CountInFlight(Lane lane, int change)
    {
        lane.InFlight += change;
        _retriesInFlight += lane.HasRetries ? change : 0;
    }
}

/// <summary>The retries of one queue to one endpoint.</summary>
internal sealed class Retries
{
    public Retries(CallbackEndpoint endpoint)
    {
        Ordinary = new Lane(endpoint, LaneKind.Retry, this);
        Last = new Lane(endpoint, LaneKind.Last, this);
    }

    public RetryBudget Budget { get; } = new();

    public Lane Ordinary { get; }

    public Lane Last { get; }

    /// <summary>The ready queues and the open attempts of both lanes.</summary>
    public int Users { get; set; }

    public double UsedMs { get; set; }

    /// <summary>
    /// The retries that are being claimed, wait for a slot, or are in flight. Only for the timing loop.
    /// </summary>
    public int UnderWay => Ordinary.Turns + Ordinary.Open + Last.Turns + Last.Open;

    /// <summary>Whether the timing loop wants to know when the budget has earned, or a retry has ended.</summary>
    public bool IsAwaited { get; set; }
}

/// <param name="Target">The origin and the service account.</param>
/// <param name="Hash">The hash that <c>EndpointUrl</c> gives the URL, or only its origin for a shared endpoint.</param>
internal readonly record struct EndpointId(TargetId Target, uint Hash);
