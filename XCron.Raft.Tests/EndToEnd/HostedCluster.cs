using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using XCron.Raft.Grpc;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Web applications with AddRaft and MapRaft, which talk over gRPC on loopback ports.</summary>
internal sealed class HostedCluster : IAsyncDisposable, ILoggerProvider
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly TemporaryDirectory _folder = new();
    private readonly List<RaftDirectory> _directories = [];
    private readonly ConcurrentDictionary<NodeId, string> _addresses = new();

    public List<WebApplication> Apps { get; } = [];

    /// <summary>What all nodes have logged.</summary>
    public RecordedEvents Events { get; } = new();

    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Adds the application's own endpoints.</summary>
    public Action<WebApplication> Map { get; init; } = static _ => { };

    public static RaftNode NodeOf(WebApplication app) => app.Services.GetRequiredService<RaftNode>();

    /// <returns>The application of the first leader.</returns>
    public async Task<WebApplication> FormAsync(int voters)
    {
        var directories = Enumerable.Range(0, voters).Select(_ => Open()).ToArray();
        var initial = new Membership(Guid.NewGuid(), directories.Select(static one => MemberOf(one.NodeId)));
        foreach (var directory in directories)
        {
            directory.Form(initial);
            await StartAsync(directory);
        }

        var elected = await NodeOf(Apps[0]).WatchLeadershipAsync()
            .FirstAsync(static change => change.Leader != NodeId.None).AsTask().WaitAsync(Limit);
        return Apps.Single(app => NodeOf(app).Id == elected.Leader);
    }

    /// <summary>Starts a node that is not a member yet.</summary>
    public async Task<Member> JoinAsync()
    {
        var directory = Open();
        directory.Join(NodeOf(Apps[0]).Status.Membership);
        await StartAsync(directory);
        return MemberOf(directory.NodeId);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var app in Apps)
            await NodeOf(app).DisposeAsync();
        foreach (var app in Apps)
            await app.DisposeAsync();
        _directories.ForEach(static directory => directory.Dispose());
        _folder.Dispose();
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => Events;

    void IDisposable.Dispose()
    {
    }

    // The port is known only when the server listens, so the transport asks for it.
    private static Member MemberOf(NodeId id) => new(id, "127.0.0.1:1");

    private RaftDirectory Open()
    {
        _directories.Add(RaftDirectory.Open(Path.Combine(_folder.Path, $"{_directories.Count}")));
        return _directories[^1];
    }

    private async Task StartAsync(RaftDirectory directory)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, static port => port.Protocols = HttpProtocols.Http2));
        builder.Logging.AddProvider(this).AddFilter(static (category, _) => category == "XCron.Raft");
        var transport = new GrpcTransportOptions
        {
            MaxBackoff = TimeSpan.FromMilliseconds(50),
            Locate = member => _addresses.GetValueOrDefault(member.Id, "not listening yet"),
        };
        var options = new RaftOptions { ElectionTimeout = ElectionTimeout, RequestTimeout = Limit / 2 };
        builder.Services.AddRouting().AddRaft<SumMachine>(directory, options, transport);
        var app = builder.Build();
        Apps.Add(app);
        app.MapRaft();
        Map(app);
        await app.StartAsync();
        _addresses[directory.NodeId] = new Uri(app.Urls.Single()).Authority;
    }
}
