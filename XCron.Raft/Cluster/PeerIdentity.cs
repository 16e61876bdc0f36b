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
    private volatile Func<Membership?> _inForce = static () => null;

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

    /// <summary>Returns the configuration in force, or null before the node runs. Called for each answer.</summary>
    public Func<Membership?> InForce
    {
        get => _inForce;
        set => _inForce = value;
    }

    /// <summary>
    /// The configuration in the first entry of this node's log, from its disk or from forming the cluster.
    /// </summary>
    public Membership? InitialMembership
    {
        get => _initial;
        set => _initial = value;
    }

    /// <summary>Set before the first answer.</summary>
    public LoneNode? Lone { get; set; }

    public IdentifyReply Reply()
    {
        var reply = new IdentifyReply
        {
            NodeId = self.Value, Address = address, Version = Rules.Version, Incarnation = Incarnation,
            Details = ByteString.CopyFrom(Rules.Details.Span),
        };
        reply.PeerHosts.AddRange(peerHosts);
        if (_initial is { } initial)
            reply.InitialMembership = UnsafeByteOperations.UnsafeWrap(initial.Encode());
        if ((_inForce() ?? _initial ?? _told) is { } membership)
        {
            reply.Membership = UnsafeByteOperations.UnsafeWrap(membership.Encode());
            reply.ClusterId = UnsafeByteOperations.UnsafeWrap(membership.ClusterId.ToByteArray());
        }

        // Read last: a node that has just formed its cluster alone must not show that cluster without its standing.
        if (Lone is { } lone)
            (reply.IsUndecided, reply.Standing) = (lone.IsUndecided, lone.Standing);
        return reply;
    }
}
