using XCron.Daemon.Contract;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// What the alerts need to know about this node and the other members, and cannot read from the state. Each call
/// returns the current value.
/// </summary>
internal interface INodeFigures
{
    /// <summary>False while the state of this node can be stale, including which shards it owns.</summary>
    bool IsUpToDate { get; }

    /// <summary>How long the oldest unsent run of this node has been due.</summary>
    long OldestOverdueMs { get; }

    /// <summary>The free share of the disk with the data, 0 to 1. Null if it is unknown.</summary>
    double? FreeDiskShare { get; }

    /// <summary>The services that this node cannot reach although others can, with the errors. Null if none.</summary>
    string? MissedServices { get; }

    /// <summary>Whether this node needs no key although another member does.</summary>
    bool LacksKeys { get; }

    /// <summary>Null if this node writes no backups.</summary>
    BackupFigures? Backups { get; }

    /// <summary>How many bytes the tasks may use: the lowest limit in the cluster.</summary>
    long TaskMemoryLimitBytes { get; }

    /// <summary>True while data is lost, and in a new cluster until it has checked for older backups.</summary>
    bool MayHaveLostData { get; }

    /// <summary>Whether this node has noticed a possible outage that is not in the state yet.</summary>
    bool MayReportOutage { get; }

    /// <inheritdoc cref="Overview.UnsentRuns.Count"/>
    (long Delayed, long Later) CountUnsent(long outageEndMs, TimeSpan lateAfter);

    /// <summary>How late an outage has made the runs that were claimed since the last call, after a start.</summary>
    long TakeLateAtStartMs();

    /// <summary>The names of the settings in which this node differs from the others. Null if unknown.</summary>
    IReadOnlyList<string>? FindOddSettings();

    /// <summary>The problems of status that no other detector reports.</summary>
    /// <param name="team">Null for the problems of all tasks and of the nodes.</param>
    IEnumerable<Finding> FindProblems(NamePrefix? team);

    /// <summary>All members, including this node. Empty before this node runs.</summary>
    IReadOnlyList<MemberHealth> ReadMembers();
}

/// <summary>A member as this node sees it.</summary>
/// <param name="IsUp">Whether it was heard in the log recently.</param>
/// <param name="LastRenewal">When it last renewed its session, if this process has read that in the log.</param>
internal sealed record MemberHealth(NodeId Id, string Host, bool IsUp, DateTimeOffset? LastRenewal = null)
{
    /// <summary>How long ago this process applied its last renewal. Zero if it has applied none.</summary>
    public TimeSpan SilentFor { get; init; }

    /// <summary>Whether some node can call it. Then it is not down, even if it is silent.</summary>
    public bool IsReached { get; init; }

    /// <summary>Whether this node has what the member says about itself, from its last call.</summary>
    public bool HasAnswered { get; init; }

    /// <summary>Whether it says that it is getting the state from the leader.</summary>
    public bool IsLoading { get; init; }

    /// <summary>Whether it says that it may have the only copy of some changes.</summary>
    public bool HoldsLostChanges { get; init; }
}
