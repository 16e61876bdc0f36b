using System.Collections.Concurrent;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>A voter comes back over real gRPC, and only a snapshot can tell it where the leader is.</summary>
[Category("EndToEnd")]
[CancelAfter(120_000)]
internal sealed class UnknownLeaderTests
{
    [TestCase(false)]
    [TestCase(true)]
    public async Task A_voter_elects_and_follows_a_node_that_joined_or_moved_while_it_was_down(bool hasMoved)
    {
        await using var servers = new GrpcServers();
        var found = new ConcurrentDictionary<NodeId, string>();
        await using Node a = new(servers, found), b = new(servers, found), c = new(servers, found);
        await using Node d = new(servers, found);
        var first = new Membership(
            Guid.NewGuid(), [await a.ListenAsync(), await b.ListenAsync(), await c.ListenAsync()]);
        foreach (var node in (Node[])[a, b, c])
        {
            node.Directory.Form(first);
            await node.StartAsync();
        }

        await WriteAsync(c);
        await c.Raft.DisposeAsync();
        if (!hasMoved)
        {
            d.Directory.Join(first);
            var joiner = await d.ListenAsync();
            await d.StartAsync();
            await ChangeAsync([a, b], raft => raft.AddLearnerAsync(joiner));
            await ChangeAsync([a, b, d], raft => raft.ReplaceAsync(a.Raft.Id, joiner));
        }

        var survivor = hasMoved ? a : d;
        for (var i = 0; i < 3; i++)
        {
            await WriteAsync(survivor);
            await survivor.Raft.SnapshotAsync();
        }

        // The survivor needs the vote of C. Its new address is in no log.
        foreach (var node in (Node[])[a, b, survivor])
            await node.Raft.DisposeAsync();
        await survivor.ListenAsync();
        found[c.Raft.Id] = (await c.ListenAsync()).Address;
        await survivor.StartAsync();
        await c.StartAsync();

        await WriteAsync(survivor);
        await UntilAsync(() => Task.FromResult(c.Raft.Status.SnapshotIndex == survivor.Raft.Status.SnapshotIndex));
    }

    private static Task WriteAsync(Node node) =>
        UntilAsync(async () => await node.Raft.ProposeAsync(new byte[1]) is ProposeOutcome.Applied);

    private static Task ChangeAsync(Node[] nodes, Func<RaftNode, Task<ChangeOutcome>> change) => UntilAsync(async () =>
        Array.Find(nodes, static node => node.Raft.Leadership.Role == RaftRole.Leader) is { } leader
        && await change(leader.Raft)
            is ChangeOutcome.Refused { Reason: ChangeRefusal.Unchanged or ChangeRefusal.UnknownMember });

    private static async Task UntilAsync(Func<Task<bool>> holds)
    {
        var stop = TestContext.CurrentContext.CancellationToken;
        while (!await holds())
            await Task.Delay(TimeSpan.FromMilliseconds(10), TimeProvider.System, stop);
    }

    private sealed class Node(GrpcServers servers, ConcurrentDictionary<NodeId, string> found) : IAsyncDisposable
    {
        private readonly TemporaryDirectory _folder = new();
        private IRaftTransport? _transport;
        private RaftNode? _raft;

        public RaftDirectory Directory => field ??= RaftDirectory.Open(_folder.Path);

        public RaftNode Raft => _raft!;

        public async Task<Member> ListenAsync()
        {
            (_transport, var address) =
                await servers.StartTransportAsync(peer => found.GetValueOrDefault(peer.Id, peer.Address));
            return new Member(Directory.NodeId, address);
        }

        public async Task StartAsync()
        {
            var options = new RaftOptions
            {
                ElectionTimeout = TimeSpan.FromMilliseconds(300),
                HeartbeatInterval = TimeSpan.FromMilliseconds(30),
                SegmentBytes = 1 << 16,
            };
            _raft = await RaftNode.StartAsync(Directory, options, new CountingMachine(), _transport!);
        }

        public async ValueTask DisposeAsync()
        {
            if (_raft is not null)
                await _raft.DisposeAsync();
            Directory.Dispose();
            _folder.Dispose();
        }
    }
}
