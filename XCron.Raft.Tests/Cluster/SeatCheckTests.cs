using XCron.Raft.Cluster;

namespace XCron.Raft.Tests.Cluster;

/// <summary>The directory of node 1, which the log knows at a:1, is started at x:1.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SeatCheckTests
{
    private const ulong ThisProcess = 7;

    private static readonly Membership Stored = MembersAt("a:1", "b:1", "c:1");

    private readonly InMemoryDialer _dialer = new();
    private readonly AddressBook _book = new();

    [Test]
    public async Task A_copy_waits_while_its_original_is_down_and_stops_when_it_is_back()
    {
        Run(2, "b:1");
        Run(2, "y:1");
        Assert.That(await LookAsync("x:1", "y:1"), Does.Contain("still runs at b:1"));

        Run(1, "a:1");

        await AssertStopsAsync(LookAsync("x:1", "y:1"), "a:1");
    }

    // A copy of a single node, and copies of all nodes, would otherwise send everything a second time.
    [TestCase(Distrust.ByOwnCluster, ExpectedResult = true)]
    [TestCase(Distrust.ByAnyCluster, ExpectedResult = false)]
    public async Task<bool> A_copy_waits_while_its_cluster_refuses_it_at_an_old_address(Distrust distrust)
    {
        _dialer.Identities["a:1"] = () => throw new PeerCallException("no", refused: false) { Distrust = distrust };
        Run(2, "y:1");

        var whyWait = await LookAsync();

        Assert.That(await LookAsync("x:1", "y:1", "z:1"), Is.EqualTo(whyWait));
        return whyWait?.Contains("still runs at a:1", StringComparison.Ordinal) == true;
    }

    [Test]
    public async Task A_copy_finds_an_original_that_has_moved_since()
    {
        Run(2, "b:1", MembersAt("d:1", "b:1", "c:1"));
        Run(1, "d:1");

        await AssertStopsAsync(LookAsync(), "d:1");
    }

    [Test]
    public async Task A_clone_with_the_address_of_its_original_stops()
    {
        Run(1, "x:1");

        await AssertStopsAsync(Check("x:1", "b:1").WaitAsync(null, Assert.Fail, CancellationToken.None), "x:1");
    }

    [TestCase("z:1", AddressBook.Nowhere)]
    [TestCase("c:1", "c:1")]
    public async Task Old_addresses_are_not_dialed_if_all_members_have_new_ones(string third, string dialed)
    {
        Run(2, "y:1");

        Assert.That(await LookAsync("x:1", "y:1", third), Is.Null);
        Assert.That(_book.Of("c:1"), Is.EqualTo(dialed));
    }

    [TestCase("b:1")]
    [TestCase("y:1")]
    public async Task A_moved_node_starts_when_a_member_answers_at_peer_hosts(string other)
    {
        Assert.That(await LookAsync("x:1", other), Does.StartWith("no other node"));

        Run(2, other);

        Assert.That(await LookAsync("x:1", other), Is.Null);
    }

    [Test]
    public async Task A_node_whose_old_address_leads_to_itself_starts()
    {
        Run(2, "b:1");
        _dialer.Identities["a:1"] = Own([]).Reply;

        Assert.That(await LookAsync("x:1", "y:1"), Is.Null);
    }

    [Test]
    public async Task A_node_of_another_cluster_at_peer_hosts_does_not_let_a_moved_node_start()
    {
        Run(2, "y:1", new Membership(Guid.NewGuid(), Stored.Members));

        Assert.That(await LookAsync("x:1", "y:1"), Does.StartWith("no other node"));
    }

    private static Task AssertStopsAsync(Task checking, string original) => Assert.ThatAsync(
        () => checking, Throws.TypeOf<FormationException>().With.Message.Contain($"still answers at {original}"));

    private static Membership MembersAt(params string[] addresses) => new(
        new Guid("6a1f0b52-3c1e-4c52-9a57-555555555555"),
        addresses.Select(static (address, at) => new Member(new NodeId((ulong)at + 1), address)));

    private static PeerIdentity Own(string[] peerHosts) =>
        new(new NodeId(1), "x:1", peerHosts) { InitialMembership = Stored, Incarnation = ThisProcess };

    private void Run(ulong id, string address, Membership? members = null) => _dialer.Identities[address] =
        new PeerIdentity(new NodeId(id), address, []) { InitialMembership = members ?? Stored }.Reply;

    private SeatCheck Check(params string[] peerHosts) =>
        new(Own(peerHosts), _dialer, _book, new MemberOptions { Address = "x:1" }, new ManualTime(), Traces.None);

    private Task<string?> LookAsync(params string[] peerHosts) =>
        Check(peerHosts).WhyWaitAsync(Stored, CancellationToken.None);
}
