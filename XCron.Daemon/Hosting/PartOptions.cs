using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Contract;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Platform;
using XCron.Daemon.Platform.Timing;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>Converts the configuration to the options of each part of the daemon.</summary>
internal static class PartOptions
{
    private static readonly ClusterTerms Terms = new()
    {
        Directory = "raft_dir",
        Address = "[peer] self",
        Peers = "peer_hosts",
        Join = "[peer] join",
        Tls = "[tls] peer_cert, peer_key and peer_ca",
        HowToRejoin = "run xcron_server recover --rejoin",
        SharedSecret = "[peer] shared_secret",
        HowToAdd = "run \"xcron node add HOST:PORT\" (addPeer)",
        HowToUnlock = "An admin must run \"xcron node add HOST:PORT\" (addPeer). You can also name the node in the "
            + "peer_hosts of all members, or give all nodes a [peer] shared_secret",
        HowToFindBrokenLinks = "xcron status names the link",
        HowToMerge = "On each other node, save GET /xcron/backup to a file, stop the node, run \"xcron_server recover "
            + "--rejoin --yes\", and start it again. Then send each file to POST /xcron/import, and resume its tasks",
        HowToTrustMove = "stop this node, run xcron_server recover --moved to see the risk, and add --yes",
        HowToRecover = "see xcron_server recover --force-new-cluster",
        HowToSaveLostChanges = "To save them, copy its raft_dir, open the copy as \"Practise a restore\" in "
            + "docs/operate/backup.md says, and run xcron backup there. Then stop this node, run xcron_server recover "
            + "--rejoin --yes, and start it again",
        HowToTestCopy = "To test a copy, see \"Practise a restore\" in docs/operate/backup.md.",
    };

    public static HistoryOptions HistoryOf(XCronOptions options) =>
        new() { Keep = options.Get(Settings.HistoryKeep), MaxBytes = options.Get(Settings.HistoryMaxBytes) };

    public static PeerOptions Peer(XCronOptions options) => new()
    {
        Secrets = new(options.SharedSecrets),
        OwnerTimeout = options.Get(Settings.OwnerTimeout),
        DrainTimeout = options.Get(Settings.DrainTimeout),
        RequestTimeout = options.Get(Settings.RequestTimeout),
    };

    public static Protection ProtectionOf(XCronOptions options) =>
        (options.IsApiGuarded ? Protection.ApiKeys : default)
        | (options.Get(Settings.SigningSecrets).Count > 0 ? Protection.SigningSecrets : default);

    public static ClusterOptions Node(XCronOptions options, NodeTls tls, SharedSecrets secrets) => Node(options) with
    {
        SharedSecrets = secrets,
        PeerTls = tls.Peer is { } secured ? secured.ClientOptions : null,
    };

    /// <summary>Without what only a running process has.</summary>
    public static ClusterOptions Node(XCronOptions options) => new()
    {
        Directory = options.RaftDir,
        Address = options.Self,
        Peers = options.Get(Settings.PeerHosts),
        Join = options.Get(Settings.Join),
        Raft = Raft(options),
        Terms = Terms,
    };

    public static RaftOptions Raft(XCronOptions options) => new()
    {
        ElectionTimeout = options.Get(Settings.ElectionTimeout),
        HeartbeatInterval = options.Get(Settings.HeartbeatInterval),
        RequestTimeout = options.Get(Settings.RequestTimeout),
        SegmentBytes = options.Get(Settings.SegmentBytes),
        SnapshotLogBytes = options.Get(Settings.SnapshotLogBytes),
        MaxEntryBytes = ApiLimits.MaxEntryBytes,
        MaxUncommittedBytes = MemoryShares.UncommittedLog,
    };

