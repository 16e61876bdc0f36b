using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Runtime;

/// <summary>In a cluster of two, the leader commits only what the disk of its follower has. That disk hangs.</summary>
internal sealed class AcknowledgementTests
{
    private ExecutorCluster _cluster = null!;
    private SimulatedNode _leader = null!;
    private SimulatedNode _follower = null!;

    [SetUp]
    public void SetUp()
    {
        _cluster = new ExecutorCluster(2);
        _leader = _cluster.Elect();
        _cluster.Run(100);
        _follower = _cluster.Nodes.Single(node => node != _leader);
        _follower.DiskSpeed = 0;
    }

    [Test]
    public void A_flush_releases_only_the_acknowledgements_of_its_own_writes()
    {
        var first = _cluster.Propose(_leader);
        _cluster.Run(20);
        var second = _cluster.Propose(_leader);
        _cluster.Run(20);

        // The writer took its batch before the second entry arrived.
        _follower.Process!.Parts.Writer.RunOnce();
        _cluster.Run(40);

        Assert.That(first(), Is.TypeOf<ProposeOutcome.Applied>());
        Assert.That(second(), Is.Null);
    }

    // In an older term, the follower may have had another entry at the same index.
    [TestCase(0, ExpectedResult = true)]
    [TestCase(1, ExpectedResult = false)]
    public bool Only_an_acknowledgement_of_the_current_term_commits_an_entry(int termsAgo)
    {
        var outcome = _cluster.Propose(_leader);
        _cluster.Run(20);
        var core = _leader.Process!.Loop.Core;

        _leader.Process.Deliver(Say.Accepted(
            (int)_follower.Id.Value, (int)_leader.Id.Value, core.Term.Value - termsAgo, core.Log.LastIndex.Value));
        _cluster.Run(20);

        return outcome() is ProposeOutcome.Applied;
    }

    [Test]
    public void A_vote_is_sent_only_when_it_is_on_disk()
    {
        _leader.Kill();
        _leader.Start();
        Assert.That(_cluster.RunUntil(() => _cluster.Leader is not null, maxMs: 2000), Is.False);

        _follower.DiskSpeed = 1;

        Assert.That(_cluster.RunUntil(() => _cluster.Leader is not null));
    }

    [Test]
    public void A_proposal_in_the_log_is_unknown_and_not_rejected_if_the_node_stops()
    {
        var outcome = _cluster.Propose(_leader);
        _cluster.Run(20);

        _leader.Process!.Loop.EndWaits();

        Assert.That(outcome(), Is.TypeOf<ProposeOutcome.Unknown>());
    }

    [Test]
    public void A_vote_is_dropped_and_not_sent_if_too_many_messages_wait_for_the_disk()
    {
        const int MoreThanAreHeld = (1 << 16) + 1;
        var core = _leader.Process!.Loop.Core;
        var (term, last) = (core.Term.Value, core.Log.LastIndex.Value);
        var request = Say.Vote((int)_leader.Id.Value, (int)_follower.Id.Value, term + 1, last, term);

        for (var i = 0; i < MoreThanAreHeld; i++)
            _follower.Process!.Deliver(request with { Transfer = true });
        _cluster.Run(20);

        Assert.That(_follower.Process!.Loop.Core.Vote, Is.EqualTo(_leader.Id));
        Assert.That(core.Term.Value, Is.EqualTo(term), "a vote would have told the leader of the new term");
    }
}
