using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.WebConsole;
using XCron.Raft;
using XCron.Raft.Grpc;

namespace XCron.Daemon.Hosting;

/// <summary>The web server of a daemon. It has three ports, and each serves only its own endpoints.</summary>
internal static class DaemonHost
{
    private const int ReadBufferBytes = 64 * 1024;

    /// <summary>Slower clients are disconnected, because they would occupy memory for too long.</summary>
    private static readonly MinDataRate MinRate = new(bytesPerSecond: 4 * 1024, TimeSpan.FromSeconds(10));

    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(5);

    /// <param name="isDamaged">Opens only monitor_port, so that /readyz can say what the node is waiting for.</param>
    public static WebApplication Build(XCronOptions options, bool isDamaged = false)
    {
        // Only xcron.toml configures this server. By default, the builder would also read appsettings.json in the
        // working directory and watch all files below it for changes. If the Raft log is there, every write would be an
        // event, which took 6 % of the processor time for creating tasks on three nodes.
        var builder = WebApplication.CreateSlimBuilder(
            new WebApplicationOptions { Args = ["--hostBuilder:reloadConfigOnChange=false"] });
        builder.Configuration.Sources.Clear();
        ConsoleLogging.Configure(
            builder.Logging, options.Get(Settings.Level), isJson: options.Get(Settings.LogFormat) == "json");
        TelemetryExport.Add(builder, options.Get(Settings.Env), options.Self);
        builder.Services.AddGrpc(grpc =>
        {
            grpc.MaxReceiveMessageSize = GrpcTransportOptions.MaxMessageBytes;
            grpc.MaxSendMessageSize = GrpcTransportOptions.MaxMessageBytes;
        });
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = StopLimit);
        builder.Services.AddSingleton(services => new NodeTls(
            options.Tls.Peer,
            options.Tls.Http,
            options.Tls.Callback,
            services.GetRequiredService<ILoggerFactory>(),
            TimeProvider.System));
        AddLimit(options.Get(Settings.HttpPort), "http",
            (int)Math.Min(options.MaxHttpConnections, MemoryShares.Connections));
        AddLimit(options.Get(Settings.MonitorPort), "monitor", FileDescriptors.ForMonitor);
        AddLimit(options.Get(Settings.PeerPort), "peer",
            (int)Math.Min(FileDescriptors.ForPeers, MemoryShares.PeerConnections));
        builder.Services.AddSingleton(services => new ClientPort(
            services.GetServices<ConnectionLimit>().First(limit => limit.Port == options.Get(Settings.HttpPort)),
            TimeProvider.System,
            services.GetRequiredService<ILoggerFactory>().CreateLogger(DaemonTrace.Category)));
        builder.Services.AddOptions<SocketTransportOptions>()
            .Configure<ClientPort>(static (sockets, clients) => sockets.CreateBoundListenSocket = clients.Bind);

        // By default, the server reads ahead up to 1 MiB per connection, which the API's limits do not cover.
        builder.Services.Configure<SocketTransportOptions>(sockets => sockets.MaxReadBufferSize = ReadBufferBytes);
        builder.Services.AddSingleton<IConnectionListenerFactory>(static services => new BoundedListeners(
            new SocketTransportFactory(
                services.GetRequiredService<IOptions<SocketTransportOptions>>(),
                services.GetRequiredService<ILoggerFactory>()),
            services.GetServices<ConnectionLimit>()));
        builder.WebHost.ConfigureKestrel(kestrel => Listen(kestrel, options, isDamaged));
        return builder.Build();

