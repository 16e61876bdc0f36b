using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Timing;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Tls;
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
        HowToAdd = "call addPeer",
        HowToFindBrokenLinks = "xcron status names the link",
        HowToMerge = "On each other node, save GET /xcron/backup to a file, stop the node, run \"xcron_server recover "
            + "--rejoin --yes\", and start it again. Then send each file to POST /xcron/import",
        HowToTrustMove = "stop this node, run xcron_server recover --moved to see the risk, and add --yes",
        HowToRecover = "see xcron_server recover --force-new-cluster",
        HowToSaveLostChanges = "To save them, copy its raft_dir, open the copy as \"Practise a restore\" in "
            + "docs/operate/backup.md says, and run xcron backup there. Then stop this node, run xcron_server recover "
            + "--rejoin --yes, and start it again",
        HowToTestCopy = "To test a copy, see \"Practise a restore\" in docs/operate/backup.md.",
    };

    public static PeerOptions Peer(XCronOptions options) => new()
    {
        SharedSecret = options.Peer.SharedSecret,
        OwnerTimeout = options.OwnerTimeout,
        DrainTimeout = options.DrainTimeout,
        RequestTimeout = options.RequestTimeout,
    };

    public static Protection ProtectionOf(XCronOptions options) =>
        (options.Auth.ApiKeys.Count > 0 ? Protection.ApiKeys : default)
        | (options.Callback.SigningSecrets.Count > 0 ? Protection.SigningSecrets : default);

    public static ClusterOptions Node(XCronOptions options, TlsStation tls) => new()
    {
        Directory = options.RaftDir,
        Address = options.Peer.Self,
        Peers = options.Peer.PeerHosts,
        Join = options.Peer.Join,
        SharedSecret = options.Peer.SharedSecret,
        Raft = Raft(options),
        PeerTls = tls.Peer is { } secured ? secured.ClientOptions : null,
        Terms = Terms,
    };

    public static RaftOptions Raft(XCronOptions options) => new()
    {
        ElectionTimeout = options.Raft.ElectionTimeout,
        HeartbeatInterval = options.Raft.HeartbeatInterval,
        RequestTimeout = options.RequestTimeout,
        SegmentBytes = options.Raft.SegmentBytes,
        SnapshotLogBytes = options.Raft.SnapshotLogBytes,
        MaxEntryBytes = ApiLimits.MaxEntryBytes,
        MaxUncommittedBytes = MemoryShares.UncommittedLog,
    };

    public static FiringOptions Firing(XCronOptions options, Surroundings around, Func<bool> isSpaceScarce) => new()
    {
        MisfireThreshold = options.MisfireThreshold,
        ClockPatience = SteadyTime.Patience,
        CompletedRetention = options.CompletedRetention,
        MaxConcurrent = options.Callback.MaxConcurrent,
        MaxPerHost = options.Callback.MaxPerHost,
        MaxConcurrentBytes = MemoryShares.Callbacks,
        MaxDue = MemoryShares.DueRuns,
        IsSpaceScarce = isSpaceScarce,
        NewSecret = around.NewSecret,
        LogsRuns = options.Log.Runs,
        Sender = new SenderOptions
        {
            MaxKeptConnections = options.Callback.MaxConcurrent,
            MaxPerHost = options.Callback.MaxPerHost,
            AllowedNetworks = options.Callback.Allow,
            DeniedNetworks = options.Callback.Deny,
            Proxy = options.Callback is { Proxy.Length: > 0 } callback
                ? new CallbackProxy(new Uri(callback.Proxy), host => callback.ProxyHosts.Any(one => one.Matches(host)))
                : null,
            Tls = around.CallbackTls,
            SigningSecrets = options.Callback.SigningSecrets,
        },
    };

    public static ApiSettings Api(XCronOptions options) => new()
    {
        MisfireThreshold = options.MisfireThreshold,
        LateAfter = options.Alerts.LateAfter,
        RefuseTarget = new CallbackRules(options.Callback.Allow, options.Callback.Deny).Refusal,
        DefaultTimezone = options.DefaultTimezone.Timezone,
        Version = DaemonVersion.Number,
        CompletedRetention = options.CompletedRetention,
        MaxRequestBytes = options.MaxRequestBytes,
        LogUrl = options.LogUrl,
        RequestTimeout = options.RequestTimeout,
    };

    public static ApiKeys Keys(XCronOptions options, RefusedKeyLog? refusals = null)
    {
        string[] peers = [options.Peer.Self, .. options.Peer.PeerHosts, .. options.Peer.Join];
        HostPattern[] names =
        [
            new(options.MachineName), .. options.Auth.AllowedHosts,
            .. peers.Select(static peer => new HostPattern(HostPort.TryParse(peer, out var at) ? at.Host : "")),
            new(Uri.TryCreate(options.Alerts.ConsoleUrl, UriKind.Absolute, out var console) ? console.IdnHost : ""),
        ];
        return new ApiKeys(options.Auth.ApiKeys, options.Auth.Open)
        {
            IsOwnName = host => names.Any(name => name.Matches(host)),
            Refusals = refusals,
        };
    }

    public static string HttpAddress(XCronOptions options)
    {
        var self = options.Peer.Self;
        return $"{self[..self.LastIndexOf(':')]}:{options.HttpPort}";
    }
}
