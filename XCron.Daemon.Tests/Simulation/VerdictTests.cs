using System.Net;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Contract;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Problems;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>What the nodes say about a cluster whose members are all alive.</summary>
internal sealed class VerdictTests
{
    [Test]
    public void All_nodes_name_a_broken_link_between_followers_until_it_works_again()
    {
        var cluster = SimulatedCluster.Form(1);
        var (one, other) = (cluster.Followers[0], cluster.Followers[1]);

        cluster.World.Network.Cut(one.Id, other.Id);
        cluster.GoOn(5000);
        Assert.That(VerdictOf(cluster.Leader), Is.EqualTo((1, 0)), "both directions are one problem");
        Assert.That(cluster.Followers.Select(VerdictOf), Is.All.EqualTo((1, 0)), "each knows its own direction");
        Assert.That(
            ViewOf(cluster.Leader).BrokenLinks!.Select(static link => (link.From, link.To)),
            Does.Contain((one.Address, other.Address)));

        cluster.World.Network.MendAll();
        cluster.GoOn(3000);
        Assert.That(cluster.World.Machines.Select(VerdictOf), Is.All.EqualTo((0, 1)));

        cluster.Kill(one);
        cluster.GoOn(5000);
        Assert.That(VerdictOf(other), Is.EqualTo((1, 0)), "a node that is down has no broken links");
    }

    [TestCase(true, "the disk hangs")]
    [TestCase(false, "the log reaches this node late")]
    public void A_stale_node_that_had_the_turn_is_named_and_reports_on_nobody_else(bool hangs, string cause)
    {
        var cluster = SimulatedCluster.Form(2);
        var watcher = cluster.Leader.Process!.State.Ownership.Of(Notifier.Shard).Node;
        var sick = cluster.World.Machines.Single(machine => machine.Id == watcher);
        if (sick == cluster.Leader)
            cluster.Ask("transferLeader", 0, $$"""{"host":"{{cluster.Followers[0].Address}}"}""");
        cluster.GoOn(3000);

        if (hangs)
            sick.FlushMs = 1_000_000;
        else
            cluster.World.Network.CutLog(sick.Id);
        cluster.GoOn(100_000);

        var (view, alerts) = (ViewOf(cluster.Leader), cluster.Leader.Process!.State.Alerts);
        using var _ = Assert.EnterMultipleScope();
        Assert.That(view.Members.Single(member => member.Host == sick.Address).NotReady, Does.StartWith(cause));
        Assert.That(view.CanLose, Is.Zero);
        Assert.That(alerts.News, Is.EqualTo(1), "only the sick node is gone, and only once");
        Assert.That(VerdictOf(sick).Problems, Is.EqualTo(1));
    }

    [Test]
    public void A_setting_that_differs_is_named_at_once_and_is_an_incident_after_five_minutes()
    {
        var cluster = SimulatedCluster.Form(3, stretch: 10);
        var (odd, leader) = (cluster.Followers[0], cluster.Leader);
        Assert.That(SigningSecret.TryParse($"whsec_{new string('A', 32)}", out var secret));
        var signed = new XCronOptions(new ConfigurationValues().With(Settings.SigningSecrets, [secret!]));

        odd.Process!.Scheduler.Reload(signed);
        cluster.GoOn(25_000);
        var named = ViewOf(leader).Members.Single(static member => member.SettingsDiffer is not null);
        Assert.That(named.Host, Is.EqualTo(odd.Address));
        cluster.GoOn(270_000);
        Assert.That(VerdictOf(leader).Problems, Is.Zero);

        cluster.GoOn(40_000);
        Assert.That(VerdictOf(leader).Problems, Is.EqualTo(1));
        Assert.That(
            AlertMessage.Compose(leader.Process!.State.Alerts, 0, new())!.Lines.Single().Text,
            Does.StartWith("They are [callback] signing_secrets."));

        foreach (var machine in cluster.World.Machines)
            machine.Process!.Scheduler.Reload(signed);
        cluster.GoOn(40_000);
        Assert.That(VerdictOf(leader).Problems, Is.Zero);
    }

