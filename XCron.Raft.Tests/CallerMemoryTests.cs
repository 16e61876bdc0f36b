using Microsoft.Extensions.DependencyInjection;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Storage;
using XCron.Raft.Version01;

namespace XCron.Raft.Tests;

/// <summary>When a call has returned, the caller may change what it has passed.</summary>
[CancelAfter(60_000)]
[Parallelizable(ParallelScope.All)]
internal sealed class CallerMemoryTests
{
    [Test]
    public async Task A_follower_that_is_behind_gets_the_commands_as_they_were_proposed(CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine());
        var leader = await cluster.LeaderAsync();
        var (raft, behind) = (leader.Node.Node!, cluster.Nodes.First(node => node != leader));
        Func<ReadOnlyMemory<byte>, ValueTask<ProposeOutcome>>[] overloads =
        [
            raft.ProposeAsync,
            command => raft.ProposeAsync(command, ProposalUrgency.Urgent),
            command => raft.ProposeAsync(command, raft.Leadership.Term),
            command => new LeaderTerm(raft, raft.Leadership.Term).ProposeAsync(command),
            command => leader.Node.ProposeAsync(command),
        ];
        cluster.Partition(behind);

        foreach (var propose in overloads)
        {
            byte[] buffer = [1];
            var outcome = propose(buffer);
            buffer[0] = 100;
            Assert.That(await outcome, Is.TypeOf<ProposeOutcome.Applied>());
        }

        cluster.Heal();
        while (!await behind.Node.ReadBarrierAsync(cancellation))
            Assert.That(behind.Node.Completion.IsCompleted, Is.False);
        Assert.That(new[] { leader.State.Sum, behind.State.Sum }, Has.All.EqualTo(overloads.Length));
    }

    [Test]
    public async Task A_proposal_that_waits_for_the_start_keeps_its_command(CancellationToken cancellation)
    {
        using var folder = new TemporaryDirectory();
        await using var node = ClusterNode.Open(OptionsOf(folder));
        var state = new SumMachine();
        byte[] buffer = [1];

        var outcome = node.ProposeAsync(buffer);
        buffer[0] = 100;
        await node.StartAsync(state, cancellationToken: cancellation);

        Assert.That(await outcome, Is.TypeOf<ProposeOutcome.Applied>());
        Assert.That(state.Sum, Is.EqualTo(1));
    }

    [Test]
    public async Task A_node_keeps_the_peers_with_which_it_was_opened(CancellationToken cancellation)
    {
        using var folder = new TemporaryDirectory();
        List<string> peers = ["127.0.0.1:1"];
        await using var node = ClusterNode.Open(OptionsOf(folder) with { Peers = peers });

        peers[0] = "";
        await node.StartAsync(new SumMachine(), cancellationToken: cancellation);

        Assert.That(node.Node!.Status.Membership.Members.Single().Address, Is.EqualTo("127.0.0.1:1"));
    }

    [Test]
    public async Task AddRaft_keeps_the_addresses_that_it_has_checked()
    {
        using var folder = new TemporaryDirectory();
        List<string> join = ["127.0.0.1:2"];
        var services = new ServiceCollection().AddLogging().AddRaft<SumMachine>(OptionsOf(folder) with { Join = join });

        join[0] = "no address";
        await using var provider = services.BuildServiceProvider();

        Assert.That(provider.GetRequiredService<ClusterNode>, Throws.Nothing);
    }

    [Test]
    public void A_converter_may_reuse_the_memory_of_its_result()
    {
        var converter = new ReusingConverter();

        var first = DirectoryUpgrade.Convert(new LogEntry(new(1), new(1), new byte[] { 1 }), converter);
        DirectoryUpgrade.Convert(new LogEntry(new(2), new(1), new byte[] { 2 }), converter);

        Assert.That(first.Payload.Span[0], Is.EqualTo(1));
    }

    private static ClusterOptions OptionsOf(TemporaryDirectory folder) => new()
    {
        Directory = folder.Path,
        Address = "127.0.0.1:1",
        Raft = new() { SegmentBytes = 64 << 10, RequestTimeout = TimeSpan.FromMinutes(1) },
    };

    private sealed class ReusingConverter : IDataConverter
    {
        private readonly byte[] _buffer = [0];

        public void Restore(Stream snapshot) => throw new NotSupportedException();

        public void Apply(ReadOnlySpan<byte> command) => throw new NotSupportedException();

        public void WriteSnapshot(Stream destination) => throw new NotSupportedException();

        public ReadOnlyMemory<byte> Convert(ReadOnlySpan<byte> command)
        {
            command.CopyTo(_buffer);
            return _buffer;
        }
    }
}
