using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Services that only some nodes reach.</summary>
internal sealed class HandoverTests
{
    private const long Always = 100_000_000;
    private const string Once = ""","retry":{"max_attempts":1}""";

    [Test]
    [Category("Slow")]
    public void The_work_moves_within_five_seconds_and_comes_back([Values] bool isSilent, [Values] bool isLeader)
    {
        var cluster = SimulatedCluster.Form(1);
        var (sick, before) = (isLeader ? cluster.Leader : cluster.Followers[0], OwnersOf(cluster));
        var ids = cluster.CreateOneShots(60, cluster.NowMs + 4000, 500);
        cluster.Create("+1h", 2);
        cluster.Create("+1h", 2, host: "ok2");
        foreach (var machine in cluster.World.Machines)
            cluster.World.Target.Block("ok2.test", machine.Id, Always, isSilent: true);
        cluster.World.Target.Block("ok1.test", sick.Id, 60_000, isSilent);

        cluster.GoOnUntil(() => cluster.History.Calls.Any(static call => call.IsRefused), 20_000);
        cluster.GoOnUntil(() => ShardsOf(cluster, sick) == 0, (isSilent ? 15_000 : 0) + 5000);
        var moves = CountMoves(cluster, 80_000);

        Assert.That(Succeeded(cluster), Is.EquivalentTo(ids));
        Assert.That(moves, Is.EqualTo(1));
        Assert.That(OwnersOf(cluster), Is.EqualTo(before));
    }

    [Test]
    public void Runs_without_a_retry_wait_for_the_handover([Values] bool isSilent)
    {
        var cluster = SimulatedCluster.Form(6);
        var ids = cluster.CreateOneShots(60, cluster.NowMs + 4000, 300, Once);
        for (var task = 0; task < 9; task++)
            cluster.Create("@every 1s", 1);
        cluster.World.Target.Block("ok1.test", cluster.Followers[0].Id, Always, isSilent);

        cluster.GoOn(40_000);

        Assert.That(Succeeded(cluster).Where(id => ids.Contains(id)), Is.EquivalentTo(ids));
        Assert.That(cluster.Leader.Process!.State.Counters.RunsFailed, Is.Zero);
    }

    [Test]
    [Category("Slow")]
    public void A_service_that_is_down_or_flaps_for_all_moves_nothing([Values(0, 100, 700, 3000, Always)] long downMs)
    {
        var cluster = SimulatedCluster.Form(2);
        cluster.CreateOneShots(200, cluster.NowMs + 3000, 200);
        if (downMs == 0)
            cluster.World.Target.Erratic.Add("ok1.test");
        for (var atMs = 0L; downMs > 0 && atMs < 45_000; atMs += 2 * downMs)
            cluster.World.Agenda.After(atMs, () => cluster.World.Target.Refuse("ok1.test", downMs));

        Assert.That(CountMoves(cluster, 45_000), Is.Zero);
        Assert.That(cluster.World.Target.Probes, Is.Positive);
    }

