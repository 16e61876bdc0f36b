using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Cluster;

[CancelAfter(10_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class MembershipHostTests
{
    private static readonly MemberOptions Options = new() { Address = "node1:1" };
    private static readonly Membership Three = Make.Cluster(3);

    private readonly SimulatedDisk _disk = new();
    private readonly InMemoryDialer _dialer = new();
    private readonly ManualTime _time = new();

    [TestCase(false, Exclusion.None)]
    [TestCase(true, Exclusion.Removed)]
    public async Task After_a_restart_a_node_that_was_a_member_knows_that_it_was_removed_and_is_not_new(
        bool wasMember, Exclusion expected)
    {
        var others = new Membership(Three.ClusterId, Three.Members[1..]);
        if (wasMember)
            new AdmissionMarker(_disk, Traces.None).TrySet();
        var host = NewHost(new(Make.Id(1), Options.Address, []) { Told = others });

        await LookOnceAsync(host, new(Make.Id(1), others));

        Assert.That(host.Exclusion, Is.EqualTo(expected));
    }

    [TestCase(true, 0, ExpectedResult = "new:1")]
    [TestCase(true, 1, ExpectedResult = "node2:1")]
    [TestCase(false, 0, ExpectedResult = "node2:1")]
    public async Task<string> The_search_for_members_believes_only_nodes_of_its_cluster_and_epoch(
        bool isSameCluster, long epoch)
    {
        var theirs = new Membership(isSameCluster ? Three.ClusterId : Guid.NewGuid(), Three.Members) { Epoch = epoch };
        _dialer.Identities["new:1"] = new PeerIdentity(Make.Id(2), "new:1", []) { InitialMembership = theirs }.Reply;
        var (raft, book) = (new InMemoryMembers(Make.Id(1), Three) { Leader = NodeId.None }, new AddressBook());
        var watch = new SeatMonitor(raft, NewSeat(), new(raft.Self, Options.Address, []), Options.Terms, _time);

        await new MemberSearch(raft, _dialer, book, watch, ["new:1"], Options, _time, new Random(1), Traces.None)
            .LookAsync(CancellationToken.None);

        return book.Of("node2:1");
    }

    [Test]
    public void A_node_that_has_retired_does_not_start_again()
    {
        NewSeat().Retire("It has moved.");

        Assert.That(NewSeat().ThrowIfLost, Throws.TypeOf<FormationException>());
    }

    // Without the note, the next process would take its own request for that of a copy, and retire.
    [Test]
    public void A_node_may_not_ask_for_an_address_that_it_could_not_note()
    {
        var seat = NewSeat();
        _disk.BytesUntilFull = 0;
        var whileFull = seat.TryNoteAsking();

        _disk.BytesUntilFull = null;

        Assert.That((whileFull, seat.TryNoteAsking()), Is.EqualTo((false, true)));
        Assert.That(NewSeat().Notes.Asked, Is.EqualTo([Options.Address]));
    }

    // Its log may still have a later move. Without the note, the node would take that for the move of a copy.
    [Test]
    public async Task A_node_that_has_gone_back_forgets_its_move_only_when_its_log_is_current([Values] bool isCurrent)
    {
        new Seat(_disk, Options with { Address = "away:1" }, Traces.None).TryNoteAsking();
        var (seat, raft) = (NewSeat(), new InMemoryMembers(Make.Id(1), Three) { HasMajority = isCurrent });

        await new SeatMonitor(raft, seat, new(raft.Self, Options.Address, []), Options.Terms, _time).LookAsync(default);

        Assert.That(seat.Notes.Asked.IsEmpty, Is.EqualTo(isCurrent));
    }

    [Test]
    public async Task A_new_node_does_not_join_a_cluster_that_may_still_be_given_up(CancellationToken cancellation)
    {
        var undecided = new PeerIdentity(Make.Id(7), "lone:1", [])
        {
            InitialMembership = new(Guid.NewGuid(), [new(Make.Id(7), "lone:1")]),
        }.Reply();
        undecided.IsUndecided = true;
        _dialer.Identities["lone:1"] = () => undecided;
        _dialer.Identities["node2:1"] = new PeerIdentity(Make.Id(2), "node2:1", []) { InitialMembership = Three }.Reply;
        var search = new ClusterSearch(
            new(Make.Id(9), "node9:1", []), ["lone:1", "node2:1"], _dialer, Options, _time, new Random(1), Traces.None);

        Assert.That((await search.RunAsync(cancellation)).ClusterId, Is.EqualTo(Three.ClusterId));
    }

    // Before its log is applied, every state looks empty, and an empty node may give up its cluster.
    [Test]
    public async Task A_lone_node_says_whether_it_has_data_only_when_its_log_is_applied([Values] bool isApplied)
    {
        var host = NewHost(new(Make.Id(1), Options.Address, []) { InitialMembership = Make.Cluster(1) });

        await LookOnceAsync(host, new(Make.Id(1), Make.Cluster(1)) { HasMajority = isApplied });

        Assert.That(host.Lone.Standing == Standing.Starting, Is.EqualTo(!isApplied));
    }

    [Test]
    public async Task A_lone_node_that_has_had_another_member_is_not_alone_after_a_restart()
    {
        var identity = new PeerIdentity(Make.Id(1), Options.Address, []) { InitialMembership = Make.Cluster(1) };

        await LookOnceAsync(NewHost(identity), new(Make.Id(1), Three));

        Assert.That(NewHost(identity).Lone.Standing, Is.EqualTo(Standing.NotAlone));
    }

    // If the addition is undone, a node with the mark takes itself for removed, and never asks again.
    [Test]
    public async Task A_new_node_notes_that_it_is_a_member_only_when_that_is_committed([Values] bool isCommitted)
    {
        var host = NewHost(new(Make.Id(1), Options.Address, []) { Told = Three });

        await LookOnceAsync(host, new(Make.Id(1), Three) { IsCommitted = isCommitted });

        Assert.That(_disk.Exists(AdmissionMarker.Name), Is.EqualTo(isCommitted));
    }

    [Test]
    public async Task A_new_node_asks_to_be_added_only_when_it_has_noted_that([Values] bool hasSpace)
    {
        var (others, hasAsked) = (new Membership(Three.ClusterId, Three.Members[1..]), false);
        var host = NewHost(new(Make.Id(1), Options.Address, []) { Told = others });
        _dialer.ChangeMembers = (_, _) =>
        {
            hasAsked = true;
            return Task.FromResult(MemberReplies.Done);
        };
        _disk.BytesUntilFull = hasSpace ? null : 0;

        await LookOnceAsync(host, new(Make.Id(1), others));

        Assert.That(hasAsked, Is.EqualTo(hasSpace));
    }

    /// <summary>Each loop takes its first look before it waits.</summary>
    private static async Task LookOnceAsync(MembershipHost host, InMemoryMembers raft)
    {
        using var stopping = new CancellationTokenSource();
        var loops = Task.WhenAll(host.Start(raft, stopping.Token));
        await stopping.CancelAsync();
        await loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private MembershipHost NewHost(PeerIdentity identity) => new(
        identity, Options, _dialer, NewSeat(), new AdmissionMarker(_disk, Traces.None), _time, new Random(1),
        Traces.None);

    private Seat NewSeat() => new(_disk, Options, Traces.None);
}
