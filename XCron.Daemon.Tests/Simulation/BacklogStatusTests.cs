using XCron.Daemon.Contract;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>What three nodes tell the operator and two teams about runs that wait.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BacklogStatusTests
{
    private const string Shop = "shop/";
    private const string Other = "other/";
    private const string InQueue = """ "queue":"prices", """;
    private const string WithDeadline = $""" {InQueue} "deadline":200, """;

    private readonly SimulatedCluster _cluster = SimulatedCluster.Form(1);
    private readonly AlertHook _hook;
    private readonly long _dueMs;

    /// <summary>The queue allows one price a second.</summary>
    public BacklogStatusTests()
    {
        _hook = new AlertHook(_cluster.World, teams: [Shop, Other]);
        _hook.Begin();
        _cluster.GoOn(8000);
        _cluster.World.Target.Shop = static _ => (200, 2000);
        SetQueue(""" "max_concurrent":2 """);
        _dueMs = ((_cluster.NowMs / 1000) + 3) * 1000;
    }

    [Test]
    public void A_wait_for_the_limit_of_a_queue_is_a_notice_with_its_end([Values] bool isRate)
    {
        if (isRate)
            SetQueue(""" "max_concurrent":50,"max_per_second":1 """);
        Create(150, WithDeadline);

        GoOnTo(70);
        var (status, queues) = (_cluster.Ask("status?", 0, ""), _cluster.Ask("listQueues?", 0, ""));
        GoOnTo(71);

        var notice = status.Data.GetProperty("notices").EnumerateArray()
            .Single(static found => found.GetProperty("kind").ValueEquals("queue_backlog"));
        var ends =
            new[] { notice.GetProperty("until"), queues.Data.GetProperty("queues")[1].GetProperty("expected_end") };
        using var _ = Assert.EnterMultipleScope();
        Assert.That(Problems(), Is.Empty);
        Assert.That($"{notice.GetProperty("detail")}", Is.EqualTo(isRate ? "max_per_second" : "max_concurrent"));
        Assert.That(notice.GetProperty("count").GetInt32(), Is.InRange(77, 82));
        Assert.That(ends.Select(end => double.Parse($"{end}", null) - (_dueMs / 1000)), Is.All.InRange(145, 158));
        var backlogs = new BacklogFinder(_cluster.Leader.Process!.Scheduler.ApiParts.Problems);
        Assert.That(backlogs.ReadOldestWaits(), Is.EqualTo([("prices", 71)]));
    }

    [Test]
    public void Prices_that_will_miss_their_deadline_are_told_once_and_name_their_queue([Values] bool restarts)
    {
        Create(400, WithDeadline);

        GoOnTo(55);
        Assert.That(Problems(), Is.Empty, "the forecast has not held for long enough");
        GoOnTo(70);
        Assert.That(Problems(Shop).Single().AtRisk, Is.InRange(190, 215));
        Assert.That(Problems(Other), Is.Empty);
        foreach (var machine in restarts ? _cluster.World.Machines : [])
        {
            _cluster.GoOn(20_000);
            _cluster.Kill(machine);
            machine.TryStart();
        }

        GoOnTo(195);
        Assert.That((Alerts(), Alerts(Shop), Alerts(Other)), Is.EqualTo(("queue_backlog", "queue_backlog", "")));
        GoOnTo(210);
        Assert.That(Problems().Select(static one => (one.Kind, one.Queue)), Does.Contain(("runs_expired", "prices")));
    }

    [Test]
    public void The_problem_clears_as_slowly_as_it_came()
    {
        Create(400, WithDeadline);
        GoOnTo(70);

        SetQueue(""" "max_concurrent":6 """);
        GoOnTo(125);
        var soonAfter = Problems().Single();
        GoOnTo(170);

        Assert.That((soonAfter.RunningOut, soonAfter.AtRisk), Is.EqualTo((true, 0)));
        Assert.That(Problems(), Is.Empty);
        Assert.That(Alerts(), Is.EqualTo("queue_backlog, end of queue_backlog"));
    }

    [Test]
    public void An_outage_or_a_pause_that_explains_it_gives_no_second_alert([Values] bool isPaused)
    {
        _cluster.World.Target.Shop = static _ => (504, 2000);
        if (isPaused)
            SetQueue(""" "paused":true """);
        Create(400, WithDeadline);

        GoOnTo(120);

        var cause = isPaused ? "queue_paused" : "runs_retrying";
        Assert.That(Problems().Single(static found => found.CausedBy is null).Kind, Is.EqualTo(cause));
        Assert.That(Alerts(), Does.StartWith(cause).And.Not.Contain("queue_backlog"));
    }

    // The message that xcron was down is about the past. It does not say that a higher limit would save these prices.
    [Test]
    public void Prices_that_will_miss_their_deadline_are_told_also_after_xcron_was_down()
    {
        Create(600, $""" {InQueue} "deadline":400, """);
        KillAllUntil(100);

        GoOnTo(250);

        Assert.That(Alerts().Split(", "), Is.SupersetOf(["outage", "queue_backlog"]));
    }

    [Test]
    public void One_bad_price_does_not_explain_it()
    {
        _cluster.World.Target.Shop = static call => (call.Story == 1 ? 500 : 200, 2000);
        Create(400, WithDeadline);

        GoOnTo(120);

        Assert.That(Alerts().Split(", "), Is.EquivalentTo(["runs_retrying", "queue_backlog"]));
    }

    // A deployment refuses many prices in a few seconds. Their retries then get an eighth of the turns.
    [Test]
    public void Retries_that_only_wait_for_their_turn_are_a_notice()
    {
        FailUntil(5);
        Create(300, InQueue);

        GoOnTo(100);
        var status = _cluster.Ask("status?", 0, "");
        GoOnTo(400);

        var notices = status.Data.GetProperty("notices").EnumerateArray()
            .Select(static found => $"{found.GetProperty("kind")}");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(notices, Is.SupersetOf(["runs_retrying", "queue_backlog"]));
        Assert.That(Alerts(), Is.Empty);
        Assert.That(_cluster.History.Calls.Count(static call => call.Status == 200), Is.EqualTo(300));
    }

    [Test]
    public void Retries_that_only_wait_do_not_explain_prices_that_will_miss_their_deadline()
    {
        FailUntil(5);
        Create(800, $""" {InQueue} "deadline":300, """);

        GoOnTo(290);

        Assert.That(Alerts(), Is.EqualTo("queue_backlog"), "in a queue, only the forecast speaks of deadlines");
    }

    [Test]
    public void Retries_that_wait_for_their_turn_are_told_if_the_service_then_hangs()
    {
        FailUntil(5);
        Create(300, InQueue);
        GoOnTo(100);

        _cluster.World.Target.Shop = static _ => (200, 500_000);
        GoOnTo(175);

        Assert.That(Alerts(), Does.Contain("runs_retrying"));
    }

    // Retries with fewer failures go first, so its third failure comes near the end of the backlog. One more price
    // every ten seconds shows that the service works.
    [Test]
    public void A_price_that_keeps_failing_is_told_after_its_third_failure()
    {
        _cluster.World.Target.Shop = call => call.Story == 1 || call.StartMs < _dueMs + 5000 ? (502, 100) : (200, 2000);
        Create(300, InQueue);
        _cluster.Ask("createTask", 0, $$$"""
            {"type":1,"format":"*/10 * * * * *","name":"{{{Shop}}}301","callback":{"url":"http://shop1.test/301"}}
            """);

        var calls = _cluster.History.Calls;
        _cluster.GoOnUntil(() => calls.Exists(static call => call is { Story: 1, Attempt: 3 }), 400_000);
        _cluster.GoOn(20_000);

        Assert.That(Alerts(), Does.StartWith("runs_retrying"));
    }

    [Test]
    public void The_alert_of_an_outage_stays_while_its_retries_wait_for_their_turn()
    {
        FailUntil(70);
        Create(300, InQueue);

        GoOnTo(90);
        var soonAfter = Problems().Single();
        GoOnTo(500);

        Assert.That(soonAfter.Count, Is.GreaterThan(200));
        Assert.That(Alerts(), Does.EndWith("runs_retrying, end of runs_retrying"));
        Assert.That(Alerts().Split("end of"), Has.Length.EqualTo(2));
    }

    [Test]
    public void A_team_sees_its_late_runs_also_if_all_are_claimed([Values(600, 1000)] int count)
    {
        _cluster.World.Target.Shop = static _ => (200, 110_000);
        Create(count, options: "");

        GoOnTo(100);

        var found = Problems(Shop).Single();
        using var _ = Assert.EnterMultipleScope();
        Assert.That((found.Kind, found.Detail), Is.EqualTo(("runs_waiting", "max_per_host")));
        Assert.That(found.Count, Is.EqualTo(count - _cluster.History.Calls.Count));
        Assert.That(Problems(Other), Is.Empty);
        Assert.That(Problems().Single(static one => one.Kind == "runs_waiting").CausedBy, Is.EqualTo("runs_late"));
        Assert.That(Alerts().Split(", "), Is.All.EqualTo("runs_late"));
        Assert.That((Alerts(Shop), Alerts(Other)), Is.EqualTo(("runs_waiting", "")));
    }

    // People pause a task, upgrade the nodes, and resume it.
    [Test]
    public void After_an_outage_no_run_is_late_whether_or_not_it_was_paused([Values] bool isPaused)
    {
        Create(1, isPaused ? """ "paused":true, """ : "");
        KillAllUntil(100);
        GoOnTo(115);

        _cluster.Ask("resumeTask", 0, $$"""{"name":"{{Shop}}1"}""");
        GoOnTo(150);

        Assert.That(_cluster.History.Calls, Has.Count.EqualTo(1));
        Assert.That(Alerts(), Does.Contain("outage").And.Not.Contain("runs_late"));
    }

    // Three nodes send 192 at once, so most of the runs wait for some seconds after the resume.
    [Test]
    public void A_wait_for_a_pause_makes_no_run_late([Values("", InQueue)] string queue)
    {
        SetQueue(""" "max_concurrent":null """);
        Create(1000, $""" {queue} "paused":true, """);
        GoOnTo(300);

        ResumeAll();
        GoOnTo(450);

        Assert.That(_cluster.History.Calls, Has.Count.EqualTo(1000));
        Assert.That(Alerts(), Is.Empty);
    }

    [Test]
    public void A_run_is_late_a_minute_after_its_resume()
    {
        _cluster.World.Target.Shop = static _ => (200, 110_000);
        Create(600, """ "paused":true, """);
        GoOnTo(300);

        ResumeAll();
        GoOnTo(355);
        var soonAfter = Problems();
        GoOnTo(365);

        Assert.That(soonAfter, Is.Empty);
        Assert.That(Problems().Select(static one => one.Kind), Does.Contain("runs_late"));
    }

    // Each task's first run fails for minutes. The later ones then catch up for minutes, and wait for their host.
    [Test]
    public void A_wait_for_an_earlier_run_makes_no_run_late()
    {
        _cluster.World.Target.Shop = static _ => (500, 10);
        var tasks = Enumerable.Range(1, 250).Select(static number => $$$"""
            {"type":1,"format":"* * * * *","name":"{{{Shop}}}{{{number}}}","in_order":true,"done_within":"1h",
             "callback":{"url":"http://shop1.test/{{{number}}}"}}
            """);
        _cluster.Ask("createTasks", 0, $$"""{"tasks":[{{string.Join(',', tasks)}}]}""");
        GoOnTo(420);

        _cluster.World.Target.Shop = static _ => (200, 20_000);
        var failed = _cluster.History.Calls.Count;
        GoOnTo(780);

        Assert.That(_cluster.History.Calls, Has.Count.AtLeast(failed + (8 * 250)));
        Assert.That(Alerts(), Does.Not.Contain("runs_late"));
    }

    [Test]
    public void A_queue_without_limits_that_waits_for_its_host_is_a_problem()
    {
        _cluster.World.Target.Shop = static _ => (200, 10_000);
        SetQueue(""" "max_concurrent":null """);
        Create(800, InQueue);

        GoOnTo(70);

        Assert.That(Problems(Shop).Select(static one => one.Detail), Is.EqualTo(["max_per_host"]));
    }

    [Test]
    public void An_outage_keeps_its_alert_while_its_families_merge_and_fall_apart()
    {
        _cluster.World.Target.Shop = static _ => (500, 10);
        (string Call, string User)[] steps =
            [("createTask", "alice"), ("createTask", "bob"), ("deleteTask", "alice"), ("deleteTask", "bob")];
        List<string?> names = [];

        foreach (var (call, user) in steps)
        {
            const string Rest =
                ""","type":2,"format":"+1s","retry":{"for":"1h"},"callback":{"url":"http://shop1.test/1"}""";
            _cluster.Ask(call, 0, $$"""{"name":"user/{{user}}/trial"{{(call == "createTask" ? Rest : "")}}}""");
            _cluster.GoOn(90_000);
            names.AddRange(Problems().Select(static found => found.Name));
        }

        Assert.That(names, Is.EqualTo(["user/alice/trial", "user/*/trial", "user/bob/trial"]));
        Assert.That(Alerts(), Is.EqualTo("runs_retrying, end of runs_retrying"));
    }

    private void GoOnTo(int seconds) => _cluster.GoOnTo(_dueMs + (seconds * 1000L));

    private void KillAllUntil(int seconds)
    {
        _cluster.GoOn(1000);
        foreach (var machine in _cluster.World.Machines)
            _cluster.Kill(machine);
        GoOnTo(seconds);
        foreach (var machine in _cluster.World.Machines)
            machine.TryStart();
    }

    private void FailUntil(int seconds) =>
        _cluster.World.Target.Shop = _ => _cluster.NowMs < _dueMs + (seconds * 1000L) ? (502, 100) : (200, 2000);

    private void ResumeAll() => _cluster.Ask("changeTasks", 0, $$"""{"action":"resume","name_prefix":"{{Shop}}"}""");

    private void SetQueue(string fields)
    {
        _cluster.Ask("setQueue", 0, $$"""{"name":"prices",{{fields}}}""");
        _cluster.GoOn(500);
    }

    private void Create(int count, string options)
    {
        var tasks = Enumerable.Range(1, count).Select(number => $$$"""
            {"type":2,"format":"{{{_dueMs / 1000}}}","name":"{{{Shop}}}{{{number}}}",{{{options}}}"retry":{"for":"1h"},
             "callback":{"url":"http://shop1.test/{{{number}}}","timeout":600}}
            """);
        _cluster.Ask("createTasks", 0, $$"""{"tasks":[{{string.Join(',', tasks)}}]}""");
    }

    private Finding[] Problems(string team = "") => _cluster.Followers[0].Process!.Scheduler
        .FindProblems(NamePrefix.TryParse(team, out var prefix) ? prefix : null);

    private string Alerts(string team = "") => string.Join(
        ", ",
        from message in _hook.Messages
        where message.Team == team
        from incident in message.Body.GetProperty("incidents").EnumerateArray()
        select $"{(incident.GetProperty("over").GetBoolean() ? "end of " : "")}{incident.GetProperty("kind")}");
}
