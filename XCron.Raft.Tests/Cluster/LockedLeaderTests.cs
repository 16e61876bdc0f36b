using Google.Protobuf;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using Change = XCron.Raft.Cluster.Wire.MemberRequest.Types.Action;

namespace XCron.Raft.Tests.Cluster;

/// <summary>The leader a:1 has the members b:1 and c:1. Its list of peers also names p:1.</summary>
[CancelAfter(10_000)]
internal sealed class LockedLeaderTests
{
    private const string NotProved = "has not proved that it belongs to this cluster";

    private static readonly Guid ClusterId = new("6a1f0b52-3c1e-4c52-9a57-555555555555");
    private static readonly MemberOptions Options = new() { Address = "a:1", Peers = ["a:1", "p:1"] };

    private InMemoryDialer _dialer = null!;
    private InMemoryMembers _raft = null!;
    private LockedRules _rules = null!;
    private MemberChanges _changes = null!;

    [SetUp]
    public void SetUp()
    {
        _dialer = new InMemoryDialer();
        Member[] members = [new(new NodeId(1), "a:1"), new(new NodeId(2), "b:1"), new(new NodeId(3), "c:1")];
        _raft = new InMemoryMembers(new NodeId(1), new Membership(ClusterId, members));
        _raft.Silent[new NodeId(3)] = TimeSpan.FromMinutes(1);
        _rules = new LockedRules();
        _changes = new MemberChanges(_raft, _dialer, Options, new ManualTime(), _rules, new(), Traces.None);
    }

    [TestCase(4)]
    [TestCase(3)]
    public async Task A_node_at_an_unknown_address_neither_joins_nor_moves(int id, CancellationToken cancellationToken)
    {
        Run(id, "x:1");

        await AssertRefusedAsync(TakeIn(id, "x:1"), cancellationToken);
    }

    [TestCase(4, "p:1", "4 at p:1, KnownAddress")]
    [TestCase(3, "p:1", "3 at p:1, KnownAddress, from c:1")]
    [TestCase(4, "c:1", "4 at c:1, KnownAddress, in place of 3")]
    public async Task A_node_that_answers_at_a_known_address_joins_moves_and_replaces(
        int id, string host, string arrival, CancellationToken cancellationToken)
    {
        Run(id, host);

        await _changes.AnswerAsync(TakeIn(id, host), cancellationToken);
        await _changes.AnswerAsync(TakeIn(id, host), cancellationToken);

        Assert.That(_rules.Arrivals, Is.EqualTo([arrival]));
    }

    [Test]
    public async Task To_state_a_known_address_is_not_enough(
        [Values("p:1", "c:1")] string host, [Values] bool answersAnother, CancellationToken cancellationToken)
    {
        if (answersAnother)
            Run(7, host);

        await AssertRefusedAsync(TakeIn(4, host), cancellationToken);
    }

    [Test]
    public async Task Nobody_else_can_move_the_leader(CancellationToken cancellationToken) =>
        await AssertRefusedAsync(TakeIn(1, "x:1"), cancellationToken);

    [Test]
    public async Task The_leader_moves_itself(CancellationToken cancellationToken)
    {
        _raft.Become(new Member(new NodeId(1), "old:1"), new Member(new NodeId(2), "b:1"));

        await _changes.AnswerAsync(TakeIn(1, "a:1"), cancellationToken);

        Assert.That(_rules.Arrivals, Is.EqualTo(["1 at a:1, OwnAddress, from old:1"]));
    }

    [Test]
    public async Task The_application_on_the_leader_adds_any_node(CancellationToken cancellationToken)
    {
        Run(4, "x:1");

        await _changes.ChangeAsync(Change.Add, "x:1", cancellationToken);

        Assert.That(_rules.Arrivals, Is.EqualTo(["4 at x:1, Invited"]));
    }

    /// <param name="invited">What the member b:1 says that it is adding. Null: it does not say.</param>
    /// <param name="cancellationToken">Ends the test.</param>
    [TestCase("x:1", ExpectedResult = 1)]
    [TestCase(null, ExpectedResult = 0)]
    [TestCase("y:1", ExpectedResult = 0)]
    public async Task<int> A_request_to_add_a_node_counts_only_if_a_member_confirms_it(
        string? invited, CancellationToken cancellationToken)
    {
        Run(4, "x:1");
        var invitations = invited is null ? null : new Invitations { Hosts = { invited } };
        _dialer.Identities["b:1"] = () => new IdentifyReply { NodeId = 2, Address = "b:1", Invitations = invitations };

        // Another node at the address of a member confirms nothing.
        _dialer.Identities["c:1"] = static () => new IdentifyReply { NodeId = 9, Address = "c:1" };

        await _changes.AnswerAsync(new() { Action = Change.Add, Host = "x:1", Forwarded = true }, cancellationToken);

        return _raft.Asked.Count;
    }

    [Test]
    public async Task A_change_that_the_log_refuses_is_no_arrival(CancellationToken cancellationToken)
    {
        _raft.Refuses = static () => new ChangeOutcome.Refused(ChangeRefusal.TooManyMembers, default);
        Run(4, "p:1");

        await _changes.AnswerAsync(TakeIn(4, "p:1"), cancellationToken);

        Assert.That((_raft.Asked.Count, _rules.Arrivals.Count), Is.EqualTo((1, 0)));
    }

    [Test]
    public async Task A_change_that_outlasts_the_wait_is_an_arrival(CancellationToken cancellationToken)
    {
        _raft.Refuses = () =>
        {
            _raft.Become([.. _raft.Membership.Members, new Member(new NodeId(4), "p:1", Suffrage.Learner)]);
            return new ChangeOutcome.Unknown();
        };
        Run(4, "p:1");

        await _changes.AnswerAsync(TakeIn(4, "p:1"), cancellationToken);

        Assert.That(_rules.Arrivals, Is.EqualTo(["4 at p:1, KnownAddress"]));
    }

    private static MemberRequest TakeIn(int id, string host) => new()
    {
        Action = Change.TakeIn,
        Host = host,
        NodeId = (ulong)id,
        ClusterId = ByteString.CopyFrom(ClusterId.ToByteArray()),
    };

    private void Run(int id, string host) =>
        _dialer.Identities[host] = new PeerIdentity(new NodeId((ulong)id), host, []).Reply;

    private async Task AssertRefusedAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        var reply = await _changes.AnswerAsync(request, cancellationToken);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(reply.Message, Does.Contain(NotProved));
        Assert.That(_raft.Asked, Is.Empty);
        Assert.That(_rules.Arrivals, Is.Empty);
    }

    private sealed class LockedRules : ClusterRules
    {
        public List<string> Arrivals { get; } = [];

        public override bool IsLocked => true;

        public override void Arrived(MemberArrival arrival) => Arrivals.Add(
            $"{arrival.Id.Value} at {arrival.Address}, {arrival.Reason}"
            + (arrival.FormerAddress is { } former ? $", from {former}" : "")
            + (arrival.Replaced == NodeId.None ? "" : $", in place of {arrival.Replaced.Value}"));
    }
}
