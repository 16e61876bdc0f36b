namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whole schedulers whose tasks fail while nodes die, most often the one that tells people.</summary>
internal sealed class AlertSimulationTests
{
    private const int Tasks = 60;
    private const int Seconds = 120;

    [Test]
    public void A_new_address_hears_of_a_failed_task_that_is_deleted_before_the_first_message()
    {
        var cluster = SimulatedCluster.Form(1);
        var create = cluster.Create($"{(cluster.NowMs / 1000) + 1}", 2, ",\"retry\":{\"max_attempts\":1}", "failing1");
        cluster.GoOn(3000);
        var hook = new AlertHook(cluster.World);

        hook.Begin();
        cluster.GoOn(8000);
        cluster.Ask("deleteTask", 0, $$"""{"task_id":"{{create.TaskId}}"}""");
        cluster.GoOn(15_000);

        Assert.That(hook.Calls, Has.Count.EqualTo(1));
    }

    [Test]
    [Category("Slow")]
    public void Orders_that_retry_cause_one_alert_and_one_all_clear([Values] bool alerts)
    {
        var cluster = SimulatedCluster.Form(1);
        var hook = new AlertHook(cluster.World);
        hook.Begin();
        cluster.GoOn(8000);
        cluster.World.Target.Shop = static _ => (503, 1);
        for (var order = 1000; order < 1100; order++)
        {
            cluster.Ask("createTask", order, $$$"""
                {"type":2,"format":"+1s","name":"order/{{{order}}}/cancel","retry":{"for":"1h"},
                 "alert":{{{(alerts ? "true" : "false")}}},"callback":{"url":"http://shop1.test/cancel/{{{order}}}"}}
                """);
        }

        cluster.GoOn(120_000);
        var during = hook.Calls.SelectMany(static call => call.Incidents).Select(static one => one.Detail).ToList();
        cluster.World.Target.Shop = static _ => (200, 1);
        cluster.GoOn(90_000);

        Assert.That(during, alerts ? Has.Count.EqualTo(1).And.All.Contain("order/*/cancel") : Is.Empty);
        Assert.That(hook.Calls, Has.Count.EqualTo(alerts ? 2 : 0));
    }

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 6 })]
    [Category("Slow")]
    public void Each_failure_is_told_once_although_nodes_die(int seed)
    {
        var cluster = SimulatedCluster.Form(seed);
        var random = new Random(seed);
        var hook = new AlertHook(cluster.World);
        hook.Begin();
        cluster.GoOn(8000);
        var creates = Enumerable.Range(1, Tasks)
            .Select(i => (cluster.NowMs / 1000) + 2 + (i * Seconds / Tasks))
            .Select(due => cluster.Create($"{due}", 2, ",\"retry\":{\"max_attempts\":1}", "failing1"))
            .ToArray();
        var kills = 0;
        for (var second = 0; second < Seconds; second++)
        {
            var before = hook.Calls.Count;
            cluster.GoOn(1000);

            // Right after a message, between sending and recording, is the worst moment.
            if (hook.Calls.Count > before ? random.Next(2) == 0 : random.Next(20) == 0)
            {
                var told = hook.Calls.Count > before ? hook.Calls[^1].Sender.Machine : null;
                var killed = told ?? cluster.World.Machines[random.Next(cluster.World.Machines.Count)];
                if (cluster.World.Machines.All(static machine => machine.Process is not null))
                {
                    cluster.Kill(killed);
                    kills++;
                }
            }
            else if (random.Next(4) == 0)
            {
                foreach (var machine in cluster.World.Machines.Where(static machine => machine.Process is null))
                    machine.TryStart();
            }
        }

        cluster.Recover();
        cluster.GoOn(30_000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(kills, Is.GreaterThan(3));
            foreach (var task in creates.Select(static create => (ulong)create.TaskId.Value))
            {
                var senders = hook.Calls
                    .Where(call => call.Incidents.Any(incident => incident.Subject == task))
                    .Select(static call => call.Sender);
                Assert.That(senders, Is.Not.Empty, $"seed {seed}: nobody was told of {task}");
                Assert.That(
                    senders.SkipLast(1).Where(static sender => sender.Machine.Process == sender), Is.Empty,
                    $"seed {seed}: {task} is told again though who told it lives");
            }
        }
    }
}
