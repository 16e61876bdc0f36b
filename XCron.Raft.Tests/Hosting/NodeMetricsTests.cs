using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Hosting;

/// <summary>The meter belongs to the process, so no other test may run meanwhile.</summary>
[NonParallelizable]
internal sealed class NodeMetricsTests
{
    [Test]
    public async Task Proposals_and_batches_are_timed_and_an_unknown_outcome_is_counted()
    {
        var seen = new ConcurrentQueue<string>();
        using var listener = new MeterListener { InstrumentPublished = (one, to) => to.EnableMeasurementEvents(one) };
        listener.SetMeasurementEventCallback<long>((instrument, _, _, _) => seen.Enqueue(instrument.Name));
        listener.SetMeasurementEventCallback<double>((instrument, _, _, _) => seen.Enqueue(instrument.Name));
        await using var cluster = await TestCluster.StartAsync(3, static _ => new SumMachine { StoresIndex = false });
        var leader = await cluster.LeaderAsync();
        listener.Start();

        await leader.Node.ProposeAsync(new byte[] { 1 });
        cluster.Partition(leader);
        var cutOff = leader.Node.ProposeAsync(new byte[] { 1 });
        while (leader.Node.Node!.Status.PendingProposals == 0 && !cutOff.IsCompleted)
            await Task.Yield();
        await leader.KillAsync();

        Assert.That(await cutOff, Is.TypeOf<ProposeOutcome.Unknown>());
        Assert.That(seen, Has.One.EqualTo("xcron.raft.proposal.duration"));
        Assert.That(seen, Has.One.EqualTo("xcron.raft.proposals.unknown"));
        Assert.That(seen, Has.Some.EqualTo("xcron.raft.apply.duration"));
    }
}
