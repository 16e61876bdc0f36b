using XCron.Raft.Core;

namespace XCron.Raft.Tests.Core;

/// <summary>What a leader does when voters report that they cannot connect to each other or to it.</summary>
internal sealed class VoterLinksTests
{
    private static readonly Message.HeartbeatResponse[] NobodyReachesTheLeader = [Unreached(2, 1), Unreached(3, 1)];

    // No proposals are taken during a handover.
    [Test]
    public void After_a_failed_handover_the_leader_leads_on_and_does_not_try_again_at_once()
    {
        var leader = Leader(3);
        Run(leader, 1500, NobodyReachesTheLeader);
        Assert.That(leader.Core.TransferTarget, Is.EqualTo(Make.Id(2)));

        Run(leader, 1000, NobodyReachesTheLeader);

        Assert.That((leader.Kind, leader.Core.TransferTarget), Is.EqualTo((RaftRole.Leader, NodeId.None)));
    }

    [Test]
    public void A_broken_link_does_not_change_the_target_of_a_requested_transfer()
    {
        var leader = Leader(3);
        Run(leader, 700, NobodyReachesTheLeader);
        leader.Transfer(3);

        Run(leader, 800, NobodyReachesTheLeader);

        Assert.That(leader.Core.TransferTarget, Is.EqualTo(Make.Id(3)));
    }

    [Test]
    public void A_broken_link_is_no_reason_to_hand_over_to_a_voter_with_a_full_disk()
    {
        var leader = Leader(3);

        Run(leader, 1500, [.. NobodyReachesTheLeader.Select(answer => answer with { Disk = DiskHealth.Full })]);

        Assert.That(leader.Core.TransferTarget, Is.EqualTo(NodeId.None));
    }

    [Test]
    public void A_named_target_that_would_cut_off_a_voter_is_refused_although_it_has_a_majority()
    {
        var leader = Leader(5);

        Run(leader, 1500, Unreached(2, 3), Unreached(3), Unreached(4), Unreached(5));

        Assert.That(leader.Transfer(2), Is.EqualTo(TransferRefusal.BrokenLink));
    }

    [Test]
    public void The_members_can_be_changed_as_long_as_one_voter_reaches_a_majority()
    {
        var leader = Leader(5);

        Run(leader, 1500, Unreached(2, 3, 4, 5), Unreached(3), Unreached(4), Unreached(5));

        Assert.That(leader.Change(new MemberEdit.Remove(Make.Id(5))).Accepted);
    }

    private static CoreNode Leader(int voters)
    {
        var node = new CoreNode(1, Make.State(Make.Cluster(voters), [1])).Lead();
        for (var voter = 2; voter <= voters; voter++)
            node.Receive(Say.Accepted(voter, 1, 2, match: 2));
        return node;
    }

    private static Message.HeartbeatResponse Unreached(int from, params int[] voters) =>
        Say.Alive(from, 1, 2) with { Unreached = [.. voters.Select(Make.Id)] };

    /// <summary>Each heartbeat gets these answers. Nothing else is answered.</summary>
    private static void Run(CoreNode leader, long ms, params Message[] answers)
    {
        for (var endMs = leader.NowMs + ms; leader.NowMs < endMs;)
        {
            leader.Receive(answers);
            leader.Wait(leader.Options.HeartbeatIntervalMs);
        }
    }
}
