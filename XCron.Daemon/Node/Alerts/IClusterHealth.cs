using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>What the loops of the alerts need to know about the cluster, and cannot read from the state.</summary>
internal interface IClusterHealth
{
    /// <summary>False while the state of this node can be stale, including which shards it owns.</summary>
    bool IsUpToDate { get; }

    /// <summary>Whether this node is the only member in the newest configuration.</summary>
    bool IsAlone { get; }

    /// <summary>True while data is lost, and in a new cluster until it has checked for older backups.</summary>
    bool MayHaveLostData { get; }

    bool IsMember(NodeId node);

    /// <summary>
    /// Returns the first and the latest failure while writes fail on a majority of the voters. Null if they do not.
    /// </summary>
    (long FirstMs, long LastMs)? FindWritesFailingOnMost();
}
