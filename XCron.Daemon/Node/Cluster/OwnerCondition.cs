using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>What each renewal of the <see cref="Lease"/> asks the other parts of the node.</summary>
internal sealed class OwnerCondition
{
    /// <summary>Whether this process still has granted attempts, or results that are not recorded yet.</summary>
    public required Func<bool> IsBusy { get; init; }

    /// <summary>
    /// Whether other nodes should run this node's tasks, because its machine lacks a resource or its clock is wrong.
    /// </summary>
    public required Func<bool> IsUnfit { get; init; }

    /// <summary>Whether this node may soon be unable to follow the log. Other nodes should then take over.</summary>
    public Func<bool> IsDiskFull { get; init; } = static () => false;

    /// <summary>Whether this process has requests to targets in progress, and no attempts that wait.</summary>
    public Func<bool> IsCalling { get; init; } = static () => false;

    /// <summary>The nodes that may have this node's shards, because it cannot reach a service.</summary>
    public Func<IEnumerable<NodeId>> YieldsTo { get; init; } = static () => [];
}
