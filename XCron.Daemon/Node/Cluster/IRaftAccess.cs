using XCron.Daemon.Planning.Proposals;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// The parts of the local Raft node that are needed here. Thread-safe. Reading a property never blocks.
/// </summary>
internal interface IRaftAccess : IReplica
{
    NodeId Self { get; }

    /// <summary>The configuration in force. Throws before the node starts, when requests already arrive.</summary>
    Membership Membership { get; }

    /// <summary>
    /// Raised after the leader, role, term or membership has changed. The properties already have the new values.
    /// Handlers must return at once.
    /// </summary>
    event Action? Changed;
}

/// <summary>The local node as a whole. Unlike all others, these members can be read before the node runs.</summary>
internal interface ILocalNode : IRaftAccess, ILocalMembership
{
    /// <summary>Null until the node runs.</summary>
    RaftStatus? Status { get; }

    bool IsLeader { get; }

    /// <summary>Whether there is no space for another log file.</summary>
    bool IsDiskFull { get; }

    /// <summary>Whether the log has stopped for good, as after a failed write.</summary>
    bool HasEnded => false;

    /// <summary>Not null once the data directory is gone. All proposals are then rejected.</summary>
    string? WhyNoWrites => null;

    /// <inheritdoc cref="ClusterNode.WhyNotReady"/>
    string? WhyNotReady { get; }

    /// <inheritdoc cref="ClusterNode.WhyUndecided"/>
    string? WhyUndecided { get; }

    /// <inheritdoc cref="ClusterNode.WhySecondCluster"/>
    string? WhySecondCluster { get; }

    /// <inheritdoc cref="ClusterNode.Exclusion"/>
    Exclusion Exclusion { get; }

    /// <inheritdoc cref="ClusterNode.Claims"/>
    IReadOnlyList<SeatClaim> Claims { get; }

    /// <param name="host">The member concerned, as "host:port" of its peer port.</param>
    /// <param name="cancellationToken">Abandons the wait, not the change.</param>
    Task<MemberOutcome> ChangeMembersAsync(MemberAction action, string host, CancellationToken cancellationToken);

    /// <summary>Gives the leadership to the voter that is most up to date. Only while the node runs.</summary>
    Task<TransferOutcome> HandOverAsync();
}
