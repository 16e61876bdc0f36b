using System.Text.Json;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Tests.Simulation.Gateways;

/// <summary>Where a lost contact meets other options, the actions of a person, and the failures of nodes.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class LostContactTests
{
    private const int SecondMs = 1000;
    private const int MinuteMs = 60_000;
    private const string Job = """{"name":"job"}""";

    /// <summary>A minute after the start.</summary>
    private const string Nightly = "1 0 * * *";

    private const string EveryMinute = "* * * * *";

    private SimulatedCluster _cluster = null!;
    private long _dueMs;

    private List<TargetCall> Calls => _cluster.History.Calls.FindAll(static call => call.Story == 1);

    private long[] MinutesOfCalls => [.. Calls.Select(call => (call.StartMs - _dueMs + SecondMs) / MinuteMs)];

    private string Timeline =>
        string.Join(' ', Calls.Zip(MinutesOfCalls, (call, at) => $"{(call.ScheduledMs - _dueMs) / MinuteMs}@{at}"));

    [TestCase(Nightly, """, "retry":{"max_attempts":3}""", new[] { 0, 10, 25.0 })]
    [TestCase(Nightly, """, "deadline":"25m" """, new[] { 0, 10, 25.0 })]
    [TestCase(Nightly, """, "deadline":"5m" """, new[] { 0.0 })]
    [TestCase(Nightly, """, "deadline":"5m", "retry":{"max_attempts":3}""", new[] { 0.0 })]
    [TestCase(Nightly, """, "retry":{"for":"1m"}""", new[] { 0, 10.0 })]
    [TestCase(Nightly, """, "in_order":true, "done_within":"5h" """, new[] { 0, 10, 25, 47.5 })]
    [TestCase("2026-01-01 00:01", """, "retry":{"for":"1m"}""", new[] { 0, 2.0 })]
    public void The_attempts_after_a_lost_contact_keep_the_limits_of_their_task(
        string format, string options, double[] minutes)
    {
        Start(format, options, respond: static _ => (504, MinuteMs));

        GoOnTo(65 * MinuteMs);

        Assert.That(
            Calls.Select(call => (call.StartMs - Calls[0].StartMs) / (double)MinuteMs),
            Is.EqualTo(minutes).Within(20).Percent);
    }

    [Test]
    public void A_fallback_starts_when_the_hour_is_over()
    {
        Start(Nightly, "", respond: static call => call.Story == 1 ? (504, MinuteMs) : (200, 1));
        Do("createTask", """{"name":"other","format":"@after job fails","callback":{"url":"http://shop.test/b/2"}}""");

        GoOnTo(75 * MinuteMs);

        Assert.That(_cluster.History.Calls[^1].Story, Is.EqualTo(2));
        Assert.That(_cluster.History.Calls[^1].StartMs - _dueMs, Is.InRange(61 * MinuteMs, 70 * MinuteMs));
    }

    /// <summary>Each call is shown as the minute of its run, and the minute in which it began.</summary>
    [TestCase("", "0@0 0@10 1@10 11@11")]
    [TestCase(""", "overlap":"skip" """, "0@0 0@10 11@11")]
    [TestCase(""", "retry":{"max_attempts":1}""", "0@0 1@10 11@11")]
    [TestCase(""", "retry":{"max_attempts":2}""", "0@0 0@10 1@10 11@11")]
    public void A_frequent_task_starts_nothing_until_the_timeout_is_over(string options, string expected)
    {
        Start(EveryMinute, options, FirstCallLosesContact);

        GoOnTo((11 * MinuteMs) + SecondMs);

        Assert.That(Timeline, Is.EqualTo(expected));
    }

    [Test]
    public void With_overlap_allow_the_next_run_starts_on_time()
    {
        Start(EveryMinute, """, "overlap":"allow" """, FirstCallLosesContact);

        GoOnTo((2 * MinuteMs) + SecondMs);

        Assert.That(Timeline, Is.EqualTo("0@0 1@1 2@2"));
    }

    [Test]
    public void The_run_gets_only_one_attempt_after_the_next_run_is_due()
    {
        Start(EveryMinute, "", respond: static _ => (504, MinuteMs));

        GoOnTo(35 * MinuteMs);

        Assert.That(Timeline, Is.EqualTo("0@0 0@10 1@20 1@30"));
    }

    [Test]
    public void The_wait_outlasts_a_restart_and_a_dismissal([Values] bool dismisses)
    {
        Start(EveryMinute, dismisses ? "" : """, "retry":{"max_attempts":1}""", FirstCallLosesContact);
        GoOnTo(30 * SecondMs);

        if (dismisses)
            Do("dismissRun", $$"""{"name":"job","scheduled_time":{{_dueMs / 1000}} }""");
        RestartAfter(5 * SecondMs);
        GoOnTo((10 * MinuteMs) + (30 * SecondMs));

        Assert.That(Timeline, Does.StartWith("0@0 1@10"));
    }

    [Test]
    public void A_follower_waits_for_the_timeout_too()
    {
        Start("@manual", "", respond: call => call.Story == 1 ? FirstCallLosesContact(call) : (200, 1));
        Do("createTask", """{"name":"first","format":"* * * * *","callback":{"url":"http://shop.test/b/2"}}""");
        Do("updateTask", """{"name":"job","format":"@after first"}""");

        GoOnTo(13 * MinuteMs);

        Assert.That(MinutesOfCalls[1], Is.EqualTo(10));
        Assert.That(Calls.Where(static call => call.IsOk).DistinctBy(static call => call.Run).Count(), Is.EqualTo(13));
    }

    [Test]
    public void The_times_that_an_outage_has_missed_do_not_overlap_the_attempt_after_a_lost_contact()
    {
        Start("1 * * * *", """, "misfire":"fire_all" """, FirstCallLosesContact);
        GoOnTo(MinuteMs);

        RestartAfter(200 * MinuteMs);
        GoOnTo(202 * MinuteMs);

        Assert.That(Timeline, Is.EqualTo("0@0 0@201 60@201 120@201 180@201"));
    }

    [TestCase("", "runs_retrying")]
    [TestCase(""", "retry":{"max_attempts":1}""", "tasks_held_back")]
    public void Status_says_until_when_the_task_stands_still_and_its_command_ends_that(string options, string kind)
    {
        Start(EveryMinute, options, FirstCallLosesContact);
        GoOnTo((3 * MinuteMs) + (10 * SecondMs));

        var status = Do("status?", "");
        var found = status.GetProperty("problems").EnumerateArray()
            .Concat(status.GetProperty("notices").EnumerateArray()).Single(one => $"{one.GetProperty("kind")}" == kind);
        var runId = Regex.Match($"{found.GetProperty("message")}", @"xcron retry (\S+)").Groups[1].Value;
        Do("retryRun", $$"""{"run_id":"{{runId}}"}""");
        GoOnTo((4 * MinuteMs) + SecondMs);

        Assert.That($"{found.GetProperty("message")}", Does.Contain("00:11"));
        Assert.That(Timeline, Does.StartWith("0@0 0@3").And.EndWith("4@4"));
    }

    [TestCase(119, 2)]
    [TestCase(230, 10)]
    public void Any_5xx_after_two_minutes_is_a_lost_contact(int seconds, int minuteOfRetry)
    {
        Start(Nightly, "", respond: call => call.Attempt == 1 ? (500, seconds * SecondMs) : (200, 1));

        GoOnTo(13 * MinuteMs);

        Assert.That(MinutesOfCalls[1], Is.InRange(minuteOfRetry, minuteOfRetry * 1.2));
    }

    [TestCase("", 3, 1)]
    [TestCase("", 34, 10)]
    [TestCase(""", "deadline":"30s" """, 3, null)]
    [TestCase(""", "deadline":"30s", "retry":{"max_attempts":9}""", 34, null)]
    public void A_single_node_knows_when_it_has_died(string options, int seconds, int? minuteOfRetry)
    {
        Start(Nightly, options, respond: static call => (200, call.Attempt == 1 ? 90 * SecondMs : 1));
        GoOnTo(seconds * SecondMs);

        RestartAfter(MinuteMs);
        GoOnTo(11 * MinuteMs);

        Assert.That(MinutesOfCalls.Skip(1).Cast<long?>().SingleOrDefault(), Is.EqualTo(minuteOfRetry));
    }

    [Test]
    public void The_calls_of_a_single_node_do_not_give_a_silent_worker_more_time()
    {
        const string LongJob = """, "async":{"timeout":"1h","heartbeat":"1m"}""";
        Start(Nightly, LongJob, respond: static call => call.Story == 1 ? (202, 1) : (200, 3000));
        Do("createTask", """{"format":"@every 10s","callback":{"url":"http://shop.test/b/2"}}""");

        GoOnTo(70 * SecondMs);

        Assert.That(Calls, Has.Count.EqualTo(2));
    }

    [Test]
    public void A_resume_does_not_start_the_run_beside_itself()
    {
        Start(Nightly, "", respond: static _ => (503, 30 * SecondMs));
        GoOnTo(MinuteMs);

        Do("pauseTask", Job);
        Do("resumeTask", Job);
        GoOnTo(11 * MinuteMs);

        Assert.That(MinutesOfCalls, Is.EqualTo((long[])[0, 10]));
    }

    [Test]
    public void A_retry_by_a_person_is_sent_at_once_and_its_plan_says_that_the_service_may_still_be_working()
    {
        Start(Nightly, "", respond: static _ => (503, 30 * SecondMs));
        GoOnTo(MinuteMs);
        var run = Do("listRuns?name=job", "").GetProperty("runs")[0];
        var retry = $$"""{"run_id":"{{run.GetProperty("run_id")}}" """;

        var plan = Do("retryRun", retry + """, "dry_run":true}""");
        Do("retryRun", retry + "}");
        _cluster.GoOn(SecondMs);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(run.GetProperty("work").GetString(), Is.EqualTo("unknown"));
        Assert.That(run.GetProperty("error_kind").GetString(), Is.EqualTo("http_503"));
        Assert.That($"{plan.GetProperty("warnings")}", Does.Contain("may still be working"));
        Assert.That(MinutesOfCalls, Is.EqualTo((long[])[0, 1]));
    }

    [Test]
    public void A_lost_contact_frees_the_slot_of_its_queue([Values] bool nodeDies)
    {
        Start(Nightly, """, "queue":"one" """, respond: static call => (504, call.Story == 1 ? MinuteMs : 1), nodes: 3);
        GoOnTo(20 * SecondMs);
        Do("createTask", """{"format":"+1s","queue":"one","callback":{"url":"http://shop.test/b/2"}}""");

        if (nodeDies)
            _cluster.Kill(Sender());
        GoOnTo(61 * SecondMs);

        Assert.That(_cluster.History.Calls.Select(static call => call.Story).Take(2), Is.EqualTo((int[])[1, 2]));
        Assert.That(Calls, Has.Count.EqualTo(1));
    }

    [TestCase(Nightly, "", 3, false, Description = "a young claim")]
    [TestCase(Nightly, "", 34, true)]
    [TestCase(Nightly, """, "retry":{"max_attempts":2}""", 34, true)]
    [TestCase(Nightly, """, "deadline":"5m" """, 34, false)]
    [TestCase(Nightly, """, "retry":{"for":"5m"}""", 34, true)]
    [TestCase("1,3 0 * * *", "", 34, true, Description = "the next run waits")]
    [TestCase("1,3 0 * * *", """, "overlap":"allow" """, 34, false)]
    public void The_wait_after_the_death_of_a_node_never_ends_a_run(
        string format, string options, int seconds, bool waits)
    {
        foreach (var nodes in (int[])[1, 3])
        {
            Start(format, options, respond: static call => (200, call.Attempt == 1 ? 90 * SecondMs : 1), nodes);
            GoOnTo(seconds * SecondMs);
            var sender = Sender();

            _cluster.Kill(sender);
            _cluster.GoOn(20 * SecondMs);
            sender.TryStart();
            GoOnTo(11 * MinuteMs);

            Assert.That((Calls[1].Run, Calls[1].Status), Is.EqualTo((Calls[0].Run, 200)));
            Assert.That(MinutesOfCalls[1], Is.EqualTo(waits ? 10 : 0), $"{nodes} nodes");
        }
    }

    [Test]
    public void The_success_of_a_node_that_was_cut_off_counts_when_it_is_back()
    {
        Start(Nightly, "", respond: static _ => (200, 90 * SecondMs), nodes: 3);
        GoOnTo(30 * SecondMs);

        _cluster.CutOff(Sender());
        GoOnTo(2 * MinuteMs);
        _cluster.World.Network.MendAll();
        GoOnTo(12 * MinuteMs);

        var run = Do("listRuns?name=job", "").GetProperty("runs")[0];
        Assert.That((Calls.Count, run.GetProperty("status").GetString()), Is.EqualTo((1, "ok")));
    }

    [TestCase("", 0, 8)]
    [TestCase("", 600, 10)]
    [TestCase(""", "retry":{"max_attempts":9,"min_backoff":"15m","max_backoff":"15m"}""", 0, 12)]
    public void The_end_of_an_outage_wakes_a_run_unless_the_service_or_the_task_has_chosen_its_wait(
        string options, int retryAfterSeconds, int earliestMinute)
    {
        const int BackMs = 8 * MinuteMs;
        Start(Nightly, options, respond: call =>
        {
            call.RetryAfterSeconds = retryAfterSeconds;
            return (call.StartMs < _dueMs + BackMs ? 503 : 200, 1);
        });
        GoOnTo(BackMs);

        Do("createTask", """{"format":"+1s","callback":{"url":"http://shop.test/a/2"}}""");
        GoOnTo(16 * MinuteMs);

        var lateMs = Calls.Single(static call => call.Status == 200).StartMs - _dueMs;
        var slackMs = options == "" ? 2 * SecondMs : 3 * MinuteMs;
        Assert.That(lateMs - (earliestMinute * MinuteMs), Is.InRange(0, slackMs));
    }

    private void Start(string format, string options, Func<TargetCall, (int, int)> respond, int nodes = 1)
    {
        _cluster = SimulatedCluster.Form(seed: 1, nodes);
        _cluster.World.Target.Shop = respond;
        _dueMs = ((_cluster.NowMs / MinuteMs) + 1) * MinuteMs;
        Do("setQueue", """{"name":"one","max_concurrent":1}""");
        Do("createTask", $$"""
            {"name":"job","format":"{{format}}","timezone":"UTC","callback":{"url":"http://shop.test/a/1"}{{options}}}
            """);
    }

    private (int, int) FirstCallLosesContact(TargetCall call) => Calls.Count == 1 ? (502, 15 * SecondMs) : (200, 1);

    private void RestartAfter(long downMs)
    {
        var machine = _cluster.World.Machines.Single();
        _cluster.Kill(machine);
        _cluster.GoOn(downMs);
        machine.TryStart();
    }

    private SimulatedMachine Sender() =>
        _cluster.World.Machines.Single(machine => machine.Process?.Session == Calls[0].Sender);

    private void GoOnTo(long afterDueMs) => _cluster.GoOnTo(_dueMs + afterDueMs);

    private JsonElement Do(string call, string body)
    {
        var operation = _cluster.Ask(call, 0, body);
        _cluster.GoOnUntil(() => operation.Code is not null, 5 * SecondMs);
        Assert.That(operation.Code, Is.Zero, operation.Text);
        return operation.Data;
    }
}
