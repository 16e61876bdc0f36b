using System.Text.Json;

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

    private SimulatedCluster _cluster = null!;
    private long _dueMs;

    private List<TargetCall> Calls => _cluster.History.Calls.FindAll(static call => call.Story == 1);

    private long[] MinutesOfCalls => [.. Calls.Select(call => (call.StartMs - _dueMs + SecondMs) / MinuteMs)];

    [TestCase(Nightly, """, "retry":{"max_attempts":3}""", new long[] { 0, 10, 30 })]
    [TestCase(Nightly, """, "deadline":"25m" """, new long[] { 0, 10, 25 })]
    [TestCase(Nightly, """, "deadline":"5m" """, new long[] { 0 })]
    [TestCase(Nightly, """, "in_order":true, "done_within":"5h" """, new long[] { 0, 10, 30, 70 })]
    [TestCase("1 0,1 * * *", """, "max_runs":2, "retry":{"for":"2h"}""", new long[] { 0, 10, 30, 50, 60, 70 })]
    public void The_attempts_after_a_lost_contact_keep_the_limits_of_their_task(
        string format, string options, long[] minutes)
    {
        Start(format, options, respond: static _ => (504, MinuteMs));

        GoOnTo(75 * MinuteMs);

        Assert.That(MinutesOfCalls, Is.EqualTo(minutes));
    }

    [Test]
    public void A_fallback_starts_after_the_second_lost_contact()
    {
        Start(Nightly, "", respond: static call => call.Story == 1 ? (504, MinuteMs) : (200, 1));
        Do("createTask", """{"name":"other","format":"@after job fails","callback":{"url":"http://shop.test/b/2"}}""");

        GoOnTo(40 * MinuteMs);

        Assert.That(MinutesOfCalls, Is.EqualTo((long[])[0, 10]));
        Assert.That(_cluster.History.Calls[^1].StartMs - _dueMs, Is.InRange(11 * MinuteMs, 12 * MinuteMs));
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
    [TestCase(Nightly, """, "retry":{"for":"5m"}""", 34, false)]
    [TestCase("1,3 0 * * *", "", 34, false, Description = "the next run comes first")]
    public void The_wait_after_the_death_of_a_node_never_ends_a_run(
        string format, string options, int seconds, bool waits)
    {
        foreach (var nodes in (int[])[1, 3])
        {
            Start(format, options, respond: static call => (200, call.Attempt == 1 ? 90 * SecondMs : 1), nodes);
            GoOnTo(seconds * SecondMs);
            var sender = Sender();

            _cluster.Kill(sender);

            // A single node does not know when it has died, and goes by the time of its start.
            _cluster.GoOn((nodes == 1 ? 2 : 20) * SecondMs);
            sender.TryStart();
            GoOnTo(11 * MinuteMs);

            Assert.That((Calls[1].Run, Calls[1].Status), Is.EqualTo((Calls[0].Run, 200)));
            Assert.That(MinutesOfCalls[1], Is.EqualTo(waits ? 10 : 0), $"{nodes} nodes");
        }
    }

    [Test]
    public void A_call_that_an_orderly_stop_cuts_off_waits_for_its_timeout()
    {
        Start(Nightly, "", respond: static _ => (200, 5 * MinuteMs), nodes: 3);
        GoOnTo(SecondMs);

        Sender().Process!.Stop();
        GoOnTo(11 * MinuteMs);

        Assert.That(MinutesOfCalls, Is.EqualTo((long[])[0, 10]));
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
