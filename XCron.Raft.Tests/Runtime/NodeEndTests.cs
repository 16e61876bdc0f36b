namespace XCron.Raft.Tests.Runtime;

/// <summary>What a node says about itself after it has stopped or failed.</summary>
internal sealed class NodeEndTests
{
    [Test]
    public async Task A_node_that_has_ended_does_not_say_that_it_leads([Values] bool fails)
    {
        using var single = new SingleNode();
        var node = await single.StartAsync(new SumMachine());
        var term = node.Leadership.Term;
        var watched = node.WatchLeadershipAsync().ToListAsync();

        if (fails)
            await node.ProposeAsync(ReadOnlyMemory<byte>.Empty);
        await node.DisposeAsync();

        var ended = new LeadershipChange(RaftRole.Follower, term, NodeId.None);
        Assert.That(node.Completion.IsFaulted, Is.EqualTo(fails));
        Assert.That(await watched, Is.EqualTo([new LeadershipChange(RaftRole.Leader, term, node.Id), ended]));
        Assert.That(node.Leadership, Is.EqualTo(ended));
        Assert.That((node.Status.Role, node.Status.Leader), Is.EqualTo((RaftRole.Follower, NodeId.None)));
    }

    [Test]
    public void A_proposal_in_the_batch_that_stops_the_node_gets_an_outcome()
    {
        var cluster = new ExecutorCluster(3);
        var leader = cluster.Elect();
        leader.Process!.Superseded(epoch: 9);
        var outcome = cluster.Propose(leader);

        Assert.That(leader.Process.Loop.RunOnce, Throws.TypeOf<ClusterSupersededException>());
        leader.Process.Loop.EndWaits();

        Assert.That(outcome(), Is.EqualTo(new ProposeOutcome.Rejected(RejectReason.Stopping)));
    }
}
