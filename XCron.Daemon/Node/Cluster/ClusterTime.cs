using XCron.Daemon.Platform.Timing;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// This node's time, unless most members say that it is wrong; then their time. So a node with a wrong clock still
/// computes "+30m" and the time of a retry correctly. The times of the others are carried forward by the monotonic
/// clock, so a large jump of this node's clock is overruled at once. Any thread can read the time.
/// </summary>
internal sealed class ClusterTime(TimeProvider own) : TimeProvider
{
    /// <summary>A smaller difference may only mean that renewals have suddenly become slow.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(2);

    /// <summary>How much the monotonic clock may gain or lose while no other node is heard.</summary>
    private const double MaxDrift = 0.01;

    private readonly long _start = own.GetTimestamp();
    private readonly TaskCompletionSource _settled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Only for the applier's thread. Trusted is the last reading from when a node trusted its own clock. Current spans
    // both its newest reading and the trusted one before it.
    private readonly Dictionary<NodeId, (Bounds Trusted, Bounds Current)> _others = [];

    // Only for the applier's thread. How long this process had been running, at least, when each trusted reading was
    // taken.
    private readonly Dictionary<NodeId, TimeSpan> _trustedAt = [];
    private TimeSpan _lastHeard;

    // Written by the applier's thread. Null while the other nodes that were heard are not a majority.
    private volatile Agreement? _agreed;

    // Written by the applier's thread. The clocks of the other members that this node has heard.
    private volatile Bounds[] _heard = [];

    /// <summary>
    /// Completes when this time can be used for tasks. A machine often starts with a wrong clock, so it must first be
    /// compared with the others.
    /// </summary>
    public Task Settled => _settled.Task;

    /// <summary>Whether enough members were heard to overrule this node.</summary>
    public bool HasMajority => _agreed is not null;

    /// <summary>
    /// Whether all members that this node has heard disagree with its time by more than 10 s. That happens when they
    /// are too few to overrule it.
    /// </summary>
    public bool IsDisputed
    {
        get
        {
            var start = GetUtcNow() - own.GetElapsedTime(_start);
            var far = SteadyTime.MinStep;
            return _heard is [_, ..] heard
                && Array.TrueForAll(heard, bounds => start < bounds.Earliest - far || start > bounds.Latest + far);
        }
    }

    public override long TimestampFrequency => own.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => own.LocalTimeZone;

    public override DateTimeOffset GetUtcNow()
    {
        var now = own.GetUtcNow();
        if (_agreed is not { } agreed)
            return now;

        var elapsed = own.GetElapsedTime(_start);
        var tolerance = Tolerance + ((elapsed - agreed.LastHeard) * MaxDrift);

        // Clocks are compared by the time at which they say that this process started. If the majority rules out this
        // node's answer, count from the start that the majority gives.
        var ownStart = now - elapsed;
        var isPossible = ownStart >= agreed.Earliest - tolerance && ownStart <= agreed.Latest + tolerance;
        if (isPossible)
            return now;

        var isBehind = ownStart < agreed.Earliest;
        return (isBehind ? agreed.Earliest : agreed.Probable) + elapsed;
    }

    public override long GetTimestamp() => own.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        own.CreateTimer(callback, state, dueTime, period);

    /// <summary>
    /// Notes the time of another node. Its last trusted reading stays possible too. So neither one delayed renewal nor
    /// a jump that the node itself does not believe yet counts against this node's clock.
    /// </summary>
    /// <param name="reading">What its clock showed.</param>
    /// <param name="age">How long ago that was, at most.</param>
    /// <param name="isTrusted">Whether that node trusts its clock.</param>
    public void Heard(NodeId other, DateTimeOffset reading, TimeSpan age, bool isTrusted)
    {
        _lastHeard = own.GetElapsedTime(_start);
        var start = reading - _lastHeard;
        var newest = new Bounds(start, start + age);
        var trusted = _others.TryGetValue(other, out var former) ? former.Trusted : newest;
        _others[other] = (isTrusted ? newest : trusted, newest.Including(trusted));
        if (isTrusted)
            _trustedAt[other] = _lastHeard - age;
    }

    /// <summary>Whether most members have read a clock that they trust after this timestamp.</summary>
    public bool IsConfirmedSince(long timestamp) => _agreed?.Confirmed > own.GetElapsedTime(_start, timestamp);

    public void Settle() => _settled.TrySetResult();

    /// <summary>Finds the times that a majority of these members does not rule out.</summary>
    public void Agree(Membership membership)
    {
        var majority = (membership.Members.Length / 2) + 1;
        var heard = _heard = _others.Where(other => membership.Find(other.Key) is not null)
            .Select(static other => other.Value.Current).ToArray();

        var confirmations = _trustedAt.Where(other => membership.Find(other.Key) is not null)
            .Select(static other => (TimeSpan?)other.Value).OrderDescending();

        // Earliest and Latest are the bounds beyond which a majority objects. Four others of five members give 9:00,
        // 9:01, 9:02 and 9:03 as the earliest start. Three of them rule out a start before 9:01, so that is Earliest.
        // Three say that it can have been 9:02 or earlier, so that is Probable.
        _agreed = heard.Length < majority ? null : new Agreement(
            heard.Select(static bounds => bounds.Earliest).OrderDescending().ElementAt(majority - 1),
            heard.Select(static bounds => bounds.Earliest).Order().ElementAt(majority - 1),
            heard.Select(static bounds => bounds.Latest).Order().ElementAt(majority - 1),
            _lastHeard,
            Confirmed: confirmations.ElementAtOrDefault(majority - 1));
    }

    /// <summary>
    /// When this process started, by the clocks of the majority. A clock that is ahead is set to the probable time,
    /// which assumes that renewals take no time. The latest time would make runs early after a slow renewal.
    /// LastHeard is how long this process had been running when it last heard another node. Confirmed is the same for
    /// the latest time at which a majority trusted their clocks.
    /// </summary>
    private sealed record Agreement(
        DateTimeOffset Earliest, DateTimeOffset Probable, DateTimeOffset Latest, TimeSpan LastHeard,
        TimeSpan? Confirmed);

    /// <summary>What time it was when this process started, by the clock of one node.</summary>
    private sealed record Bounds(DateTimeOffset Earliest, DateTimeOffset Latest)
    {
        public Bounds Including(Bounds other) => new(
            Earliest < other.Earliest ? Earliest : other.Earliest, Latest > other.Latest ? Latest : other.Latest);
    }
}
