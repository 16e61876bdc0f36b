using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Gives operations and finders the members of the cluster and their health, as this node sees them. Thread-safe.
/// </summary>
internal interface IClusterView
{
    /// <summary>Null until this node runs in a cluster.</summary>
    Guid? ClusterId { get; }

    /// <summary>"no_majority" or "removed" if this node cannot learn what happens in its cluster, else null.</summary>
    string? CutOff => null;

    /// <summary>Returns what is known from the log and from the last answers of the members. Never blocks.</summary>
    ClusterStats Read();

    /// <summary>
    /// Like <see cref="Read"/>, but asks the members first. Takes half a second if a member does not answer.
    /// </summary>
    Task<ClusterStats> AskAsync(CancellationToken cancellationToken);

    /// <summary>Returns the address of a member as "host:port", or null if the node is not a member.</summary>
    string? HostOf(NodeId id);
}

/// <summary>The state of the cluster at one moment, as one node sees it.</summary>
internal sealed record ClusterStats
{
    /// <inheritdoc cref="IClusterView.ClusterId"/>
    public Guid? ClusterId { get; init; }

    /// <summary>While the node that was asked has not started its log: its address, and what it waits for.</summary>
    public (string Host, string Why)? NotStarted { get; init; }

    /// <summary>If the node that was asked takes no part in the cluster: its address, and what to do.</summary>
    public (string Host, string Why)? LeftOut { get; init; }

    /// <summary>The node that was asked.</summary>
    public required NodeId Self { get; init; }

    /// <summary><see cref="NodeId.None"/> while there is no leader.</summary>
    public required NodeId Leader { get; init; }

    public required long Term { get; init; }

    public required ClusterVersion Version { get; init; }

    public required IReadOnlyList<MemberStats> Members { get; init; }

    /// <summary>False if the state of the node that was asked can be stale.</summary>
    public bool IsUpToDate { get; init; }

    /// <summary>How many more voters may fail in the worst case.</summary>
    public int CanLose { get; init; }

    public IReadOnlyList<BrokenLink> BrokenLinks { get; init; } = [];

    /// <summary>Whether the tasks leave no room for another one.</summary>
    public bool IsMemoryFull { get; init; }

    /// <inheritdoc cref="State.Tables.StartTable.FollowsAnother"/>
    public bool FollowsAnother { get; init; }

    /// <summary>The newest backup of each lost cluster that any member has found, newest first.</summary>
    public IEnumerable<LostBackup> Lost => Members.SelectMany(static member => member.Lost)
        .OrderByDescending(static lost => lost.Time.UnixMs).DistinctBy(static lost => lost.Cluster);
}

/// <summary>One member.</summary>
/// <param name="Shown">What the call cluster says about it.</param>
/// <param name="Condition">What it says about itself. Null if it has not answered. Do not modify it.</param>
internal sealed record MemberStats(NodeId Id, MemberResponse Shown, NodeCondition? Condition)
{
    public string Host => Shown.Host;

    public Presence Presence { get; init; }

    /// <summary>Whether it keeps up with the log, so that it can be part of a majority.</summary>
    public bool FollowsLog { get; init; }

    /// <summary>The IP address of another process that claims to be this member, or null.</summary>
    public string? ClaimedFrom { get; init; }

    /// <summary>Whether its clients need a key or a token. Null if it has not answered lately.</summary>
    public bool? IsApiGuarded { get; init; }

    /// <summary>Since when its proposals have mostly failed, in Unix milliseconds. Null if they do not.</summary>
    public long? WritesFailSinceMs { get; init; }

    /// <summary>The lost clusters whose backups it has found.</summary>
    public IReadOnlyList<LostBackup> Lost { get; init; } = [];
}

/// <summary>What a node makes of the renewals that a member has written to the log during the last minute.</summary>
internal enum Presence
{
    Heard,

    /// <summary>It has not been silent for long, or not been back for long. Or this node cannot tell.</summary>
    InDoubt,

    /// <summary>It has been silent for long, but some node reaches it, or it only keeps dropping out.</summary>
    Silent,
    Down,

    /// <summary>It takes no part, and says that it may have the only copy of some changes.</summary>
    HoldsLostChanges,
}

/// <summary>
/// The newest backup of an earlier cluster, which a member has found. That cluster was probably lost with its tasks.
/// </summary>
/// <param name="Cluster">The beginning of its id.</param>
/// <param name="Location">The path or URL of the file.</param>
/// <param name="Time">When it was made.</param>
internal sealed record LostBackup(string Cluster, string Location, Moment Time)
{
    /// <summary>When the oldest known backup of that cluster was made.</summary>
    public long OldestMs { get; init; } = Time.UnixMs;
}
