using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>What status and alerts say while every process lives, and disks or links half work.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
internal sealed class GreyFailureTests
{
    private SimulatedCluster _cluster = null!;
    private AlertHook _hook = null!;

    private IReadOnlyList<SimulatedMachine> Machines => _cluster.World.Machines;

    /// <summary>What the address has received, such as "+outage" for a beginning and "-outage" for an end.</summary>
    private string[] Told =>
    [
        .. from call in _hook.Calls
           from incident in call.Incidents
           select $"{(AlertMessage.IsOver(incident) ? '-' : '+')}{incident.ToFinding().Kind}",
    ];

    [Test]
    public void Slow_flushes_are_a_problem_on_every_node_until_writes_work_again(
        [Values(1, 3)] int nodes, [Values(1000, 8000)] int createEveryMs)
    {
        Form(nodes);
        SetFlush(3500);
        var creates = CreateFor(24_000, createEveryMs, Machines[0]);

        Assert.That(creates.Select(static create => create.Code).OfType<int>(), Is.Not.Empty.And.All.EqualTo(1050));
        Assert.That(Machines.Select(one => KindsOf(StatusOf(one))), Has.All.Contains("writes_failing"));
        Assert.That(Machines.Select(CountProblemsOfTeam), Is.All.Positive);

        SetFlush(0);
        _cluster.GoOn(7000);
        CreateFor(6000, createEveryMs, Machines[0]);
        Assert.That(Machines.SelectMany(one => KindsOf(StatusOf(one))), Is.Empty);
        _cluster.GoOn(60_000);
        Assert.That(Told, Is.Empty, "less than a minute is neither an alert nor an outage");
    }

    [Test]
    public void A_single_node_finds_out_by_itself_for_how_long_its_writes_fail()
    {
        Form(nodes: 1);
        SetFlush(3500);
        _cluster.Create("+1h", 2);
        _cluster.GoOn(40_000);
        Assert.That(KindsOf(StatusOf(Machines[0])), Does.Contain("writes_failing"));

        SetFlush(0);
        _cluster.GoOn(10_000);
        Assert.That(StatusOf(Machines[0]).Ok, Is.True);
    }

    [Test]
    public void Large_creates_that_fail_at_one_node_are_a_problem_everywhere_and_no_outage()
    {
        Form();
        var sick = _cluster.Followers[0];
        _cluster.World.Network.LoseLargeAt(sick.Id);

        // Between two of them, the connection is made anew, and renewals succeed.
        var creates = CreateFor(100_000, 20_000, sick, bodyBytes: 2000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(creates.Select(static create => create.Code), Is.All.EqualTo(1050));
            Assert.That(sick.Process!.Scheduler.Readiness.ReasonNotReady(), Is.Null);
            Assert.That(
                Machines.Select(one => StatusOf(one).Problems.Single(IsOfWrites).Name), Is.All.EqualTo(sick.Address));
            Assert.That(Machines.Select(CountProblemsOfTeam), Is.All.EqualTo(1));
        }

        _cluster.World.Network.MendAll();
        _cluster.GoOn(90_000);
        Assert.That(Told, Has.None.EqualTo("+outage"));
        Assert.That(Machines.Select(one => StatusOf(one).Ok), Is.All.True);
    }

    [Test]
    public void Without_a_majority_the_failing_writes_are_a_consequence()
    {
        Form();
        var last = _cluster.Leader;
        Array.ForEach(_cluster.Followers, one => _cluster.Kill(one));
        CreateFor(20_000, 1000, last);

        var problems = StatusOf(last).Problems.ToArray();

        Assert.That(problems[0].Kind, Is.EqualTo("no_leader"));
        Assert.That(problems.Single(IsOfWrites).CausedBy, Is.EqualTo("no_leader"));
    }

    [Test]
    public void Starts_elections_and_a_rolling_restart_are_no_failing_writes([Values] bool isOrderly)
    {
        Form();
        List<string> seen = [];
        foreach (var _ in Machines)
        {
            var leader = _cluster.Leader;
            if (isOrderly)
                leader.Process!.Stop();
            else
                _cluster.Kill(leader, losesPower: true);
            Watch(6);
            leader.TryStart();
            Watch(6);
        }

        Assert.That(seen, Does.Contain("node_down").And.Not.Contain("writes_failing"));
        Assert.That(Told, Is.Empty);

        void Watch(int seconds)
        {
            for (var second = 0; second < seconds; second++)
            {
                _cluster.Create("+1h", 2);
                var status = _cluster.Ask("status?consistency=stale", 0, "");
                _cluster.GoOn(1000);
                seen.AddRange(status.IsAcknowledged ? KindsOf(Read<StatusResponse>(status)) : []);
            }
        }
    }

