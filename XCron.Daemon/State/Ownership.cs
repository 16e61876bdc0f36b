using System.Collections.Immutable;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State;

/// <summary>
/// A session that is alive according to the log. A process keeps its session alive by writing renewals to the log,
/// which also report its health. Do not modify <paramref name="LastRenewal"/>.
/// </summary>
internal sealed record LiveSession(OwnerSession Session, RenewSession LastRenewal)
{
    /// <summary>For how many more renewals the session owns no shards, because its node is being removed.</summary>
    public int DrainsFor { get; init; }

    /// <summary>
    /// The log index of the last command that has withdrawn an attempt which this session may have claimed: a delete, a
    /// cancel, or the pause of a queue. 0 for none. <c>SendBarriers</c> waits until the session has applied that
    /// command.
    /// </summary>
    public long BarrierIndex { get; init; }

    /// <summary>
    /// Whether the session is stopping or being removed. It owns no shards, and only finishes its claims.
    /// </summary>
    public bool IsDraining => LastRenewal.Draining || DrainsFor > 0;

    /// <summary>Whether a person has drained its node. It then owns shards only if no other session can.</summary>
    public bool IsDrained { get; init; }

    /// <summary>How long the other nodes wait for the next renewal before they end the session.</summary>
    public TimeSpan RenewalTimeout => TimeSpan.FromMilliseconds(LastRenewal.HoldMs);
}

/// <summary>
/// The live sessions and the owner of each shard at one point in the log. Immutable. Whenever a session begins, ends or
/// changes its health, every node computes the same new owners with <see cref="ShardRules"/>.
/// <para>
/// That takes two steps. First, each shard gets a home session. Then, a session that cannot reach a service can yield:
/// it lends its shards to other sessions, and gets them back when it stops yielding.
/// </para>
/// </summary>
internal sealed record Ownership
{
    // A snapshot stores each home as an index into the live sessions, or this value.
    private const int NoOwner = -1;

    public static Ownership Nobody { get; } = new();

    /// <summary>The live sessions, at most one for each node, sorted by node.</summary>
    public ImmutableArray<LiveSession> Live { get; init; } = [];

    /// <summary>The owner of each shard. Shards have no owner only if no session can own them.</summary>
    public ImmutableArray<OwnerSession> Owners { get; init; } = [.. new OwnerSession[ShardId.Count]];

    /// <summary>
    /// The current version of <see cref="ShardRules"/>: the newest one that all sessions knew when the last session was
    /// opened. It never falls, not even if a node joins that does not know it. That node stops, instead of computing
    /// different owners.
    /// </summary>
    public int Rules { get; init; }

    /// <summary>The home of each shard: its owner if no session yielded. Snapshots store the homes.</summary>
    public ImmutableArray<OwnerSession> Homes { get => field.IsDefault ? Owners : field; private init; }

    /// <summary>The nodes that a person has drained, whether they have a session or not.</summary>
    public ImmutableSortedSet<NodeId> Drained { get; private init; } = [];

    public OwnerSession Of(ShardId shard) => Owners[shard.Value];

    public LiveSession? Find(NodeId node)
    {
        foreach (var live in Live)
        {
            if (live.Session.Node == node)
                return live;
        }

        return null;
    }

    /// <summary>
    /// Whether the session is alive. Until it ends, no other session can claim its runs. So if a shard moves between
    /// two live sessions, a run in progress is sent only once.
    /// </summary>
    public bool IsAlive(OwnerSession session) => !session.IsNone && Find(session.Node)?.Session == session;

    /// <summary>
    /// Whether others should send the attempts that a session has not started: it is stopping, is being removed, or has
    /// lost its shards because it is drained, cannot reach a service or has a full disk.
    /// </summary>
    public bool IsLeaving(OwnerSession session)
    {
        if (Find(session.Node) is not { } live || live.Session != session)
            return false;
        if (live.IsDraining)
            return true;
        var hasReasonToLeave = live.IsDrained || live.LastRenewal.DiskFull || live.LastRenewal.YieldsTo.Count > 0;
        return hasReasonToLeave && !Owners.Contains(session);
    }

    /// <summary>
    /// Applies a renewal. The first renewal of a process opens its session and ends that of the node's previous
    /// process. A renewal also opens a session again that was ended because it was silent.
    /// </summary>
    public Ownership Renew(RenewSession renewal)
    {
        var session = SessionMessage.Read(renewal.Session);
        if (session.IsNone)
            return this;
        var others = Without(session.Node);
        if (Find(session.Node) is { } live && live.Session == session)
        {
            var renewed = live with { LastRenewal = renewal, DrainsFor = Math.Max(0, live.DrainsFor - 1) };
            return With([.. others, renewed], Rules);
        }

        LiveSession[] all = [.. others, new(session, renewal) { IsDrained = Drained.Contains(session.Node) }];
        var rulesKnownToAll = all.Min(static member => (int)member.LastRenewal.Rules);
        return With(all, Math.Max(Rules, rulesKnownToAll));
    }

