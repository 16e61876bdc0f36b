using Microsoft.Extensions.Logging;

namespace XCron.Raft.Cluster;

/// <summary>Log messages about forming a cluster and its members. Event ids are above those of RaftTrace.</summary>
internal sealed partial class ClusterTrace(ILogger logger)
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

    [LoggerMessage(4013, LogLevel.Warning, "No cluster was found. {Advice}.")]
    public partial void NoClusterFound(string advice);

    [LoggerMessage(4008, LogLevel.Warning,
        "The cluster has not added this node yet. {Address} says: {Why}. Trying again.")]
    public partial void NotTakenIn(string address, string why);

    [LoggerMessage(4009, LogLevel.Warning,
        "This node ({Self}) is not a member of its cluster ({Membership}), so it does nothing. To use a removed node "
        + "again, stop it, empty its {Directory} and start it with {Join}.")]
    public partial void Removed(NodeId self, Membership membership, string directory, string join);

    [LoggerMessage(4010, LogLevel.Information,
        "This node first started alone. It keeps its cluster, and the other nodes join it.")]
    public partial void LoneNodeStays();

    [LoggerMessage(EventId = 4011, Message = "Not ready: {Why}.")]
    public partial void LoneNodeUndecided(LogLevel level, string why);

    [LoggerMessage(4012, LogLevel.Error, "Cannot connect to {Address}: {Why}.")]
    public partial void TlsDiffers(string address, string why);

    [LoggerMessage(4014, LogLevel.Warning, "{Address} refuses this node: {Why}.")]
    public partial void NotTrusted(string address, string why);

    [LoggerMessage(4050, LogLevel.Information,
        "Node {Id} has moved from {Address} to {Found}. This node now uses the new address.")]
    public partial void MemberFound(NodeId id, string address, string found);

    [LoggerMessage(4051, LogLevel.Information,
        "This node has moved from {Known} to {Address}. It asks the leader to change its address.")]
    public partial void OwnAddressChanged(string address, string known);

    [LoggerMessage(4052, LogLevel.Warning, "This node was at {Known}, and does not start at {Address} yet: {Why}.")]
    public partial void MoveWaits(string known, string address, string why);

    [LoggerMessage(4053, LogLevel.Error, "Not ready: {Why}.")]
    public partial void Diverged(string why);

    [LoggerMessage(4054, LogLevel.Error, "There are two clusters: {Why}.")]
    public partial void SecondCluster(string why);

    [LoggerMessage(4055, LogLevel.Error,
        "A process at {From} says that it is node {Id}, but it does not answer at {Address}. It counts for nothing.")]
    public partial void SeatClaimed(string from, NodeId id, string address);

    [LoggerMessage(4042, LogLevel.Information, "Admitted node {Id} at {Address} (reason: {Reason}).")]
    public partial void MemberArrived(NodeId id, string address, AdmissionReason reason);

    [LoggerMessage(4043, LogLevel.Warning, "Refused node {Id}: {Why}.")]
    public partial void StrangerRefused(NodeId id, string why);

    [LoggerMessage(4040, LogLevel.Information, "Node {Id} at {Address} has caught up and is now a voting member.")]
    public partial void LearnerPromoted(NodeId id, string address);

    [LoggerMessage(4080, LogLevel.Information, "The cluster now uses version {Version}.")]
    public partial void VersionRaised(uint version);

    [LoggerMessage(4081, LogLevel.Information, "The cluster stays at version {Version}: {Why}.")]
    public partial void VersionStays(uint version, string why);

    [LoggerMessage(4041, LogLevel.Warning, "In quarantine. {Address} says: {Why}. Trying again.")]
    public partial void NotVouchedFor(string address, string why);

    [LoggerMessage(114, LogLevel.Warning,
        "{Peers} has addresses that were not in it when the cluster was formed: {Others} (then: {Formed}). This list "
        + "does not add nodes to an existing cluster. To add a node, start it with {Join}. Members that have moved to "
        + "these addresses are found")]
    public partial void PeersIgnored(string peers, string others, Membership formed, string join);

    [LoggerMessage(120, LogLevel.Error,
        "In quarantine, because the data is damaged: {Damage} The node does not use this data. It asks {Others} for a "
        + "leader with a majority")]
    public partial void Quarantined(string damage, string others);

    [LoggerMessage(122, LogLevel.Warning,
        "The damaged files were moved to {Folder} in the data directory. The node comes back as a new node and joins "
        + "{Membership}")]
    public partial void SetAside(string folder, Membership membership);

    [LoggerMessage(125, LogLevel.Warning,
        "The file {Name} could not be written: {Why}. It records that the cluster has added this node. Trying again")]
    public partial void AdmissionNotNoted(string name, string why);

    [LoggerMessage(171, LogLevel.Warning, "The file {Name} cannot be written: {Why}. It records this node's moves")]
    public partial void SeatNotNoted(string name, string why);

    [LoggerMessage(4071, LogLevel.Critical, "The application stops, because its Raft node cannot run: {Why}")]
    public partial void ApplicationStops(string why, Exception? failure);

    [LoggerMessage(4082, LogLevel.Error, "This node forms no cluster: {Why}")]
    public partial void RestoreUnfinished(string why);
}
