using XCron.Raft.Core;

namespace XCron.Raft.Tests.Core;

/// <summary>Node 1 leads. Some links lose large messages, and all carry heartbeats and votes.</summary>
internal sealed class LinkTrialTests
{
    private const int LargeBytes = 2000;

    /// <summary>"12" means that large messages from node 1 to node 2 are lost.</summary>
    [TestCase(3, "12 13", 2)]
    [TestCase(3, "12 13 21 31", 2)]
    [TestCase(5, "12 13 14", 5)]
    [TestCase(5, "12 13 14 15 23 24", 3)]
    public void A_leader_that_cannot_replicate_hands_over_to_a_voter_that_can(int voters, string links, int next)
    {
        var cluster = Break(voters, links);
        var term = cluster[1].Term;

        cluster[1].Propose(LargeBytes);
        cluster.Run(2500);
        cluster[next].Propose(LargeBytes);
        cluster.Run(30_000);

        Assert.That((cluster.Leader!.Number, cluster.Leader.Term), Is.EqualTo((next, term + 1)));
        Assert.That(cluster.Leader.Commit, Is.EqualTo(cluster.Leader.Last));
    }

    [Test]
    public void A_leader_that_gets_no_proposals_hands_over_even_if_only_one_node_has_tried()
    {
        var cluster = Break(3, "21 31");

        cluster[2].Propose(LargeBytes);
        cluster.Run(2500);

        Assert.That(cluster.Leader!.Number, Is.Not.EqualTo(1));
        Assert.That(cluster[2].Machine[^1].Payload.Length, Is.EqualTo(LargeBytes));
    }

    [TestCase(3, "12")]
    [TestCase(3, "12 21 23 32")]
    [TestCase(3, "12 13 23")]
    [TestCase(3, "12 13 21 23 31 32")]
    [TestCase(2, "12")]
    [TestCase(5, "12 13")]
    public void A_leader_stays_if_it_serves_a_majority_or_no_voter_would(int voters, string links)
    {
        var cluster = Break(voters, links);
        var term = cluster[1].Term;

        cluster[1].Propose(LargeBytes);
        cluster.Run(30_000);

        Assert.That((cluster.Leader!.Number, cluster.Leader.Term), Is.EqualTo((1, term)));
    }

    [Test]
    public void A_trial_is_as_large_as_the_entry_that_is_stuck()
    {
        var cluster = Break(3, "");
        cluster.Loses = static message => BytesOf(message) > 100_000;
        var term = cluster[1].Term;

        cluster[1].Propose(200_000);
        cluster.Run(30_000);

        Assert.That((cluster.Leader!.Number, cluster.Leader.Term), Is.EqualTo((1, term)));
    }

    [Test]
    public void A_leader_that_has_given_way_lets_others_win_if_its_successor_fails_to()
    {
        var cluster = Break(3, "12 13");
        var narrow = cluster.Loses;
        cluster.Loses = message => narrow(message) || message is Message.VoteRequest { Transfer: true, To.Value: 3 };

        cluster[1].Propose(LargeBytes);
        cluster.Run(6500);

        Assert.That(cluster.Leader!.Number, Is.Not.EqualTo(1));
        Assert.That(cluster[1].RoleChanges.SkipWhile(IsNotLeader).Skip(1).Select(static change => change.Role),
            Is.All.EqualTo(RaftRole.Follower));

        static bool IsNotLeader(Effect.RoleChanged change) => change.Role != RaftRole.Leader;
    }

    [Test]
    public void Links_that_work_carry_no_trials()
    {
        var cluster = Break(3, "");

        for (var i = 0; i < 100; i++)
        {
            cluster[1 + (i % 3)].Propose(LargeBytes);
            cluster.Run(i * 30);
        }

        Assert.That(cluster.Delivered.OfType<Message.TrialLoad>(), Is.Empty);
    }

    private static long BytesOf(Message message) => message switch
    {
        Message.AppendRequest append => append.Entries.Sum(static entry => entry.Payload.Length),
        Message.ProposeRequest request => request.Proposals.Sum(static proposed => proposed.Payload.Length),
        Message.TrialLoad load => load.Order.Bytes,
        _ => 0,
    };

    private static CoreCluster Break(int voters, string links)
    {
        var cluster = new CoreCluster(voters);
        cluster.Elect(1);
        cluster.Run(300);
        cluster.Loses = message => BytesOf(message) >= LargeBytes
            && links.Split(' ').Contains($"{message.From.Value}{message.To.Value}");
        return cluster;
    }
}
