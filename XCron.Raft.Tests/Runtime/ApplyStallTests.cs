namespace XCron.Raft.Tests.Runtime;

/// <summary>A state machine that hangs, seen by whole nodes. The election timeout is 200 ms.</summary>
internal sealed class ApplyStallTests
{
    [TestCase(0)]
    [TestCase(1)]
    public void A_leader_hands_over_to_the_voter_whose_state_machine_works(int place)
    {
        var cluster = new ExecutorCluster(3);
        var leader = cluster.Elect();
        var well = cluster.Nodes.Where(node => node != leader).ElementAt(place);
        foreach (var node in cluster.Nodes)
            node.ApplyHangs = node != well;

        _ = cluster.Propose(leader);

        Assert.That(cluster.RunUntil(() => cluster.Leader == well, maxMs: 600));
        var next = cluster.Propose(well);
        Assert.That(cluster.RunUntil(() => next() is ProposeOutcome.Applied));
    }

    [Test]
    public void A_command_that_hangs_on_every_node_causes_no_election()
    {
        var cluster = new ExecutorCluster(3);
        var leader = cluster.Elect();
        var term = leader.Process!.Loop.Core.Term;
        foreach (var node in cluster.Nodes)
            node.ApplyHangs = true;

        _ = cluster.Propose(leader);
        cluster.Run(3000);

        Assert.That(cluster.Leader!.Process!.Loop.Core.Term, Is.EqualTo(term));
    }

    [Test]
    public void A_node_whose_state_machine_works_again_can_take_over()
    {
        var cluster = new ExecutorCluster(2);
        for (var i = 0; i < 2; i++)
        {
            var leader = cluster.Elect();
            leader.ApplyHangs = true;

            _ = cluster.Propose(leader);

            Assert.That(cluster.RunUntil(() => cluster.Leader is { } other && other != leader));
            leader.ApplyHangs = false;
        }
    }
}
