using XCron.Raft.Core;

namespace XCron.Raft.Tests.Core;

/// <summary>Node 3 exists twice: the original at its address in the log, and a copy that moves to x:1.</summary>
internal sealed class SeatingTests
{
    private static readonly Membership Three = Make.Cluster(3);
    private static readonly Origin Original = At(3);
    private static readonly Origin Copy = new("x:1") { IsMoving = true };

    private static readonly Membership Moved = new(
        Make.ClusterId, Three.Members.Select(one => one.Id == Make.Id(3) ? one with { Address = "x:1" } : one));

    [Test]
    public void The_copy_counts_when_the_move_is_committed_and_the_original_until_it_is_appended()
    {
        Seating[] steps = [new(Three, Three), new(Moved, Three), new(Moved, Moved)];

        using var _ = Assert.EnterMultipleScope();
        Assert.That(WeightsOf(Original), Is.EqualTo([Weight.Unmoved, Weight.None, Weight.None]));
        Assert.That(WeightsOf(Copy), Is.EqualTo([Weight.Moved, Weight.Moved, Weight.Unmoved]));
        Assert.That(WeightsOf(Copy with { IsTrusted = true }), Is.All.EqualTo(Weight.Unmoved));
        Assert.That(WeightsOf(null), Is.All.EqualTo(Weight.Unmoved));

        Weight[] WeightsOf(Origin? origin) => Array.ConvertAll(steps, step => step.WeightOf(Make.Id(3), origin));
    }

    [Test]
    public void Each_half_needs_a_majority_of_unmoved_voters_or_every_voter()
    {
        int[] incoming = [1, 2, 3], outgoing = [3, 4];
        var joint = Make.Joint(incoming, outgoing);
        for (var digits = 0; digits < 81; digits++)
        {
            Weight WeightOf(int id) => (Weight)(digits / (int)Math.Pow(3, id - 1) % 3);
            bool Holds(int[] half) => 2 * half.Count(id => WeightOf(id) == Weight.Unmoved) > half.Length
                || half.All(id => WeightOf(id) != Weight.None);
            var expected = Holds(incoming) && Holds(outgoing);

            var isReached = Quorum.IsReached(joint, id => WeightOf((int)id.Value));
            var committed = Quorum.CommittedIndex(joint, id => (Make.At(7), WeightOf((int)id.Value)));

            Assert.That((isReached, committed.Value), Is.EqualTo((expected, expected ? 7 : 0)), $"{digits}");
        }
    }

    [Test]
    public void A_vote_is_repeated_to_the_process_that_got_it_and_not_to_its_copy()
    {
        var node = NodeAt(1, At(1));

        foreach (var origin in (Origin[])[Original, Copy, Original])
            node.Receive(Say.Vote(3, 1, term: 2, lastIndex: 1, lastTerm: 1) with { Origin = origin });

        Assert.That(
            node.Sent.OfType<Message.VoteResponse>().Select(static vote => (vote.Receiver, vote.Granted)),
            Is.EqualTo([(Original.Address, true), (Copy.Address, false), (Original.Address, true)]));
    }

    [Test]
    public void A_candidate_does_not_count_a_vote_for_its_copy()
    {
        var node = NodeAt(3, Original);
        Campaign(node, 1);

        node.Receive(Say.Voted(1, 3, term: 2) with { Origin = At(1), Receiver = Copy.Address });
        Assert.That(node.IsLeader, Is.False);

        node.Receive(Say.Voted(1, 3, term: 2) with { Origin = At(1), Receiver = Original.Address });
        Assert.That(node.IsLeader);
    }

    [Test]
    public void What_the_original_has_acknowledged_is_not_credited_to_the_copy()
    {
        var leader = Lead();
        leader.Receive(Say.Accepted(3, 1, term: 2, match: 2) with { Origin = Original });

        leader.Receive(Say.Alive(3, 1, term: 2) with { Origin = Copy });

        Assert.That(leader.Core.Peers.Single(static peer => peer.Id == Make.Id(3)).Match, Is.EqualTo(LogIndex.Zero));
    }

    [Test]
    public void A_copy_ignores_the_match_of_its_original()
    {
        var copy = NodeAt(3, Copy);

        copy.Receive(Say.Heartbeat(1, 3, term: 2, commit: 9, match: 9) with { Receiver = Original.Address });

        Assert.That((copy.Commit, copy.Core.Leader), Is.EqualTo((1, Make.Id(1))));
    }

