using XCron.Raft.Core;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Runtime;

/// <summary>Nodes that cannot open connections to others. The election timeout is 200 ms.</summary>
internal sealed class BrokenLinkTests
{
    private ExecutorCluster _cluster = null!;
    private RaftCore _first = null!;

    // The first leader, and then the followers.
    private SimulatedNode[] _nodes = [];

    /// <summary>"10" means that node 1 cannot connect to node 0.</summary>
    [TestCase(3, "10 20", "12")]
    [TestCase(3, "10", "012")]
    [TestCase(3, "01", "012")]
    [TestCase(3, "01 10", "012")]
    [TestCase(3, "20", "012")]
    [TestCase(5, "10 20 30 40", "1234")]
    [TestCase(5, "10 20 30 40 12 23", "1234")]
    [TestCase(5, "10 20", "01234")]
    public void A_leader_to_which_followers_cannot_forward_hands_over_once(int voters, string links, string served)
    {
        var term = Break(voters, links);

        _cluster.Run(5000);

        Assert.That(_nodes.Select(node => ExecutorCluster.StatusOf(node).Term), Is.All.EqualTo(term.Next));
        foreach (var outcome in served.Select(place => _cluster.Propose(_nodes[place - '0'])))
            Assert.That(_cluster.RunUntil(() => outcome() is ProposeOutcome.Applied));
    }

    [TestCase(2, "10")]
    [TestCase(3, "10 12")]
    [TestCase(3, "01 21")]
    [TestCase(3, "01 10 12")]
    [TestCase(3, "12 21")]
    [TestCase(3, "10 20 12 21")]
    [TestCase(5, "10 20 30 40 13 14 23 24")]
    public void A_leader_stays_if_no_voter_would_do_better(int voters, string links)
    {
        var term = Break(voters, links);

        _cluster.Run(3000);

        Assert.That((_first.Role.Kind, _first.Term), Is.EqualTo((RaftRole.Leader, term)));
    }

    [Test]
    public void The_leadership_comes_to_rest_whichever_links_are_broken([Range(1, 20)] int seed)
    {
        var random = new Random(seed);
        Break(5, string.Join(' ', Enumerable.Range(0, 7).Select(_ => $"{random.Next(5)}{random.Next(5)}")), 4000);
        var term = _nodes.Max(node => ExecutorCluster.StatusOf(node).Term);

        _cluster.Run(3000);

        Assert.That(_nodes.Max(node => ExecutorCluster.StatusOf(node).Term), Is.EqualTo(term));
    }

    [Test]
    public void A_short_break_causes_no_election()
    {
        var term = Break(3, "10 20", forMs: 100);

        _cluster.Network.HealAll();
        _cluster.Run(1000);

        Assert.That(_first.Term, Is.EqualTo(term));
    }

    [Test]
    public void The_only_voter_that_reaches_all_keeps_the_leadership_until_the_link_works()
    {
        Break(3, "12 21");

        Assert.That(_first.TransferLeadership(NodeId.None), Is.EqualTo(TransferRefusal.BrokenLink));
        Assert.That(_first.TransferLeadership(_nodes[1].Id), Is.EqualTo(TransferRefusal.BrokenLink));
        Assert.That(
            _first.ChangeMembers(new MemberEdit.Remove(_first.Self), null).Reason,
            Is.EqualTo(ChangeRefusal.NoMajority));
        _cluster.Network.HealAll();
        _cluster.Run(100);
        Assert.That(_first.TransferLeadership(_nodes[1].Id), Is.Null);
    }

    [TestCase("12 23", 4)]
    [TestCase("12 13 24 14", 3)]
    public void A_leader_that_stops_picks_the_voter_with_the_best_links(string links, int best)
    {
        Break(5, links);

        Assert.That(_first.TransferLeadership(NodeId.None), Is.Null);
        Assert.That(_cluster.RunUntil(() => _cluster.Leader == _nodes[best]));
    }

    /// <returns>The term of the first leader.</returns>
    private Term Break(int voters, string links, long forMs = 400)
    {
        _cluster = new ExecutorCluster(voters);
        var leader = _cluster.Elect();
        (_first, _nodes) = (leader.Process!.Loop.Core, [.. _cluster.Nodes.OrderBy(node => node != leader)]);
        var term = _first.Term;
        foreach (var link in links.Split(' '))
            _cluster.Network.Block(_nodes[link[0] - '0'].Id, _nodes[link[1] - '0'].Id);
        _cluster.Run(forMs);
        return term;
    }
}
