using XCron.Raft.Cluster.Wire;

namespace XCron.Raft;

/// <summary>
/// Lets an application decide which nodes may join and vote. By default, all may. The members are called from several
/// threads, and must not block or throw.
/// </summary>
public class ClusterRules
{
    /// <summary>
    /// The newest version of your commands that this process understands. Others can ask for it. Not used with an <see
    /// cref="IVersionedStateMachine"/>, which has its own.
    /// </summary>
    public virtual uint Version => 0;

    /// <summary>A few bytes with whatever else other nodes must know to admit this one. They are copied.</summary>
    public virtual ReadOnlyMemory<byte> Details => default;

    /// <summary>
    /// Whether the state has nothing worth keeping. A node that first ran alone, and now has peers, then gives up its
    /// own cluster (<see cref="ClusterNode.Leaving"/>). The default is false.
    /// </summary>
    public virtual bool IsEmpty => false;

    /// <summary>Called on the leader before a new node gets any data. Return Done to admit it.</summary>
    /// <param name="node">What the node says about itself.</param>
    /// <param name="cancellationToken">Cancelled when the request has timed out.</param>
    public virtual Task<MemberOutcome> AdmitAsync(NodeDescription node, CancellationToken cancellationToken) =>
        Task.FromResult<MemberOutcome>(new MemberOutcome.Done());

    /// <summary>Whether a learner that has caught up becomes a voter. The leader asks four times a second.</summary>
    /// <param name="learner">The node.</param>
    public virtual bool MayVote(NodeId learner) => true;
}

/// <summary>What a node says about itself.</summary>
public sealed class NodeDescription
{
    internal NodeDescription(NodeId id, string address, uint version, ReadOnlyMemory<byte> details) =>
        (Id, Address, Version, Details) = (id, address, version, details);

    /// <summary>The id in its directory.</summary>
    public NodeId Id { get; }

    /// <summary>Its <see cref="ClusterOptions.Address"/>.</summary>
    public string Address { get; }

    /// <summary>Its <see cref="ClusterRules.Version"/>.</summary>
    public uint Version { get; }

    /// <summary>Its <see cref="ClusterRules.Details"/>.</summary>
    public ReadOnlyMemory<byte> Details { get; }

    internal static NodeDescription Of(IdentifyReply reply) =>
        new(new NodeId(reply.NodeId), reply.Address, reply.Version, reply.Details.Memory);
}
