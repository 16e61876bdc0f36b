using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Reach;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Reach;

internal sealed class VerdictOfReachTests
{
    private static readonly NodeId Self = new(1);
    private static readonly NodeId Second = new(2);
    private static readonly NodeId Third = new(3);
    private static readonly Reachability MissedBank = Row("http://bank", [Third, Second], [Self]);

    [Test]
    public void Work_goes_only_to_nodes_that_have_taken_part_in_a_survey()
    {
        var verdict = Verdict.Of(Self, [MissedBank], new HashSet<NodeId> { Third });

        using var _ = Assert.EnterMultipleScope();
        Assert.That(verdict.Missed, Is.EqualTo("http://bank (refused)"));
        Assert.That(verdict.BetterNodes, Is.EqualTo([Second, Third]));
        Assert.That(verdict.Takers, Is.EqualTo([Third]));
    }

    [Test]
    public void A_node_that_misses_what_this_one_reaches_gets_no_work()
    {
        var shop = Row("http://shop", [Self, Second], [Third]);

        var verdict = Verdict.Of(Self, [MissedBank, shop], new HashSet<NodeId> { Second, Third });

        Assert.That(verdict.Takers, Is.EqualTo([Second]));
    }

    [Test]
    public void What_only_other_nodes_miss_is_no_reason_to_act()
    {
        var shop = Row("http://shop", [Self, Second], [Third]);

        var verdict = Verdict.Of(Self, [shop], new HashSet<NodeId> { Second, Third });

        Assert.That(verdict is { Missed: null, SeeksTakers: false, Takers: [] }, Is.True);
    }

    private static Reachability Row(string origin, NodeId[] reaching, NodeId[] missing) =>
        new(new Service(origin, "", false), new Sample([.. reaching], [.. missing], "refused"));
}
