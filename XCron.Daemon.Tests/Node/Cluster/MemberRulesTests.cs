using XCron.Daemon.Node.Cluster;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Tests.State;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Cluster;

internal sealed class MemberRulesTests
{
    [TestCase(ClusterVersion.V02, true, typeof(MemberOutcome.Done))]
    [TestCase(ClusterVersion.V03, true, typeof(MemberOutcome.Refused))]
    [TestCase(ClusterVersion.V02, false, typeof(MemberOutcome.NoLeader))]
    public async Task A_node_of_0_2_joins_only_until_the_version_is_raised(
        ClusterVersion version, bool isUpToDate, Type expected)
    {
        var raft = new InMemoryRaft(1, 2, 3) { ReadBarrier = _ => new(isUpToDate) };
        var rules = NewRules(raft, new SchedulerState(version: version), new KnownPeers());

        var outcome = await rules.AdmitAsync(new(new NodeId(5), "e:1", 0, default), CancellationToken.None);

        Assert.That(outcome, Is.TypeOf(expected));
    }

    /// <summary>"k" stands for keys, "s" for secrets, and null for version 0.4. The third member is down.</summary>
    [TestCase("d:1", "", "ks", "no [auth] api_keys or [auth.oidc] and no [callback] signing_secrets,")]
    [TestCase("d:1", "k", null, "has no [callback] signing_secrets,")]
    [TestCase("d:1", "", "k", "has no [auth] api_keys or [auth.oidc],")]
    [TestCase("node3:8899", "s", "ks", "has no [auth] api_keys or [auth.oidc],")]
    [TestCase("d:1", "ks", "ks", null)]
    [TestCase("d:1", "", "", null)]
    [TestCase("d:1", null, "ks", null)]
    public async Task A_new_node_needs_the_keys_and_secrets_that_the_members_have(
        string host, string? joining, string? second, string? refusal)
    {
        var peers = new KnownPeers();
        var node = Node(4, host, joining);
        (peers.Identities[host], peers.Identities["node2:8899"]) = (() => node, () => Node(2, "node2:8899", second));

        var outcome = await RulesOf("ks").AdmitAsync(node, CancellationToken.None);

        Assert.That($"{outcome}", Does.Contain(refusal ?? nameof(MemberOutcome.Done)));

        NodeDescription Node(ulong id, string address, string? has) =>
            new(new NodeId(id), address, RulesOf("").Version, has is null ? default : RulesOf(has).Details);

        MemberRules RulesOf(string has)
        {
            var rules = NewRules(new InMemoryRaft(1, 2, 3), new SchedulerState(), peers);
            rules.Protection = (has.StartsWith('k') ? Protection.ApiKeys : 0)
                | (has.EndsWith('s') ? Protection.SigningSecrets : 0);
            return rules;
        }
    }

    [Test]
    public void A_learner_may_vote_when_its_session_asks_for_that()
    {
        var log = new MemoryLog();
        var rules = NewRules(new InMemoryRaft(1), log.Tasks, new KnownPeers());
        var before = rules.MayVote(new NodeId(4));

        log.Apply(Sessions.Renew(new OwnerSession(new NodeId(4), 1)));

        Assert.That((before, rules.MayVote(new NodeId(4))), Is.EqualTo((false, true)));
    }

    private static MemberRules NewRules(InMemoryRaft raft, ITaskReader tasks, KnownPeers peers) =>
        new(raft, tasks, peers, new AddressTrust([], TimeProvider.System),
            new ArrivalJournal(raft, tasks, TimeProvider.System, audit: null));
}
