using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Status must not be all right after an outage or a wrong clock.</summary>
[Category("Slow")]
internal sealed class PromiseTests
{
    private const long HourMs = 3_600_000;

    [Test]
    public void An_outage_is_a_notice_and_one_alert([Values(1, 3)] int nodes)
    {
        var cluster = SimulatedCluster.Form(1, nodes);
        var hook = new AlertHook(cluster.World, remindAfter: TimeSpan.FromSeconds(20));
        hook.Begin();
        cluster.GoOn(10_000);
        cluster.Create("*/10 * * * *", 1);
        cluster.GoOn(30_000);

        var offMs = cluster.NowMs;
        Restart(cluster, 3 * HourMs);
        cluster.GoOn(70_000);

        var status = StatusOf(cluster);
        var outage = status.Notices.Single(static notice => notice.Kind == "outage");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(status.Ok, Is.True);
        Assert.That(outage.Count, Is.EqualTo(18));
        Assert.That(outage.Since!.Value.UnixMs, Is.InRange(offMs - 5000, offMs + (nodes == 1 ? 600_000 : 0)));
        Assert.That(outage.Until!.Value.UnixMs, Is.EqualTo(offMs + (3 * HourMs)).Within(15_000));
        Assert.That(KindsTold(hook), Is.EqualTo(["outage"]));
        var told = hook.Messages.Single().Body.GetProperty("incidents")[0];
        Assert.That($"{told.GetProperty("since")}", Is.EqualTo(UnixTime.Format(outage.Since.Value.UnixMs)));
        Assert.That($"{told.GetProperty("until")}", Is.EqualTo(UnixTime.Format(outage.Until.Value.UnixMs)));
        var listed = cluster.Ask("listAlerts?", 0, "");
        cluster.GoOn(2000);
        Assert.That(listed.Data.GetProperty("incidents").GetArrayLength(), Is.Zero, "it is not open");
    }

    [Test]
    public void A_quick_restart_of_a_single_node_is_no_outage_even_if_runs_wait_in_a_queue()
    {
        var cluster = SimulatedCluster.Form(2, nodes: 1);
        cluster.Ask("setQueue", 0, """{"name": "stopped", "paused": true}""");
        cluster.GoOn(1000);
        cluster.Create("+10s", 2, ""","queue":"stopped" """);
        cluster.GoOn(HourMs);

        Restart(cluster, 5000);
        cluster.GoOn(30_000);

        Assert.That(StatusOf(cluster).Notices, Is.Empty);
    }

    [Test]
    public void A_task_that_ran_ahead_of_the_clock_is_a_problem_until_it_is_rewound([Values] bool restarts)
    {
        var cluster = SimulatedCluster.Form(3, nodes: 1);
        var (hook, machine) = (new AlertHook(cluster.World), cluster.World.Machines[0]);
        hook.Begin();
        cluster.GoOn(10_000);
        var task = cluster.Create("*/5 * * * *", 1, ""","name":"night","in_order":true,"done_within":600""");
        cluster.GoOn(5000);
        var follower = cluster.Create("@after night", 1, ""","in_order":true""");
        cluster.GoOn(5000);
        CorrectedClockTests.Set(cluster, 2 * HourMs);
        cluster.GoOn(120_000);
        CorrectedClockTests.Set(cluster, 0, isDown: restarts);
        cluster.GoOn(200_000);

        var problem = StatusOf(cluster).Problems.Single();
        Assert.That(problem.Kind, Is.EqualTo("ahead_of_clock"));
        Assert.That(problem.Next!.Command, Does.Match("^xcron update \\S+ --rewind$"));
        Assert.That(KindsTold(hook), Does.Contain("ahead_of_clock"));

        var (calls, rewoundMs) = (cluster.History.Calls.Count, cluster.NowMs);
        var rewind = cluster.Ask("updateTask", 0, $$"""{"task_id":"{{task.TaskId}}","rewind":true}""");
        cluster.GoOn(900_000);

        var sent = cluster.History.Calls.Skip(calls).ToLookup(static one => one.Task, static one => one.ScheduledMs);
        using var _ = Assert.EnterMultipleScope();
        Assert.That(rewind.Data.GetProperty("warnings")[0].GetString(), Does.Contain("must forget these ids"));
        Assert.That(
            sent[task.TaskId].ToArray(), Has.Length.EqualTo(3).And.Unique.And.All.InRange(rewoundMs, cluster.NowMs));
        Assert.That(sent[follower.TaskId], Is.EqualTo(sent[task.TaskId]));
        Assert.That(StatusOf(cluster).Problems, Is.Empty);
        Assert.That(machine.Process!.State.Alerts.Incidents.Where(static one => one.Closed == 0)
            .Select(static one => one.ToFinding().Kind), Has.None.EqualTo("ahead_of_clock"));
    }

    [Test]
    public void A_wrong_clock_shows_its_real_offset_and_is_one_problem()
    {
        var cluster = SimulatedCluster.Form(4);
        var wrong = cluster.Followers[0];
        wrong.Clock.Set(HourMs);
        wrong.Process!.ClockSet(cluster.World.Time.NowMs);
        cluster.GoOn(30_000);

        foreach (var machine in cluster.World.Machines)
        {
            var cause = StatusOf(cluster, machine).Problems.Single(static found => found.CausedBy is null);
            Assert.That((cause.Kind, cause.Name), Is.EqualTo(("clock_wrong", wrong.Address)));
            Assert.That(
                decimal.Parse(cause.Detail!, System.Globalization.CultureInfo.InvariantCulture),
                Is.EqualTo(3600m).Within(2m));
        }
    }

    [Test]
    public void With_all_disks_full_status_says_that_writes_are_refused([Values(1, 3)] int nodes)
    {
        var cluster = SimulatedCluster.Form(5, nodes);
        foreach (var machine in cluster.World.Machines)
            machine.Disk.BytesUntilFull = 0;
        var create = cluster.Create("+1h", 2);
        cluster.GoOn(15_000);

        var status = cluster.Ask("status?consistency=stale", 0, "");
        cluster.GoOn(2000);

        Assert.That(create.IsAcknowledged, Is.False);
        Assert.That(status.Data.GetRawText(), Does.Contain("New tasks are refused: the disk is full"));
    }

    private static void Restart(SimulatedCluster cluster, long downMs)
    {
        foreach (var machine in cluster.World.Machines)
            machine.Crash(losesPower: false);
        cluster.GoOn(downMs);
        foreach (var machine in cluster.World.Machines)
            machine.TryStart();
    }

    private static IEnumerable<string> KindsTold(AlertHook hook) =>
        from call in hook.Calls
        from incident in call.Incidents
        where incident.Kind == IncidentKind.Finding
        select incident.ToFinding().Kind;

    private static StatusResponse StatusOf(SimulatedCluster cluster, SimulatedMachine? machine = null)
    {
        var answer = cluster.Ask("status?consistency=linearizable", 0, "", machine);
        cluster.GoOn(2000);
        return System.Text.Json.JsonSerializer.Deserialize(answer.Data, ResponseJson.TypeOf<StatusResponse>())!;
    }
}
