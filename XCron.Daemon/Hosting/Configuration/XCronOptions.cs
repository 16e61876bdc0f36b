using System.Net;
using XCron.Daemon.Api.Access;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>The values of all <see cref="Settings"/>, and what loading has worked out from them.</summary>
internal sealed class XCronOptions(ConfigurationValues? values = null)
{
    private readonly ConfigurationValues _values = values ?? new();

    /// <summary>An absolute path.</summary>
    public string RaftDir { get; init; } = Settings.RaftDir.Default;

    /// <summary>This node's address, as its peers use it. After loading, it is never empty.</summary>
    public string Self { get; init; } = "";

    /// <summary>After loading, a zone whose id is in the machine's time zone database.</summary>
    public Zone DefaultTimezone { get; init; } = Zone.Utc;

    /// <summary>Files that were copied from earlier releases have default_retry_for = 0.</summary>
    public TimeSpan DefaultRetryFor =>
        Get(Settings.DefaultRetryFor) is { Ticks: > 0 } span ? span : Settings.DefaultRetryFor.Default;

    /// <summary>Calculated from the limit of open files.</summary>
    public int MaxHttpConnections { get; init; } = FileDescriptors.MaxClients;

    /// <inheritdoc cref="SlotLimits.Spare"/>
    public int SpareSlots { get; init; } = SlotLimits.MaxForQueues;

    public SlotLimits Slots => new(Get(Settings.MaxConcurrent), Get(Settings.MaxPerHost), SpareSlots);

    /// <summary>The host name of this machine.</summary>
    public string MachineName { get; init; } = "";

    /// <summary>The addresses that this machine had at the start.</summary>
    public IReadOnlyList<IPAddress> MachineAddresses { get; init; } = [];

    /// <summary>[auth] trusted_networks, with the addresses of the gateways in place of that word.</summary>
    public IReadOnlyList<IPNetwork> TrustedNetworks { get; init; } = [];

    /// <summary>Each [[callback.credentials]]. Loading has checked their files.</summary>
    public IReadOnlyList<ServiceCredentials> Credentials { get; init; } = [];

    /// <summary>From shared_secret or shared_secret_file.</summary>
    public IReadOnlyList<string> SharedSecrets { get; init; } = [];

    public AlertOptions Alerts { get; init; } = new();

    public BackupOptions Backup { get; init; } = new();

    public TlsSection Tls { get; init; } = new();

    /// <summary>Null without [auth.oidc].</summary>
    public OidcOptions? Oidc => OidcRules.Read(_values);

    /// <summary>Whether clients must send a key or a token.</summary>
    public bool IsApiGuarded => Get(Settings.ApiKeys).Count > 0 || Oidc is not null;

    /// <summary>Whether other nodes must authenticate on peer_port.</summary>
    public bool IsPeerPortGuarded => SharedSecrets.Count > 0 || Tls.Peer is not null;

    /// <summary>Whether the API needs a credential, and peer_port has only the addresses of its callers.</summary>
    public bool IsPeerPortLocked => IsApiGuarded && !IsPeerPortGuarded;

    /// <summary>Whether only this machine can connect to the ports.</summary>
    public bool ListensOnLoopback => IPAddress.IsLoopback(Get(Settings.Bind));

    /// <summary>Whether this node is configured to be part of a cluster with other nodes.</summary>
    public bool IsMeantForMany => Get(Settings.PeerHosts).Count > 1 || Get(Settings.Join).Count > 0;

    /// <summary>Whether other nodes may need to reach this one. False for a single node on the loopback.</summary>
    public bool MustBeReachable => IsMeantForMany || !ListensOnLoopback;

    /// <summary>The likely mistake in the environment variable of a setting, such as quotes around it.</summary>
    public Slip SlipOf(ConfigurationKey key) => _values.SlipOf(key);

    public T Get<T>(TypedKey<T> key)
        where T : notnull => _values.Get(key);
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