    /// <summary>
    /// Ends a silent session. <paramref name="proposed"/> identifies the last renewal that the proposer has seen. If
    /// the log has a newer renewal, the session stays.
    /// </summary>
    public Ownership End(OwnerSession session, long proposed) =>
        Find(session.Node) is { } live && live.Session == session && live.LastRenewal.Proposed == proposed
            ? With(Without(session.Node), Rules)
            : this;

    /// <summary>
    /// Gives the shards of a node to others for this many renewals, so that it can be removed in this time. A drain by
    /// a person is another thing: see <see cref="WithDrained"/>.
    /// </summary>
    public Ownership Drain(NodeId node, int renewals) => Find(node) is { } live
        ? With([.. Without(node), live with { DrainsFor = renewals }], Rules)
        : this;

    /// <summary>Replaces the set of nodes that a person has drained. It does not end with renewals.</summary>
    public Ownership WithDrained(ImmutableSortedSet<NodeId> nodes) => (this with { Drained = nodes })
        .With(Live.Select(live => live with { IsDrained = nodes.Contains(live.Session.Node) }), Rules);

    public void WriteTo(SnapshotHeader header)
    {
        header.Live.Add(Live.Select(static live => new LiveSessionMessage
        {
            LastRenewal = live.LastRenewal, DrainsFor = live.DrainsFor, Recalled = live.BarrierIndex,
        }));
        header.Owners.Add(Homes.Select(owner => owner.IsNone ? NoOwner : Live.IndexOf(Find(owner.Node)!)));
        header.Rules = (uint)Rules;
        header.Drained.Add(Drained.Select(static node => node.Value));
    }

    /// <exception cref="InvalidDataException">The content is inconsistent, or has rules of a newer version.</exception>
    public static Ownership Read(SnapshotHeader header)
    {
        if (header.Rules > ShardRules.Newest)
            throw ShardRules.Unknown((int)header.Rules);
        if (header.Owners.Count != ShardId.Count)
            throw new InvalidDataException($"The snapshot has {header.Owners.Count} shards, not {ShardId.Count}.");
        foreach (var index in header.Owners)
        {
            if (index < NoOwner || index >= header.Live.Count)
                throw new InvalidDataException($"A shard of the snapshot has the owner {index}, which does not exist.");
        }

        ImmutableArray<LiveSession> live =
        [
            .. header.Live.Select(
                stored => new LiveSession(SessionMessage.Read(stored.LastRenewal.Session), stored.LastRenewal)
                {
                    DrainsFor = stored.DrainsFor,
                    BarrierIndex = stored.Recalled,
                    IsDrained = header.Drained.Contains(stored.LastRenewal.Session.NodeId),
                }),
        ];
        ImmutableArray<OwnerSession> homes =
            [.. header.Owners.Select(index => index == NoOwner ? OwnerSession.None : live[index].Session)];
        return new Ownership
        {
            Live = live,
            Homes = homes,
            Owners = ShardRules.HandOver(homes, live),
            Rules = (int)header.Rules,
            Drained = [.. header.Drained.Select(static node => new NodeId(node))],
        };
    }

    /// <summary>Marks the sessions that may have attempts in progress that must not be sent any more.</summary>
    public Ownership WithSendBarrier(Func<OwnerSession, bool> isConcerned, LogIndex index) => this with
    {
        Live = [.. Live.Select(live => isConcerned(live.Session) ? live with { BarrierIndex = index.Value } : live)],
    };

    private IEnumerable<LiveSession> Without(NodeId node) => Live.Where(live => live.Session.Node != node);

    private Ownership With(IEnumerable<LiveSession> sessions, int rules)
    {
        ImmutableArray<LiveSession> live = [.. sessions.OrderBy(static live => live.Session.Node)];

        // Most renewals change nothing here. Assigning the same sessions again would give the same owners.
        var isSame = rules == Rules && ShardRules.MayOwn(live).AsSpan().SequenceEqual(ShardRules.MayOwn(Live));
        var homes = isSame ? Homes : ShardRules.Assign(rules, Homes, live);
        return this with { Live = live, Rules = rules, Homes = homes, Owners = ShardRules.HandOver(homes, live) };
    }
}
