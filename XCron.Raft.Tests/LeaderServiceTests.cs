using System.Threading.Channels;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests;

[CancelAfter(60_000)]
internal sealed class LeaderServiceTests
{
    [Test]
    public async Task A_deposed_leader_is_cancelled_and_cannot_write_through_its_successor(
        CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine());
        var terms = Channel.CreateBounded<Led>(16);
        var services = cluster.Nodes.Select(node => new Recorder(node, terms.Writer)).ToArray();
        await Task.WhenAll(services.Select(service => service.StartAsync(cancellation)));
        var first = await terms.Reader.ReadAsync(cancellation);
        var inTime = await first.Term.ProposeAsync(new byte[] { 1 });

        cluster.Partition(first.Node);
        var tooLate = first.Term.ProposeAsync(new byte[] { 10 }).AsTask();
        var second = await terms.Reader.ReadAsync(cancellation);
        cluster.Heal();
        await first.Ended.WaitAsync(cancellation);
        var afterwards = await first.Term.ProposeAsync(new byte[] { 100 });
        await second.Term.ProposeAsync(new byte[] { 2 });
        await Task.WhenAll(services.Select(service => service.StopAsync(cancellation)));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(inTime, Is.TypeOf<ProposeOutcome.Applied>());
            Assert.That(await tooLate, Is.Not.TypeOf<ProposeOutcome.Applied>());
            Assert.That(afterwards, Is.EqualTo(new ProposeOutcome.Rejected(RejectReason.TermEnded)));
            Assert.That(second.Term.Term, Is.GreaterThan(first.Term.Term));
            Assert.That((second.SumAtStart, second.Node.State.Sum), Is.EqualTo((1, 3)));
            Assert.That(second.Ended.IsCompleted, Is.True, "a stop ends the work too");
        }
    }

    [Test]
    public async Task It_runs_again_in_a_later_term_and_ends_with_its_node(CancellationToken cancellation)
    {
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine());
        var terms = Channel.CreateBounded<Led>(16);
        var leader = await cluster.LeaderAsync();
        using var service = new Recorder(leader, terms.Writer);
        await service.StartAsync(cancellation);
        var first = await terms.Reader.ReadAsync(cancellation);

        await leader.Node.TransferLeadershipAsync(cluster.Nodes.First(node => node != leader).Address, cancellation);
        await leader.Node.TransferLeadershipAsync(leader.Address, cancellation);
        var second = await terms.Reader.ReadAsync(cancellation);
        var hadEnded = first.Ended.IsCompleted;
        await leader.KillAsync();
        await service.ExecuteTask!.WaitAsync(cancellation);

        Assert.That((hadEnded, second.Ended.IsCompleted), Is.EqualTo((true, true)));
        Assert.That(second.Term.Term, Is.GreaterThan(first.Term.Term));
    }

    [Test]
    public async Task It_waits_for_the_state_machine_even_if_that_takes_longer_than_a_read_may(
        CancellationToken cancellation)
    {
        await using var lagging = await LaggingNode.StartAsync(cancellation);
        var (time, retryDelay) = (lagging.Time, TimeSpan.FromMilliseconds(20));
        using var service = new SumReader(lagging);
        var retrying = time.TimerOf(retryDelay);

        await service.StartAsync(cancellation);
        await time.FireUntilAsync(
            Task.WhenAny(retrying, service.Sum).WaitAsync(cancellation), lagging.Options.Raft.RequestTimeout);
        lagging.CatchUp();
        await time.FireUntilAsync(service.Sum.WaitAsync(cancellation), retryDelay);

        Assert.That(await service.Sum.WaitAsync(cancellation), Is.EqualTo(1));
    }

    private sealed record Led(TestNode<SumMachine> Node, LeaderTerm Term, long SumAtStart, Task Ended);

    private sealed class Recorder(TestNode<SumMachine> node, ChannelWriter<Led> terms) : LeaderService(node.Node)
    {
        protected override async Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken)
        {
            var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            await using var registration = cancellationToken.Register(ended.SetResult);
            terms.TryWrite(new Led(node, term, node.State.Sum, ended.Task));
            await ended.Task;
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private sealed class SumReader(LaggingNode lagging) : LeaderService(lagging.Node)
    {
        private readonly TaskCompletionSource<long> _sum = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<long> Sum => _sum.Task;

        protected override Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken)
        {
            _sum.SetResult(lagging.State.Sum);
            return Task.CompletedTask;
        }
    }
}
