using Google.Protobuf;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>What this node answers when another one asks who it is. Thread-safe.</summary>
/// <param name="self">The node id from the data directory.</param>
/// <param name="address">This node's address.</param>
/// <param name="peerHosts">The configured peers; empty for a single node or a node that joins.</param>
internal sealed class PeerIdentity(NodeId self, string address, IReadOnlyList<string> peerHosts)
{
    // Each is set once, while the node starts. Other nodes may ask before or after that, and both answers are correct.
    private volatile Membership? _initial;
    private volatile Membership? _told;
    private volatile Membership? _stored;
    private volatile Origin? _origin;
    private volatile IMemberAccess? _raft;

    public NodeId Self => self;

    public string Address => address;

    public IReadOnlyList<string> PeerHosts => peerHosts;

    /// <summary>Identifies this process among those of its node.</summary>
    public ulong Incarnation { get; init; }

    public ClusterRules Rules { get; init; } = new();

    /// <summary>
    /// The configuration of the cluster that this node was told to join; null if it formed a cluster or has none.
    /// </summary>
    public Membership? Told
    {
        get => _told;
        set => _told = value;
    }

    /// <summary>The members in the directory of a node that may have moved; otherwise null.</summary>
    public Membership? Stored
    {
        get => _stored;
        set => _stored = value;
    }

    /// <summary>The addresses of the members as far as this node knows them, and those that it is adding.</summary>
    public IEnumerable<string> KnownHosts
    {
        get
        {
            var members = (_raft?.Membership ?? _stored ?? _told)?.Members ?? [];
            return members.Select(static member => member.Address).Concat(Addresses.FoundHosts).Concat(Invited.All);
        }
    }

    /// <summary>Null until the Raft node may start.</summary>
    public Origin? Origin
    {
        get => _origin;
        set => _origin = value;
    }

    /// <summary>Null before the node runs.</summary>
    public IMemberAccess? Raft
    {
        get => _raft;
        set => _raft = value;
    }

    public InvitedHosts Invited { get; } = new();

    /// <summary>Where this node has found members that have moved.</summary>
    public AddressBook Addresses { get; init; } = new();

    /// <summary>
    /// The configuration in the first entry of this node's log, from its disk or from forming the cluster.
    /// </summary>
    public Membership? InitialMembership
    {
        get => _initial;
        set => _initial = value;
    }

    /// <summary>Set before the first answer.</summary>
    public StandaloneNode? Lone { get; set; }

    /// <summary>Set before the first answer.</summary>
    public Fitness? Fitness { get; set; }

    public IdentifyReply Reply()
    {
        var reply = new IdentifyReply
        {
            NodeId = self.Value, Address = address, Version = Rules.Version, Incarnation = Incarnation,
            Details = ByteString.CopyFrom(Rules.Details.Span),
            Invitations = new Invitations { Hosts = { Invited.All } },
        };
        reply.PeerHosts.AddRange(peerHosts);
        if (_initial is { } initial)
            reply.InitialMembership = UnsafeByteOperations.UnsafeWrap(initial.Encode());
        if (_origin is { } origin)
            reply.Moving = origin.IsMoving;
        reply.FoundHosts.AddRange(Addresses.FoundHosts);
        var raft = _raft;
        reply.KnowsLeader = raft is not null && raft.Leader != NodeId.None;
        if (raft?.LastCommitted is var (index, committed))
        {
            reply.CommittedMembership = UnsafeByteOperations.UnsafeWrap(committed.Encode());
            reply.CommittedIndex = index.Value;
        }

        if ((raft?.Membership.WithEpoch(raft.Epoch) ?? _initial ?? _told) is { } membership)
        {
            reply.Membership = UnsafeByteOperations.UnsafeWrap(membership.Encode());
            reply.ClusterId = UnsafeByteOperations.UnsafeWrap(membership.ClusterId.ToByteArray());
        }

        // Read last: a node that has just formed its cluster alone must not show that cluster without its standing.
        if (Lone is { } lone)
        {
            var isUnfit = lone.WhyUndecided is not null || Fitness?.AgainstReads is not null;
            reply.Standing = lone.Standing;
            reply.IsUndecided = isUnfit && reply.Standing != Standing.NotAlone;
        }

        return reply;
    }
}