    [Test]
    public void A_member_without_keys_is_a_problem_at_once_and_an_incident_after_five_minutes()
    {
        var cluster = SimulatedCluster.Form(3, stretch: 10);
        var keyless = cluster.Followers[0];
        Assert.That(ApiKeyHash.TryParse($"admin:sha256:{new string('0', 64)}", out var key));
        var keyed = new XCronOptions(new ConfigurationValues().With(Settings.ApiKeys, [key!]));

        cluster.Leader.Process!.Scheduler.Reload(keyed);
        cluster.Followers[1].Process!.Scheduler.Reload(keyed);
        cluster.GoOn(25_000);
        foreach (var machine in cluster.World.Machines)
            Assert.That(ProblemsOf(machine), Is.EqualTo([$"keys_missing {keyless.Address}"]));
        cluster.GoOn(260_000);
        Assert.That(keyless.Process!.Scheduler.ApiParts.Keyless.IsShut, Is.False);
        cluster.GoOn(10_000);
        Assert.That(cluster.Leader.Process.State.Alerts.News, Is.Zero);

        cluster.GoOn(40_000);
        Assert.That(keyless.Process.Scheduler.ApiParts.Keyless.IsShut);
        Assert.That(VerdictOf(cluster.Leader).Problems, Is.EqualTo(1));
        Assert.That(
            AlertMessage.Compose(cluster.Leader.Process.State.Alerts, 0, new())!.Lines.Single().Text,
            Does.Contain("stops accepting calls from other machines"));

        keyless.Process.Scheduler.Reload(keyed);
        cluster.GoOn(40_000);
        Assert.That(ProblemsOf(cluster.Leader), Is.Empty);
    }

    [Test]
    public void Other_keys_are_not_missing_keys()
    {
        var cluster = SimulatedCluster.Form(3, stretch: 10);

        foreach (var (digit, machine) in cluster.World.Machines.Index())
        {
            Assert.That(ApiKeyHash.TryParse($"admin:sha256:{digit:D64}", out var key));
            machine.Process!.Scheduler.Reload(new(new ConfigurationValues().With(Settings.ApiKeys, [key!])));
        }

        cluster.GoOn(25_000);
        Assert.That(ProblemsOf(cluster.Leader), Is.Empty);
    }

    [TestCase(3, true, true, "", ExpectedResult = 1)]
    [TestCase(3, true, false, "", ExpectedResult = 0)]
    [TestCase(3, true, true, "a secret", ExpectedResult = 0)]
    [TestCase(3, false, true, "", ExpectedResult = 0)]
    [TestCase(1, true, true, "", ExpectedResult = 0)]
    public int Several_members_with_keys_and_trusted_networks_but_no_secret_get_one_notice(
        int nodes, bool hasKeys, bool trustsNetwork, string secret)
    {
        var cluster = SimulatedCluster.Form(seed: 3, nodes, stretch: 10);
        Assert.That(ApiKeyHash.TryParse($"admin:sha256:{new string('0', 64)}", out var key));
        var options = new XCronOptions(new ConfigurationValues().With(Settings.ApiKeys, hasKeys ? [key!] : []))
        {
            SharedSecrets = secret == "" ? [] : [secret],
            TrustedNetworks = trustsNetwork ? [IPNetwork.Parse("10.0.0.0/8")] : [],
        };

        foreach (var machine in cluster.World.Machines)
            machine.Process!.Scheduler.Reload(options);
        cluster.GoOn(25_000);

        var parts = cluster.Leader.Process!.Scheduler.ApiParts;
        var notices = new Finders(parts.Problems).FindForStatus(parts.Cluster.Read()).Notices;
        return notices.Count(static found => found.Kind == "peer_port_open");
    }

    private static string[] ProblemsOf(SimulatedMachine machine) =>
        [.. machine.Process!.Scheduler.FindProblems().Select(static found => $"{found.Kind} {found.Name}")];

    private static ClusterResponse ViewOf(SimulatedMachine machine) =>
        ClusterOperation.ResponseOf(machine.Process!.Scheduler.ApiParts.Cluster.Read());

    private static (int Problems, int CanLose) VerdictOf(SimulatedMachine machine)
    {
        var scheduler = machine.Process!.Scheduler;
        return (scheduler.CountProblems(), scheduler.ApiParts.Cluster.Read().CanLose);
    }
}
