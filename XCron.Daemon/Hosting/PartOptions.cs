using XCron.Daemon.Callbacks;
using XCron.Daemon.Cluster;
using XCron.Daemon.Configuration;
using XCron.Daemon.Contract;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Firing;
using XCron.Daemon.Http;
using XCron.Daemon.Operations;
using XCron.Daemon.Timing;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>Converts the configuration to the options of each part of the daemon.</summary>
internal static class PartOptions
{
    public static PeerOptions Peer(XCronOptions options) => new()
    {
        Address = options.Peer.Self,
        Join = options.Peer.Join,
        SharedSecret = options.Peer.SharedSecret,
        OwnerTimeout = options.OwnerTimeout,
        DrainTimeout = options.DrainTimeout,
        RequestTimeout = options.RequestTimeout,
    };

    public static Protection Protection(XCronOptions options) => new()
    {
        HasApiKeys = options.Auth.ApiKeys.Count > 0,
        HasSigningSecrets = options.Callback.SigningSecrets.Count > 0,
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