    [Test]
    public void A_minute_of_slow_flushes_is_an_alert_and_then_one_outage([Values(1, 3)] int nodes)
    {
        Form(nodes);
        var fromMs = _cluster.NowMs;
        SetFlush(3500);
        CreateFor(120_000, 3000, Machines[0]);
        Assert.That(Told, Is.EqualTo(["+writes_failing"]));

        SetFlush(0);
        _cluster.GoOn(100_000);

        var outage = StatusOf(Machines[0]).Notices.Single(static found => found.Kind == "outage");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(Told, Is.EqualTo(["+writes_failing", "+outage", "-writes_failing"]));
        Assert.That(outage.Message, Does.Contain("Most writes failed"));
        Assert.That(outage.Since!.Value.UnixMs, Is.EqualTo(fromMs).Within(5000));
        Assert.That(outage.Until!.Value.UnixMs, Is.EqualTo(fromMs + 120_000).Within(8000));
    }

    /// <summary>The leader has appended renewals all the time. They are committed when the fault is over.</summary>
    [Test]
    public void A_log_that_stood_still_for_a_minute_is_one_outage([Values] bool restarts)
    {
        Form();
        _cluster.Create("*/5 * * * * *", 1);
        _cluster.GoOn(3000);
        var fromMs = _cluster.NowMs;
        foreach (var machine in Machines)
            _cluster.World.Network.CutLog(machine.Id);
        _cluster.GoOn(80_000);

        _cluster.World.Network.MendAll();
        if (restarts)
            _hook.Begin();
        _cluster.GoOn(60_000);

        var outage = StatusOf(Machines[0]).Notices.Single(static found => found.Kind == "outage");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(Told.Count(static told => told == "+outage"), Is.EqualTo(1));
        Assert.That(outage.Message, Does.Contain("No node could send"));
        Assert.That(outage.Count, Is.EqualTo(16).Within(1));
        Assert.That(outage.Since!.Value.UnixMs, Is.EqualTo(fromMs).Within(5000));
        Assert.That(outage.Until!.Value.UnixMs, Is.EqualTo(fromMs + 80_000).Within(8000));
    }

    [Test]
    public void Links_that_lose_large_messages_for_a_minute_are_one_outage()
    {
        Form();
        _cluster.Create("*/5 * * * * *", 1);
        _cluster.GoOn(3000);
        foreach (var machine in Machines)
            _cluster.World.Network.LoseLargeAt(machine.Id);
        for (var round = 0; round < 40; round++)
        {
            foreach (var machine in Machines)
                CreateFor(700, 700, machine, bodyBytes: 2000);
        }

        Assert.That(Machines.Select(CountProblemsOfTeam), Is.All.Positive);
        _cluster.World.Network.MendAll();
        _cluster.GoOn(70_000);

        Assert.That(Told.Count(static told => told == "+outage"), Is.EqualTo(1));
    }

    /// <summary>The checker of the random runs, with faults under which it certainly has something to judge.</summary>
    [TestCase("large messages", StatusChecks.OfCreates)]
    [TestCase("flushes", StatusChecks.OfCreates)]
    [TestCase("log", StatusChecks.OfRuns)]
    public void After_a_minute_of_a_fault_no_node_is_all_right(string fault, string premise)
    {
        Form(seed: 2);
        new StatusWorkload(_cluster.World, new(_cluster.World)).Begin(100_000, hasLargeCreates: true);
        _cluster.GoOn(10_000);
        _cluster.Note(fault, 90_000);
        foreach (var machine in Machines)
        {
            if (fault == "large messages")
                _cluster.World.Network.LoseLargeAt(machine.Id);
            else if (fault == "log")
                _cluster.World.Network.CutLog(machine.Id);
            else
                machine.FlushMs = 3500;
        }

        _cluster.GoOn(90_000);
        SetFlush(0);
        _cluster.Recover();

        Assert.That(_cluster.Judge().Status.Keys, Does.Contain(premise));
    }

    [TestCase(17, 4, 0)]
    [TestCase(17, 4, 1, Category = "Release")]
    [TestCase(17, 4, 2, Category = "Release")]
    [TestCase(17, 1, 0, Category = "Release")]
    [TestCase(6, 4, 0)]
    public void A_node_that_is_cut_off_in_pieces_is_one_alert(int cutSeconds, int mendedSeconds, int victim)
    {
        Form();
        new GreyFaults(_cluster.World).CutInPieces(
            Machines[victim].Id, cutSeconds * 1000L, mendedSeconds * 1000L, lengthMs: 180_000);
        _cluster.GoOn(80_000);
        Assert.That(Told, Is.EqualTo(["+member_gone"]));
        _cluster.GoOn(110_000);

        var silent = StatusOf(_cluster.Leader).Problems.Single();
        Assert.That(silent.Message, Does.StartWith($"Node {Machines[victim].Address} has been silent"));
        Assert.That(_cluster.Leader.Process!.State.Alerts.News, Is.EqualTo(1), "it has not ended in between");

        _cluster.GoOn(70_000);
        Assert.That(Told, Is.EqualTo(["+member_gone", "-member_gone"]));
    }

