using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// What the <see cref="Lease"/> asks the other parts of the node for each renewal. The renewal carries the answers into
/// the log, where they decide which node gets shards.
/// </summary>
internal interface IOwnerCondition
{
    /// <summary>Whether this process still has granted attempts, or results that are not recorded yet.</summary>
    bool IsBusy { get; }

    /// <summary>
    /// Whether other nodes should run this node's tasks, because its machine lacks a resource or its clock is wrong.
    /// </summary>
    bool IsUnfit { get; }

    /// <summary>Whether this node may soon be unable to follow the log. Other nodes should then take over.</summary>
    bool IsDiskFull { get; }

    /// <summary>Whether this process has requests to targets in progress, and no attempts that wait.</summary>
    bool IsCalling { get; }

    /// <summary>The nodes that may have this node's shards, because this node cannot reach a service.</summary>
    IEnumerable<NodeId> YieldsTo { get; }
}
