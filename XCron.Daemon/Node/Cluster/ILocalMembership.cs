namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Says whether this node is a cluster by itself. No other node can then take over its tasks, so the
/// <see cref="Lease"/> need not renew its session. Thread-safe.
/// </summary>
internal interface ILocalMembership
{
    /// <summary>Whether this node is the only member in the newest configuration.</summary>
    bool IsAlone { get; }
}
