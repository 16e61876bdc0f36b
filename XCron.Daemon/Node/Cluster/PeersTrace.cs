using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>Log messages about the other daemons. Event ids 4021 to 4061.</summary>
internal sealed partial class PeersTrace(ILogger logger)
{
    /// <summary>Filters of logs have this name, so it does not follow the namespace.</summary>
    public const string Category = "XCron.Daemon.Cluster.PeersTrace";

    private readonly ILogger _logger = logger;

    [LoggerMessage(4060, LogLevel.Information, "The cluster uses version {Version}.")]
    public partial void VersionInForce(string version);

    [LoggerMessage(4061, LogLevel.Information,
        "The cluster stays at version {Version} and refuses newer calls and options, because {Why}.")]
    public partial void VersionStays(string version, string why);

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
