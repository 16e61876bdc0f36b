namespace XCron.Daemon.Node.Alerts;

/// <summary>What <see cref="OutageWatch"/> needs to know about the cluster, and cannot read from the state.</summary>
internal interface IClusterWrites
{
    /// <summary>Whether this node is the only member in the newest configuration.</summary>
    bool IsAlone { get; }

    /// <summary>
    /// Returns the first and the latest failure while writes fail on a majority of the voters. Null if they do not.
    /// </summary>
    (long FirstMs, long LastMs)? FindWritesFailingOnMost();
}
