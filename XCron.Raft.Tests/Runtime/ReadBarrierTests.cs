using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Runtime;

/// <summary>The ways in which a read barrier can fail. None of them may tell the caller that it can read.</summary>
internal sealed class ReadBarrierTests
{
    [Test]
    public async Task It_fails_if_the_state_machine_does_not_catch_up_in_time()
    {
        var cluster = new ExecutorCluster(1);
        var node = cluster.Elect();
        node.ApplyHangs = true;
        cluster.Propose(node);
        cluster.Run(100);

        var read = ExecutorCluster.Call(node, static raft => raft.ReadBarrierAsync().AsTask());

        Assert.That(await cluster.Finish(read), Is.False);
    }

    [Test]
    public async Task It_fails_if_the_loop_has_already_stopped()
    {
        var node = new ExecutorCluster(1).Elect();

        await node.Process!.Loop.StopAsync();

        Assert.That(await node.Raft.ReadBarrierAsync(), Is.False);
    }

    [Test]
    public async Task A_stop_fails_the_reads_that_wait_for_the_leader_and_those_that_come_later()
    {
        var reads = new ReadBarriers();
        var asked = reads.Join(out _);
        reads.Ask();
        var gathered = reads.Join(out _);

        reads.Close();
        reads.FailAll();
        Task<bool>[] all = [asked, gathered, reads.Join(out _)];

        Assert.That(all.All(static read => read.IsCompleted));
        Assert.That(await Task.WhenAll(all), Is.All.False);
    }

    [Test]
    public async Task It_fails_on_a_node_that_has_not_found_its_cluster()
    {
        var node = new ClusterNode(new() { Directory = "data", Address = "a:1" }, loggers: null);
        var read = node.ReadBarrierAsync();

        await node.DisposeAsync();

        Assert.That(await read, Is.False);
    }
}
