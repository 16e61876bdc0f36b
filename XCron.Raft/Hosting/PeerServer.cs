using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using XCron.Raft.Grpc;

namespace XCron.Raft.Hosting;

/// <summary>
/// The web server for the other nodes. It is separate from the application's, so that it can stop later, and so that
/// the application's URLs, middleware and limits neither affect it nor are affected.
/// </summary>
internal static class PeerServer
{
    public static WebApplication Build(ClusterOptions options, ClusterNode node, ILoggerFactory loggers)
    {
        var address = new Uri($"http://{options.Address}");
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Logging.AddProvider(new ForwardedLog(loggers)).SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        builder.Services.AddRoutingCore()
            .AddGrpc(static grpc => grpc.MaxReceiveMessageSize = GrpcTransportOptions.MaxMessageBytes);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.Http2.InitialConnectionWindowSize = 8 << 20;
            kestrel.Limits.Http2.InitialStreamWindowSize = 4 << 20;

            // Any other address may be that of a NAT or a load balancer, which this machine does not have.
            if (!address.IsLoopback)
                kestrel.ListenAnyIP(address.Port, Configure);
            else if (IPAddress.TryParse(address.DnsSafeHost, out var loopback))
                kestrel.Listen(loopback, address.Port, Configure);
            else
                kestrel.ListenLocalhost(address.Port, Configure);
        });
        var server = builder.Build();
        server.MapRaft(node);
        return server;

        void Configure(ListenOptions listen)
        {
            listen.Protocols = HttpProtocols.Http2;
            options.Listen?.Invoke(listen);
        }
    }

    private sealed class ForwardedLog(ILoggerFactory loggers) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => loggers.CreateLogger(categoryName);

        public void Dispose()
        {
        }
    }

    /// <summary>Only the application reacts to SIGTERM.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
