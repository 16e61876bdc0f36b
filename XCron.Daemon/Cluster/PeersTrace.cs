using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>Log messages about the other daemons. Event ids 4000 to 4099.</summary>
internal sealed partial class PeersTrace(ILogger<PeersTrace> logger)
{
    private readonly ILogger _logger = logger;

    [LoggerMessage(4000, LogLevel.Information, "Formed cluster {ClusterId}: {Membership}.")]
    public partial void ClusterFormed(Guid clusterId, Membership membership);

    [LoggerMessage(4001, LogLevel.Information,
        "Joined cluster {ClusterId}, which already has this node as a member: {Membership}.")]
    public partial void ClusterAdopted(Guid clusterId, Membership membership);

    [LoggerMessage(4002, LogLevel.Information, "Waiting for {Peers} to form the cluster.")]
    public partial void WaitingForPeers(string peers);

    [LoggerMessage(4003, LogLevel.Warning,
        "This node ({Self}) is new. It waits until cluster {ClusterId} of {Address} adds it.")]
    public partial void LeftOutOfCluster(NodeId self, Guid clusterId, string address);

    [LoggerMessage(4004, LogLevel.Warning, "The cluster cannot be formed: {Why}")]
    public partial void PeersDisagree(string why);

    [LoggerMessage(4005, LogLevel.Error, "{Address} rejects this node's shared secret: {Message}")]
    public partial void SecretRefused(string address, string message);

    [LoggerMessage(4006, LogLevel.Information,
        "Found cluster {ClusterId} at {Address} and will join it: {Membership}.")]
    public partial void ClusterFound(Guid clusterId, string address, Membership membership);

    [LoggerMessage(4007, LogLevel.Warning, "Cannot join a cluster yet. {Address}: {Why}.")]
    public partial void NoClusterYet(string address, string why);

    [LoggerMessage(4008, LogLevel.Warning,
        "The cluster has not added this node yet. {Address} says: {Why}. Trying again.")]
    public partial void NotTakenIn(string address, string why);

    [LoggerMessage(4009, LogLevel.Warning,
        "This node ({Self}) is not a member of its cluster ({Membership}), so it does nothing. To use a removed node "
        + "again, stop it, empty its raft_dir and start it with [peer] join.")]
    public partial void Removed(NodeId self, Membership membership);

    [LoggerMessage(4010, LogLevel.Information,
        "This node first started alone. It keeps its cluster, and the other nodes join it.")]
    public partial void LoneNodeStays();

    [LoggerMessage(EventId = 4011, Message = "New tasks are refused: {Why}.")]
    public partial void LoneNodeUndecided(LogLevel level, string why);

    [LoggerMessage(4012, LogLevel.Error, "Cannot connect to {Address}: {Why}.")]
    public partial void TlsDiffers(string address, string why);

    [LoggerMessage(4060, LogLevel.Information, "The cluster uses version {Version}.")]
    public partial void VersionInForce(string version);

    [LoggerMessage(4061, LogLevel.Information,
        "The cluster stays at version {Version} and refuses newer calls and options, because {Why}.")]
    public partial void VersionStays(string version, string why);

    [LoggerMessage(4050, LogLevel.Information,
        "Node {Id} has moved from {Address} to {Found}. This node now uses the new address.")]
    public partial void MemberFound(NodeId id, string address, string found);

    [LoggerMessage(4051, LogLevel.Information,
        "This node has moved from {Known} to {Address}. It asks the leader to change its address.")]
    public partial void OwnAddressChanged(string address, string known);

    [LoggerMessage(4052, LogLevel.Warning, "This node was at {Known}, and does not start at {Address} yet: {Why}.")]
    public partial void MoveWaits(string known, string address, string why);

    [LoggerMessage(4040, LogLevel.Information, "Node {Id} at {Address} has caught up and is now a voting member.")]
    public partial void LearnerPromoted(NodeId id, string address);

    [LoggerMessage(4041, LogLevel.Warning, "In quarantine. {Address} says: {Why}. Trying again.")]
    public partial void NotVouchedFor(string address, string why);

    [LoggerMessage(4021, LogLevel.Warning,
        "The clock of {Peer} at {Address} differs from this node's clock by {Seconds:+0.000;-0.000} s "
        + "(±{Error:0.000} s). Tasks run by the clock of the node that owns them. Use NTP on both nodes.")]
    public partial void ClockIsOff(NodeId peer, string address, double seconds, double error);

    [LoggerMessage(4022, LogLevel.Information,
        "The clock of {Peer} at {Address} agrees with this node's clock again ({Seconds:+0.000;-0.000} s).")]
    public partial void ClockIsRight(NodeId peer, string address, double seconds);

    [LoggerMessage(4030, LogLevel.Warning,
        "Node {Id} has been silent for {Seconds:0.0} s. Other nodes take over its tasks.")]
    public partial void SessionEnded(NodeId id, double seconds);
}
