using XCron.Daemon.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>
/// The parts of the local Raft node that are needed here. Thread-safe. Reading a property never blocks.
/// </summary>
internal interface IRaftAccess : IReplica
{
    NodeId Self { get; }

    /// <summary>The leader as far as this node knows; <see cref="NodeId.None"/> if it knows none.</summary>
    NodeId Leader { get; }

    bool IsLeader { get; }

    Term Term { get; }

    /// <summary>The configuration in force.</summary>
    Membership Membership { get; }

    /// <summary>How often the cluster was recovered from a lost quorum, as far as this node knows.</summary>
    long Epoch { get; }

    /// <summary>
    /// Raised after the leader, role, term or membership has changed. The properties already have the new values.
    /// Handlers must return at once.
    /// </summary>
    event Action? Changed;
}

/// <summary>
/// Access to the members of the cluster through the local node. It can change them only while it leads. Thread-safe.
/// </summary>
internal interface IMemberAccess : IRaftAccess
{
    /// <summary>The membership in force, if it is committed. Null while it could still be undone.</summary>
    Membership? CommittedMembership { get; }

    /// <summary>While this node leads: whether a peer has caught up enough to become a voter.</summary>
    bool IsCaughtUp(NodeId id);

    /// <summary>
    /// While this node leads: whether a majority of the voters has all committed entries, without counting the given
    /// one.
    /// </summary>
    bool IsCompleteWithout(NodeId id);

    /// <summary>While this node leads: how long a peer has been silent; null if the node is not a peer.</summary>
    TimeSpan? SilentFor(NodeId id);

    /// <summary>This node's last entry, or the last that a peer has acknowledged to it. Null if unknown.</summary>
    LogIndex? LastIndexOf(NodeId id);

    Task<ChangeOutcome> AddLearnerAsync(Member member, CancellationToken cancellationToken);

    Task<ChangeOutcome> ReplaceAsync(NodeId old, Member replacement, CancellationToken cancellationToken);

    Task<ChangeOutcome> PromoteAsync(NodeId id, CancellationToken cancellationToken);

    Task<ChangeOutcome> RemoveAsync(NodeId id, CancellationToken cancellationToken);

    Task<TransferOutcome> TransferLeadershipAsync(NodeId target, CancellationToken cancellationToken);
}

/// <summary>The local node as a whole. Unlike all others, these members can be read before the node runs.</summary>
internal interface ILocalNode : IMemberAccess
{
    /// <summary>Null until the node runs.</summary>
    RaftStatus? Status { get; }

    /// <summary>Whether this node is the only member in the newest configuration.</summary>
    bool IsAlone { get; }

    /// <summary>Whether there is no space for another log file.</summary>
    bool IsDiskFull { get; }
}
