using XCron.Raft.Core;
using XCron.Raft.Runtime;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Runtime;

/// <summary>The rules by which a proposal is applied at most once, and its caller is told the truth.</summary>
internal sealed class ProposalRuleTests
{
    private const long Process = 77;

    [TestCase(2, 0, 1)]
    [TestCase(2, 1, 0)]
    [TestCase(9, 0, 0)]
    public void A_leader_takes_a_proposal_once_and_only_from_a_member_in_its_term(int from, int termsAgo, int taken)
    {
        var leader = new CoreCluster(3).Elect(1);
        var before = leader.Last;
        var request = new Message.ProposeRequest
        {
            From = Make.Id(from), To = leader.Id, Term = new Term(leader.Term - termsAgo), Process = Process, After = 0,
            Proposals = [new Proposed(1, default, new byte[8])],
        };

        leader.Receive(request, request);

        Assert.That(leader.Last - before, Is.EqualTo(taken));
    }

    [Test]
    public void A_removed_node_keeps_its_last_number_and_no_further_proposal_of_it_is_taken()
    {
        var cluster = MemberCluster.Of(3);
        var leader = cluster.Elect(1);
        cluster[3].Propose();
        cluster.Settle();
        leader.Change(new MemberEdit.Remove(Make.Id(3)));
        cluster.Settle();
        var (before, process) = (leader.Last, cluster[3].Core.Proposals.Process);

        leader.Receive(new Message.ProposeRequest
        {
            From = Make.Id(3), To = leader.Id, Term = new Term(leader.Term), Process = process, After = 1,
            Proposals = [new Proposed(2, default, new byte[8])],
        });

        Assert.That(leader.Last, Is.EqualTo(before));
        Assert.That(leader.Core.Log.CommittedNumberOf(Make.Id(3), process), Is.EqualTo(1));
    }

    [TestCase(2800, 1)]
    [TestCase(3000, 0)]
    public void A_proposal_that_the_network_holds_back_until_its_caller_gave_up_is_not_appended(int heldMs, int taken)
    {
        var cluster = new CoreCluster(3);
        var leader = cluster.Elect(1);
        cluster.Run(5000);
        var (before, held) = (leader.Last, default(Message));
        cluster.Loses = message => message is Message.ProposeRequest && (held ??= message) is not null;
        cluster[2].Core.Proposals.Add(new byte[8], default, out _, deadlineMs: cluster[2].NowMs + 3000);
        cluster[2].Pump();
        cluster.Run(heldMs);

        leader.Receive(held!);

        Assert.That(leader.Last - before, Is.EqualTo(taken));
    }

    [Test]
    public void A_refusal_is_not_final_at_once_if_an_earlier_leader_got_the_proposal()
    {
        var node = new CoreNode(3, Make.State(Make.Cluster(3), [1]));
        node.Receive(Say.Heartbeat(1, 3, term: 2));
        node.Propose();
        node.Receive(Say.Heartbeat(2, 3, term: 3));
        node.Propose();

        node.Receive(new Message.ProposeRefusal
        {
            From = Make.Id(2), To = node.Id, Term = new Term(3), Process = node.Core.Proposals.Process,
            Refused = [(1, RejectReason.Overloaded), (2, RejectReason.Overloaded)],
        });

        Assert.That(node.Refused.Keys, Is.EqualTo(new long[] { 2 }));
    }

    [TestCase(3, 1)]
    [TestCase(4, 0)]
    public void Such_a_refusal_is_final_when_an_entry_of_its_own_term_is_committed(int committedTerm, int rejected)
    {
        var node = new CoreNode(3, Make.State(Make.Cluster(3), [1]));
        node.Receive(Say.Heartbeat(1, 3, term: 2));
        node.Propose();
        node.Receive(Say.Heartbeat(2, 3, term: 3));
        node.Receive(new Message.ProposeRefusal
        {
            From = Make.Id(2), To = node.Id, Term = new Term(3), Process = node.Core.Proposals.Process,
            Refused = [(1, RejectReason.Overloaded)],
        });

        node.Receive(new Message.AppendRequest
        {
            From = Make.Id(2), To = node.Id, Term = new Term(committedTerm), PrevIndex = new LogIndex(1),
            PrevTerm = new Term(1), Commit = new LogIndex(2), Entries = [Make.Command(2, committedTerm)],
        });

        Assert.That(node.Refused, Has.Count.EqualTo(rejected));
    }

    [Test]
    public void A_refusal_that_is_lost_is_repeated()
    {
        var cluster = new CoreCluster(3);
        var leader = cluster.Elect(1);
        cluster[3].HearOfDisk(DiskHealth.Low);
        cluster[2].HearOfDisk(DiskHealth.Low);
        cluster.Run(300);
        var lost = 0;
        cluster.Loses = message => message is Message.ProposeRefusal && lost++ == 0;
        cluster[2].Propose();
        cluster.Settle();
        var atFirst = cluster[2].Refused.Count;

        cluster.Run(leader.Options.ElectionTimeoutMs);

        Assert.That((atFirst, cluster[2].Refused.Count), Is.EqualTo((0, 1)));
    }