    [Test]
    public void A_node_that_is_cut_off_for_less_than_half_of_the_time_is_no_alert()
    {
        Form();
        new GreyFaults(_cluster.World).CutInPieces(Machines[0].Id, 5000, 15_000, lengthMs: 120_000);
        _cluster.GoOn(140_000);

        Assert.That(Told, Is.Empty);
    }

    [Test]
    public void The_alert_says_down_only_of_a_node_that_nobody_reaches([Values] bool isReached)
    {
        Form();
        var sick = _cluster.Followers[0];
        if (isReached)
            _cluster.World.Network.CutLog(sick.Id);
        else
            _cluster.Kill(sick);
        _cluster.GoOn(50_000);

        var gone = _hook.Calls.Single().Incidents.Single(static one => one.Kind == IncidentKind.MemberGone);
        var cause = StatusOf(_cluster.Leader).Problems.Single(static found => found.CausedBy is null);
        using var _ = Assert.EnterMultipleScope();
        Assert.That(gone.Detail, Is.EqualTo(isReached ? Findings.NotDown : ""));
        Assert.That(cause.Kind, Is.EqualTo(isReached ? "node_not_ready" : "node_down"));
    }

    [Test]
    public void Four_nodes_that_reach_only_the_fifth_can_lose_none_and_call_none_down()
    {
        Form(nodes: 5);
        Assert.That(Machines.Select(one => ClusterOf(one).CanLose), Is.All.EqualTo(2));
        var spokes = _cluster.Followers;
        foreach (var (from, to) in spokes.SelectMany(_ => spokes, static (from, to) => (from, to)))
            _cluster.World.Network.Cut(from.Id, to.Id);
        _cluster.GoOn(5000);

        var views = Machines.Select(ClusterOf).ToArray();

        Assert.That(views.Select(static view => view.CanLose), Is.All.Zero);
        Assert.That(views.SelectMany(static view => view.Members).Select(static one => one.Up), Is.All.True);
    }

    [Test]
    public void Soon_after_a_start_all_links_count_again()
    {
        Form();
        var restarted = _cluster.Followers[0];
        _cluster.Kill(restarted);
        _cluster.GoOn(10_000);
        restarted.TryStart();
        _cluster.GoOn(2500);

        Assert.That(Machines.Select(one => ClusterOf(one).CanLose), Is.All.EqualTo(1));
    }

    private static bool IsOfWrites(Finding found) => found.Kind == "writes_failing";

    private static string[] KindsOf(StatusResponse status) => [.. status.Problems.Select(static found => found.Kind)];

    private static T Read<T>(ClientOperation answer)
        where T : class => JsonSerializer.Deserialize(answer.Data, ResponseJson.TypeOf<T>())!;

    /// <summary>What a key with a prefix gets.</summary>
    private static int CountProblemsOfTeam(SimulatedMachine machine)
    {
        Assert.That(NamePrefix.TryParse("pay/", out var prefix));
        return machine.Process!.Scheduler.CountProblems(prefix);
    }

    private void Form(int nodes = 3, int seed = 1)
    {
        _cluster = SimulatedCluster.Form(seed, nodes);
        _hook = new AlertHook(_cluster.World);
        _hook.Begin();
        _cluster.GoOn(10_000);
    }

    private void SetFlush(int ms)
    {
        foreach (var machine in Machines)
            machine.FlushMs = ms;
    }

    private List<ClientOperation> CreateFor(int lengthMs, int everyMs, SimulatedMachine of, int bodyBytes = 0)
    {
        var body = $$"""{"text":"{{new string('x', bodyBytes)}}"}""";
        var task = $$"""{"callback":{"body":{{body}},"url":"http://ok1.test/1"},"type":2,"format":"+9h"}""";
        List<ClientOperation> creates = [];
        for (var atMs = 0; atMs < lengthMs; atMs += everyMs)
        {
            creates.Add(_cluster.Ask("createTask", 1, task, of));
            _cluster.GoOn(Math.Min(everyMs, lengthMs - atMs));
        }

        return creates;
    }

    private StatusResponse StatusOf(SimulatedMachine machine) =>
        Ask<StatusResponse>("status?consistency=linearizable", machine);

    private ClusterResponse ClusterOf(SimulatedMachine machine) => Ask<ClusterResponse>("cluster?", machine);

    private T Ask<T>(string call, SimulatedMachine machine)
        where T : class
    {
        var answer = _cluster.Ask(call, 0, "", machine);
        _cluster.GoOnUntil(() => answer.Code is not null, 10_000);
        return Read<T>(answer);
    }
}
