using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Gives operations and finders the members of the cluster and their health, as this node sees them. Thread-safe.
/// </summary>
internal interface IClusterView
{
    /// <summary>Null until this node runs in a cluster.</summary>
    Guid? ClusterId { get; }

    /// <summary>Returns what is known from the log and from the last answers of the members. Never blocks.</summary>
    ClusterFigures Read();

    /// <summary>
    /// Like <see cref="Read"/>, but asks the members first. Takes half a second if a member does not answer.
    /// </summary>
    Task<ClusterFigures> AskAsync(CancellationToken cancellationToken);

    /// <summary>Returns the address of a member as "host:port", or null if the node is not a member.</summary>
    string? HostOf(NodeId id);
}

/// <summary>The state of the cluster at one moment, as one node sees it.</summary>
internal sealed record ClusterFigures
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

    public required IReadOnlyList<MemberFigures> Members { get; init; }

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

/// <summary>
/// One member. Values that only the member itself knows are null if it did not answer.
/// </summary>
internal sealed record MemberFigures
{
    public required NodeId Id { get; init; }

    /// <summary>The address for its peers, "host:port".</summary>
    public required string Host { get; init; }

    /// <summary>The address for clients, "host:port".</summary>
    public string? HttpHost { get; init; }

    /// <summary>leader, follower, candidate or learner.</summary>
    public required string Role { get; init; }

    public required bool IsVoter { get; init; }

    public long? Term { get; init; }

    public long? CommitIndex { get; init; }

    public long? AppliedIndex { get; init; }

    /// <summary>How many entries it is behind the leader.</summary>
    public long? Lag { get; init; }

    /// <summary>How many of the 256 shards it owns.</summary>
    public required int Shards { get; init; }

    public required bool IsUp { get; init; }

    /// <summary>Since when it has been up or down, in Unix milliseconds.</summary>
    public long? SinceMs { get; init; }

    public string? Version { get; init; }

    /// <summary>Its wall clock minus the clock of the node that was asked; null if it was not measured.</summary>
    public TimeSpan? ClockOffset { get; init; }

    /// <summary>How far <see cref="ClockOffset"/> may be wrong.</summary>
    public TimeSpan? ClockOffsetError { get; init; }

    public MachineLoad? Machine { get; init; }

    public bool IsDrained { get; init; }

    /// <summary>Whether it keeps up with the log, so that it can be part of a majority.</summary>
    public bool FollowsLog { get; init; }

    /// <summary>Why it is not ready, or null.</summary>
    public string? NotReady { get; init; }

    /// <summary>Who answers at its address, if that is another node.</summary>
    public string? Stranger { get; init; }

    /// <summary>The IP address of another process that claims to be this member, or null.</summary>
    public string? ClaimedFrom { get; init; }

    /// <inheritdoc cref="ClusterNode.WhySecondCluster"/>
    public string? SecondCluster { get; init; }

    /// <summary>Whether it would form a cluster of its own after the loss of its disk.</summary>
    public bool NamesNoPeers { get; init; }

    /// <summary>Whether its clients need a key or a token.</summary>
    public bool? IsApiGuarded { get; init; }

    /// <summary>Whether its trusted networks can get around its API keys by its peer port.</summary>
    public bool IsPeerPortOpen { get; init; }

    /// <summary>The IP addresses whose calls it has refused lately, because it does not trust them.</summary>
    public IReadOnlyList<string> RefusedAddresses { get; init; } = [];

    /// <summary>The names of the settings in which it does not agree with most nodes. Null if unknown.</summary>
    public IReadOnlyList<string>? OddSettings { get; init; } = [];

    /// <summary>Null if it writes no automatic backups.</summary>
    public MemberBackups? Backups { get; init; }

    /// <summary>The lost clusters whose backups it has found.</summary>
    public IReadOnlyList<LostBackup> Lost { get; init; } = [];

    /// <summary>Whether it refuses ordinary writes.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>Since when its proposals have mostly failed, in Unix milliseconds. Null if they do not.</summary>
    public long? WritesFailSinceMs { get; init; }

    /// <summary>A notice about its history, or null.</summary>
    public Finding? HistoryTrouble { get; init; }

    /// <summary>How long its oldest unsent run has been due. A node before 0.10 does not say.</summary>
    public long? OldestOverdueMs { get; init; }

    public IReadOnlyList<MemberCertificate> Certificates { get; init; } = [];

    public bool HasAnswered { get; init; }

    public Presence Presence { get; init; }

    /// <summary>How overdue its oldest run is, if it has judged that it sends runs late.</summary>
    public long? LateMs { get; init; }

    /// <summary>Whether it cannot judge that now.</summary>
    public bool MayBeLate { get; init; }

    /// <summary>The services that it cannot reach although others can, with the errors. Null if unknown.</summary>
    public string? MissedServices { get; init; } = "";

    /// <summary>How many of its backups in a row have failed. Null if unknown, as before its first one.</summary>
    public int? FailedBackups { get; init; } = 0;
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

/// <summary>A certificate that a member presents, or that of the authority on which it depends.</summary>
/// <param name="Setting">The setting that names its file.</param>
/// <param name="StartMs">When it became valid. A node before 0.10 does not say.</param>
/// <param name="EndMs">When it expires.</param>
internal sealed record MemberCertificate(string Setting, long? StartMs, long EndMs);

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

/// <summary>The load of a member's machine.</summary>
internal sealed record MachineLoad
{
    /// <summary>The part of all cores that is in use, from 0 to 1.</summary>
    public required double CpuShare { get; init; }

    public required long MemoryTotalBytes { get; init; }

    public required long MemoryAvailableBytes { get; init; }

    public required long DiskTotalBytes { get; init; }

    public required long DiskFreeBytes { get; init; }

    /// <summary>The load average of the last minute.</summary>
    public required double Load { get; init; }

    public required long ProcessResidentBytes { get; init; }
}
