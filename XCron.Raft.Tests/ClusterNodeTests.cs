using XCron.Raft.Storage;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Cluster;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests;

[CancelAfter(30_000)]
internal sealed class ClusterNodeTests
{
    private static readonly ClusterOptions Options =
        new() { Directory = "data", Address = "127.0.0.1:1", Raft = new() { SegmentBytes = 64 << 10 } };

    // A loop also fails when it finds that the node is a copy, and a copy must not go on voting.
    [Test]
    public async Task The_Raft_node_stops_if_a_loop_for_the_members_fails(CancellationToken cancellation)
    {
        using var folder = new TemporaryDirectory();
        await using var node = ClusterNode.Open(Options with { Directory = folder.Path });

        await node.StartAsync(new SumMachine(), new BrokenRules(), cancellation);

        await Assert.ThatAsync(() => node.Completion.WaitAsync(cancellation), Throws.TypeOf<FormatException>());
        await node.Node!.Completion.WaitAsync(cancellation);
    }

    [Test]
    public async Task A_node_that_finds_its_log_outdated_notes_that_for_the_next_process(CancellationToken cancellation)
    {
        var disk = new MemoryDisk();
        await using var node = new ClusterNode(Options, loggers: null).Use(RaftDirectory.OpenOn("data", disk));
        await node.StartCheckedAsync(
            new OutdatedMachine(), new InMemoryDialer(), new DirectTransport(Options.Address, new()));

        while (await node.ProposeAsync(new byte[1]) is ProposeOutcome.Rejected { Reason: RejectReason.NoLeader })
            cancellation.ThrowIfCancellationRequested();

        await Assert.ThatAsync(() => node.Completion.WaitAsync(cancellation), Throws.TypeOf<LogDamagedException>());
        Assert.That(SeatFile.Load(disk).Loss, Is.EqualTo(SeatLoss.Outdated));
    }

    // The rules of a host read the members from Node. A single node that has moved admits itself within milliseconds.
    [Test]
    public async Task The_loops_ask_the_rules_only_when_the_node_is_there(CancellationToken cancellation)
    {
        using var folder = new TemporaryDirectory();
        var options = Options with { Directory = folder.Path };
        await using (var first = ClusterNode.Open(options))
            await first.StartAsync(new SumMachine(), cancellationToken: cancellation);
        await using var moved = ClusterNode.Open(options with { Address = "127.0.0.1:2" });
        var rules = new WatchingRules(moved);

        await moved.StartAsync(new SumMachine(), rules, cancellation);
        await rules.Arrival.Task.WaitAsync(cancellation);

        Assert.That(rules.WasAskedWithoutNode, Is.False);
    }

    private sealed class WatchingRules(ClusterNode cluster) : ClusterRules
    {
        public TaskCompletionSource Arrival { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool WasAskedWithoutNode { get; private set; }

        public override bool IsEmpty
        {
            get
            {
                WasAskedWithoutNode |= cluster.Node is null;
                return false;
            }
        }

        public override void Arrived(MemberArrival arrival)
        {
            WasAskedWithoutNode |= cluster.Node is null;
            Arrival.TrySetResult();
        }
    }

    private sealed class BrokenRules : ClusterRules
    {
        public override bool IsEmpty => throw new FormatException();
    }

    /// <summary>Throws what the core throws, so that the test needs no cluster that has gone on without it.</summary>
    private sealed class OutdatedMachine : SumMachine, IStateMachine
    {
        void IStateMachine.Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results) =>
            throw new LogDamagedException("The log is outdated.");
    }
}
