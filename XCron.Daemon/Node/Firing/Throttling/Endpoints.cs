using System.Runtime.InteropServices;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// All <see cref="CallbackEndpoint">endpoints</see> that this node sends to, with their budgets and their open
/// attempts. An endpoint is kept while a ready queue or an attempt uses it, and for a while afterwards.
/// </summary>
/// <remarks>
/// Thread-safe. The dispatcher calls this under its own lock, so this calls nobody while it holds its lock.
/// </remarks>
internal sealed class Endpoints(int maxPerHost, TimeProvider time)
{
    /// <summary>
    /// So many endpoints of one target can be in use. All further paths use one <i>shared</i> endpoint.
    /// </summary>
    public const int MaxPerTarget = 64;

    public const int MaxIdle = 1024;
    public const int IdleForMs = 600_000;

    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private readonly Dictionary<EndpointId, CallbackEndpoint> _all = [];
    private readonly LinkedList<(CallbackEndpoint Endpoint, double SinceMs)> _idle = [];

    // How many endpoints of each target have users, without the shared one. Invariant: no number is 0.
    private readonly Dictionary<TargetId, int> _used = [];

    // The tasks that are being claimed from the ready queue of a shared endpoint. Their attempts must count there too,
    // even if their paths have found room for an endpoint of their own since.
    private readonly HashSet<long> _sharedTurns = [];

    /// <summary>Is notified when an endpoint has room or a budget for claims that were held back.</summary>
    public ICapacityListener? Listener { get; init; }

    public ServiceAccounts Accounts { get; init; } = new();

    /// <inheritdoc cref="FiringOptions.SparesServices"/>
    public bool SparesServices { get; init; } = true;

    public int Count
    {
        get
        {
            lock (_gate)
                return _all.Count;
        }
    }

    /// <summary>The clock of <see cref="BegunRequest.StartMs"/>.</summary>
    public double NowMs => time.GetElapsedTime(_start).TotalMilliseconds;

    public (int Limited, int Down) CountInTrouble()
    {
        lock (_gate)
        {
            ForgetOld();
            var nowMs = NowMs;
            var inUse = _all.Values.Where(static endpoint => endpoint.Users > 0);
            return (inUse.Count(one => !one.IsDown && one.IsLimited(nowMs)), inUse.Count(static one => one.IsDown));
        }
    }

    /// <summary>A damaged definition has an endpoint too: its attempt is recorded as failed.</summary>
    public EndpointId IdOf(EncodedDefinition definition) =>
        new(TargetId.Of(definition, Accounts), EndpointUrl.HashOf(UrlOf(definition)));

    /// <summary>Returns a lane of this endpoint, or of the shared one. <see cref="Release"/> must follow.</summary>
    public Lane Use(EndpointId id, EncodedDefinition definition, LaneKind kind, string queue)
    {
        lock (_gate)
            return UseLane(Use(id, definition, isShared: false), kind, queue);
    }

    public void Release(Lane lane)
    {
        lock (_gate)
            Leave(lane);
    }

    /// <summary>A task from the ready queue of a shared endpoint is being claimed, or has returned from that.</summary>
    public void NoteSharedTurn(long task, bool isClaiming)
    {
        lock (_gate)
        {
            if (isClaiming)
                _sharedTurns.Add(task);
            else
                _sharedTurns.Remove(task);
        }
    }

    /// <summary>An attempt was granted. <see cref="Close"/> must follow.</summary>
    public Lane Open(long task, EncodedDefinition definition, LaneKind kind, string queue)
    {
        var id = IdOf(definition);
        lock (_gate)
        {
            var endpoint = Use(id, definition, isShared: _sharedTurns.Count > 0 && _sharedTurns.Contains(task));
            var lane = UseLane(endpoint, kind, queue);
            lane.Open++;
            return lane;
        }
    }

    /// <summary>An attempt needs its endpoint no more.</summary>
    public void Close(Lane lane)
    {
        bool mustNotify;
        lock (_gate)
        {
            lane.Open--;
            mustNotify = lane.Open == lane.WakeAt || EndsWait(lane.Retries);

            // An empty lane forgets the number that OpenOf has set. -1 means that nobody waits.
            if (lane.Open == 0)
                lane.WakeAt = -1;
            Leave(lane);
        }

        if (mustNotify)
            Listener?.CapacityFreed();
    }

