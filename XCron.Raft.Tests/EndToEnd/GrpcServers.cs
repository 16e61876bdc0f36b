using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using XCron.Raft.Grpc;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>The gRPC servers of one test, each on a loopback port of its own.</summary>
internal sealed class GrpcServers : IAsyncDisposable
{
    private readonly List<WebApplication> _servers = [];

    /// <returns>The address of the server.</returns>
    public async Task<string> StartAsync(Action<WebApplication> map, IPEndPoint? at = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
            kestrel.Listen(at ?? new(IPAddress.Loopback, 0), static port => port.Protocols = HttpProtocols.Http2));
        builder.Services.AddRouting().AddGrpc();
        var server = builder.Build();
        _servers.Add(server);
        map(server);
        await server.StartAsync();
        return new Uri(server.Urls.Single()).Authority;
    }

    public async Task<(IRaftTransport Transport, string Address)> StartTransportAsync(
        Func<Member, string>? locate = null)
    {
        var transport = new GrpcRaftTransport(new() { MaxBackoff = TimeSpan.FromMilliseconds(50), Locate = locate });
        return (transport, await StartAsync(server => server.MapGrpcService(transport.Service)));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        _servers.Clear();
    }
}
