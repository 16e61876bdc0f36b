using System.Net;
using XCron.Daemon.Api.Backups;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Tls;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// All settings of a daemon with their defaults. <see cref="ConfigurationKeys"/> describes their purposes, units and
/// ranges.
/// </summary>
internal sealed class XCronOptions
{
    public string Env { get; init; } = "product";

    public int HttpPort { get; init; } = 8000;

    public int MonitorPort { get; init; } = 9910;

    public int PeerPort { get; init; } = 8899;

    public IPAddress Bind { get; init; } = IPAddress.Any;

    public string PathPrefix { get; init; } = "";

    /// <summary>After loading, an absolute path.</summary>
    public string RaftDir { get; init; } = "./data/";

    /// <summary>After loading, a zone whose id is in the machine's time zone database.</summary>
    public Zone DefaultTimezone { get; init; } = Zone.Utc;

    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(3);

    public int MaxRequestBytes { get; init; } = 256 * 1024;

    /// <summary>0 means a part of the memory that the process may use.</summary>
    public long MaxTaskMemoryBytes { get; init; }

    public TimeSpan OwnerTimeout { get; init; } = TimeSpan.FromSeconds(2);

    public TimeSpan CompletedRetention { get; init; } = TimeSpan.FromDays(1);

    public TimeSpan MisfireThreshold { get; init; } = TimeSpan.FromMinutes(1);

    public TimeSpan DrainTimeout { get; init; } = TimeSpan.FromSeconds(70);

    public string LogUrl { get; init; } = "";

    public bool TaskMetrics { get; init; }

    /// <summary>Not a setting. Calculated from the limit of open files.</summary>
    public int MaxHttpConnections { get; init; } = FileDescriptors.MostClients;

    /// <summary>Not a setting. The host name of this machine.</summary>
    public string MachineName { get; init; } = "";

    public PeerSection Peer { get; init; } = new();

    public RaftSection Raft { get; init; } = new();

    public CallbackSection Callback { get; init; } = new();

    public AlertOptions Alerts { get; init; } = new();

    public BackupOptions Backup { get; init; } = new();

    public AuthSection Auth { get; init; } = new();

    public TlsSection Tls { get; init; } = new();

    /// <summary>Whether other nodes must authenticate on peer_port.</summary>
    public bool IsPeerPortGuarded => Peer.SharedSecret.Length > 0 || Tls.Peer is not null;

    /// <summary>Whether this node is configured to be part of a cluster with other nodes.</summary>
    public bool IsMeantForMany => Peer.PeerHosts.Count > 1 || Peer.Join.Count > 0;

    public LogSection Log { get; init; } = new();
}

/// <summary>[raft]: consensus and its log.</summary>
internal sealed class RaftSection
{
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(1000);

    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    public int SegmentBytes { get; init; } = 16 * 1024 * 1024;

    public long SnapshotLogBytes { get; init; } = 64 * 1024 * 1024;
}

/// <summary>[peer]: the nodes of the cluster, and which of them this is.</summary>
internal sealed class PeerSection
{
    /// <summary>"host:port" items in normalized form (<see cref="HostPort"/>); empty for a single node.</summary>
    public IReadOnlyList<string> PeerHosts { get; init; } = [];

    /// <summary>Nodes of an existing cluster to join, in the same form; empty if this node does not join one.</summary>
    public IReadOnlyList<string> Join { get; init; } = [];

    /// <summary>Whether a node that joins gets no vote.</summary>
    public bool Learner { get; init; }

    /// <summary>This node's address, as its peers use it. After loading, it is never empty.</summary>
    public string Self { get; init; } = "";

    /// <summary>Empty for none.</summary>
    public string SharedSecret { get; init; } = "";
}

/// <summary>[callback]: how many callbacks are sent at the same time, and where they may go.</summary>
internal sealed class CallbackSection
{
    public int MaxConcurrent { get; init; } = 256;

    public int MaxPerHost { get; init; } = 64;

    public bool HandOver { get; init; } = true;

    /// <summary>If not empty, callbacks may go only to these networks.</summary>
    public IReadOnlyList<IPNetwork> Allow { get; init; } = [];

    /// <summary>
    /// Callbacks may not go to these networks. If <see cref="Allow"/> also contains an address, the smaller network
    /// decides.
    /// </summary>
    public IReadOnlyList<IPNetwork> Deny { get; init; } =
    [
        IPNetwork.Parse("169.254.0.0/16"),
        IPNetwork.Parse("fe80::/10"),
        IPNetwork.Parse("100.100.100.200/32"),
        IPNetwork.Parse("fd00:ec2::254/128"),
        IPNetwork.Parse("fd20:ce::254/128"),
    ];

    /// <summary>The URL of the proxy for <see cref="ProxyHosts"/>, or empty.</summary>
    public string Proxy { get; init; } = "";

    public IReadOnlyList<HostPattern> ProxyHosts { get; init; } = [];

    /// <summary>The secrets for signing callbacks; empty for unsigned callbacks.</summary>
    public IReadOnlyList<SigningSecret> SigningSecrets { get; init; } = [];

    /// <summary>Loading has checked their files.</summary>
    public IReadOnlyList<ServiceCredentials> Credentials { get; init; } = [];
}

/// <summary>[auth]: who may use the API.</summary>
internal sealed class AuthSection
{
    /// <summary>Empty if the API needs no key.</summary>
    public IReadOnlyList<ApiKeyHash> ApiKeys { get; init; } = [];

    /// <summary>Whether public addresses may use the API if there are no keys.</summary>
    public bool Open { get; init; }

    /// <summary>Further names under which browsers may use the API if there are no keys.</summary>
    public IReadOnlyList<HostPattern> AllowedHosts { get; init; } = [];
}

/// <summary>
/// [tls], and the certificate files of [callback]. Loading has already checked that all files are valid.
/// </summary>
internal sealed class TlsSection
{
    /// <summary>Null if peer_port does not use TLS.</summary>
    public PeerTlsFiles? Peer { get; init; }

    /// <summary>Null if http_port does not use TLS.</summary>
    public HttpTlsFiles? Http { get; init; }

    public CallbackTlsFiles Callback { get; init; } = new();
}

/// <summary>[log]: what is written to standard output.</summary>
internal sealed class LogSection
{
    public LogLevel Level { get; init; } = LogLevel.Information;

    public bool Audit { get; init; }

    public bool Runs { get; init; }
}