    [Test]
    public void A_move_commits_without_both_processes_and_is_followed_by_an_entry_that_stores_that()
    {
        var leader = Lead();
        leader.Receive(Say.Accepted(2, 1, term: 2, match: 2) with { Origin = At(2) });
        leader.Core.ChangeMembers(new MemberEdit.AddLearner(Moved.Find(Make.Id(3))!), expected: null);
        leader.Tick();

        foreach (var origin in (Origin[])[Original, Copy])
            leader.Receive(Say.Accepted(3, 1, term: 2, match: 3) with { Origin = origin });
        Assert.That(leader.Commit, Is.EqualTo(2));

        leader.Receive(Say.Accepted(2, 1, term: 2, match: 3) with { Origin = At(2) });
        Assert.That((leader.Commit, leader.Last), Is.EqualTo((3, 4)));
        leader.Restart();
        Assert.That(leader.Core.Log.Seating.WeightOf(Make.Id(3), Copy), Is.EqualTo(Weight.Unmoved));
    }

    [Test]
    public void A_moved_node_sends_no_proposal_until_its_move_is_committed()
    {
        var copy = NodeAt(3, Copy);
        copy.Receive(Say.Append(1, 3, term: 2, prevIndex: 1, prevTerm: 1, commit: 1, Make.Configuration(2, 2, Moved)));

        copy.Propose();
        Assert.That(copy.Sent.OfType<Message.ProposeRequest>(), Is.Empty);

        copy.Receive(Say.Heartbeat(1, 3, term: 2, commit: 2));
        Assert.That(copy.Sent.OfType<Message.ProposeRequest>(), Has.Exactly(1).Items);
    }

    [Test]
    public void A_leader_takes_proposals_only_from_the_process_in_the_seat()
    {
        var leader = Lead();
        var request = new Message.ProposeRequest
        {
            From = Make.Id(3), To = Make.Id(1), Term = new Term(2), Process = 1, After = 0,
            Proposals = [new Proposed(1, ProposalUrgency.Ordinary, new byte[1])],
        };

        leader.Receive(request with { Origin = Copy });
        Assert.That(leader.Last, Is.EqualTo(2));

        leader.Receive(request with { Origin = Original });
        Assert.That(leader.Last, Is.EqualTo(3));
    }

    [TestCase(4, 2, TestName = "A_log_that_is_shorter_than_it_has_acknowledged_is_outdated")]
    [TestCase(3, 2, TestName = "A_log_with_another_entry_than_it_has_acknowledged_is_outdated")]
    public void An_outdated_log_is_noticed(int match, int matchTerm)
    {
        var node = new CoreNode(2, Make.State(Three, [1, 1, 1]));
        var heartbeat = Say.Heartbeat(1, 2, term: 2, commit: match, match: match) with { MatchTerm = new(matchTerm) };

        Assert.That(Assert.Throws<LogDamagedException>(() => node.Receive(heartbeat))!.IsOutdated);
        Assert.That(node.Commit, Is.EqualTo(1));
    }

    [Test]
    public void Whatever_contradicts_a_committed_entry_stops_the_node([Values] bool isCompacted)
    {
        Message[] contradictions =
        [
            Say.Append(1, 2, term: 4, prevIndex: 1, prevTerm: 1, commit: 1, Make.Command(2, 4)),
            Say.Append(1, 2, term: 4, prevIndex: 4, prevTerm: 3, commit: 1),
            Say.Append(1, 2, term: 4, prevIndex: 9, prevTerm: 1, commit: 1),
            Say.Offer(1, 2, term: 4, index: 3, entryTerm: 4),
            Say.Offer(1, 2, term: 4, index: 9, entryTerm: 1),
        ];
        foreach (var message in contradictions)
        {
            var node = new CoreNode(2, Make.State(Three, [1, 2, 2, 2], commit: 4));
            if (isCompacted)
                node.TakeSnapshot();

            Assert.That(() => node.Receive(message), Throws.TypeOf<LogDivergedException>(), $"{message}");
            Assert.That(node.Last, Is.EqualTo(4));
        }
    }

    [Test]
    public void Two_processes_of_one_node_that_lead_in_one_term_stop_a_follower()
    {
        var node = NodeAt(1, At(1));
        node.Receive(Say.Heartbeat(3, 1, term: 2) with { Origin = Original });

        Assert.That(
            () => node.Receive(Say.Heartbeat(3, 1, term: 2) with { Origin = Copy }),
            Throws.TypeOf<LogDivergedException>().With.Message.Contains("two leaders"));
    }

    private static Origin At(int id) => new(Three.Find(Make.Id(id))!.Address);

    private static CoreNode NodeAt(int id, Origin origin) =>
        new(id, Make.State(Three, [1]), new CoreOptions { Self = Make.Id(id), Origin = origin });

    private static void Campaign(CoreNode node, int supporter)
    {
        node.Wait(2 * node.Options.ElectionTimeoutMs);
        node.Receive(Say.Voted(supporter, node.Number, term: 2, preVote: true) with { Origin = At(supporter) });
    }

    private static CoreNode Lead()
    {
        var node = NodeAt(1, At(1));
        Campaign(node, 2);
        node.Receive(Say.Voted(2, 1, term: 2) with { Origin = At(2) });
        return node;
    }
}
