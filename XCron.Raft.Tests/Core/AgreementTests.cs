using XCron.Raft.Core;

namespace XCron.Raft.Tests.Core;

/// <summary>A follower whose log has the leadership 7 of term 2, from entry 2 to entry 4.</summary>
internal sealed class AgreementTests
{
    private const ulong Own = 7;
    private const ulong Other = 8;

    [TestCase(Own, false)]
    [TestCase(0UL, false)]
    [TestCase(Other, true)]
    public void Each_message_of_a_leader_is_compared_by_its_leadership(ulong id, bool diverges)
    {
        Message[] messages =
        [
            Say.Append(1, 2, 3, prevIndex: 4, prevTerm: 2, commit: 1) with { PrevLeadership = id },
            Say.Append(1, 2, 3, prevIndex: 1, prevTerm: 1, commit: 1, First(2, 2, id)),
            Say.Heartbeat(1, 2, 3, commit: 4) with { MatchTerm = new(2), MatchLeadership = id },
            Say.Offer(1, 2, 3, index: 9, entryTerm: 3) with { Lineage = LineageOf((2, 2, id), (5, 3, 9)) },
        ];

        foreach (var message in messages)
        {
            var node = Follower(commit: 1);
            Assert.That(() => node.Receive(message), diverges ? Throws.TypeOf<LogDivergedException>() : Throws.Nothing);
        }
    }

    /// <summary>The leader's next leadership begins at entry 4, so it lacks entry 4 of term 2.</summary>
    [TestCase(3, false)]
    [TestCase(4, true)]
    public void A_snapshot_replaces_only_entries_that_are_not_committed(int commit, bool diverges)
    {
        var node = Follower(commit);
        var offer = Say.Offer(1, 2, 3, index: 9, entryTerm: 3) with { Lineage = LineageOf((2, 2, Own), (4, 3, 9)) };

        Assert.That(() => node.Receive(offer), diverges ? Throws.TypeOf<LogDivergedException>() : Throws.Nothing);
        Assert.That(node.Installs, Has.Count.EqualTo(diverges ? 0 : 1));
    }

    [TestCase(Own, true)]
    [TestCase(0UL, true)]
    [TestCase(Other, false)]
    public void A_candidate_with_another_history_gets_no_vote(ulong id, bool isGranted)
    {
        var node = Follower(commit: 4);

        node.Receive(Say.Vote(1, 2, 3, lastIndex: 9, lastTerm: 2) with { Lineage = LineageOf((2, 2, id)) });

        Assert.That(node.Take<Message.VoteResponse>().Single().Granted, Is.EqualTo(isGranted));
    }

    [Test]
    public void A_leader_that_went_back_with_its_memory_stops_the_follower_that_has_its_later_entries()
    {
        var leader = new CoreNode(1, Make.State(Make.Cluster(3), [1]), OptionsWith(Own)).Lead();
        var follower = Follower(commit: 4);

        Assert.That(
            () =>
            {
                for (var round = 0; round < 2; round++)
                {
                    leader.Wait(leader.Options.HeartbeatIntervalMs);
                    follower.Receive([.. leader.Take<Message.Heartbeat>().Where(one => one.To == follower.Id)]);
                    leader.Receive(follower.Take<Message.HeartbeatResponse>());
                }
            },
            Throws.TypeOf<LogDivergedException>());
    }

    [Test]
    public void A_log_remembers_its_last_thousand_leaderships()
    {
        var lineage = Lineage.Empty;

        for (var term = 1; term <= 1500; term++)
            lineage = lineage.Append(First(2 * term, term, (ulong)term)).Append(Make.Command((2 * term) + 1, term));

        Assert.That((lineage.IdOf(new(500)), lineage.IdOf(new(501))), Is.EqualTo((0UL, 501UL)));
        Assert.That(lineage.TermAt(Make.At(1001)), Is.Null);
        Assert.That(lineage.TermAt(Make.At(1003)), Is.EqualTo(new Term(501)));
        Assert.That(lineage.EndingAt(Make.At(2999)).IdOf(new(1500)), Is.Zero);
    }

    private static CoreOptions OptionsWith(ulong id) => new() { Self = Make.Id(1), NewLeadershipId = () => id };

    private static LogEntry First(long index, long term, ulong id) =>
        new(Make.At(index), new Term(term), EntryKind.NoOp, NoOps.OfLeadership(id));

    private static Lineage LineageOf(params (long Index, long Term, ulong Id)[] starts) =>
        new([.. starts.Select(static one => new LeadershipStart(Make.At(one.Index), new(one.Term), one.Id))]);

    private static CoreNode Follower(long commit)
    {
        LogEntry[] log = [.. Make.Log(Make.Cluster(3), 1), First(2, 2, Own), .. Make.Commands(3, 2, 2)];
        return new CoreNode(2, new RecoveredState(new HardState(new(2), NodeId.None), null, log, Make.At(commit)));
    }
}