    [Test]
    public void A_node_that_alone_reaches_a_service_gets_the_work_unless_it_is_drained([Values] bool isDrained)
    {
        var cluster = SimulatedCluster.Form(3);
        var only = cluster.Leader;
        if (isDrained)
            cluster.Ask("drainPeer", 0, $$"""{"host":"{{only.Address}}"}""");
        var ids = cluster.CreateOneShots(30, cluster.NowMs + 3000, 200);
        foreach (var machine in cluster.Followers)
            cluster.World.Target.Block("ok1.test", machine.Id, Always);

        cluster.GoOn(30_000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(ShardsOf(cluster, only), Is.EqualTo(isDrained ? 0 : ShardId.Count));
        Assert.That(Succeeded(cluster), Is.EquivalentTo(isDrained ? [] : ids));
        Assert.That(
            cluster.World.Machines.Select(static one => one.Process!.Scheduler.Readiness.ReasonNotReady()),
            Is.All.Null);
    }

    [Test]
    public void With_two_sites_and_a_drained_voter_the_site_that_reaches_the_service_sends_all_runs()
    {
        var cluster = SimulatedCluster.Form(3);
        cluster.Ask("drainPeer", 0, $$"""{"host":"{{cluster.Followers[1].Address}}"}""");
        var ids = cluster.CreateOneShots(30, cluster.NowMs + 3000, 200);
        foreach (var machine in cluster.Followers)
            cluster.World.Target.Block("ok1.test", machine.Id, Always);

        cluster.GoOn(30_000);

        Assert.That(Succeeded(cluster), Is.EquivalentTo(ids));
    }

    [Test]
    public void The_work_stays_away_through_a_restart_an_outage_of_the_service_and_the_death_of_a_taker()
    {
        var (cluster, sick, _) = HandedOver();

        cluster.Kill(sick);
        cluster.GoOn(5000);
        sick.TryStart();
        var moves = CountMoves(cluster, 15_000, sick);
        cluster.World.Target.Refuse("ok1.test", 15_000);
        moves += CountMoves(cluster, 20_000, sick);
        cluster.Kill(cluster.Followers.Single(machine => machine != sick));
        moves += CountMoves(cluster, 20_000, sick);

        Assert.That((moves, ShardsOf(cluster, sick)), Is.EqualTo((0, 0)));
    }

    [Test]
    public void The_work_comes_back_and_the_probes_end_when_no_task_calls_the_service()
    {
        var (cluster, sick, last) = HandedOver();
        Assert.That(CountMoves(cluster, 70_000), Is.Zero);

        cluster.Ask("deleteTask", last.Story, $$"""{"task_id":"{{last.TaskId}}"}""");
        cluster.GoOnUntil(() => ShardsOf(cluster, sick) > 0, 12_000);
        var probes = cluster.World.Target.Probes;
        cluster.GoOn(30_000);

        Assert.That(cluster.World.Target.Probes, Is.EqualTo(probes));
    }

    [Test]
    public void The_work_comes_back_when_the_takers_miss_another_service()
    {
        var (cluster, sick, _) = HandedOver();
        foreach (var taker in cluster.World.Machines.Where(machine => machine != sick))
            cluster.World.Target.Block("ok2.test", taker.Id, Always);

        cluster.Create("+1s", 2, host: "ok2");
        cluster.GoOn(3000);

        Assert.That(ShardsOf(cluster, sick), Is.Positive);
    }

    [Test]
    [Category("Slow")]
    public void A_node_that_keeps_losing_a_service_stays_out()
    {
        var (cluster, sick, _) = HandedOver();
        cluster.CreateOneShots(200, cluster.NowMs + 3000, 1000);
        for (var atMs = 0; atMs < 200_000; atMs += 30_000)
            cluster.World.Agenda.After(atMs, () => cluster.World.Target.Block("ok1.test", sick.Id, 15_000));

        Assert.That(CountMoves(cluster, 200_000), Is.EqualTo(2));
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public void Thousands_of_dead_targets_cause_few_probes_and_do_not_hide_a_real_service()
    {
        var cluster = SimulatedCluster.Form(5);
        var (sick, target) = (cluster.Followers[0], cluster.World.Target);
        var ids = cluster.CreateOneShots(60, cluster.NowMs + 3000, 300);
        for (var dead = 10; dead < 6000; dead++)
        {
            target.Refuse($"ok{dead}.test", Always);
            cluster.Create("+5s", 2, host: $"ok{dead}");
            cluster.GoOn(dead % 2);
        }

        cluster.GoOn(5000);
        target.Block("ok1.test", sick.Id, Always);
        cluster.GoOnUntil(() => ShardsOf(cluster, sick) == 0, 5000);
        cluster.GoOn(15_000);

        Assert.That(Succeeded(cluster), Is.EquivalentTo(ids));
        Assert.That(target.Probes, Is.LessThan(5000));
    }

    /// <summary>
    /// Without handovers, a run succeeds if its first owner reaches its service. Some services have no run until long
    /// after the handover, and half of the runs have a single attempt.
    /// </summary>
    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 24 })]
    [Category("Slow")]
    public void No_handover_loses_a_run_and_ownership_comes_to_rest(int seed)
    {
        const int Services = 4;
        var random = new Random(seed);
        var cluster = SimulatedCluster.Form(seed, nodes: seed % 3 == 0 ? 5 : 3, delayMs: random.Next(1, 30));
        var share = 0.1 + (random.NextDouble() * 0.3);
        var blocked = (
            from service in Enumerable.Range(0, Services)
            from machine in cluster.World.Machines
            where random.NextDouble() < share
            select (Service: service, machine.Id)).ToArray();
        foreach (var (service, node) in blocked)
            cluster.World.Target.Block($"ok{service}.test", node, Always, isSilent: random.Next(3) == 0);
        var runs = Enumerable.Range(0, 160).Select(index => (Service: index % Services, Create: cluster.Create(
            $"+{random.Next(3 + (index % Services * 10), 45)}s", 2, random.Next(2) == 0 ? Once : "",
            $"ok{index % Services}"))).ToArray();
        for (var service = 0; service < Services; service++)
            cluster.Create("+1h", 2, host: $"ok{service}");
        cluster.GoOn(1500);
        Assert.That(runs.Select(static run => run.Create.Code), Is.All.Zero);
        var sure = runs.Where(run => !blocked.Contains((run.Service, cluster.OwnerOf(run.Create.TaskId).Node)))
            .Select(static run => run.Create.TaskId).ToArray();

        cluster.GoOn(85_000);

        Assert.That(CountMoves(cluster, 40_000), Is.Zero);
        Assert.That(Succeeded(cluster), Is.SupersetOf(sure).And.Unique);
    }

    private static (SimulatedCluster Cluster, SimulatedMachine Sick, ClientOperation Last) HandedOver()
    {
        var cluster = SimulatedCluster.Form(4);
        var (sick, last) = (cluster.Followers[0], cluster.Create("+1h", 2));
        cluster.World.Target.Block("ok1.test", sick.Id, Always);
        cluster.CreateOneShots(20, cluster.NowMs + 3000);
        cluster.GoOn(5000);
        Assert.That(ShardsOf(cluster, sick), Is.Zero);
        return (cluster, sick, last);
    }

    private static OwnerSession[] OwnersOf(SimulatedCluster cluster) =>
        [.. cluster.Leader.Process!.State.Ownership.Owners];

    private static int ShardsOf(SimulatedCluster cluster, SimulatedMachine machine) =>
        OwnersOf(cluster).Count(owner => owner.Node == machine.Id);

    private static TaskId[] Succeeded(SimulatedCluster cluster) =>
        [.. cluster.History.Calls.Where(static call => call.Status == 200).Select(static call => call.Task)];

    /// <summary>Lets time pass, and counts how often the shards change: all, or those of one machine.</summary>
    private static int CountMoves(SimulatedCluster cluster, long ms, SimulatedMachine? of = null)
    {
        var moves = 0;
        for (var endMs = cluster.NowMs + ms; cluster.NowMs < endMs;)
        {
            var before = Look();
            cluster.GoOn(50);
            moves += before.SequenceEqual(Look()) ? 0 : 1;
        }

        return moves;

        OwnerSession[] Look() => [.. OwnersOf(cluster).Where(owner => of is null || owner.Node == of.Id)];
    }
}
