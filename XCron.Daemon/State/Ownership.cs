using System.Collections.Immutable;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State;

/// <summary>A session that is alive according to the log, with its last renewal.</summary>
/// <param name="Session">The id of the session.</param>
/// <param name="LastRenewal">The last renewal. Must not be modified.</param>
internal sealed record LiveSession(OwnerSession Session, RenewSession LastRenewal)
{
    /// <summary>For how many more renewals it owns no shards, because its node is being removed.</summary>
    public int DrainsFor { get; init; }

    /// <summary>
    /// The log index of the last delete of a task, or pause of a queue, while it may have had an attempt in progress.
    /// </summary>
    public long Recalled { get; init; }

    /// <summary>Whether it owns no shards and only finishes the runs that it has claimed.</summary>
    public bool IsDraining => LastRenewal.Draining || DrainsFor > 0;

    /// <summary>Whether a person has drained its node. It then owns shards only if no other session can.</summary>
    public bool IsDrained { get; init; }

    public TimeSpan Hold => TimeSpan.FromMilliseconds(LastRenewal.HoldMs);
}

/// <summary>
/// The live sessions and the owner of each shard at one point in the log. Immutable. Every node computes the same
/// owners whenever a session begins, ends, drains or lags.
/// </summary>
internal sealed record Ownership
{
    public static Ownership Nobody { get; } = new();

    /// <summary>The live sessions, at most one for each node, sorted by node.</summary>
    public ImmutableArray<LiveSession> Live { get; init; } = [];

    /// <summary>The owner of each shard. Shards have no owner only if no session can own them.</summary>
    public ImmutableArray<OwnerSession> Owners { get; init; } = [.. new OwnerSession[ShardId.Count]];

    /// <summary>
    /// The current version of <see cref="ShardRules"/>: the newest one that all sessions knew when the last session was
    /// opened. It never falls. So a node that does not know it stops, instead of computing different owners.
    /// </summary>
    public int Rules { get; init; }

    /// <summary>The owners as they would be if no session yielded. Snapshots store these.</summary>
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
    public bool IsLeaving(OwnerSession session) => Find(session.Node) is { } live && live.Session == session
        && (live.IsDraining || (!Owners.Contains(session)
            && (live.IsDrained || live.LastRenewal is { DiskFull: true } or { YieldsTo.Count: > 0 })));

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
        return With(all, Math.Max(Rules, all.Min(static one => (int)one.LastRenewal.Rules)));
    }

    /// <summary>Ends a session, unless the log has a newer renewal than the given one.</summary>
    public Ownership End(OwnerSession session, long proposed) =>
        Find(session.Node) is { } live && live.Session == session && live.LastRenewal.Proposed == proposed
            ? With(Without(session.Node), Rules)
            : this;

    /// <summary>
    /// Gives the shards of a node to others for this many renewals, so that it can be removed in this time.
    /// </summary>
    public Ownership Drain(NodeId node, int renewals) => Find(node) is { } live
        ? With([.. Without(node), live with { DrainsFor = renewals }], Rules)
        : this;

    public Ownership WithDrained(ImmutableSortedSet<NodeId> nodes) => (this with { Drained = nodes })
        .With(Live.Select(live => live with { IsDrained = nodes.Contains(live.Session.Node) }), Rules);

    public void WriteTo(SnapshotHeader header)
    {
        header.Live.Add(Live.Select(static live => new LiveSessionMessage
        {
            LastRenewal = live.LastRenewal, DrainsFor = live.DrainsFor, Recalled = live.Recalled,
        }));
        header.Owners.Add(Homes.Select(owner => owner.IsNone ? -1 : Live.IndexOf(Find(owner.Node)!)));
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
        if (header.Owners.FirstOrDefault(place => place < -1 || place >= header.Live.Count, -1) is not -1 and var none)
            throw new InvalidDataException($"A shard of the snapshot has the owner {none}, which does not exist.");

        ImmutableArray<LiveSession> live =
        [
            .. header.Live.Select(
                one => new LiveSession(SessionMessage.Read(one.LastRenewal.Session), one.LastRenewal)
                {
                    DrainsFor = one.DrainsFor,
                    Recalled = one.Recalled,
                    IsDrained = header.Drained.Contains(one.LastRenewal.Session.NodeId),
                }),
        ];
        ImmutableArray<OwnerSession> homes =
            [.. header.Owners.Select(place => place < 0 ? OwnerSession.None : live[place].Session)];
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
    public Ownership Recall(Func<OwnerSession, bool> isConcerned, LogIndex index) => this with
    {
        Live = [.. Live.Select(live => isConcerned(live.Session) ? live with { Recalled = index.Value } : live)],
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
