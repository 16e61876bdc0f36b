using System.Runtime.InteropServices;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing.Pacing;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// The endpoints that this node sends to, with their paces and their open attempts. An endpoint is kept while it has
/// users, and for a while afterwards. Thread-safe. The dispatcher calls it under its own lock, so it calls nobody under
/// this one.
/// </summary>
internal sealed class Endpoints(int maxPerHost, TimeProvider time)
{
    /// <summary>So many endpoints of one target can be in use. Further paths share one more.</summary>
    public const int MaxPerTarget = 64;

    public const int MaxIdle = 1024;
    public const int IdleForMs = 600_000;

    /// <summary>Nothing wakes the timing loop when a trial that was claimed begins.</summary>
    private const int LookAgainMs = 100;

    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private readonly Dictionary<EndpointId, CallbackEndpoint> _all = [];
    private readonly LinkedList<(CallbackEndpoint Endpoint, double SinceMs)> _idle = [];

    // How many endpoints of each target have users, without the shared one. Invariant: no number is 0.
    private readonly Dictionary<TargetId, int> _used = [];

    // The tasks that are being claimed from the line of a shared endpoint. Their paths may have found room since.
    private readonly HashSet<long> _sharedTurns = [];

    // Written under the lock. The timing loop reads them without it, and is woken after each change.
    private volatile int _limited;
    private volatile int _down;

    /// <summary>Called when an endpoint has another state, or has room for the claims that were held back.</summary>
    public Action HasRoom { get; init; } = static () => { };

    public ServiceAccounts Accounts { get; init; } = new();

    public bool AreAllHealthy => _limited + _down == 0;

    public int Count
    {
        get
        {
            lock (_gate)
                return _all.Count;
        }
    }

    private double NowMs => time.GetElapsedTime(_start).TotalMilliseconds;

    public (int Limited, int Down) CountInTrouble()
    {
        lock (_gate)
        {
            ForgetOld();
            return (_limited, _down);
        }
    }

    /// <summary>A damaged definition has an endpoint too: its attempt is recorded as failed.</summary>
    public EndpointId IdOf(EncodedDefinition definition) =>
        new(TargetId.Of(definition, Accounts), EndpointUrl.HashOf(UrlOf(definition)));

    /// <summary>Returns the endpoint with this id, or the shared one. <see cref="Release"/> must follow.</summary>
    public CallbackEndpoint Use(EndpointId id, EncodedDefinition definition)
    {
        lock (_gate)
            return Use(id, definition, isShared: false);
    }

    public void Release(CallbackEndpoint endpoint)
    {
        lock (_gate)
            Leave(endpoint);
    }

    /// <summary>A task from the line of a shared endpoint is being claimed, or has returned from that.</summary>
    public void NoteSharedTurn(long task, bool isClaiming)
    {
        lock (_gate)
            _ = isClaiming ? _sharedTurns.Add(task) : _sharedTurns.Remove(task);
    }

    /// <summary>An attempt was granted. <see cref="Close"/> must follow.</summary>
    public Lane Open(long task, EncodedDefinition definition, bool isPaced)
    {
        var id = IdOf(definition);
        lock (_gate)
        {
            var endpoint = Use(id, definition, isShared: _sharedTurns.Count > 0 && _sharedTurns.Contains(task));
            var lane = isPaced ? endpoint.Paced : endpoint.Plain;
            lane.Open++;
            return lane;
        }
    }

    /// <summary>An attempt needs its endpoint no more.</summary>
    public void Close(Lane lane)
    {
        bool hasRoom;
        lock (_gate)
        {
            hasRoom = --lane.Open == lane.WakeAt;
            lane.WakeAt = lane.Open == 0 ? -1 : lane.WakeAt;
            Leave(lane.Endpoint);
        }

        if (hasRoom)
            HasRoom();
    }

    /// <summary>The number of attempts that are waiting or in progress.</summary>
    /// <param name="lane">Theirs.</param>
    /// <param name="wakeAt">At this number, <see cref="HasRoom"/> is called. It replaces an earlier one.</param>
    public int OpenOf(Lane lane, int wakeAt)
    {
        lock (_gate)
        {
            lane.WakeAt = wakeAt;
            return lane.Open;
        }
    }

