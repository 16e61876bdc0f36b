using System.Text.Json;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Retries alert unless there is evidence that their service works, and a pause is no all-clear.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RetryAlertTests
{
    private const string ForAnHour = """ "retry":{"for":"1h"} """;
    private const string InQueue = $""" {ForAnHour},"queue":"shop/prices" """;

    private readonly SimulatedCluster _cluster = SimulatedCluster.Form(1, nodes: 1);
    private readonly AlertHook _hook;
    private readonly long _dueMs;
    private int _lastNumber;

    /// <summary>The queue allows one price a second.</summary>
    public RetryAlertTests()
    {
        _hook = new AlertHook(_cluster.World, teams: ["shop/"]);
        _hook.Begin();
        _cluster.GoOn(8000);
        _dueMs = ((_cluster.NowMs / 1000) + 5) * 1000;
        FailIf(static _ => false);
        SetQueue(""" "max_concurrent":2 """);
    }

    private long Second => (_cluster.NowMs - _dueMs) / 1000;

    [Test]
    public void A_long_job_that_a_worker_has_after_a_503_is_not_retrying()
    {
        _cluster.World.Target.Shop = static call => (call.Attempt == 1 ? 503 : 202, 10);
        Create(1, $$""" {{ForAnHour}},"async":{"timeout":"2h","heartbeat":"10m"} """);

        GoOnTo(300);

        Assert.That(_cluster.History.Calls.Select(static call => call.Status), Is.EqualTo([503, 202]));
        Assert.That((Alerts(), Problems().Length), Is.EqualTo(("", 0)));
    }

    [Test]
    public void A_long_job_whose_last_request_got_no_response_is_not_taken_to_be_with_a_worker()
    {
        _cluster.World.Target.Shop = static call => (call.Attempt == 1 ? 503 : 0, 10);
        Create(1, """ "retry":{"max_attempts":2},"async":{"timeout":"2h"} """);

        GoOnTo(700);

        Assert.That(Text(Problems().Single(), "kind"), Is.EqualTo("runs_retrying"));
    }

    [Test]
    public void An_all_clear_does_not_describe_the_failure()
    {
        FailIf(_ => Second < 30);
        Create(1, """ "retry":{"max_attempts":1} """);
        GoOnTo(40);

        Ask("runTask", """{"name":"shop/1","extra":true}""");
        GoOnTo(70);

        string[] failure = ["work", "http_status"];
        Assert.That(Alerts(), Is.EqualTo("task_failing, end of task_failing"));
        Assert.That(
            Incidents().Select(one => one.EnumerateObject().Count(field => failure.Contains(field.Name))),
            Is.EqualTo([2, 0]));
    }

    [Test]
    public void A_long_job_whose_workers_keep_dying_alerts_once()
    {
        _cluster.World.Target.Shop = static _ => (202, 10);
        Create(1, $$""" {{ForAnHour}},"async":{"timeout":"2h","heartbeat":40} """);

        GoOnTo(900);

        Assert.That(Alerts(), Is.EqualTo("runs_retrying"));
    }

    [Test]
    public void A_resume_after_the_service_is_back_sends_no_alert([Values] bool isQueue)
    {
        FailIf(_ => Second < 20);
        Create(160, InQueue);
        GoOnTo(15);
        SetPaused(isQueue, true);
        GoOnTo(200);

        SetPaused(isQueue, false);
        GoOnTo(450);

        Assert.That(Successes(), Is.EqualTo(160));
        Assert.That(Alerts(), Does.Not.Contain("runs_retrying"));
    }

    [Test]
    public void A_resume_while_the_service_is_still_down_alerts_after_late_after([Values] bool isQueue)
    {
        FailIf(static _ => true);
        Create(5, InQueue);
        GoOnTo(15);
        SetPaused(isQueue, true);
        GoOnTo(200);

        SetPaused(isQueue, false);
        GoOnTo(255);
        var soonAfter = Alerts();
        GoOnTo(280);

        Assert.That(soonAfter, Does.Not.Contain("runs_retrying"));
        Assert.That(Alerts(), Does.Contain("runs_retrying"));
    }

    [Test]
    public void The_alert_of_an_outage_ends_when_its_runs_are_done_and_not_at_a_pause([Values] bool isQueue)
    {
        FailIf(_ => Second < 100);
        Create(160, InQueue);
        GoOnTo(90);
        SetPaused(isQueue, true);
        GoOnTo(200);
        SetPaused(isQueue, false);

        GoOnTo(300);
        var draining = (Alerts("runs_retrying"), Text(Problems().Single(), "next", "action"));
        GoOnTo(400);

        Assert.That(draining, Is.EqualTo(("runs_retrying", "wait")));
        Assert.That(Alerts("runs_retrying"), Is.EqualTo("runs_retrying, end of runs_retrying"));
    }

    [Test]
    public void An_alert_that_a_paused_order_keeps_open_does_not_hide_the_next_outage()
    {
        FailIf(static _ => true);
        Create(1, ForAnHour);
        GoOnTo(90);
        SetPaused(isQueue: false, true);

        Create(1, ForAnHour, dueSecond: 200);
        GoOnTo(290);

        Assert.That(Alerts(), Is.EqualTo("runs_retrying, runs_retrying"));
    }

    [Test]
    public void A_further_502_while_a_backlog_drains_sends_no_alert([Values] bool hasOwnPaths)
    {
        var hasFailedAgain = false;
        FailIf(call =>
        {
            var failsAgain = Second >= 100 && call.Attempt > 1 && !hasFailedAgain;
            hasFailedAgain |= failsAgain;
            return Second < 5 || failsAgain;
        });
        Create(300, InQueue, hasOwnPaths: hasOwnPaths);

        GoOnTo(400);

        Assert.That((Alerts(), hasFailedAgain, Successes()), Is.EqualTo(("", true, 300)));
    }

    [Test]
    public void A_counted_retry_behind_first_attempts_sends_no_alert()
    {
        FailIf(static call => call is { Story: 1, Attempt: 1 });
        Create(1, """ "retry":{"max_attempts":5,"min_backoff":3},"queue":"shop/prices" """, dueSecond: -1);
        Create(300, """ "retry":{"max_attempts":5},"queue":"shop/prices" """);

        GoOnTo(400);

        var retry = _cluster.History.Calls.Single(static call => call.Attempt == 2);
        Assert.That(retry.StartMs - _dueMs, Is.GreaterThan(200_000));
        Assert.That(Alerts(), Is.Empty);
    }

    [Test]
    public void A_backlog_of_retries_that_will_make_its_deadline_sends_no_alert()
    {
        FailIf(_ => Second < 7);
        Create(300, $""" {InQueue},"deadline":400 """);

        GoOnTo(420);

        Assert.That((Alerts(), Successes()), Is.EqualTo(("", 300)));
    }

    [Test]
    public void The_forecast_warns_of_a_narrow_queue_also_after_a_deployment([Values(0, 7)] int failingSeconds)
    {
        FailIf(_ => Second < failingSeconds);
        Create(900, $""" {InQueue},"deadline":600 """);

        GoOnTo(90);
        var early = (Alerts(), Problems().Single().GetProperty("at_risk").GetInt32());
        GoOnTo(590);

        Assert.That(early.Item1, Is.EqualTo("queue_backlog"));
        Assert.That(early.Item2, Is.InRange(280, 330));
        Assert.That(Alerts(), Is.EqualTo("queue_backlog"), "the service is not blamed");
    }

    [Test]
    public void A_pause_does_not_end_the_warning_of_the_forecast([Values] bool isQueue)
    {
        Create(900, $""" {InQueue},"deadline":600 """);
        GoOnTo(90);

        SetPaused(isQueue, true);
        GoOnTo(250);
        SetPaused(isQueue, false);
        GoOnTo(400);

        Assert.That(Alerts("queue_backlog"), Does.StartWith("queue_backlog").And.Not.Contain("end of"));
    }

    [Test]
    public void The_time_of_a_pause_does_not_count_as_a_slow_queue()
    {
        _cluster.World.Target.Shop = static _ => (200, 10_000);
        Create(60, $""" {InQueue},"deadline":700 """);
        GoOnTo(25);
        SetPaused(isQueue: false, true);
        GoOnTo(300);

        SetPaused(isQueue: false, false);
        GoOnTo(600);

        Assert.That((Alerts(), Successes()), Is.EqualTo(("", 60)));
    }

    [Test]
    public void A_resume_that_leaves_too_little_time_for_the_rate_warns_at_once()
    {
        SetQueue(""" "max_concurrent":null,"max_per_second":1 """);
        Create(150, $""" {InQueue},"deadline":200 """);
        SetPaused(isQueue: true, true);
        GoOnTo(130);

        SetPaused(isQueue: true, false);
        GoOnTo(150);

        Assert.That(Alerts("queue_backlog"), Is.EqualTo("queue_backlog"));
    }

    [Test]
    public void The_forecast_does_not_judge_a_queue_by_one_slow_first_call()
    {
        _cluster.World.Target.Shop = _ => (200, Second < 1 ? 100_000 : 1);
        SetQueue(""" "max_concurrent":1 """);
        Create(100, $""" {InQueue},"deadline":600 """);

        GoOnTo(200);

        Assert.That((Alerts(), Successes()), Is.EqualTo(("", 100)));
    }

    [Test]
    public void A_queue_whose_first_calls_hang_warns_at_half_of_the_deadline()
    {
        _cluster.World.Target.Shop = static _ => (0, 0);
        Create(100, $""" {InQueue},"deadline":300 """);

        GoOnTo(175);

        Assert.That(Alerts(), Is.EqualTo("queue_backlog"));
    }

    [Test]
    public void A_team_is_told_that_retries_wait_in_its_paused_queue()
    {
        FailIf(_ => Second < 20);
        Create(30, InQueue);
        GoOnTo(15);

        SetPaused(isQueue: true, true);
        GoOnTo(100);

        Assert.That(Incidents("shop/").Select(static one => Text(one, "message")), Has.One.Contain("30 runs"));
    }

    [Test]
    public void Bad_orders_beside_a_service_that_works_alert_without_blaming_it()
    {
        _cluster.World.Target.Shop = static call => (call.Story <= 2 ? 500 : 200, 10);
        Create(2, ForAnHour);
        for (var second = 0; second < 300; second++)
            Create(3, ForAnHour, second);

        GoOnTo(300);

        var alert = Incidents().Single();
        Assert.That(Text(alert, "message"), Does.Contain("Most other calls to that service succeed"));
        Assert.That(Text(Problems().Single(), "count"), Is.EqualTo("2"));
    }

    // Retries with fewer failures go first, so no bad price has its third attempt before the backlog has drained.
    [Test]
    public void Bad_prices_in_a_backlog_of_retries_alert_before_their_third_attempt()
    {
        _cluster.World.Target.Shop = call => Second < 5 ? (429, 10) : call.Story % 15 == 0 ? (500, 10) : (200, 2000);
        Create(300, InQueue);

        GoOnTo(150);

        Assert.That(Alerts(), Is.EqualTo("runs_retrying"));
    }

    [TestCase(500, 25, TestName = "A_short_spell_of_errors_in_a_backlog_of_retries_sends_no_alert")]
    [TestCase(502, 150, TestName = "A_bad_instance_in_a_backlog_of_retries_is_not_taken_for_bad_items")]
    public void Retries_that_fail_once_more(int status, int forSeconds)
    {
        _cluster.World.Target.Shop = call =>
        {
            var failsAgain = call.Attempt == 2 && call.Story % 10 == 0 && Second >= 70 && Second < 70 + forSeconds;
            return Second < 5 ? (429, 10) : failsAgain ? (status, 10) : (200, 2000);
        };
        Create(300, InQueue);

        GoOnTo(400);

        Assert.That((Alerts(), Successes()), Is.EqualTo(("", 300)));
    }

    [Test]
    public void A_price_that_keeps_failing_after_a_resume_alerts_before_an_outage_hides_it()
    {
        _cluster.World.Target.Shop = static call => call.Story == 1 ? (500, 10) : (200, 2000);
        Create(1, InQueue, dueSecond: -1);
        Create(200, InQueue);
        GoOnTo(1);
        SetPaused(isQueue: false, true);
        GoOnTo(50);

        SetPaused(isQueue: false, false);
        GoOnTo(78);
        FailIf(static _ => true);
        GoOnTo(100);

        Assert.That(Alerts(), Is.EqualTo("runs_retrying"));
    }

    [Test]
    public void A_bad_price_that_was_repaired_in_a_pause_does_not_alert_again_at_the_resume([Values] bool isQueue)
    {
        _cluster.World.Target.Shop = call => call.Story == 1 && Second < 100 ? (500, 10) : (200, 2000);
        Create(1, InQueue, dueSecond: -1);
        Create(200, InQueue);
        GoOnTo(100);
        SetPaused(isQueue, true);
        GoOnTo(130);

        SetPaused(isQueue, false);
        GoOnTo(300);

        Assert.That(Alerts("runs_retrying"), Is.EqualTo("runs_retrying, end of runs_retrying"));
    }

    [Test]
    public void A_service_that_fails_most_calls_alerts_although_each_run_gets_through()
    {
        _cluster.World.Target.Shop = static call => (call.Attempt <= 4 ? 500 : 200, 10);
        for (var second = 0; second < 200; second += 3)
            Create(1, ForAnHour, second);

        GoOnTo(135);

        Assert.That(Alerts(), Is.EqualTo("runs_retrying"));
    }

    [Test]
    public void A_restart_neither_opens_nor_ends_an_alert([Values(5, 80)] int failingSeconds)
    {
        FailIf(_ => Second < failingSeconds);
        Create(300, InQueue);
        GoOnTo(150);
        var before = Alerts();

        _cluster.Kill(_cluster.World.Machines[0]);
        _cluster.World.Machines[0].TryStart();
        GoOnTo(280);

        Assert.That(before, Is.EqualTo(failingSeconds < 60 ? "" : "runs_retrying"));
        Assert.That(Alerts(), Is.EqualTo(before));
    }

    [Test]
    public void A_corrected_url_is_not_blamed_for_the_error_of_the_old_one()
    {
        _cluster.World.Target.Shop = static call => call.Story == 1 ? (404, 10) : (200, 100_000);
        Create(1, ForAnHour);
        GoOnTo(400);

        Ask("updateTask", """{"name":"shop/1","callback":{"url":"http://shop1.test/right/2","timeout":600}}""");
        var beforeAttempt = Text(Problems().Single(), "message");
        _cluster.GoOnUntil(() => _cluster.History.Calls[^1].Story == 2, 300_000);
        var duringAttempt = Text(Problems().Single(), "message");

        Assert.That(
            new[] { beforeAttempt, duringAttempt },
            Has.All.Contain("an earlier URL, and failed: HTTP 404. The next goes to http://shop1.test/right/*."));
    }

    [TestCase(true, 48)]
    [TestCase(false, 48)]
    [TestCase(false, 3)]
    public void One_retrying_task_does_not_hide_others_of_its_family_at_another_service(bool hasWordIds, int others)
    {
        _cluster.World.Target.Shop = static _ => (502, 10);
        CreateInvoices(1, "shop1.test/a", dueSecond: 0);
        GoOnTo(200);
        var before = Alerts();

        CreateInvoices(others, "shop2.test/b", dueSecond: 210);
        GoOnTo(400);

        Assert.That(before, Is.EqualTo("runs_retrying"));
        Assert.That(Alerts(), Does.Not.Contain("end of"));
        Assert.That(Text(Incidents().Last(), "message"), Does.Contain("shop2.test"));

        void CreateInvoices(int count, string endpoint, int dueSecond)
        {
            var tasks =
                from number in Enumerable.Range(_lastNumber + 1, count)
                let id = string.Concat($"{number}".Select(digit => hasWordIds ? (char)(digit - '0' + 'k') : digit))
                select $$$"""
                    {"format":"{{{(_dueMs / 1000) + dueSecond}}}","name":"invoice/{{{id}}}/send",{{{ForAnHour}}},
                     "callback":{"url":"http://{{{endpoint}}}/{{{number}}}"}}
                    """;
            Ask("createTasks", $$"""{"tasks":[{{string.Join(',', tasks)}}]}""");
            _lastNumber += count;
        }
    }

    private static string Text(JsonElement json, params string[] path) =>
        $"{path.Aggregate(json, static (parent, name) => parent.GetProperty(name))}";

    private void GoOnTo(int second) => _cluster.GoOnTo(_dueMs + (second * 1000L));

    private void FailIf(Func<TargetCall, bool> fails) =>
        _cluster.World.Target.Shop = call => fails(call) ? (502, 10) : (200, 2000);

    private int Successes() => _cluster.History.Calls.Count(static call => call.Status == 200);

    private JsonElement Ask(string call, string body)
    {
        var operation = _cluster.Ask(call, 0, body);
        _cluster.GoOnUntil(() => operation.Code is not null, 1000);
        Assert.That(operation.Code, Is.Zero, operation.Text);
        return operation.Data;
    }

    private void SetQueue(string fields) => Ask("setQueue", $$"""{"name":"shop/prices",{{fields}}}""");

    private void SetPaused(bool isQueue, bool isPaused)
    {
        if (isQueue)
            SetQueue($""" "paused":{(isPaused ? "true" : "false")} """);
        else
            Ask("changeTasks", $$"""{"action":"{{(isPaused ? "pause" : "resume")}}","name_prefix":"shop/"}""");
    }

    /// <param name="hasOwnPaths">Whether each task has an endpoint of its own, because its URL has a word.</param>
    private void Create(int count, string options, int dueSecond = 0, bool hasOwnPaths = false)
    {
        var tasks =
            from number in Enumerable.Range(_lastNumber + 1, count)
            let word = hasOwnPaths ? string.Concat($"{number}".Select(static digit => (char)(digit - '0' + 'k'))) : "a"
            select $$$"""
                {"type":2,"format":"{{{(_dueMs / 1000) + dueSecond}}}","name":"shop/{{{number}}}",{{{options}}},
                 "callback":{"url":"http://shop1.test/{{{word}}}/{{{number}}}","timeout":600}}
                """;
        Ask("createTasks", $$"""{"tasks":[{{string.Join(',', tasks)}}]}""");
        _lastNumber += count;
    }

    private JsonElement[] Problems() => [.. Ask("status?", "").GetProperty("problems").EnumerateArray()];

    private IEnumerable<JsonElement> Incidents(string team = "") => _hook.Messages.Where(one => one.Team == team)
        .SelectMany(static message => message.Body.GetProperty("incidents").EnumerateArray());

    private string Alerts(string? kind = null) => string.Join(
        ", ",
        from incident in Incidents()
        where kind is null || Text(incident, "kind") == kind
        select (incident.GetProperty("over").GetBoolean() ? "end of " : "") + Text(incident, "kind"));
}