    [Test]
    public void The_proposals_in_a_snapshot_are_not_taken_again(
        [Values(2, 3)] int number, [Values] bool isInstalled)
    {
        var mark = new SnapshotMark(new LogIndex(5), new Term(1), Make.Cluster(3), new LogIndex(1))
        {
            Proposals = [new ProposalId(Make.Id(2), Process, 2)],
        };
        var hardState = new HardState(new Term(1), NodeId.None);
        var log = new ReplicaLog(
            new CoreOptions { Self = Make.Id(1) },
            isInstalled
                ? Make.State(Make.Cluster(3), [1])
                : new RecoveredState(hardState, mark, [], mark.Index) { Proposals = mark.Proposals });
        if (isInstalled)
            log.InstallSnapshot(mark);

        Assert.That(log.AllProposals().Add(new ProposalId(Make.Id(2), Process, number)), Is.EqualTo(number == 3));
    }

    [Test]
    public void A_proposal_is_rejected_when_a_later_one_is_applied_without_it()
    {
        var (outcomes, proposals) = ThreeProposals();
        var taken = new List<Proposal?>();

        outcomes.Take([EntryOf(Process, 2)], taken);

        Assert.That(taken, Is.EqualTo(new[] { proposals[1] }));
        Assert.That(proposals.Select(OutcomeOf).ToArray(), Is.EqualTo(new[] { "Rejected", null, null }));
    }

    [Test]
    public void After_a_snapshot_the_proposals_in_it_are_unknown_and_later_ones_stay_open()
    {
        var (outcomes, proposals) = ThreeProposals();

        outcomes.Restored(Sample.Mark(10, 1) with { Proposals = [EntryOf(Process, 2).Proposal] });

        Assert.That(proposals.Select(OutcomeOf).ToArray(), Is.EqualTo(new[] { "Unknown", "Unknown", null }));
    }

    [Test]
    public void An_entry_from_a_copy_of_the_directory_completes_no_proposal()
    {
        var (outcomes, _) = ThreeProposals();
        var copies = Enumerable.Range(0, 3)
            .Select(static _ => ProposalId.NextProcess(Process, new RaftOptions().ProcessBits));

        outcomes.Take([EntryOf(Process + 1, 2)], []);

        Assert.That(outcomes.Count, Is.EqualTo(3));
        Assert.That(copies.Distinct().Count(), Is.GreaterThan(1), "copies start as different processes");
    }

    [Test]
    public void A_busy_leader_gathers_proposals_for_two_milliseconds_at_most_and_an_idle_one_not_at_all()
    {
        var cluster = new ExecutorCluster(3);
        var leader = cluster.Elect();
        var loop = leader.Process!.Loop;

        long[] appended = [Turn(proposals: 3, ms: 0), Turn(1, 0), Turn(2, 0), Turn(1, 0), Turn(0, ms: 2)];

        Assert.That(appended, Is.EqualTo(new long[] { 3, 0, 3, 0, 1 }));

        long Turn(int proposals, int ms)
        {
            var before = loop.Core.Log.LastIndex;
            for (var i = 0; i < proposals; i++)
                cluster.Propose(leader);
            cluster.Time.Advance(ms);
            loop.RunOnce();
            return loop.Core.Log.LastIndex - before;
        }
    }

    [Test]
    public void A_follower_hears_at_once_that_its_proposal_is_committed_although_it_has_not_flushed_and_more_follow()
    {
        var cluster = new CoreCluster(3);
        var leader = cluster.Elect(1);
        leader.HoldsDisk = cluster[2].HoldsDisk = true;
        cluster[2].Propose();
        cluster.Settle();
        leader.Propose();
        cluster.Settle();

        leader.Flush(1);
        cluster.Settle();

        Assert.That((cluster[2].Commit, cluster[3].Commit), Is.EqualTo((leader.Last - 1, leader.Last - 2)));
    }

    private static (AwaitedOutcomes, Proposal[]) ThreeProposals()
    {
        var outcomes = new AwaitedOutcomes(Make.Id(1)) { Process = Process };
        var proposals = Enumerable.Range(1, 3).Select(number => new Proposal(new()) { Number = number }).ToArray();
        Array.ForEach(proposals, outcomes.Add);
        return (outcomes, proposals);
    }

    private static LogEntry EntryOf(long process, long number) =>
        Make.Command(5, 1) with { Proposal = new ProposalId(Make.Id(1), process, number) };

    private static string? OutcomeOf(Proposal proposal) =>
        proposal.Outcome is { IsCompleted: true } outcome ? outcome.Result.GetType().Name : null;
}
