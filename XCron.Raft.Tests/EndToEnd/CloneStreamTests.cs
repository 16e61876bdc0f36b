using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using XCron.Raft.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;
using XCron.Raft.Tests.Core;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Real streams between node 1 and two processes of node 2, which state the same address.</summary>
[Category("EndToEnd")]
[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CloneStreamTests : IAsyncDisposable
{
    private readonly GrpcServers _servers = new();
    private readonly List<IRaftTransport> _transports = [];
    private readonly Channel<(NodeId Id, string From)> _claims = Channel.CreateBounded<(NodeId, string)>(100);

    public async ValueTask DisposeAsync()
    {
        foreach (var transport in _transports)
            await transport.DisposeAsync();
        await _servers.DisposeAsync();
    }

    [Test]
    public async Task A_clone_sends_nothing_and_is_named_until_it_is_reached_at_its_address(CancellationToken stop)
    {
        var first = await StartAsync(1);
        var clone = await StartAsync(2, states: "original.test:1");
        clone.Transport.SetPeers([first.Member]);

        for (var claims = 0; claims < 4; claims++)
        {
            Assert.That(await _claims.Reader.ReadAsync(stop), Is.EqualTo((clone.Self, "127.0.0.1")));
            clone.Transport.Send(Say.Vote(2, 1, 5, 1, 1));
        }

        Assert.That(first.Received.Reader.Count, Is.Zero);
        clone.Origin.Proof!.Called("original.test:1");
        Assert.That(await first.Received.Reader.ReadAsync(stop), Is.InstanceOf<Message.VoteRequest>());
    }

    [Test]
    public async Task Two_nodes_that_start_together_prove_each_others_seats(CancellationToken stop)
    {
        Host[] both = [await StartAsync(1), await StartAsync(2)];

        both[0].Transport.SetPeers([both[1].Member]);
        both[1].Transport.SetPeers([both[0].Member]);

        while (both[0].Received.Reader.Count == 0)
        {
            both[1].Transport.Send(Say.Vote(2, 1, 5, 1, 1));
            await Task.Delay(TimeSpan.FromMilliseconds(10), TimeProvider.System, stop);
        }

        Assert.That(both.Select(static one => one.Origin.Proof!.Given.IsCompleted), Is.All.True);
    }

    [Test]
    public async Task A_clone_does_not_answer_at_its_real_address(CancellationToken stop)
    {
        var clone = await StartAsync(2, states: "original.test:1");
        var first = await StartAsync(1, locate: _ => clone.RealAddress);

        first.Transport.SetPeers([clone.Member]);

        while (!first.Transport.CannotReach(clone.Self))
            await Task.Delay(TimeSpan.FromMilliseconds(10), TimeProvider.System, stop);
        Assert.That(clone.Origin.Proof!.Given.IsCompleted, Is.False);
    }

    private async Task<Host> StartAsync(int node, string? states = null, Func<Member, string>? locate = null)
    {
        var transport = new GrpcRaftTransport(
            new() { Locate = locate, Claimed = (id, from) => _claims.Writer.TryWrite((id, from)) });
        _transports.Add(transport);
        var real = await _servers.StartAsync(server => server.MapGrpcService(transport.Service));
        var host = new Host(node, states ?? real, real, transport);
        host.Transport.Start(host);
        return host;
    }

    private sealed class Host(int node, string address, string realAddress, IRaftTransport transport)
        : IRaftTransportHost
    {
        public IRaftTransport Transport => transport;

        public string RealAddress => realAddress;

        public Member Member => new(Self, Origin.Address);

        public Channel<Message> Received { get; } = Channel.CreateBounded<Message>(100);

        public NodeId Self => Make.Id(node);

        public Guid ClusterId => Make.ClusterId;

        public long Epoch => 0;

        public long ProcessTag => node;

        public Origin Origin { get; } = new(address) { Proof = new SeatProof(address) };

        public void Superseded(long epoch) => throw new NotSupportedException();

        public void Deliver(Message message) => Received.Writer.TryWrite(message);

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