    /// <summary>How many more runs of a paced lane may be claimed now. Null if its endpoint is healthy.</summary>
    /// <param name="lane">The lane.</param>
    /// <param name="waitMs">When to ask again, unless <see cref="HasRoom"/> is called.</param>
    public int? RoomOf(Lane lane, out int waitMs)
    {
        lock (_gate)
        {
            var (pace, claimed) = (lane.Endpoint.Pace, lane.Open + lane.Turns);
            waitMs = int.MaxValue;
            switch (pace.State)
            {
                case PaceState.Down:
                    waitMs = (int)Math.Ceiling(pace.WaitMs(NowMs));
                    var isTrialDue = waitMs == 0 && claimed == lane.InFlight;
                    waitMs = waitMs == 0 ? LookAgainMs : waitMs;
                    return isTrialDue ? 1 : 0;
                case PaceState.Limited:
                    // One command claims many runs.
                    var lowMark = pace.Stale + (pace.Window / 2);
                    (lane.WakeAt, waitMs) = (lowMark - lane.Turns, LookAgainMs);
                    return claimed <= lowMark ? pace.Stale + pace.Window - claimed : 0;
                default:
                    return null;
            }
        }
    }

    /// <inheritdoc cref="EndpointPace.WaitMs"/>
    public double WaitMs(CallbackEndpoint endpoint)
    {
        lock (_gate)
            return endpoint.Pace.WaitMs(NowMs);
    }

    /// <summary>An open attempt has got a place. <see cref="End"/> must follow, before <see cref="Close"/>.</summary>
    public PacedRequest Begin(Lane lane)
    {
        lock (_gate)
        {
            lane.InFlight++;
            return lane.Endpoint.Pace.Begin(lane.IsPaced, NowMs);
        }
    }

    /// <returns>The state of the endpoint before and after this.</returns>
    public (PaceState Before, PaceState After) End(Lane lane, in PacedRequest request, in Reply reply)
    {
        var (endpoint, pace) = (lane.Endpoint, lane.Endpoint.Pace);
        PaceState before, after;
        lock (_gate)
        {
            lane.InFlight--;
            pace.End(request, reply, NowMs);
            (before, after) = (endpoint.State, pace.State);
            (endpoint.Hangs, endpoint.Stale) = (pace.Hangs, pace.Stale);
            SetState(endpoint, after);
        }

        if (before != after)
            HasRoom();
        return (before, after);
    }

    private static ReadOnlySpan<byte> UrlOf(EncodedDefinition definition)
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

    private CallbackEndpoint Use(EndpointId id, EncodedDefinition definition, bool isShared)
    {
        if (!isShared && _all.TryGetValue(id, out var busy) && busy.Users > 0)
        {
            busy.Users++;
            return busy;
        }

        ForgetOld();
        if (isShared || _used.GetValueOrDefault(id.Target) >= MaxPerTarget)
            (id, isShared) = (id with { Hash = EndpointUrl.HashOfOrigin(UrlOf(definition)) }, true);
        var endpoint = CollectionsMarshal.GetValueRefOrAddDefault(_all, id, out _) ??= new(id, isShared, maxPerHost);
        if (endpoint.Users++ > 0)
            return endpoint;
        if (endpoint.Idle is { List: not null } idle)
            _idle.Remove(idle);
        if (!endpoint.IsShared)
            CollectionsMarshal.GetValueRefOrAddDefault(_used, id.Target, out _)++;
        return endpoint;
    }

    private void Leave(CallbackEndpoint endpoint)
    {
        if (--endpoint.Users > 0)
            return;
        if (!endpoint.IsShared && --_used[endpoint.Id.Target] == 0)
            _used.Remove(endpoint.Id.Target);
        (endpoint.Idle ??= new(default)).Value = (endpoint, NowMs);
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
            SetState(endpoint, PaceState.Healthy);
        }

        // Frees the memory of a burst with many targets.
        if (_used.Count > 0 || _all.Capacity < 8 * MaxIdle)
            return;
        _all.TrimExcess();
        _used.TrimExcess();
    }

    private void SetState(CallbackEndpoint endpoint, PaceState state)
    {
        if (state == endpoint.State)
            return;
        _limited += (state == PaceState.Limited ? 1 : 0) - (endpoint.State == PaceState.Limited ? 1 : 0);
        _down += (state == PaceState.Down ? 1 : 0) - (endpoint.State == PaceState.Down ? 1 : 0);
        endpoint.State = state;
    }
}
