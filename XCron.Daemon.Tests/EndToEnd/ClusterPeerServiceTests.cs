using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Cluster;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The service and the channels over a real connection: plain HTTP/2 on a loopback port.</summary>
[CancelAfter(30_000)]
internal sealed class ClusterPeerServiceTests
{
    private static readonly NodeId Server = new(2);
    private static readonly string[] PeerHosts = ["node1:8899", "node2:8899"];

    private readonly PeerOptions _options = new() { Address = "node2:8899", SharedSecret = "s3cret" };
    private ClusterPeerService _service = null!;
    private WebApplication _app = null!;
    private PeerChannels _channels = null!;
    private string _address = null!;

    [SetUp]
    public async Task SetUp()
    {
        var identity = new PeerIdentity(Server, _options.Address, PeerHosts);
        _service = new ClusterPeerService(_options, identity, static _ => new StatusReply { AppliedIndex = 7 })
        {
            Probe = static (_, _) => Task.FromResult(new ProbeReply()),
            Test = static (_, _) => Task.FromResult(new TestReply()),
        };

        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, endpoint => endpoint.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        builder.Services.AddSingleton(_service);
        _app = builder.Build();
        _app.MapGrpcService<ClusterPeerService>();
        await _app.StartAsync();
        _address = new Uri(_app.Urls.Single()).Authority;
        _channels = new PeerChannels(_options.ConnectTimeout);
    }

    [TearDown]
    public async Task TearDown()
    {
        _channels.Dispose();
        await _app.DisposeAsync();
    }

    [Test]
    public async Task It_says_who_it_is(CancellationToken cancellationToken)
    {
        var reply = await _channels.IdentifyAsync(
            _address, new IdentifyRequest { SharedSecret = "s3cret" }, cancellationToken);

        Assert.That(reply.NodeId, Is.EqualTo(Server.Value));
        Assert.That(reply.PeerHosts, Is.EqualTo(PeerHosts));
        Assert.That(reply.InitialMembership.IsEmpty, Is.True);
    }

    [Test]
    public async Task It_says_how_it_is(CancellationToken cancellationToken)
    {
        var reply = await _channels.StatusAsync(
            _address, new StatusRequest { SharedSecret = "s3cret" }, cancellationToken);

        Assert.That(reply.AppliedIndex, Is.EqualTo(7));
    }

    [Test]
    public void A_wrong_secret_is_refused_everywhere(CancellationToken cancellationToken)
    {
        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                async () => await _channels.IdentifyAsync(
                    _address, new IdentifyRequest { SharedSecret = "guess" }, cancellationToken), IsRefusal);
            Assert.That(
                async () => await _channels.StatusAsync(_address, new StatusRequest(), cancellationToken), IsRefusal);
        }
    }

    [Test]
    public void A_connect_timeout_with_TLS_and_a_wrong_port_are_failed_calls(CancellationToken cancellationToken)
    {
        using var channels = new PeerChannels(TimeSpan.FromMilliseconds(20), static async (_, connecting) =>
            await new TaskCompletionSource<Stream>().Task.WaitAsync(connecting));

        foreach (var address in (string[])[_address, "127.0.0.1:99999"])
        {
            Assert.That(
                async () => await channels.ChangeMembersAsync(address, new MemberRequest(), cancellationToken),
                Throws.TypeOf<PeerCallException>());
        }
    }

    [Test]
    public async Task A_peer_that_is_down_is_a_failed_call_and_no_refusal(CancellationToken cancellationToken)
    {
        var identify = new IdentifyRequest { SharedSecret = "s3cret" };
        await _app.StopAsync(cancellationToken);

        Assert.That(
            async () => await _channels.IdentifyAsync(_address, identify, cancellationToken),
            Throws.TypeOf<PeerCallException>().With.Property(nameof(PeerCallException.Refused)).False);
    }

    private static NUnit.Framework.Constraints.IResolveConstraint IsRefusal =>
        Throws.TypeOf<PeerCallException>().With.Property(nameof(PeerCallException.Refused)).True;
}
