using Google.Protobuf;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Tests.Cluster;

/// <summary>Node 1 has moved from a:1 to x:1, and node 2 at b:1 must learn of it.</summary>
internal sealed class ReportedMovesTests
{
    private static readonly Guid Cluster = new("6a1f0b52-3c1e-4c52-9a57-666666666666");

    [TestCase(0ul, 1ul, 0, ExpectedResult = "x:1")]
    [TestCase(2ul, 1ul, 0, ExpectedResult = null)]
    [TestCase(0ul, 9ul, 0, ExpectedResult = null)]
    [TestCase(0ul, 1ul, 1, ExpectedResult = null)]
    public string? A_report_counts_without_a_leader_and_from_a_member_of_this_epoch(ulong leader, ulong id, int epoch)
    {
        var moves = new ReportedMoves(
            new InMemoryMembers(new NodeId(2), Members(1, "a:1")) { Leader = new NodeId(leader), Epoch = epoch },
            new());

        moves.Heard(Report(id, 5));

        return moves.Take().Concat(moves.Take()).SingleOrDefault();
    }

    [TestCase(4, 1, ExpectedResult = null)]
    [TestCase(5, 1, ExpectedResult = "x:1")]
    [TestCase(0, 1, ExpectedResult = "x:1")]
    [TestCase(4, 2, ExpectedResult = "x:1")]
    public string? A_leader_that_has_lost_its_majority_still_refuses_an_old_copy(int lastIndex, int term)
    {
        var raft = new InMemoryMembers(new NodeId(2), Members(1, "a:1")) { LastIndex = new LogIndex(5) };
        var moves = new ReportedMoves(raft, new());
        moves.NoteProgress();
        (raft.Leader, raft.LastIndex, raft.Term) = (NodeId.None, default, new Term(term));
        moves.NoteProgress();

        var refusal = moves.Heard(Report(1, lastIndex));

        var host = moves.Take().SingleOrDefault();
        Assert.That(refusal?.Message ?? "", host is null ? Does.EndWith("old copy") : Is.Empty);
        return host;
    }

    [TestCase(1ul, "a:1", ExpectedResult = "a:1")]
    [TestCase(1ul, "x:1", ExpectedResult = null)]
    [TestCase(3ul, "a:1", ExpectedResult = null)]
    public async Task<string?> A_node_with_uncommitted_members_asks_where_the_others_know_it(ulong id, string address)
    {
        var raft = new InMemoryMembers(new NodeId(1), Members(1, "x:1")) { Leader = NodeId.None, IsCommitted = false };
        var dialer = new InMemoryDialer();
        dialer.Identities["b:1"] = new PeerIdentity(new NodeId(2), "b:1", []) { Told = Members(id, address) }.Reply;
        var admission = new Admission(
            raft, dialer, new MemberOptions { Address = "x:1" }, [], new ManualTime(), new Random(1), Traces.None,
            new());

        return await admission.FormerAddressAsync(CancellationToken.None);
    }

    private static Membership Members(ulong id, string address) =>
        new(Cluster, [new Member(new NodeId(id), address), new Member(new NodeId(2), "b:1")]);

    private static MemberRequest Report(ulong id, long lastIndex) => new()
    {
        Action = MemberRequest.Types.Action.TakeIn,
        Host = "x:1",
        NodeId = id,
        LastIndex = lastIndex,
        ClusterId = ByteString.CopyFrom(Cluster.ToByteArray()),
    };
}
