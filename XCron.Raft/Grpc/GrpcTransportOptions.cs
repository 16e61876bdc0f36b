using System.Net;
using System.Net.Security;
using XCron.Raft.Cluster;

namespace XCron.Raft.Grpc;

/// <summary>Options for the gRPC connections between nodes.</summary>
public sealed class GrpcTransportOptions
{
    /// <summary>
    /// The size of the largest message, in bytes (16 MiB). Set MaxReceiveMessageSize of the host's gRPC services to
    /// this value.
    /// </summary>
    public const int MaxMessageBytes = 16 << 20;

    private const long MinSnapshotBytesPerSecond = 65_536;

    /// <summary>
    /// The secret that all nodes must send. Compared in constant time and never logged. If it is empty, a caller
    /// without a client certificate must be on this machine or on a machine of the cluster.
    /// </summary>
    public string SharedSecret { get; init; } = "";

    /// <summary>
    /// Returns the TLS options for a connection to this host name. Null, the default: plain HTTP/2. HTTP/2 is filled
    /// in if <see cref="SslClientAuthenticationOptions.ApplicationProtocols"/> is null. Called for each connection,
    /// so certificates can be replaced while the node runs. Called from several threads. For incoming connections,
    /// configure TLS in the web host. For mutual TLS, return a client certificate here and require one in the host.
    /// </summary>
    public Func<string, SslClientAuthenticationOptions>? PeerTls { get; init; }

    /// <summary>
    /// Returns the current address of a member. Null, the default: the address in the membership. Use this if all nodes
    /// of a cluster have new addresses, because the membership cannot change before the nodes have found each other.
    /// Called often, and from several threads. Must not block or throw.
    /// </summary>
    public Func<Member, string>? Locate { get; init; }

    /// <summary>How long connecting and the handshake can take. The default is 2 s.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The first wait before a new attempt to connect. Doubles up to <see cref="MaxBackoff"/>. The default is 50 ms.
    /// </summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest wait before a new attempt to connect. The default is 1 s.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the transfer of a snapshot can pause before it is aborted. It later continues from the same position.
    /// There is no limit for the whole transfer. More than 1 s; the default is 10 s.
    /// </summary>
    public TimeSpan SnapshotIdleTimeout
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.FromSeconds(1));
            field = value;
        }
    } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How fast a snapshot is sent to each peer; at least 65,536. Null, the default: as fast as the connection allows.
    /// </summary>
    public long? SnapshotBytesPerSecond
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value ?? long.MaxValue, MinSnapshotBytesPerSecond);
            field = value;
        }
    }

    internal SharedSecrets Secrets
    {
        get => field ?? new(SharedSecret);
        init;
    }

    /// <summary>Finds the addresses of a host name, and may block. Default: the system's lookup.</summary>
    internal Func<string, IPAddress[]> LookUp { get; init; } = Dns.GetHostAddresses;

    /// <summary>Finds the addresses of this machine. Default: those of its network cards.</summary>
    internal Func<IPAddress[]?> FindOwnAddresses { get; init; } = KnownMachines.OwnAddresses;

    /// <summary>Default: whether this process runs in an image of .NET, or under Podman.</summary>
    internal bool IsInContainer { get; init; } =
        Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true"
        || Environment.GetEnvironmentVariable("container") == "podman";

    /// <summary>Is told of each stream that a node of another cluster tries to open. Must not block.</summary>
    internal Action<ForeignCall>? CalledByOther { get; init; }

    /// <summary>Is told of each stream that a node tries to open while this one does not run. Must not block.</summary>
    internal Action<ForeignCall>? CalledBeforeStart { get; init; }

    /// <summary>
    /// Is told the id and the IP address of a caller that does not answer at its node's address, about once a second.
    /// Must not block.
    /// </summary>
    internal Action<NodeId, string>? Claimed { get; init; }

    /// <summary>Returns the rules of the application, or null if there are none yet.</summary>
    internal Func<ClusterRules?> Rules { get; init; } = static () => null;

    /// <summary>The names in refusals.</summary>
    internal ClusterTerms Terms { get; init; } = new() { HowToAdd = "call AddLearnerAsync on the leader" };

    /// <summary>Where time comes from. Default: the system's.</summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;
}
