using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>The limit of a node: its connections run in the thread pool.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class GrpcThreadPoolTests
{
    private const int MoreThanThreads = 1000;

    [Test]
    public async Task A_starved_thread_pool_deposes_the_leader_and_a_warning_names_the_cause()
    {
        await using var cluster = new HostedCluster { ElectionTimeout = TimeSpan.FromSeconds(2) };
        var leader = HostedCluster.NodeOf(await cluster.FormAsync(3));
        Assert.That(await leader.ReadBarrierAsync());

        // Not disposed: work that begins after the end of the test still finds it open.
        var gate = new ManualResetEventSlim();
        for (var i = 0; i < MoreThanThreads; i++)
            ThreadPool.UnsafeQueueUserWorkItem(_ => gate.Wait(), null);
        var isDeposed = SpinWait.SpinUntil(() => leader.Leadership.Role != RaftRole.Leader, HostedCluster.Limit);
        gate.Set();

        Assert.That(isDeposed);
        await cluster.Events.LoggedAsync(nameof(RaftTrace.PoolStarved)).WaitAsync(HostedCluster.Limit);
        Assert.That(await leader.ProposeAsync(new byte[1]), Is.InstanceOf<ProposeOutcome.Applied>());
    }
}
