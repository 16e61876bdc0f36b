using System.Collections.Concurrent;
using XCron.Raft.Core;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;
using XCron.Raft.Tests.Simulation;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Contracts;

/// <summary>What the gRPC transport does and does not do. Each of its doubles runs the same tests.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[CancelAfter(60_000)]
internal abstract class TransportContract
{
    private const string Nowhere = "127.0.0.1:1";

    private static readonly SnapshotMark Mark = Sample.Mark(7, 2);

    private readonly List<Node> _nodes = [];

    [TearDown]
    public async Task StopNodesAsync()
    {
        foreach (var node in _nodes)
            await node.Transport.DisposeAsync();
    }

    [TestCase(null)]
    [TestCase(Nowhere)]
    [TestCase("127.0.0.1:99999")]
    [TestCase("")]
    public async Task Without_the_right_address_a_node_can_answer_but_not_ask(string? address)
    {
        var (known, stranger) = (await StartAsync(), await StartAsync());
        known.Knows(stranger, address);
        await ConnectAsync(stranger, known);

        await UntilAsync(() =>
        {
            known.Ask(stranger);
            known.Answer(stranger);
            return stranger.Received.Count >= 5;
        });

        Assert.That(stranger.Received, Is.All.InstanceOf<Message.VoteResponse>());
        await UntilAsync(() => address is null || known.Transport.CannotReach(stranger.Self));
        await ConnectAsync(known, stranger);
        Assert.That(known.Transport.CannotReach(stranger.Self), Is.False);
    }

    [Test]
    public async Task An_answer_needs_a_stream_that_its_receiver_has_opened()
    {
        var (one, other) = (await StartAsync(), await StartAsync());
        one.Knows(other, other.Address);

        await UntilAsync(() =>
        {
            one.Answer(other);
            one.Ask(other);
            return other.Received.Count >= 5;
        });

        Assert.That(other.Received, Is.All.InstanceOf<Message.VoteRequest>());
    }

    [Test]
    public async Task A_removed_peer_is_still_reached()
    {
        var (one, removed) = (await StartAsync(), await StartAsync());
        one.Knows(removed, removed.Address);

        one.Transport.SetPeers([]);

        await AskUntilHeardAsync(one, removed);
    }

    [TestCase("right")]
    [TestCase(null)]
    [TestCase(Nowhere)]
    public async Task A_leaders_snapshot_arrives_from_an_offset_whatever_address_the_follower_has(string? address)
    {
        var (follower, leader) = (await StartAsync(), await StartAsync());
        if (address == "right")
            await ConnectAsync(follower, leader);
        else
            follower.Knows(leader, address);
        await ConnectAsync(leader, follower);

        var rest = await FetchAsync(follower, leader, Mark.Index, offset: 100);

        Assert.That(rest.AsSpan().SequenceEqual(leader.Snapshot.AsSpan(100)), $"{rest.Length} bytes arrived");
        Assert.That(await FetchAsync(follower, leader, Mark.Index.Next), Is.Empty, "there is no such snapshot");
    }

    [Test]
    public async Task No_snapshot_travels_if_neither_node_has_the_address_of_the_other() =>
        Assert.That(await FetchAsync(await StartAsync(), await StartAsync(), Mark.Index), Is.Empty);

    [Test]
    public async Task No_snapshot_comes_from_a_node_that_has_stopped()
    {
        var (follower, leader) = (await StartAsync(), await StartAsync());
        await ConnectAsync(follower, leader);

        await leader.Transport.DisposeAsync();

        Assert.That(await FetchAsync(follower, leader, Mark.Index), Is.Empty);
    }

    [Test]
    public async Task A_node_of_another_epoch_is_not_reached()
    {
        var (one, same, newer) = (await StartAsync(), await StartAsync(), await StartAsync(epoch: 1));
        one.Transport.SetPeers([new(newer.Self, newer.Address), new(same.Self, same.Address)]);

        await UntilAsync(() =>
        {
            one.Ask(newer);
            one.Ask(same);
            return same.Received.Count >= 5;
        });

        Assert.That(newer.Received, Is.Empty);
    }