    /// <summary>
    /// Returns how many attempts of a lane wait or are in flight. The <see cref="Listener"/> is notified when that
    /// number falls to <paramref name="wakeAt"/>, which replaces an earlier value.
    /// </summary>
    public int OpenOf(Lane lane, int wakeAt)
    {
        lock (_gate)
        {
            lane.WakeAt = wakeAt;
            return lane.Open;
        }
    }

    /// <summary>
    /// Spends the budget of a lane of retries, and returns how many of the wanted runs may be claimed now. The window
    /// says how many may be claimed and not yet ended. The wait says when to ask again, unless the
    /// <see cref="Listener"/> is notified before.
    /// </summary>
    public int TakeRetries(Lane lane, int wanted, int window, out int waitMs)
    {
        lock (_gate)
        {
            var retries = lane.Retries!;
            var nowMs = NowMs;

            // The window also counts the tasks that are still being claimed, which are the turns of the lane.
            var fitting = Math.Clamp(window - lane.Open - lane.Turns, 0, wanted);

            // Retries that have ended without a request, as after a refused claim, go back to the budget first.
            retries.Budget.RefundUnsent(retries.UnderWay);
            var taken = lane.Kind switch
            {
                _ when !SparesServices => fitting,
                LaneKind.Last => retries.Budget.TakeForLastAttempts(fitting, nowMs),
                _ => retries.Budget.Take(fitting, nowMs),
            };
            if (taken < wanted)
            {
                retries.IsAwaited = true;
                lane.Endpoint.NoteHeldBack(nowMs);
            }

            waitMs = retries.Budget.WaitMs(nowMs);
            return taken;
        }
    }

    /// <summary>An open attempt has got a slot. <see cref="End"/> must follow, before <see cref="Close"/>.</summary>
    public BegunRequest Begin(Lane lane, int slots)
    {
        lock (_gate)
            return lane.Endpoint.Begin(lane, slots, NowMs);
    }

    /// <summary>A request has ended. Returns whether its endpoint has gone down or come back because of it.</summary>
    /// <param name="request">Null for the real end of a slow call, which has left its lane before.</param>
    public EndpointChange End(Lane lane, BegunRequest? request, in Reply reply, string queue)
    {
        var endpoint = lane.Endpoint;
        bool wasDown, isDown, mustNotify;
        lock (_gate)
        {
            var nowMs = NowMs;
            wasDown = endpoint.IsDown;
            if (request is { } measured)
                endpoint.End(lane, measured, reply, nowMs);
            endpoint.NoteHealth(lane, reply, nowMs);
            isDown = endpoint.IsDown;
            mustNotify = reply.Kind == ReplyKind.Success && Earn(endpoint, queue, nowMs);
        }

        if (mustNotify)
            Listener?.CapacityFreed();
        if (isDown == wasDown)
            return EndpointChange.None;
        return isDown ? EndpointChange.WentDown : EndpointChange.CameBack;
    }

    /// <summary>
    /// The log has a success or a final answer, which another node may have got. A long job now earns retries for its
    /// owner, and the end of an outage for every node. A response that came close to its timeout shows that the service
    /// queues, so this node limits its requests too.
    /// </summary>
    public void NoteAnswered(TaskRecord task, OpenRun open, FinishedRun run, bool isOwned, bool endsOutage = false)
    {
        var definition = task.Definition;

        // A long job earns here if it has succeeded, or if its worker has given up. A failure with an HTTP status was
        // the final response to its request, and End has already earned for that.
        var endsOwnJob = open.Job is not null && isOwned && (run.Status == RunStatus.Ok || run.HttpStatus == 0);
        var earns = endsOwnJob || endsOutage;
        var timeoutMs = SlowCalls.SeenTimeoutMs(definition.TimeoutMs);
        var tookMs = run.EndMs - run.StartMs;
        var wasSlow = open.Job is null && AdaptiveConcurrencyLimit.ShareOfTimeout * timeoutMs < tookMs
            && tookMs <= SlowCalls.SlowAfterMs;
        if (!earns && !wasSlow)
            return;

        bool mustNotify;
        lock (_gate)
        {
            if (Find(definition) is not { } endpoint)
                return;
            if (wasSlow)
                endpoint.AdaptiveConcurrencyLimit.Apply(timeoutMs, NowMs);
            mustNotify = earns && Earn(endpoint, task.Queue?.Name ?? "", NowMs);
        }

        if (mustNotify)
            Listener?.CapacityFreed();
    }

