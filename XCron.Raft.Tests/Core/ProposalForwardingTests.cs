using XCron.Raft.Core;

namespace XCron.Raft.Tests.Core;

/// <summary>How a follower sends its proposals to the leader, and when it repeats them or gives them up.</summary>
internal sealed class ProposalForwardingTests
{
    [Test]
    public void Only_a_proposal_that_was_never_sent_is_certainly_in_no_log()
    {
        var node = Follower();
        node.Propose();
        node.Propose();
        var proposals = node.Core.Proposals;
        proposals.Add(new byte[8], default, out _);

        bool[] isInNoLog = [proposals.Withdraw(1), proposals.Withdraw(2), proposals.Withdraw(3)];

        Assert.That(isInNoLog, Is.EqualTo([false, false, true]));
    }

    [Test]
    public void A_withdrawn_proposal_is_not_sent()
    {
        var node = Follower();
        for (var i = 0; i < 3; i++)
            node.Core.Proposals.Add(new byte[8], default, out _);

        node.Core.Proposals.Withdraw(2);
        node.Pump();

        Assert.That(TakeRequests(node), Is.EqualTo("1+3"));
    }

    [Test]
    public void Requests_are_cut_by_bytes_and_a_large_proposal_goes_alone()
    {
        var node = Follower(new CoreOptions { Self = default, MaxAppendBytes = 100 });
        int[] sizes = [500, 40, 60, 10, 10, 90];
        foreach (var bytes in sizes)
            node.Core.Proposals.Add(new byte[bytes], default, out _);

        node.Pump();

        Assert.That(TakeRequests(node), Is.EqualTo("1 2+3 4+5 6"));
    }

    [TestCase(199, "")]
    [TestCase(200, "1")]
    public void A_proposal_is_sent_again_if_it_is_not_confirmed_within_two_heartbeats(long afterMs, string requests)
    {
        var node = Follower();
        node.NowMs += 500;
        node.Tick();
        node.Propose();
        node.Sent.Clear();

        node.NowMs += afterMs;
        node.Receive(Say.Heartbeat(1, 2, 2));

        Assert.That(TakeRequests(node), Is.EqualTo(requests));
    }

    [TestCase(0, "")]
    [TestCase(1, "1")]
    public void A_confirmation_counts_only_for_the_process_that_it_names(long processesAgo, string requests)
    {
        var node = Follower();
        node.Propose();
        node.Sent.Clear();
        var heartbeat = Say.Heartbeat(1, 2, 2) with
        {
            Proposal = new ProposalId(node.Id, node.Core.Proposals.Process - processesAgo, 1),
        };

        node.NowMs += 200;
        node.Receive(heartbeat);

        Assert.That(TakeRequests(node), Is.EqualTo(requests));
    }

    [Test]
    public void Proposals_that_an_installed_snapshot_contains_are_not_sent_to_the_next_leader()
    {
        var node = Follower();
        node.Propose();
        node.Propose();
        var mark = new SnapshotMark(Make.At(3), new Term(2), node.Core.Membership, Make.At(1))
        {
            Proposals = [new ProposalId(node.Id, node.Core.Proposals.Process, 1)],
        };
        node.Install(mark, Make.Log(mark.Membership, 1, 2, 2));
        node.Sent.Clear();

        node.Receive(Say.Offer(3, 2, 3, index: 9, entryTerm: 3));

        Assert.That(TakeRequests(node), Is.EqualTo("2"));
    }

    // Before its first heartbeat, a follower assumes that the leadership has just begun.
    [Test]
    public void A_proposal_that_is_sent_before_the_first_heartbeat_does_not_count_as_expired()
    {
        var leader = new CoreNode(1, Make.State(Make.Cluster(3), [1])).Lead();
        var node = new CoreNode(2, Make.State(Make.Cluster(3), [1]));
        node.Receive(Say.Append(1, 2, 2, 1, 1, commit: 1));
        node.Core.Proposals.Add(new byte[8], default, out _, deadlineMs: node.NowMs + 500);
        node.Pump();

        leader.Receive(node.Take<Message.ProposeRequest>());

        Assert.That(leader.Last, Is.EqualTo(3));
    }

    [Test]
    public void A_leader_repeats_a_refusal_ten_times_and_half_an_election_timeout_apart()
    {
        var node = Follower();
        node.Propose();
        var leader = new CoreNode(1, Make.State(Make.Cluster(3), [1])).Lead();
        leader.HearOfDisk(DiskHealth.Full);
        var (startMs, sentMs) = (leader.NowMs, new List<long>());
        leader.Leaving = message =>
        {
            if (message is Message.ProposeRefusal)
                sentMs.Add(leader.NowMs - startMs);
        };

        leader.Receive(node.Take<Message.ProposeRequest>());
        for (var i = 0; i < 70; i++)
        {
            leader.NowMs += 100;
            leader.Receive(Say.Alive(2, 1, 2));
        }

        Assert.That(sentMs, Is.EqualTo(Enumerable.Range(0, 11).Select(repeat => 500L * repeat)));
    }

    // The leader of this term may still append the proposal, so its caller must not hear that it is in no log.
    [TestCase(0, 0, ExpectedResult = true)]
    [TestCase(1, 0, ExpectedResult = false)]
    [TestCase(0, 1, ExpectedResult = false)]
    public bool A_refusal_counts_only_for_the_term_and_the_process_that_it_names(long termsAgo, long processesAgo)
    {
        var node = Follower();
        node.Propose();
        node.Receive(Say.Append(1, 2, 3, 1, 1, commit: 2, Make.Command(2, 3)));

        node.Receive(Refusal(term: 3 - termsAgo, node.Core.Proposals.Process - processesAgo));

        return node.Refused.ContainsKey(1);
    }

    /// <summary>Node 2 follows node 1 in term 2.</summary>
    private static CoreNode Follower(CoreOptions? options = null)
    {
        var node = new CoreNode(2, Make.State(Make.Cluster(3), [1]), options);
        node.Receive(Say.Heartbeat(1, 2, 2));
        return node;
    }

    /// <summary>The numbers of the proposals in each request, such as "1+2 3".</summary>
    private static string TakeRequests(CoreNode node) => string.Join(' ', node.Take<Message.ProposeRequest>()
        .Select(request => string.Join('+', request.Proposals.Select(proposed => proposed.Number))));

    /// <summary>Node 1 refuses the first proposal of node 2.</summary>
    private static Message.ProposeRefusal Refusal(long term, long process) => new()
    {
        From = Make.Id(1),
        To = Make.Id(2),
        Term = new Term(term),
        Process = process,
        Refused = [(1, RejectReason.Overloaded)],
    };
}
