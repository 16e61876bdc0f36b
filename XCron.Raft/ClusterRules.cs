using System.Net;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft;

/// <summary>
/// Lets an application decide which nodes may join and vote. By default, all may that can call this node. The
/// members are called from several threads, and must not block or throw.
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

    /// <summary>
    /// Protects a node without a shared secret or TLS from other programs on the machines that it trusts. A locked
    /// leader accepts a new member or address only for an <see cref="AdmissionReason"/> other than Unlocked. While a
    /// locked node is the only member, it takes no Raft messages and no other changes of the members. With several
    /// members, only a secret or TLS keeps such programs out. The default is false.
    /// </summary>
    public virtual bool IsLocked => false;

    /// <summary>
    /// Whether the node still takes proposals and read barriers while it is <see cref="ClusterNode.Unfit"/> for this
    /// reason. The application must then keep its clients from harm itself. A node without its directory takes no
    /// proposals in any case. The default is false.
    /// </summary>
    /// <param name="reason">See <see cref="Unfitness.Reason"/>.</param>
    public virtual bool ServesWhile(RejectReason reason) => false;

    /// <summary>
    /// Whether this address may call without a secret or a certificate, although it is not one of <see
    /// cref="ClusterNode.KnowsMachineAsync">the cluster's</see>. The default is false.
    /// </summary>
    /// <param name="address">The caller.</param>
    public virtual bool Trusts(IPAddress address) => false;

    /// <summary>Called for each call without a secret or a certificate, after its address was checked.</summary>
    /// <param name="address">The caller.</param>
    /// <param name="isTrusted">False if the call is refused.</param>
    public virtual void Judged(IPAddress address, bool isTrusted)
    {
    }

    /// <summary>Called on the leader before a new node gets any data. Return Done to admit it.</summary>
    /// <param name="node">What the node says about itself.</param>
    /// <param name="cancellationToken">Cancelled when the request has timed out.</param>
    public virtual Task<MemberOutcome> AdmitAsync(NodeDescription node, CancellationToken cancellationToken) =>
        Task.FromResult<MemberOutcome>(new MemberOutcome.Done());

    /// <summary>
    /// Called on the leader after it has put a new member or a new address into its log. In rare cases, the next
    /// leader undoes that change. If the leader dies at that moment, no node calls this.
    /// </summary>
    /// <param name="arrival">The node, and why it was admitted.</param>
    public virtual void Arrived(MemberArrival arrival)
    {
    }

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