        void AddLimit(int port, string name, int most) => builder.Services.AddSingleton(services => new ConnectionLimit(
            port,
            name,
            most,
            TimeProvider.System,
            services.GetRequiredService<ILoggerFactory>().CreateLogger(DaemonTrace.Category)));
    }

    /// <summary>
    /// Maps the endpoints. The port of the connection decides which ones a request can reach, not its Host header.
    /// </summary>
    public static void Map(WebApplication app, XCronOptions options, Scheduler scheduler, ClusterNode raft)
    {
        var api = scheduler.Api;
        var readiness = scheduler.Readiness;
        ConnectionLimit.Map(app, api.RefuseAsync);

        // Requests to monitor_port are all quick, so its limit counts a connection as idle even during a request.
        app.UseWhen(
            context => context.Connection.LocalPort == options.Get(Settings.MonitorPort),
            static monitor => monitor.Use(ConnectionLimit.AsIdleAsync));
        MonitorEndpoints.Map(
            app, options.Get(Settings.MonitorPort), options.Get(Settings.HttpPort),
            readiness.ReasonNotLive, readiness.ReasonNotReady);
        app.MapWhen(
            context => context.Connection.LocalPort == options.Get(Settings.PeerPort),
            peers =>
            {
                peers.Use(FirstPeerMessage.AwaitAsync);
                peers.UseRouting();
                peers.UseEndpoints(endpoints =>
                {
                    endpoints.MapRaft(raft);
                    endpoints.MapGrpcService(Proto.Cluster.ClusterPeer.BindService(scheduler.Cluster));
                });
            });
        var signIn = new SignInEndpoint(scheduler.ApiParts.Keys);
        var console = new ConsoleFiles { OtherOrigin = signIn.OriginOfTokens };
        new PathPrefix(
            options.Get(Settings.PathPrefix),
            path => api.Serves(path) || console.Serves(path) || path == SignInEndpoint.Path).Map(app);
        api.Map(app);
        api.MapGuard(app);
        signIn.Map(app);
        console.Map(app);
        api.MapRest(app);
    }

    /// <summary>A name in another encoding must not fail the call. This decoder replaces what is not UTF-8.</summary>
    internal static Encoding? EncodingOfHeader(string name) =>
        name.Equals(ApiLimits.UserHeader, StringComparison.OrdinalIgnoreCase) ? Encoding.UTF8 : null;

    private static void Listen(KestrelServerOptions kestrel, XCronOptions options, bool isDamaged)
    {
        var tls = kestrel.ApplicationServices.GetRequiredService<NodeTls>();
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxRequestLineSize = MemoryShares.RequestHead;
        kestrel.Limits.MaxRequestHeadersTotalSize = MemoryShares.RequestHead;
        kestrel.RequestHeaderEncodingSelector = EncodingOfHeader;
        kestrel.Limits.MaxRequestBufferSize = ReadBufferBytes;
        kestrel.Limits.MaxResponseBufferSize = ClientMemory.UncountedBytes;
        kestrel.Limits.MinRequestBodyDataRate = MinRate;
        kestrel.Limits.MinResponseDataRate = MinRate;
        kestrel.Limits.MaxRequestBodySize = null; // the API has its own limit and names it in the response

        // Only peer_port speaks HTTP/2. The windows say how many bytes a peer may send before this node has read them.
        kestrel.Limits.Http2.MaxStreamsPerConnection = FirstPeerMessage.MaxCalls;
        kestrel.Limits.Http2.InitialConnectionWindowSize = 8 << 20;
        kestrel.Limits.Http2.InitialStreamWindowSize = 4 << 20;
        var limits = kestrel.ApplicationServices.GetServices<ConnectionLimit>().ToDictionary(limit => limit.Port);
        kestrel.Listen(options.Get(Settings.Bind), options.Get(Settings.MonitorPort), listen =>
        {
            limits[options.Get(Settings.MonitorPort)].Watch(listen);
            listen.Protocols = HttpProtocols.Http1;
        });
        if (isDamaged)
            return;

        kestrel.Listen(options.Get(Settings.Bind), options.Get(Settings.HttpPort), listen =>
        {
            limits[options.Get(Settings.HttpPort)].Watch(listen);
            listen.Protocols = HttpProtocols.Http1;
            if (tls.Http is { } http)
                listen.Secure(http);
        });
        kestrel.Listen(options.Get(Settings.Bind), options.Get(Settings.PeerPort), listen =>
        {
            limits[options.Get(Settings.PeerPort)].Watch(listen);
            listen.Protocols = HttpProtocols.Http2;
            if (tls.Peer is { } peer)
                listen.Secure(peer);
        });
    }
}
