using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Grpc;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Cluster;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>The service and the channels over a real connection: plain HTTP/2 on a loopback port.</summary>
[CancelAfter(30_000)]
internal sealed class MemberServiceTests
{
    private static readonly NodeId Server = new(2);
    private static readonly string[] PeerHosts = ["node1:8899", "node2:8899"];

    private readonly MemberOptions _options = new() { Address = "node2:8899", Secrets = new("s3cret") };
    private WebApplication _app = null!;
    private PeerChannels _channels = null!;
    private string _address = null!;

    [SetUp]
    public async Task SetUp()
    {
        var identity = new PeerIdentity(Server, _options.Address, PeerHosts);
        var host = new MembershipHost(
            identity, _options, new InMemoryDialer(), new Seat(new MemoryDisk(), _options, Traces.None),
            new AdmissionMarker(new MemoryDisk(), Traces.None),
            TimeProvider.System, new Random(1), Traces.None);

        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, endpoint => endpoint.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        _app = builder.Build();
        var gate = new GrpcRaftTransport(new() { Secrets = _options.Secrets }).Gate;
        _app.MapGrpcService(ClusterPeer.BindService(new MemberService(_options.Secrets, gate, () => host)));
        await _app.StartAsync();
        _address = new Uri(_app.Urls.Single()).Authority;
        _channels = new PeerChannels(_options, new(), new(), Traces.None);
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
    public void A_wrong_secret_is_refused_everywhere(CancellationToken cancellationToken)
    {
        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                async () => await _channels.IdentifyAsync(
                    _address, new IdentifyRequest { SharedSecret = "guess" }, cancellationToken), IsRefusal);
            Assert.That(
                async () => await _channels.ChangeMembersAsync(_address, new(), cancellationToken), IsRefusal);
        }
    }

    [Test]
    public void A_connect_timeout_with_TLS_and_a_wrong_port_are_failed_calls(CancellationToken cancellationToken)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using var channels = new PeerChannels(
            _options with { ConnectTimeout = TimeSpan.FromMilliseconds(20) }, Secured, new(), Traces.None);

        foreach (var address in (string[])[$"{silent.LocalEndpoint}", "127.0.0.1:99999"])
        {
            Assert.That(
                async () => await channels.ChangeMembersAsync(address, new MemberRequest(), cancellationToken),
                Throws.TypeOf<PeerCallException>());
        }
    }

    [Test]
    public void A_peer_without_TLS_is_named_as_such(CancellationToken cancellationToken)
    {
        using var channels = new PeerChannels(
            _options with { ConnectTimeout = TimeSpan.FromMinutes(1) }, Secured, new(), Traces.None);

        Assert.That(
            async () => await channels.IdentifyAsync(_address, new(), cancellationToken),
            Throws.TypeOf<PeerCallException>().With.Message.Contains("it does not use TLS, and this node does"));
    }

    [Test]
    public async Task A_peer_that_is_down_is_a_failed_call_and_no_refusal(CancellationToken cancellationToken)
    {
        var identify = new IdentifyRequest { SharedSecret = "s3cret" };
        await _app.StopAsync(cancellationToken);

        Assert.That(
            async () => await _channels.IdentifyAsync(_address, identify, cancellationToken),
            Throws.TypeOf<PeerCallException>().And.Matches<PeerCallException>(static failure => !failure.Refused));
    }

    private static GrpcTransportOptions Secured => new() { PeerTls = static host => new() { TargetHost = host } };

    private static NUnit.Framework.Constraints.IResolveConstraint IsRefusal =>
        Throws.TypeOf<PeerCallException>().And.Matches<PeerCallException>(static failure => failure.Refused);
}