    public static FiringOptions Firing(XCronOptions options, SchedulerEnvironment around, TaskMemory memory) => new()
    {
        MisfireThreshold = options.Get(Settings.MisfireThreshold),
        ClockPatience = SteadyTime.Patience,
        CompletedRetention = options.Get(Settings.CompletedRetention),
        FailedRetention = options.Get(Settings.FailedRetention),
        MaxConcurrent = options.Get(Settings.MaxConcurrent),
        MaxPerHost = options.Get(Settings.MaxPerHost),
        SpareSlots = options.SpareSlots,
        ExpectsHttps = around.ExpectsHttps,
        MaxConcurrentBytes = MemoryShares.Callbacks,
        MaxDue = MemoryShares.DueRuns,
        IsSpaceScarce = () => memory.IsScarce || around.Raft.IsDiskFull,
        MaxTaskBytes = () => memory.LimitBytes,
        NewSecret = around.NewSecret,
        LogsRuns = options.Get(Settings.Runs),
        Sender = new SenderOptions
        {
            MaxKeptConnections = options.Slots.All,

            // A queue can raise the limit of its host, so the sender gets the limit for the largest possible queue.
            // Slow calls keep their connections beyond that limit.
            MaxPerHost = options.Slots.OfHost(queueSlots: int.MaxValue) + options.Slots.Further,
            AllowedNetworks = options.Get(Settings.Allow),
            DeniedNetworks = options.Get(Settings.Deny),
            Proxy = options.Get(Settings.Proxy) is not "" and var proxy
                ? new CallbackProxy(
                    new Uri(proxy), host => options.Get(Settings.ProxyHosts).Any(one => one.Matches(host)))
                : null,
            Tls = around.CallbackTls,
            SigningSecrets = options.Get(Settings.SigningSecrets),
        },
    };

    public static ApiSettings Api(XCronOptions options) => new()
    {
        MisfireThreshold = options.Get(Settings.MisfireThreshold),
        ReadLateAfter = () => options.Alerts.LateAfter,
        Slots = options.Slots,
        RefuseTarget = new CallbackRules(options.Get(Settings.Allow), options.Get(Settings.Deny)).Refusal,
        DefaultTimezone = options.DefaultTimezone.Timezone,
        Env = options.Get(Settings.Env),
        Version = DaemonVersion.Number,
        CompletedRetention = options.Get(Settings.CompletedRetention),
        FailedRetention = options.Get(Settings.FailedRetention),
        DefaultRetryFor = options.DefaultRetryFor,
        MaxRequestBytes = options.Get(Settings.MaxRequestBytes),
        MonitorPort = options.Get(Settings.MonitorPort),
        LogUrl = options.Get(Settings.LogUrl),
        RequestTimeout = options.Get(Settings.RequestTimeout),
    };

    public static ApiKeys Keys(
        XCronOptions options, RefusedKeyLog? refusals = null, ApiKeyHash? local = null, SignIn? signIn = null)
    {
        string[] peers = [options.Self, .. options.Get(Settings.PeerHosts), .. options.Get(Settings.Join)];
        HostPattern[] ownNames =
        [
            new(options.MachineName), .. options.Get(Settings.AllowedHosts),
            .. peers.Select(static peer => new HostPattern(HostPort.TryParse(peer, out var at) ? at.Host : "")),
            new(Uri.TryCreate(options.Alerts.ConsoleUrl, UriKind.Absolute, out var console) ? console.IdnHost : ""),
        ];
        return new ApiKeys(HashesOf(options, local), signIn)
        {
            IsOwnName = host => ownNames.Any(name => name.Matches(host)),
            Refusals = refusals,
        };
    }

    /// <summary>
    /// The api_keys, and the <see cref="LocalKey"/> if there is one. That is left out if the API needs no key, because
    /// the API would then begin to ask for one.
    /// </summary>
    public static IReadOnlyList<ApiKeyHash> HashesOf(XCronOptions options, ApiKeyHash? local) =>
        options.Get(Settings.ApiKeys) is var keys && options.IsApiGuarded && local is not null
            ? [.. keys, local]
            : keys;

    public static string HttpAddress(XCronOptions options)
    {
        var self = options.Self;
        return $"{self[..self.LastIndexOf(':')]}:{options.Get(Settings.HttpPort)}";
    }
}
