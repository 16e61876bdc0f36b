using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Runtime;

/// <summary>What a leader's clients hear when it loses its majority.</summary>
internal sealed class LeadershipLossTests
{
    // Without snapshots, because a proposal that arrives inside one has an unknown outcome.
    private static readonly SimulationPlan Patient = new() { Seed = 1, SnapshotLogBytes = 1 << 30 };

    // "isolated leader steps down within one election timeout". What it has appended may be in another's log; what
    // comes after that was sent to no leader at all.
    [Test]
    public void On_a_leader_that_is_cut_off_proposals_end_as_unknown_and_later_ones_as_rejected()
    {
        var cluster = new ExecutorCluster(3);
        var leader = cluster.Elect();
        var applied = cluster.Propose(leader);
        Assert.That(cluster.RunUntil(() => applied() is not null));
        foreach (var other in cluster.Nodes.Where(node => node != leader))
        {
            cluster.Network.Cut(leader.Id, other.Id);
            cluster.Network.Cut(other.Id, leader.Id);
        }

        var before = cluster.NowMs;
        var waiting = Enumerable.Range(0, 10).Select(_ => cluster.Propose(leader)).ToArray();
        Assert.That(cluster.RunUntil(() => ExecutorCluster.StatusOf(leader).Role != RaftRole.Leader));
        var ledFor = cluster.NowMs - before;
        var late = cluster.Propose(leader);
        Assert.That(cluster.RunUntil(() => late() is not null));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(ledFor, Is.LessThan(300), "the election timeout is 200 ms");
            Assert.That(applied(), Is.InstanceOf<ProposeOutcome.Applied>());
            Assert.That(waiting.Select(outcome => outcome()), Is.All.InstanceOf<ProposeOutcome.Unknown>());
            Assert.That(late(), Is.EqualTo(new ProposeOutcome.Rejected(RejectReason.NoLeader)));
        }
    }

    [Test]
    public void A_node_that_lives_and_reaches_a_majority_gets_every_proposal_applied([Range(1, 12)] int seed)
    {
        var random = new Random(seed);
        var cluster = new ExecutorCluster(seed % 2 == 0 ? 3 : 5, Patient);
        for (var round = 0; round < 6; round++)
        {
            var leader = cluster.Elect();
            var victim = random.Next(3) > 0 ? leader : cluster.Nodes[random.Next(cluster.Nodes.Count)];
            var others = cluster.Nodes.Where(node => node != victim).ToArray();
            var waiting = new List<Func<ProposeOutcome?>>();
            for (var (step, harmAt) = (0, random.Next(30)); step < 40; step++)
            {
                waiting.Add(cluster.Propose(others[random.Next(others.Length)]));
                if (step == harmAt)
                    Harm(cluster, victim, random.Next(4));
                cluster.Run(random.Next(4));
            }

            cluster.RunUntil(() => waiting.All(outcome => outcome() is not null));
            Assert.That(waiting.Select(outcome => outcome()), Is.All.InstanceOf<ProposeOutcome.Applied>());

            cluster.Network.HealAll();
            victim.PausedUntilMs = 0;
            if (victim.Process is null)
                victim.Start();
            cluster.Run(500);
        }

        Assert.That(cluster.Nodes.Select(node => node.Machine.HasNoDoubles), Is.All.True);
    }

    [Test]
    public void What_was_under_way_when_the_leader_died_is_applied_once_under_the_next()
    {
        var cluster = new ExecutorCluster(3);
        var leader = cluster.Elect();
        var others = cluster.Nodes.Where(node => node != leader).ToArray();
        var waiting = new List<Func<ProposeOutcome?>>();
        for (var i = 0; i < 50; i++)
        {
            waiting.AddRange(others.Select(node => cluster.Propose(node)));
            if (i == 25)
                leader.Kill();
            cluster.Run(1);
        }

        Assert.That(cluster.RunUntil(() => waiting.All(outcome => outcome() is not null)));

        Assert.That(waiting.Select(outcome => outcome()), Is.All.InstanceOf<ProposeOutcome.Applied>());
        Assert.That(others.Select(node => node.Machine.HasNoDoubles), Is.All.True);
    }

    private static void Harm(ExecutorCluster cluster, SimulatedNode victim, int kind)
    {
        if (kind == 0)
            victim.Kill();
        else if (kind == 1)
            victim.Crash();
        else if (kind == 2)
            victim.PausedUntilMs = long.MaxValue;
        else
            cluster.Nodes.ToList().ForEach(other => cluster.Network.Cut(other.Id, victim.Id));
    }
}
