using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;
using XCron.Raft.Tests.Cluster;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>The name of node 2 leads to node 3 for a while, as when pods restart with each other's addresses.</summary>
[Category("EndToEnd")]
[Platform("Linux", Reason = "It needs several loopback addresses.")]
[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class StaleNameTests
{
    private static readonly Guid Cluster = new("6a1f0b52-3c1e-4c52-9a57-888888888888");

    private readonly int _port = FreePorts.Take(1)[0];

    // The node to which the name leads, and how often it was looked up. Lookups have threads of their own.
    private volatile int _leadsTo = 3;
    private int _lookups;

    private Member Second => new(new NodeId(2), $"second.test:{_port}");

    private GrpcTransportOptions Options => new() { LookUp = LookUp, MaxBackoff = TimeSpan.FromMilliseconds(50) };

    [Test]
    public async Task A_stream_that_has_reached_another_node_looks_the_name_up_again(CancellationToken stop)
    {
        await using var servers = new GrpcServers();
        await using var second = await ServeStreamsAsync(servers, 2);
        await using var third = await ServeStreamsAsync(servers, 3);
        await using IRaftTransport first = new GrpcRaftTransport(Options);
        first.Start(new Host(1));
        first.SetPeers([Second]);
        await UntilAsync(() => Volatile.Read(ref _lookups) >= 2 && first.CannotReach(Second.Id), stop);

        _leadsTo = 2;

        await UntilAsync(() => !first.CannotReach(Second.Id), stop);
    }

    [Test]
    public async Task A_call_is_not_sent_to_a_stranger_also_after_a_connection_has_ended(
        [Values] bool isOfOtherCluster, CancellationToken stop)
    {
        var members = new Membership(Cluster, [new Member(new NodeId(1), "first.test:1"), Second]);
        await using var strangers = new GrpcServers();
        await using var servers = new GrpcServers();
        var stranger = await ServeCallsAsync(strangers, 3, isOfOtherCluster ? Guid.NewGuid() : Cluster);
        var second = await ServeCallsAsync(servers, 2, Cluster);
        using var channels = new PeerChannels(
            new() { Address = "first.test:1", ConnectTimeout = TimeSpan.FromMinutes(1) }, Options, new(), Traces.None)
        {
            Members = () => members,
        };

        Assert.That(await CallAsync(), Does.Contain($"{new NodeId(3)}"));
        _leadsTo = 2;
        Assert.That(await CallAsync(), Is.EqualTo("answered"));
        _leadsTo = 3;
        await servers.DisposeAsync();
        while (await CallAsync() is null)
            stop.ThrowIfCancellationRequested(); // it has not seen the end of its connection yet

        Assert.That((second.Calls, stranger.Calls), Is.EqualTo((1, 0)));

        async Task<string?> CallAsync()
        {
            try
            {
                await channels.CallAsync(
                    Second.Address,
                    (peer, call) => new ClusterPeer.ClusterPeerClient(peer).ChangeMembersAsync(new(), call),
                    stop);
                return "answered";
            }
            catch (PeerCallException failure)
            {
                return failure.Stranger;
            }
        }
    }

    private static IPAddress AddressOf(int node) => IPAddress.Parse($"127.0.0.{node}");

    private static async Task UntilAsync(Func<bool> holds, CancellationToken stop)
    {
        while (!holds())
            await Task.Delay(TimeSpan.FromMilliseconds(10), TimeProvider.System, stop);
    }

    private IPAddress[] LookUp(string name)
    {
        var address = AddressOf(_leadsTo);
        Interlocked.Increment(ref _lookups);
        return [address];
    }

    private async Task<IRaftTransport> ServeStreamsAsync(GrpcServers servers, int node)
    {
        var transport = new GrpcRaftTransport(new());
        ((IRaftTransport)transport).Start(new Host(node));
        await servers.StartAsync(server => server.MapGrpcService(transport.Service), new(AddressOf(node), _port));
        return transport;
    }

    private async Task<Peer> ServeCallsAsync(GrpcServers servers, int node, Guid cluster)
    {
        var own = new Member(new NodeId((ulong)node), $"node{node}.test:{_port}");
        var peer = new Peer(new PeerIdentity(own.Id, own.Address, []) { InitialMembership = new(cluster, [own]) });
        await servers.StartAsync(
            server => server.MapGrpcService(ClusterPeer.BindService(peer)), new(AddressOf(node), _port));
        return peer;
    }

    private sealed class Peer(PeerIdentity identity) : ClusterPeer.ClusterPeerBase
    {
        public int Calls { get; private set; }

        public override Task<IdentifyReply> Identify(IdentifyRequest request, ServerCallContext context) =>
            Task.FromResult(identity.Reply());

        public override Task<MemberReply> ChangeMembers(MemberRequest request, ServerCallContext context)
        {
            Calls++;
            return Task.FromResult(MemberReplies.Done);
        }
    }

    private sealed class Host(int node) : IRaftTransportHost
    {
        public NodeId Self => new((ulong)node);

        public Guid ClusterId => Cluster;

        public long Epoch => 0;

        public long ProcessTag => node;

        public Origin? Origin => null;

        public void Superseded(long epoch) => throw new NotSupportedException();

        public void Deliver(Message message) => throw new NotSupportedException();

        public void PeerDisconnected(NodeId peer)
        {
            // At the end of the test.
        }

        public void PeerExited(NodeId peer)
        {
            // At the end of the test.
        }

        public SnapshotSource? OpenSnapshot(LogIndex index, Term entryTerm) => null;
    }
}
