using System.Collections.Concurrent;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Watches the sessions of the other processes and remembers when this process applied the last renewal of each. If a
/// session is not renewed in time, it ends that session, and other nodes get its shards. Every process does this.
/// Register it as an observer of the state before the node starts. Thread-safe. It remembers the last two sessions of
/// each node that was a member since this process started.
/// </summary>
internal sealed class Liveness(
    IRaftAccess raft, ITaskReader tasks, Lease lease, TimeSpan ownerTimeout, TimeProvider time, PeersTrace trace)
    : IStateObserver
{
    private const int ChecksInTimeout = 16;

    /// <summary>A smaller difference between clocks does less harm than waiting until somebody corrects it.</summary>
    private static readonly TimeSpan RoughlyEqual = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<NodeId, HeardSession> _heard = new();

    // For each node, the session that its last restart has ended.
    private readonly ConcurrentDictionary<NodeId, LiveSession> _former = new();

    private readonly ConcurrentDictionary<NodeId, ClockMonitor> _clocks = new();

    /// <summary>Raised when <see cref="ClusterTime.Settled"/> completes. Handlers must return at once.</summary>
    public event Action? TimeSettled;

    /// <summary>Receives the time from each renewal of another process.</summary>
    public required ClusterTime ClusterTime { get; init; }

    /// <summary>The other members that this process has heard since it started.</summary>
    public IEnumerable<(Member Member, HeardSession Heard)> Others =>
        from member in raft.Membership.Members
        where member.Id != raft.Self
        let heard = Find(member.Id)
        where heard is not null
        select (member, heard);

    /// <summary>
    /// Whether this node's clock is probably wrong: the clocks of most members may be ahead of it, or most may be
    /// behind it. This counts the clocks that could not be compared yet, because a machine often starts with a wrong
    /// clock.
    /// </summary>
    public bool IsClockSuspect
    {
        get
        {
            var members = raft.Membership.Members;
            var ahead = 0;
            var behind = 0;
            foreach (var other in members.Where(member => member.Id != raft.Self))
            {
                // Side is 1 for ahead, and -1 for behind. It is null for an unknown clock, which counts as both.
                var side = _clocks.GetValueOrDefault(other.Id)?.Side;
                ahead += side is null or > 0 ? 1 : 0;
                behind += side is null or < 0 ? 1 : 0;
            }

            return !ClusterTime.Settled.IsCompleted || Math.Max(ahead, behind) > members.Length / 2;
        }
    }

    public HeardSession? Find(NodeId id) => _heard.GetValueOrDefault(id);

    /// <summary>A session with its last renewal, also if it has ended. Null if this process does not know it.</summary>
    public LiveSession? FindLastRenewed(OwnerSession session)
    {
        var known = Find(session.Node)?.Session;
        if (known?.Session != session)
            known = _former.GetValueOrDefault(session.Node);
        return known?.Session == session ? known : null;
    }

    /// <summary>Whether this process has not heard a node for longer than its session holds, or never.</summary>
    public bool IsSilent(NodeId id) => Find(id) is not { } heard || HasRunOut(heard);

    public void SessionRenewed(LiveSession session)
    {
        // The renewal has the time that the other node's clock showed up to one trip ago, where a trip is how long the
        // slowest recent renewal took. Half a trip is the best estimate of that age. While this process replays an old
        // log, the estimate would be wrong, but then MaySend is false.
        var now = time.GetUtcNow();
        var trip = TimeSpan.FromMilliseconds(Math.Max(session.LastRenewal.SlowestMs, lease.SlowestMs));
        var otherClock = DateTimeOffset.FromUnixTimeMilliseconds(session.LastRenewal.NowMs);
        var heard = new HeardSession(session, time.GetTimestamp())
        {
            // SlowestMs is 0 until the other node has timed a renewal of its own. The trip is unknown until then.
            ClockOffset = session.LastRenewal.SlowestMs > 0 && lease.MaySend ? otherClock + (trip / 2) - now : null,
            ClockOffsetError = trip / 2,
        };
        var id = session.Session.Node;
        if (Find(id) is { } previous && previous.Session.Session != session.Session)
            _former[id] = previous.Session;
        _heard[id] = heard;
        if (!lease.MaySend)
            return;

        if (heard.ClockOffset is { } offset && id != raft.Self && raft.Membership.Find(id) is { } member)
        {
            _clocks.GetOrAdd(id, _ => new ClockMonitor(member, trace)).Measured(offset, heard.ClockOffsetError);
            ClusterTime.Heard(id, otherClock, trip, isTrusted: !session.LastRenewal.Unfit);
        }

        ClusterTime.Agree(raft.Membership);
        SettleTime();
    }

    public void StateReplaced()
    {
        foreach (var session in tasks.Ownership.Live)
            SessionRenewed(session);
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        SettleTime(); // A single voter need not hear anybody.
        while (true)
        {
            await EndSilentAsync();
            await DrainRemovedAsync();
            await Task.Delay(UntilNext(), time, stopping);
        }
    }

    /// <summary>
    /// Ends each session that has not been renewed for longer than it holds. Nothing happens if a newer renewal is
    /// applied first, or while this process may itself have missed renewals (<see cref="Lease.MayJudge"/>).
    /// </summary>
    public async Task EndSilentAsync()
    {
        foreach (var id in tasks.Ownership.Live.Select(static live => live.Session.Node))
        {
            // The command must name the renewal whose age was measured. The state can already have a newer one.
            if (id == raft.Self || Find(id) is not { Session: var session } heard || !HasRunOut(heard)
                || !lease.MayJudge)
                continue;

            var outcome = await raft.ProposeAsync(TaskCommands.EncodeEnd(session));
            if (outcome is ProposeOutcome.Applied && !tasks.Ownership.IsAlive(session.Session))
                trace.SessionEnded(id, session.RenewalTimeout.TotalSeconds);
        }
    }

    /// <summary>
    /// Gives the shards of former members to others. A node that lost its data is replaced without a drain, and after
    /// slow writes its session can hold for half a minute. Only the attempts that it has claimed must wait for that.
    /// </summary>
    private async Task DrainRemovedAsync()
    {
        foreach (var live in tasks.Ownership.Live)
        {
            if (!live.IsDraining && lease.MayJudge && raft.Membership.Find(live.Session.Node) is null)
                await raft.ProposeAsync(TaskCommands.EncodeDrain(live.Session.Node, MemberDrain.DrainedRenewals));
        }
    }

    private void SettleTime()
    {
        if (ClusterTime.Settled.IsCompleted || !(ClusterTime.HasMajority || DoMostVotersAgree()))
            return;

        ClusterTime.Settle();
        TimeSettled?.Invoke();
    }

    /// <summary>Counts only voters, because a cluster also works while all its learners are down.</summary>
    private bool DoMostVotersAgree()
    {
        var voters = raft.Membership.Voters;
        var agreeing = voters.Count(id => id == raft.Self
            || (Find(id) is { } heard && heard.ClockOffset?.Duration() < RoughlyEqual + heard.ClockOffsetError));
        return agreeing > voters.Length / 2;
    }

    private bool HasRunOut(HeardSession heard) => time.GetElapsedTime(heard.Timestamp) > heard.Session.RenewalTimeout;

    /// <summary>Returns how long to wait. A session that begins in the meantime cannot expire before that.</summary>
    private TimeSpan UntilNext()
    {
        var next = ownerTimeout;
        foreach (var session in tasks.Ownership.Live)
        {
            if (session.Session.Node == raft.Self || Find(session.Session.Node) is not { } heard)
                continue;
            var left = session.RenewalTimeout - time.GetElapsedTime(heard.Timestamp);
            next = left < next ? left : next;
        }

        var least = ownerTimeout / ChecksInTimeout;
        return next > least ? next : least;
    }
}

/// <summary>The last renewal of a session that this process applied.</summary>
/// <param name="Session">The session with the content of that renewal.</param>
/// <param name="Timestamp">When this process applied it, by the monotonic clock.</param>
internal sealed record HeardSession(LiveSession Session, long Timestamp)
{
    /// <summary>The other node's wall clock minus this node's; null if unknown.</summary>
    public TimeSpan? ClockOffset { get; init; }

    /// <summary>How far <see cref="ClockOffset"/> may be wrong.</summary>
    public TimeSpan ClockOffsetError { get; init; }
}
