using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Cluster;
using XCron.Raft.Grpc;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Grpc;

internal sealed class RaftPeerServiceTests
{
    private const string Secret = "the secret of the tests";

    // A peer whose stream has ended comes back at once. Any other exception would be an error in the server's log.
    [Test]
    public void A_stream_that_comes_while_the_node_stops_is_refused_as_unavailable()
    {
        var service = new RaftPeerService(
            () => null, new InboundStreams(), new PeerProcesses(static _ => { }), null!, null!, Unlocked(),
            static () => [], new GrpcTransportOptions(), NullLogger.Instance, new CancellationToken(canceled: true));

        var refusal = Assert.ThrowsAsync<RpcException>(
            () => service.Control(new SilentPeer(), null!, new Call()));

        Assert.That(refusal!.StatusCode, Is.EqualTo(StatusCode.Unavailable));
    }

    [Test]
    public void Every_kind_of_call_needs_the_secret()
    {
        var host = new ExecutorCluster(1).Nodes[0].Process!;
        var service = ServiceOf(host);
        var hello = Handshake.EnvelopeOf(host, host.Self, "another secret");
        var snapshot = new FetchSnapshotRequest { Hello = hello.Hello, From = host.Self.Value, To = host.Self.Value };
        Func<Task>[] calls =
        [
            () => service.Control(new Script<Envelope>(hello), new Discarded(), new Call()),
            () => service.Replicate(new Script<Envelope>(hello), new Discarded(), new Call()),
            () => service.ListPeers(hello, new Call()),
            () => service.FetchSnapshot(snapshot, null!, new Call()),
            () => service.PushSnapshot(new Script<SnapshotChunk>(new SnapshotChunk { Answers = snapshot }), new Call()),
        ];

        foreach (var call in calls)
        {
            var refusal = Assert.ThrowsAsync<RpcException>(() => call());
            Assert.That(refusal!.StatusCode, Is.EqualTo(StatusCode.PermissionDenied));
        }
    }

    // Otherwise, one node could vote or acknowledge for another.
    [TestCase(2, ExpectedResult = 1)]
    [TestCase(3, ExpectedResult = 0)]
    public async Task<int> A_stream_delivers_only_messages_of_the_node_that_has_opened_it(int sender)
    {
        var host = new ExecutorCluster(3).Nodes[0].Process!;
        var hello = new Envelope { From = 2, To = host.Self.Value, Hello = Handshake.HelloOf(host, Secret) };
        var requests = new Script<Envelope>(hello, WireCodec.Encode(Say.Heartbeat(sender, to: 1, term: 5)));

        await ServiceOf(host).Control(requests, new Discarded(), new Call());

        return host.Loop.Waiting;
    }

    [TestCase(false, false, ExpectedResult = 0)]
    [TestCase(true, false, ExpectedResult = 1)]
    [TestCase(false, true, ExpectedResult = 1)]
    public async Task<int> A_locked_node_without_peers_hears_only_a_node_that_it_has_just_removed(
        bool hasPeers, bool hasLane)
    {
        var host = new ExecutorCluster(3).Nodes[0].Process!;
        var hello = new Envelope { From = 2, To = host.Self.Value, Hello = Handshake.HelloOf(host, Secret) };
        var requests = new Script<Envelope>(hello, WireCodec.Encode(Say.Heartbeat(2, to: 1, term: 5)));
        var portLock = new PortLock(static () => true, _ => hasLane);
        portLock.SetPeers(hasPeers ? [new Member(new NodeId(3), "c:1")] : []);
        List<ForeignCall> reported = [];

        await ServiceOf(host, portLock, reported.Add).Control(requests, new Discarded(), new Call());

        Assert.That(reported, Has.Count.EqualTo(1 - host.Loop.Waiting), "another leader is heard or reported");
        return host.Loop.Waiting;
    }

    private static PortLock Unlocked() => new(static () => false, static _ => false);

    private static RaftPeerService ServiceOf(
        IRaftTransportHost host, PortLock? portLock = null, Action<ForeignCall>? calledByOther = null)
    {
        var inbound = new InboundStreams();
        var options = new GrpcTransportOptions { Secrets = new(Secret), CalledByOther = calledByOther };
        var transfers = new SnapshotTransfers(inbound, options, NullLogger.Instance, default);
        return new(
            () => host, inbound, new PeerProcesses(static _ => { }), transfers, new GrpcRaftTransport(options).Gate,
            portLock ?? Unlocked(), static () => [], options, NullLogger.Instance, default);
    }

    private sealed class Script<T>(params T[] messages) : IAsyncStreamReader<T>
    {
        private int _read;

        public T Current => messages[_read - 1];

        public Task<bool> MoveNext(CancellationToken cancellationToken) => Task.FromResult(++_read <= messages.Length);
    }

    private sealed class Discarded : IServerStreamWriter<Envelope>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(Envelope message) => Task.CompletedTask;

        public Task WriteAsync(Envelope message, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class SilentPeer : IAsyncStreamReader<Envelope>
    {
        public Envelope Current => throw new InvalidOperationException("Nothing was read.");

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return false;
        }
    }

    private sealed class Call : ServerCallContext
    {
        protected override string MethodCore => "";

        protected override string HostCore => "";

        protected override string PeerCore => "";

        protected override DateTime DeadlineCore => DateTime.MaxValue;

        protected override Metadata RequestHeadersCore { get; } = [];

        protected override CancellationToken CancellationTokenCore => default;

        protected override Metadata ResponseTrailersCore { get; } = [];

        protected override Status StatusCore { get; set; }

        protected override WriteOptions? WriteOptionsCore { get; set; }

        protected override AuthContext AuthContextCore => throw new NotSupportedException();

        protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;

        protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
            throw new NotSupportedException();
    }
}
