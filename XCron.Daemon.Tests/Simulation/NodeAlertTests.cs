using System.Text.Json;
using XCron.Daemon.Node.Alerts;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>What the operator and a team are told when nodes stop, freeze, or come back after an outage.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class NodeAlertTests
{
    private const string Shop = "shop/";
    private const long HourMs = 3_600_000;

    private SimulatedCluster _cluster = null!;
    private AlertHook _hook = null!;
    private int _created;

    private IReadOnlyList<SimulatedMachine> Machines => _cluster.World.Machines;

    [TestCase(1, 0)]
    [TestCase(3, 0)]
    [TestCase(3, 1)]
    [TestCase(3, 2)]
    public void An_orderly_restart_with_long_callbacks_sends_no_alert(int nodes, int place)
    {
        Begin(nodes);
        var machine = Machines[place];

        StopDuringCallbacks(machine, callbackMs: 69_000);
        _cluster.GoOn(10_000);
        machine.TryStart();
        _cluster.GoOn(150_000);

        Assert.That(Alerts(), Is.Empty);
    }

    [Test]
    public void A_node_that_stays_down_after_an_orderly_stop_alerts()
    {
        Begin();

        StopDuringCallbacks(Machines[0], callbackMs: 69_000);
        _cluster.GoOn(45_000);

        Assert.That(Alerts(), Is.EqualTo("member_gone"));
    }

    [Test]
    public void A_stop_that_hangs_alerts_after_drain_timeout()
    {
        Begin();

        Machines[0].Process!.Stop(closeApi: new TaskCompletionSource().Task);
        _cluster.GoOn(600_000);
        var inTime = Alerts();
        _cluster.GoOn(75_000);

        Assert.That((inTime, Alerts()), Is.EqualTo(("", "node_not_ready")));
        Assert.That(Texts().Single(), Does.Contain("drain_timeout"));
    }

    // With 3,000 runs, the nodes need minutes to catch up.
    [TestCase(1, 5, false)]
    [TestCase(1, 5, true)]
    [TestCase(3, 5, false)]
    [TestCase(3, 5, true)]
    [TestCase(3, 3000, false)]
    public void The_runs_that_an_outage_has_delayed_belong_to_its_alert(int nodes, int runs, bool isOrderly)
    {
        Begin(nodes);
        _cluster.World.Target.Shop = static _ => (200, 10_000);
        Create(runs, dueInMs: 60_000);

        StopAllFor(40 * HourMs, isOrderly);
        _cluster.GoOn(240_000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(_cluster.History.Calls, Has.Count.EqualTo(runs));
        Assert.That((Alerts(), Alerts(Shop)), Is.EqualTo(("outage", "outage")));
        Assert.That(Texts(Shop).Single(), Does.Contain("late or skipped"));
    }

    [Test]
    public void The_runs_that_a_lost_majority_has_delayed_belong_to_the_outage()
    {
        Begin();
        Create(20, dueInMs: 20_000);

        _cluster.CutAll();
        _cluster.GoOn(200_000);
        _cluster.World.Network.MendAll();
        _cluster.GoOn(150_000);

        Assert.That(_cluster.History.Calls, Has.Count.EqualTo(20));
        Assert.That(Alerts(), Does.Contain("outage").And.Not.Contain("runs_late"));
    }

    [Test]
    public void A_service_that_hangs_after_an_outage_has_an_alert_of_its_own()
    {
        Begin();
        _cluster.World.Target.Shop = static _ => (0, 0);
        Create(400, dueInMs: 60_000);

        // The calls give up their slots after 30 s, so no run is late. They fail at their timeout of ten minutes.
        StopAllFor(40 * HourMs);
        _cluster.GoOn(700_000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Alerts(), Does.StartWith("outage, runs_retrying"));
        Assert.That(Alerts(Shop), Is.EqualTo("outage, runs_retrying"));
    }

    [Test]
    public void Later_runs_that_wait_behind_those_of_an_outage_alert()
    {
        Begin();
        _cluster.World.Target.Shop = static _ => (200, 30_000);
        Create(3000, dueInMs: 60_000);
        StopAllFor(HourMs);
        _cluster.GoOn(10_000);

        Create(30, dueInMs: 5000);
        _cluster.GoOn(80_000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Alerts(), Does.StartWith("outage, runs_late"));
        Assert.That(Texts()[1], Does.Match(@"is \d\d s late"), "the hour belongs to the outage");
        Assert.That(Alerts(Shop), Is.EqualTo("outage, runs_waiting"));
    }

    [Test]
    public void Runs_are_late_if_their_node_was_away_too_briefly_for_an_outage()
    {
        Begin(nodes: 1);
        var calls = _cluster.History.Calls;
        _cluster.World.Target.Shop = _ => (200, calls.Count switch { 1 => 4000, 2 => 69_000, _ => 100 });
        foreach (var dueInMs in (int[])[10_000, 12_000, 20_000])
            Create(1, dueInMs);
        _cluster.GoOnUntil(() => calls.Count == 1, 15_000);

        // The node sends nothing while it waits for the second call, which it has begun after the signal.
        Machines[0].Process!.Stop();
        _cluster.GoOnUntil(() => Machines[0].Process is null, 80_000);
        _cluster.GoOn(30_000);
        Machines[0].TryStart();
        _cluster.GoOn(30_000);

        Assert.That(Alerts(), Does.Contain("runs_late").And.Not.Contain("outage"));
    }

    [Test]
    public void Hanging_tasks_without_alerts_page_nobody_until_they_delay_another_task_and_then_the_host_is_named()
    {
        Begin();
        _cluster.World.Target.Shop = static _ => (0, 0);
        Create(2000, dueInMs: 3000, wantsAlerts: false);
        _cluster.GoOn(200_000);
        var status = _cluster.Ask("status?", 0, "");
        _cluster.GoOn(1000);
        var alertsOfQuiet = Alerts();

        Create(30, dueInMs: 3000);
        _cluster.GoOn(100_000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((alertsOfQuiet, status.Data.GetProperty("ok").GetBoolean()), Is.EqualTo(("", true)));
        Assert.That($"{status.Data.GetProperty("notices")}", Does.Contain("sends runs late to http://shop1.test"));
        Assert.That(Texts(), Is.Not.Empty.And.All.Contain("sends runs late to http://shop1.test"));
    }

    [Test]
    public void Status_has_the_present_lateness_and_a_reminder_has_no_old_one()
    {
        Begin(remindAfter: TimeSpan.FromMinutes(2));
        _cluster.World.Target.Shop = static _ => (200, 500_000);
        Create(1400, dueInMs: 3000);

        _cluster.GoOn(250_000);
        var details = LatenessInStatus();
        var listed = _cluster.Ask("listAlerts?", 0, "");
        _cluster.GoOn(1000);
        var frozen = _cluster.Followers[0];
        frozen.PausedUntilMs = long.MaxValue;
        _cluster.GoOn(5000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(details, Has.Length.EqualTo(3).And.All.Match(@"^the oldest is 2[45]\d s late$"));
        Assert.That($"{listed.Data.GetProperty("incidents")}", Does.Match(@"is 2[45]\d s").And.Not.Match(@"is 6\d s"));
        Assert.That(LatenessInStatus(), Has.One.Null, "the frozen node cannot say it");
        Assert.That(Texts().Take(3), Has.All.Contain("s late"));
        Assert.That(Texts().Skip(3), Is.Not.Empty.And.None.Contain("s late."));
    }

    [Test]
    public void A_frozen_node_gives_no_all_clear_about_its_certificate()
    {
        Begin();
        var machine = _cluster.Followers.First(static one => !Watches(one));
        machine.Certificates = [new("tls.http_cert", 0, _cluster.NowMs)];
        _cluster.GoOn(80_000);

        machine.PausedUntilMs = long.MaxValue;
        _cluster.GoOn(200_000);
        var whileFrozen = Alerts();
        machine.PausedUntilMs = 0;
        _cluster.GoOn(150_000);
        var whileExpired = Alerts();
        machine.Certificates = [];
        _cluster.GoOn(80_000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(whileFrozen, Is.EqualTo("certificate_expiring, member_gone"));
        Assert.That(whileExpired, Is.EqualTo($"{whileFrozen}, end of member_gone"));
        Assert.That(Alerts(), Is.EqualTo($"{whileExpired}, end of certificate_expiring"));
    }

    private static bool Watches(SimulatedMachine machine) =>
        machine.Process!.State.Ownership.Of(Notifier.Shard) == machine.Process.Session;

    private void Begin(int nodes = 3, TimeSpan remindAfter = default)
    {
        _cluster = SimulatedCluster.Form(1, nodes);
        _hook = new AlertHook(_cluster.World, remindAfter, Shop);
        _hook.Begin();
        _cluster.GoOn(8000);
        _cluster.World.Target.Shop = static _ => (200, 100);
    }

    private void StopDuringCallbacks(SimulatedMachine machine, int callbackMs)
    {
        _cluster.World.Target.Shop = _ => (200, callbackMs);
        Create(30, dueInMs: 3000);
        _cluster.GoOnUntil(() => _cluster.History.Calls.Count >= 30, 5000);
        _cluster.World.Target.Shop = static _ => (200, 100);
        var stopMs = _cluster.NowMs;
        machine.Process!.Stop();
        _cluster.GoOnUntil(() => machine.Process is null, 80_000);
        Assert.That(_cluster.NowMs - stopMs, Is.GreaterThan(callbackMs - 1000), "it has waited for its callbacks");
    }

    private void StopAllFor(long ms, bool isOrderly = false)
    {
        foreach (var machine in Machines)
        {
            if (isOrderly)
                machine.Process!.Stop();
            else
                _cluster.Kill(machine);
        }

        _cluster.GoOn(ms);
        foreach (var machine in Machines)
            machine.TryStart();
    }

    private void Create(int count, long dueInMs, bool wantsAlerts = true)
    {
        var due = (_cluster.NowMs + dueInMs) / 1000;
        var alert = wantsAlerts ? "true" : "false";
        foreach (var numbers in Enumerable.Range(_created + 1, count).Chunk(1000))
        {
            var tasks = numbers.Select(number => $$$"""
                {"type":2,"format":"{{{due}}}","name":"{{{Shop}}}{{{number}}}","alert":{{{alert}}},
                 "callback":{"url":"http://shop1.test/{{{number}}}","timeout":600}}
                """);
            _cluster.Ask("createTasks", 0, $$"""{"tasks":[{{string.Join(',', tasks)}}]}""");
            _cluster.GoOn(1000);
        }

        _created += count;
    }

    private string?[] LatenessInStatus() =>
    [
        .. from found in _cluster.Leader.Process!.Scheduler.FindProblems()
           where found.Kind == "runs_late"
           select found.Detail,
    ];

    private string Alerts(string team = "") => string.Join(", ", Read(
        team, static one => $"{(one.GetProperty("over").GetBoolean() ? "end of " : "")}{one.GetProperty("kind")}"));

    private string[] Texts(string team = "") => Read(team, static one => $"{one.GetProperty("message")}");

    private string[] Read(string team, Func<JsonElement, string> textOf) =>
    [
        .. _hook.Messages.Where(message => message.Team == team)
            .SelectMany(static message => message.Body.GetProperty("incidents").EnumerateArray()).Select(textOf),
    ];
}