    protected abstract Task<(IRaftTransport Transport, string Address)> CreateAsync(NodeId id);

    /// <summary>Lets the network work for a moment.</summary>
    protected virtual Task PassAsync() => Task.Delay(TimeSpan.FromMilliseconds(2), TimeProvider.System);

    private async Task<Node> StartAsync(long epoch = 0)
    {
        var id = new NodeId((ulong)_nodes.Count + 1);
        var (transport, address) = await CreateAsync(id);
        _nodes.Add(new Node(id, transport, address, epoch));
        transport.Start(_nodes[^1]);
        return _nodes[^1];
    }

    /// <summary>Returns when both lanes work.</summary>
    private async Task ConnectAsync(Node from, Node to)
    {
        from.Knows(to, to.Address);
        await AskUntilHeardAsync(from, to);
        await UntilAsync(() =>
        {
            from.Transport.Send(new Message.SnapshotOffer
            {
                From = from.Self, To = to.Self, Term = Mark.Term, Index = Mark.Index, EntryTerm = Mark.Term,
            });
            return to.Received.OfType<Message.SnapshotOffer>().Any();
        });
    }

    private Task AskUntilHeardAsync(Node from, Node to) => UntilAsync(() =>
    {
        from.Ask(to);
        return to.Received.OfType<Message.VoteRequest>().Any();
    });

    private async Task<byte[]> FetchAsync(Node follower, Node leader, LogIndex index, long offset = 0)
    {
        var sink = new Sink();
        follower.Transport.FetchSnapshot(leader.Self, index, Mark.Term, offset, sink, CancellationToken.None);
        await UntilAsync(() => sink.Content is not null);
        return sink.Content!;
    }

    private async Task UntilAsync(Func<bool> holds)
    {
        while (!holds())
        {
            TestContext.CurrentContext.CancellationToken.ThrowIfCancellationRequested();
            await PassAsync();
        }
    }

    private sealed class Sink : ISnapshotSink
    {
        private readonly List<byte> _bytes = [];

        public byte[]? Content { get; private set; }

        public bool Chunk(long offset, long totalBytes, ReadOnlySpan<byte> content)
        {
            _bytes.AddRange(content);
            return true;
        }

        public void Ended() => Content = [.. _bytes];
    }

    private sealed record Node(NodeId Self, IRaftTransport Transport, string Address, long Epoch) : IRaftTransportHost
    {
        private readonly SimulatedDisk _disk = DiskWithSnapshot();

        public Guid ClusterId => Sample.Identity.ClusterId;

        public long ProcessTag => 1;

        public Origin? Origin { get; init; }

        public ConcurrentQueue<Message> Received { get; } = new();

        public byte[] Snapshot => _disk.ReadAll(SnapshotName.For(Mark.Index, Mark.Term));

        public void Knows(Node peer, string? address) =>
            Transport.SetPeers(address is null ? [] : [new Member(peer.Self, address)]);

        public void Ask(Node peer) => Transport.Send(new Message.VoteRequest
        {
            From = Self, To = peer.Self, Term = Mark.Term, PreVote = false, LastIndex = default, LastTerm = default,
        });

        public void Answer(Node peer) => Transport.Send(new Message.VoteResponse
        {
            From = Self, To = peer.Self, Term = Mark.Term, PreVote = false, Granted = true,
        });

        public void Deliver(Message message) => Received.Enqueue(message);

        public SnapshotSource? OpenSnapshot(LogIndex index, Term entryTerm) =>
            new SnapshotStore(_disk, Sample.Identity).OpenToServe(index, entryTerm);

        public void Superseded(long epoch)
        {
        }

        public void PeerDisconnected(NodeId peer)
        {
        }

        public void PeerExited(NodeId peer)
        {
        }

        private static SimulatedDisk DiskWithSnapshot()
        {
            var disk = new SimulatedDisk();
            Sample.WriteSnapshot(new(disk, Sample.Identity), Mark, Sample.Bytes(300_000));
            return disk;
        }
    }
}
