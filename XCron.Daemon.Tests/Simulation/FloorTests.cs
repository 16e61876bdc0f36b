using XCron.Daemon.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Every simulation also fails if any other command than the raise is in the log below the floor.</summary>
internal sealed class FloorTests
{
    [Test]
    public void Two_nodes_of_a_new_cluster_serve_by_the_newest_rules_without_the_third()
    {
        var prepared = 0;
        var cluster = SimulatedCluster.Form(1, prepare: _ => ++prepared < 3);

        var create = cluster.Create("+2s", type: 2, of: cluster.Leader);
        cluster.GoOn(5000);

        Assert.That(cluster.Leader.Process!.State.Version, Is.EqualTo(ClusterVersions.Newest));
        Assert.That(cluster.Served(create), Has.Length.EqualTo(1));
    }

    [Test]
    public void A_node_names_an_old_member_and_writes_nothing_until_that_is_gone()
    {
        var prepared = 0;
        var cluster = SimulatedCluster.Form(1, prepare: machine =>
        {
            if (++prepared > 1)
                machine.Release = ClusterVersion.V08;
            return true;
        });
        var machines = cluster.World.Machines;
        var (waiting, upgraded, last) = (machines[0], machines[1], machines[2]);
        var readiness = waiting.Process!.Scheduler.Readiness;

        var refused = cluster.Create("+2s", type: 2, of: waiting);
        var removal = cluster.Ask("removePeer", 0, $$"""{"host":"{{last.Address}}"}""", waiting);
        cluster.GoOn(60_000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That((refused.Code, removal.Code), Is.EqualTo((ApiCode.NoLeader, ApiCode.NoLeader)));
            Assert.That(
                (string?[])[refused.Text, readiness.ReasonNotReady()],
                Has.All.Contain($"{upgraded.Address} runs 0.8").And.All.Contain($"{last.Address} runs 0.8"));
            Assert.That(readiness.ReasonNotLive(), Is.Null);
        }

        cluster.Kill(last);
        upgraded.Release = ClusterVersions.Newest;
        cluster.GoOnUntil(() => readiness.ReasonNotReady() is null, atMostMs: 20_000);
        var create = cluster.Create("+2s", type: 2, of: waiting);
        cluster.GoOn(5000);

        Assert.That(cluster.Served(create), Has.Length.EqualTo(1));
    }
}