    /// <summary>Adds to the budget for retries. Returns whether the <see cref="Listener"/> has waited for it.</summary>
    private static bool Earn(CallbackEndpoint endpoint, string queue, double nowMs)
    {
        var retries = endpoint.RetriesOf(queue, nowMs);
        retries.Budget.Earn();
        return EndsWait(retries);
    }

    private static bool EndsWait(Retries? retries)
    {
        var wasAwaited = retries is { IsAwaited: true };
        retries?.IsAwaited = false;
        return wasAwaited;
    }

    /// <summary>Empty if the definition is damaged.</summary>
    public static ReadOnlySpan<byte> UrlOf(EncodedDefinition definition)
    {
        try
        {
            return definition.Utf8Url;
        }
        catch (InvalidDataException)
        {
            return [];
        }
    }

    private static EndpointId SharedIdOf(EndpointId id, EncodedDefinition definition) =>
        id with { Hash = EndpointUrl.HashOfOrigin(UrlOf(definition)) };

    /// <summary>The endpoint that an attempt would use now, if this node knows it.</summary>
    private CallbackEndpoint? Find(EncodedDefinition definition)
    {
        var id = IdOf(definition);
        var own = _all.GetValueOrDefault(id);
        var usesOwn = own is { Users: > 0 } || HasRoomFor(id);
        return usesOwn ? own : _all.GetValueOrDefault(SharedIdOf(id, definition));
    }

    private bool HasRoomFor(EndpointId id) => _used.GetValueOrDefault(id.Target) < MaxPerTarget;

    private CallbackEndpoint Use(EndpointId id, EncodedDefinition definition, bool isShared)
    {
        if (!isShared && _all.TryGetValue(id, out var busy) && busy.Users > 0)
        {
            busy.Users++;
            return busy;
        }

        ForgetOld();
        if (isShared || !HasRoomFor(id))
        {
            id = SharedIdOf(id, definition);
            isShared = true;
        }

        ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(_all, id, out _);
        entry ??= new CallbackEndpoint(id, isShared, maxPerHost);
        var endpoint = entry;
        endpoint.Users++;
        if (endpoint.Users > 1)
            return endpoint;

        // This is its first user.
        if (endpoint.Idle is { List: not null } idle)
            _idle.Remove(idle);
        if (!endpoint.IsShared)
            CollectionsMarshal.GetValueRefOrAddDefault(_used, id.Target, out _)++;
        return endpoint;
    }

    private Lane UseLane(CallbackEndpoint endpoint, LaneKind kind, string queue)
    {
        var lane = kind switch
        {
            LaneKind.Plain => endpoint.Plain,
            LaneKind.First => endpoint.First,
            LaneKind.Retry => endpoint.RetriesOf(queue, NowMs).Ordinary,
            LaneKind.Last => endpoint.RetriesOf(queue, NowMs).Last,
        };
        lane.Retries?.Users += 1;
        return lane;
    }

    private void Leave(Lane lane)
    {
        var endpoint = lane.Endpoint;
        lane.Retries?.Users -= 1;
        endpoint.Users--;
        if (endpoint.Users > 0)
            return;
        if (!endpoint.IsShared && --_used[endpoint.Id.Target] == 0)
            _used.Remove(endpoint.Id.Target);
        endpoint.Idle ??= new(default);
        endpoint.Idle.Value = (endpoint, NowMs);
        _idle.AddLast(endpoint.Idle);
        ForgetOld();
    }

    private void ForgetOld()
    {
        while (_idle.First is { Value: var (endpoint, sinceMs) }
            && (_idle.Count > MaxIdle || NowMs - sinceMs > IdleForMs))
        {
            _idle.RemoveFirst();
            _all.Remove(endpoint.Id);
        }

        // Frees the memory of a burst with many targets.
        if (_used.Count > 0 || _all.Capacity < 8 * MaxIdle)
            return;
        _all.TrimExcess();
        _used.TrimExcess();
    }
}

internal enum EndpointChange
{
    None,
    WentDown,
    CameBack,
}
