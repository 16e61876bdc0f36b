using System.Net;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Grpc;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>All calls go over the loopback. The servers pretend that they come from another address.</summary>
[Category("EndToEnd")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[CancelAfter(60_000)]
internal sealed class UntrustedCallerTests : IAsyncDisposable
{
    private const string Stranger = "198.51.100.7";
    private const string CallerHeader = "caller";
    private const string Handshaking = "xcron.raft.v1.RaftPeer/Control";

    private readonly TemporaryDirectory _folder = new();
    private readonly GrpcServers _servers = new();
    private readonly List<IAsyncDisposable> _nodes = [];

    private static IEnumerable<string> AllCalls =>
        from service in (ServiceDescriptor[])[RaftPeer.Descriptor, ClusterPeer.Descriptor]
        from method in service.Methods
        select $"{service.FullName}/{method.Name}";

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
        await _servers.DisposeAsync();
        _folder.Dispose();
    }

    [TestCaseSource(nameof(AllCalls))]
    public async Task Without_a_secret_every_call_of_another_machine_is_refused(string call)
    {
        var address = await StartAsync();

        var refusal = await RefusalOfAsync(address, call, new() { { CallerHeader, Stranger } });

        Assert.That(refusal?.Status.Detail, Does.Contain(Stranger).And.Contain("AddAsync").And.Contain("SharedSecret"));
        Assert.That(DistrustOf(refusal), Is.EqualTo(Distrust.ByAnyCluster));
        Assert.That(DistrustOf(await RefusalOfAsync(address, call, [])), Is.EqualTo(Distrust.None), "the loopback");
    }

    [Test]
    public async Task A_call_that_a_local_proxy_has_forwarded_is_refused()
    {
        var address = await StartAsync();

        var refusal = await IdentifyAsync(address, new(), new() { { "x-forwarded-for", Stranger } });

        Assert.That(refusal, Is.EqualTo(Distrust.ByAnyCluster));
    }

    [Test]
    public async Task With_a_secret_the_address_does_not_matter()
    {
        var address = await StartAsync(static options => options with { SharedSecret = "s3cret" });

        var refusal = await IdentifyAsync(address, new() { SharedSecret = "s3cret" });

        Assert.That(refusal, Is.EqualTo(Distrust.None));
    }

    [Test]
    public async Task Tls_without_a_certificate_of_the_caller_proves_nothing()
    {
        var address = await StartAsync(static options => options with { PeerTls = static _ => new() });

        Assert.That(await IdentifyAsync(address, new()), Is.EqualTo(Distrust.ByAnyCluster));
    }

    [TestCase(Stranger, ExpectedResult = true)]
    [TestCase("198.51.100.8", ExpectedResult = false)]
    public async Task<bool> The_application_can_trust_further_addresses(string trusted)
    {
        var rules = new TrustingRules(IPAddress.Parse(trusted));
        var address = await StartAsync(rules: rules);

        var isAnswered = await IdentifyAsync(address, new()) == Distrust.None;

        Assert.That(rules.Judgements, Is.EqualTo([$"{Stranger} {isAnswered}"]));
        return isAnswered;
    }

    [TestCase(true, ExpectedResult = true)]
    [TestCase(false, ExpectedResult = false)]
    public async Task<bool> A_refusal_tells_a_copy_whether_its_cluster_still_runs(bool isSameCluster)
    {
        var address = await StartAsync();
        var cluster = isSameCluster ? ((ClusterNode)_nodes[0]).Node!.Status.Membership.ClusterId : Guid.NewGuid();

        var refusal = await IdentifyAsync(address, new() { ClusterId = ByteString.CopyFrom(cluster.ToByteArray()) });

        Assert.That(refusal, Is.Not.EqualTo(Distrust.None));
        return refusal == Distrust.ByOwnCluster;
    }

    [Test]
    public async Task A_stranger_can_report_a_second_cluster_only_to_a_node_that_is_alone_and_empty(
        [Values] bool isEmpty, CancellationToken cancellationToken)
    {
        var address = await StartAsync(rules: new TrustingRules(IPAddress.None) { HasNoData = isEmpty });
        var node = (ClusterNode)_nodes[0];
        while (node.Answering!.Lone.Standing == Standing.Starting)
            await Task.Delay(KnownMachines.MinInterval / 100, TimeProvider.System, cancellationToken);
        Assert.That(await node.ProposeAsync(new byte[] { 1 }), Is.TypeOf<ProposeOutcome.Applied>());
        var hello = new Hello { ClusterId = ByteString.CopyFrom(new byte[16]), Address = "x:1", Seat = "127.0.0.1:1" };

        var refusal = await RefusalOfAsync(
            address, Handshaking, new() { { CallerHeader, Stranger } }, new Envelope { Hello = hello });

        Assert.That(DistrustOf(refusal), Is.EqualTo(Distrust.ByAnyCluster));
        Assert.That(node.WhySecondCluster is not null, Is.EqualTo(isEmpty));
    }

    [Test]
    public async Task A_transport_without_a_cluster_node_trusts_the_members_that_its_peer_lists(
        CancellationToken cancellationToken)
    {
        var cluster = new ExecutorCluster(2);
        var (behind, ahead) = (cluster.Nodes[0].Process!, cluster.Nodes[1].Process!);
        var (transport, address) = await StartTransportAsync(behind, IPAddress.Parse(Stranger));
        var (other, otherAddress) = await StartTransportAsync(ahead, IPAddress.Loopback);
        transport.SetPeers([new Member(ahead.Self, otherAddress)]);
        other.SetPeers([new Member(behind.Self, address)]);
        Assert.That(await AskAsync(), Is.EqualTo(Distrust.ByAnyCluster));

        other.SetPeers([new Member(behind.Self, address), new Member(new NodeId(9), "new.test:1")]);

        while (await AskAsync() != Distrust.None)
            await Task.Delay(KnownMachines.MinInterval / 10, TimeProvider.System, cancellationToken);

        async Task<Distrust> AskAsync() => DistrustOf(
            await RefusalOfAsync(address, Handshaking, new() { { CallerHeader, Stranger } }));
    }

    private static Distrust DistrustOf(RpcException? refusal) =>
        refusal is null ? Distrust.None : PeerGate.DistrustOf(refusal);

    private static async Task<Distrust> IdentifyAsync(string address, IdentifyRequest request, Metadata? headers = null)
    {
        var refusal = await RefusalOfAsync(
            address, "xcron.cluster.v1.ClusterPeer/Identify", headers ?? new() { { CallerHeader, Stranger } }, request);
        Assert.That(refusal is null || DistrustOf(refusal) != Distrust.None, refusal?.Message);
        return DistrustOf(refusal);
    }

    /// <summary>Sends one message, which is empty by default. On the wire, all kinds of calls look alike.</summary>
    private static async Task<RpcException?> RefusalOfAsync(
        string address, string call, Metadata headers, IMessage? request = null)
    {
        var bytes = Marshallers.Create(static (byte[] same) => same, static same => same);
        var names = call.Split('/');
        using var channel = GrpcChannel.ForAddress($"http://{address}");
        try
        {
            await channel.CreateCallInvoker().AsyncUnaryCall(
                new Method<byte[], byte[]>(MethodType.Unary, names[0], names[1], bytes, bytes), host: null,
                new CallOptions(headers), request?.ToByteArray() ?? []);
            return null;
        }
        catch (RpcException refusal)
        {
            return refusal;
        }
    }

    private Task<string> ServeAsync(Action<WebApplication> map) => _servers.StartAsync(server =>
    {
        server.Use((context, next) =>
        {
            if (IPAddress.TryParse(context.Request.Headers[CallerHeader], out var caller))
                context.Connection.RemoteIpAddress = caller;
            return next(context);
        });
        map(server);
    });

    private async Task<string> StartAsync(
        Func<ClusterOptions, ClusterOptions>? change = null, ClusterRules? rules = null)
    {
        var options = new ClusterOptions { Directory = _folder.Path, Address = "127.0.0.1:1" };
        var node = ClusterNode.Open(change?.Invoke(options) ?? options);
        _nodes.Add(node);
        await node.StartAsync(new CountingMachine(), rules);
        return await ServeAsync(server => server.MapRaft(node));
    }

    /// <param name="host">The node.</param>
    /// <param name="ofNames">The address that it finds for every name.</param>
    private async Task<(IRaftTransport Transport, string Address)> StartTransportAsync(
        IRaftTransportHost host, IPAddress ofNames)
    {
        var transport = new GrpcRaftTransport(new() { LookUp = _ => [ofNames] });
        _nodes.Add(transport);
        ((IRaftTransport)transport).Start(host);
        return (transport, await ServeAsync(server => server.MapGrpcService(transport.Service)));
    }

    private sealed class TrustingRules(IPAddress trusted) : ClusterRules
    {
        public List<string> Judgements { get; } = [];

        public bool HasNoData { get; init; }

        public override bool IsEmpty => HasNoData;

        public override bool Trusts(IPAddress address) => address.Equals(trusted);

        public override void Judged(IPAddress address, bool isTrusted) => Judgements.Add($"{address} {isTrusted}");
    }
}
