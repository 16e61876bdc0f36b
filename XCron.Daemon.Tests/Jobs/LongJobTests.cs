using System.Net;
using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Tasks with async, from the callback to the last report.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class LongJobTests : IDisposable
{
    private const string Async = """ "async": {"timeout": 100, "heartbeat": 10} """;
    private const string Once = $$"""{{Async}}, "retry": {"max_attempts": 1}""";

    private readonly JobWorld _world = new();

    private List<JobWorld.Call> Calls => _world.Calls;

    [Test]
    public async Task An_accepted_run_is_running_with_its_progress_until_its_worker_reports_success()
    {
        var call = await StartAsync(Async);

        var stops = await _world.StopsAsync(call, "running", """, "progress": 0.4, "message": "第 2 批" """);
        var running = (await _world.GetAsync("queryTask?name=job")).GetProperty("current_run");
        await _world.StopsAsync(call, "ok", """, "message": "1200 orders" """);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(stops, Is.False);
            Assert.That(running.GetProperty("status").GetString(), Is.EqualTo("running"));
            Assert.That(running.GetProperty("progress").GetDouble(), Is.EqualTo(0.4));
            Assert.That(running.GetProperty("message").GetString(), Is.EqualTo("第 2 批"));
            Assert.That(await NewestAsync("message"), Is.EqualTo("1200 orders"));
            Assert.That(await _world.StateAsync("job"), Is.EqualTo("completed"));
        }
    }

    [TestCase(Async, "10")]
    [TestCase(""" "async": {"timeout": 100, "heartbeat": 1.5} """, "1.500")]
    [TestCase(""" "async": {"timeout": 100} """, null)]
    public async Task The_callback_tells_the_worker_its_heartbeat(string options, string? heartbeat) =>
        Assert.That((await StartAsync(options)).Heartbeat, Is.EqualTo(heartbeat));

    [TestCase(""" "async": {"timeout": 100, "must_report": false} """, HttpStatusCode.OK)]
    [TestCase("", HttpStatusCode.Accepted)]
    public async Task Only_202_to_a_task_with_async_accepts_a_run(string options, HttpStatusCode status)
    {
        _world.Respond = JobWorld.Always(status);

        var call = await StartAsync(options);

        Assert.That((await _world.StatusesAsync("job"), call.Token is null), Is.EqualTo(("ok", options.Length == 0)));
    }

    [Test]
    public async Task No_restart_sends_an_accepted_run_again_and_silence_during_an_outage_proves_nothing()
    {
        await StartAsync(Once);

        await _world.RestartAsync(downSeconds: 500);
        await _world.PassAsync(9.5);
        var inGrace = await _world.StatusesAsync("job");
        await _world.PassAsync(1);

        Assert.That((inGrace, await _world.StatusesAsync("job"), Calls.Count), Is.EqualTo(("running", "failed", 1)));
    }

    [Test]
    public async Task A_report_that_the_log_has_refused_counts_as_an_outage()
    {
        var call = await StartAsync(Once);
        await _world.PassAsync(8);

        _world.Proposer.NextFault = static () => MemoryProposer.Fault.Rejected;
        await _world.ReportAsync(call, "running");
        _world.Proposer.NextFault = static () => MemoryProposer.Fault.None;
        await _world.PassAsync(9.5);
        var inGrace = await _world.StatusesAsync("job");
        await _world.PassAsync(1);

        Assert.That((inGrace, await _world.StatusesAsync("job")), Is.EqualTo(("running", "failed")));
    }

    [Test]
    public async Task After_a_pause_of_the_process_a_worker_without_heartbeat_gets_a_minute()
    {
        await StartAsync(""" "async": {"timeout": 5}, "retry": {"max_attempts": 1} """);

        _world.Clock.Advance(20_000);
        await _world.PassAsync(59);
        var inGrace = await _world.StatusesAsync("job");
        await _world.PassAsync(2);

        Assert.That(inGrace, Is.EqualTo("running"));
        Assert.That(await ErrorAsync(), Is.EqualTo("no final report within 5 s (async.timeout)"));
    }

    [Test]
    public async Task No_job_expires_in_the_first_moment_of_an_outage()
    {
        await StartAsync(Once);
        await _world.PassAsync(9.5);

        _world.Replica.Barrier = static () => false;
        await _world.PassAsync(1);
        _world.Replica.Barrier = static () => true;
        await _world.PassAsync(9);
        var inGrace = await _world.StatusesAsync("job");
        await _world.PassAsync(1);

        Assert.That((inGrace, await _world.StatusesAsync("job")), Is.EqualTo(("running", "failed")));
    }

    [Test]
    public async Task Reports_keep_a_run_alive_until_its_timeout()
    {
        var call = await StartAsync(Once);

        for (var seconds = 9; seconds < 100; seconds += 9)
        {
            await _world.PassAsync(9);
            Assert.That(await _world.StopsAsync(call, "running"), Is.False);
        }

        await _world.PassAsync(1.5);
        Assert.That(await ErrorAsync(), Is.EqualTo("no final report within 100 s (async.timeout)"));
    }

    [Test]
    public async Task After_silence_the_retry_has_a_new_token_and_the_old_one_counts_only_for_success()
    {
        var first = await StartAsync(Async);

        await _world.PassAsync(12);
        var error = await ErrorAsync();
        var stops = (await _world.StopsAsync(first, "running"), await _world.StopsAsync(first, "failed"));
        var before = await _world.StatusesAsync("job");
        await _world.StopsAsync(first, "ok");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(error, Does.StartWith("silent since 2027-01-15T08:00:01Z"));
            Assert.That(Calls.Select(static call => call.Token), Is.Unique.And.Exactly(2).Items);
            Assert.That((stops, before), Is.EqualTo(((true, true), "running")));
            Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
            Assert.That(await _world.StopsAsync(Calls[1], "running"));
        }
    }

    [TestCase("", 2)]
    [TestCase(""", "retry": false""", 1)]
    public async Task A_reported_failure_is_retried_unless_the_worker_says_no(string more, int calls)
    {
        var call = await StartAsync(Async);

        await _world.StopsAsync(call, "failed", $$""", "message": "no bank" {{more}}""");
        await _world.PassAsync(2);

        Assert.That((Calls.Count, await ErrorAsync()), Is.EqualTo((calls, "the job failed: no bank")));
        Assert.That(_world.Tasks.Alerts.Incidents, Has.Count.EqualTo(2 - calls));
    }

    [Test]
    public async Task A_report_that_overtakes_the_response_decides_alone()
    {
        _world.Respond = async call =>
        {
            await _world.ReportAsync(call, "running");
            return HttpStatusCode.InternalServerError;
        };

        await StartAsync(Async);
        await _world.PassAsync(5);

        Assert.That((await _world.StatusesAsync("job"), Calls.Count), Is.EqualTo(("running", 1)));
    }

    [TestCase(null, 1)]
    [TestCase(HttpStatusCode.BadGateway, 2)]
    public async Task A_retry_has_the_same_token_only_if_no_response_came(HttpStatusCode? status, int tokens)
    {
        _world.Respond = JobWorld.Always(status);

        await StartAsync(Async);
        await _world.PassAsync(1.5);

        Assert.That((Calls.Count, Calls.DistinctBy(static call => call.Token).Count()), Is.EqualTo((2, tokens)));
    }

    [Test]
    public async Task A_report_accepts_an_attempt_whose_response_was_lost()
    {
        _world.Respond = JobWorld.Always(null);
        var call = await StartAsync(Async);

        var stops = await _world.StopsAsync(call, "running");
        await _world.PassAsync(5);

        Assert.That((stops, Calls.Count, _world.Tasks.FindByName("job")!.Run!.Failures), Is.EqualTo((false, 1, 0)));
    }

    [Test]
    public async Task A_job_whose_response_was_lost_keeps_its_slot_and_its_token_until_it_is_sent_again()
    {
        const string Queued = $$"""{{Async}}, "queue": "one", "retry": {"min_backoff": 20, "max_backoff": 20}""";
        await _world.DoAsync("setQueue", """{"name": "one", "max_concurrent": 1}""");
        _world.Respond = JobWorld.Always(null);
        var call = await StartAsync(Queued);

        await _world.CreateAsync("other", "+1s", Queued);
        await _world.PassAsync(21);

        Assert.That(Calls.Select(static call => call.Token), Is.EqualTo([call.Token, call.Token]));
    }

    [TestCase(Async, 2)]
    [TestCase(Once, 1)]
    public async Task If_the_sender_dies_the_run_is_repeated_with_its_token_or_waits_for_a_report(string job, int calls)
    {
        await _world.CreateAsync("job", "+1s", job);
        _world.Clock.Advance(1000);

        await _world.SendAndDieAsync();
        var waiting = await _world.StatusesAsync("job");
        await _world.StopsAsync(Calls[0], "ok");

        Assert.That((waiting, await _world.StatusesAsync("job"), Calls.Count), Is.EqualTo(("running", "ok", calls)));
        Assert.That(Calls[^1].Token, Is.EqualTo(Calls[0].Token));
    }

    [Test]
    public async Task If_the_last_response_is_lost_the_run_waits_for_a_report()
    {
        _world.Respond = JobWorld.Always(null);
        await StartAsync(Once);

        var waiting = await _world.StatusesAsync("job");
        await _world.PassAsync(11);
        var repeated = await _world.DoAsync("runFailed", """{"since": "1"}""");

        Assert.That((waiting, await _world.StatusesAsync("job")), Is.EqualTo(("running", "failed")));
        Assert.That(repeated.GetProperty("refused").GetInt32(), Is.EqualTo(1), "its work may be done");
    }

    [Test]
    public async Task A_late_success_corrects_a_failed_run_everywhere()
    {
        var call = await StartAsync(Once);
        await _world.CreateAsync("next", "@after job");
        await _world.PassAsync(11);

        await _world.StopsAsync(call, "ok");
        var length = _world.LogLength;
        var (again, failed) = (await _world.ReportAsync(call, "ok"), await _world.ReportAsync(call, "failed"));

        var (task, failures) = (_world.Tasks.FindByName("job")!, await _world.GetAsync("listRuns?status=failed"));
        using (Assert.EnterMultipleScope())
        {
            Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
            Assert.That(await _world.StateAsync("job"), Is.EqualTo("completed"));
            Assert.That((task.RunCount, task.FailCount), Is.EqualTo((1, 0)));
            Assert.That(failures.GetProperty("runs").GetArrayLength(), Is.Zero);
            Assert.That(_world.Tasks.Failures.Read(), Is.Empty);
            Assert.That(_world.Tasks.Alerts.Incidents, Has.None.Matches<Incident>(static one => one.Closed == 0));
            Assert.That(_world.CallsOf("next"), Has.Count.EqualTo(1));
            Assert.That((again.Code, failed.Code, _world.LogLength), Is.EqualTo((0, ApiCode.Conflict, length)));
        }
    }

    [Test]
    public async Task An_accepted_run_counts_for_overlap()
    {
        await _world.CreateAsync("job", "@every 2s", $$"""{{Async}}, "overlap": "skip" """);

        await _world.PassAsync(7);
        await _world.StopsAsync(Calls[0], "ok");
        await _world.PassAsync(1);

        Assert.That(Calls.Select(static call => call.AtMs), Is.EqualTo([2000, 8000]));
    }

    [Test]
    public async Task An_accepted_run_keeps_its_limits_and_its_slot_through_an_update()
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "max_concurrent": 1}""");
        await StartAsync($$"""{{Once}}, "queue": "bank" """);
        await _world.CreateAsync("other", "+1s", """ "queue": "bank" """);

        await _world.DoAsync(
            "updateTask", """{"name": "job", "queue": null, "async": {"timeout": 1, "heartbeat": 1}}""");
        var refused = await _world.PostAsync("deleteTask", """{"name": "job"}""");
        await _world.PassAsync(11);

        Assert.That((refused.Code, _world.CallsOf("other").Single().AtMs), Is.EqualTo((ApiCode.Conflict, 11_000)));
        Assert.That(refused.Message, Does.Contain(Calls[0].RunId).And.Contain("cancelRun"));
        Assert.That(_world.Tasks.Queues.Find("bank")!.Running, Is.Zero);
    }

    [TestCase("""{"name": "bank", "paused": true}""")]
    [TestCase("""{"name": "bank", "max_concurrent": 1}""")]
    public async Task A_job_expires_while_the_next_run_of_its_task_waits_for_the_queue(string queue)
    {
        await _world.DoAsync("setQueue", """{"name": "bank"}""");
        await _world.CreateAsync("job", "@every 2s", $$"""{{Once}}, "queue": "bank", "overlap": "allow" """);
        await _world.PassAsync(2);

        await _world.DoAsync("setQueue", queue);
        await _world.PassAsync(10.25);

        Assert.That(await _world.StatusesAsync("job"), Does.EndWith("failed"));
    }

    [TestCase("failed", "cancelled")]
    [TestCase("ok", "ok")]
    [TestCase("silence", "cancelled")]
    [TestCase("cancel", "cancelled")]
    public async Task A_cancelled_job_keeps_its_slot_until_its_worker_has_stopped(string end, string status)
    {
        await _world.CreateAsync("job", "@every 2s", Async);
        await _world.PassAsync(2);
        var cancel = $$"""{"run_id": "{{Calls[0].RunId}}"}""";

        await _world.DoAsync("cancelRun", cancel);
        var stops = await _world.StopsAsync(Calls[0], "running");
        await _world.PassAsync(5);
        var (shown, calls) = (await NewestAsync("status"), Calls.Count);
        await (end switch
        {
            "silence" => _world.PassAsync(5),
            "cancel" => _world.DoAsync("cancelRun", cancel),
            _ => _world.StopsAsync(Calls[0], end),
        });

        var run = (await _world.RunsAsync("job")).Single(one => $"{one.GetProperty("run_id")}" == Calls[0].RunId);
        using (Assert.EnterMultipleScope())
        {
            Assert.That((stops, shown, calls), Is.EqualTo((true, "cancelled", 1)));
            Assert.That(run.GetProperty("status").GetString(), Is.EqualTo(status));
            Assert.That(Calls.Select(static call => call.RunId), Is.Unique.And.Exactly(2).Items);
            Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
        }
    }

    [Test]
    public async Task Cancelling_ends_the_retries_of_any_run_and_can_be_repeated()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        var cancel = $$"""{"run_id": "{{(await StartAsync("")).RunId}}"}""";

        await _world.DoAsync("cancelRun", cancel);
        var again = await _world.DoAsync("cancelRun", cancel);
        await _world.PassAsync(5);

        Assert.That((await _world.StatusesAsync("job"), Calls.Count), Is.EqualTo(("cancelled", 1)));
        Assert.That(again.GetProperty("existing").GetBoolean());
        Assert.That((_world.Tasks.Counters.RunsCancelled, _world.Tasks.Counters.RunsOk), Is.EqualTo((1, 0)));
    }

    [TestCase("""{"token": "TOKEN"}""", ApiCode.BadRequest, "status")]
    [TestCase("""{"token": "TOKEN", "status": "done"}""", ApiCode.BadRequest, "one of running, ok, failed")]
    [TestCase("""{"token": "TOKEN", "status": "failed", "status": "ok"}""", ApiCode.BadRequest, "given twice")]
    [TestCase("""{"token": "TOKEN", "more": {"a": 1, "status": "ok"}}""", ApiCode.BadRequest, "unknown field")]
    [TestCase("""{"token": "TOKEN", "status": "o""", ApiCode.BadRequest, "not JSON")]
    [TestCase("""{"token": "TOKEN0", "status": "ok"}""", ApiCode.BadRequest, "X-Xcron-Report-Token")]
    [TestCase("""{"token": "WRONG", "status": "ok"}""", ApiCode.NoSuchTask, "no run has this token")]
    public async Task A_bad_report_says_why_and_is_not_written(string body, int code, string why)
    {
        var token = (await StartAsync(Async)).Token!;
        var length = _world.LogLength;

        var answer = await _world.PostAsync("reportRun", body.Replace("TOKEN", token)
            .Replace("WRONG", token[..^1] + (token[^1] == '0' ? '1' : '0')));

        Assert.That((answer.Code, _world.LogLength), Is.EqualTo((code, length)));
        Assert.That(answer.Message, Does.Contain(why).And.Not.Contain(token[^20..^1]));
    }

    [Test]
    public async Task Readers_never_see_a_token()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await StartAsync(Async);
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.PassAsync(1.5);

        await _world.StopsAsync(Calls[1], "running", $$""", "message": "mine is {{Calls[1].Token}}" """);

        var shown = $"{await _world.GetAsync("listRuns")} {await _world.GetAsync("queryTask?name=job")}";
        Assert.That(shown, Does.Contain("I got").And.Contain("mine is"));
        Assert.That(shown, Does.Not.Contain(Calls[0].Token![^32..]).And.Not.Contain(Calls[1].Token![^32..]));
    }

    [Test]
    public async Task A_tight_loop_of_reports_writes_few_entries_and_its_last_report_is_kept()
    {
        var call = await StartAsync(Async);
        var length = _world.LogLength;
        using var stopping = new CancellationTokenSource();

        await _world.ReportAsync(call, "running");
        var loop = _world.Reports.RunAsync(stopping.Token);
        for (var i = 1; i <= 500; i++)
            await _world.ReportAsync(call, "running", $$""", "message": "row {{i}}" """);
        _world.Clock.Advance(500);
        await _world.Clock.TimerWithinAsync(500);
        await stopping.CancelAsync();
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Assert.That(_world.LogLength - length, Is.EqualTo(5));
        Assert.That(_world.Tasks.FindByName("job")!.Run!.Job!.Message, Is.EqualTo("row 500"));
    }

    [Test]
    public async Task A_manual_run_is_a_long_job_too()
    {
        await _world.CreateAsync("job", "@every 1h", Async);

        await _world.DoAsync("runTask", """{"name": "job"}""");

        Assert.That(await _world.StopsAsync(Calls.Single(), "running"), Is.False);
    }

    [Test]
    public async Task A_report_that_the_throttle_has_kept_is_never_called_not_written()
    {
        var call = await StartAsync(Once);
        for (var report = 0; report < 10; report++)
            await _world.ReportAsync(call, "running");
        _world.Replica.Barrier = static () => false;

        var answer = await _world.ReportAsync(call, "running", """, "progress": 0.5""");

        // The throttle writes the report when its round ends.
        Assert.That((answer.Code, answer.Reason), Is.EqualTo((ApiCode.NoLeader, "outcome_unknown")));
    }

    [Test]
    public async Task A_node_that_may_be_behind_does_not_call_a_token_unknown()
    {
        var call = await StartAsync(Once);
        using var behind = new JobWorld();
        behind.Replica.Barrier = static () => false;

        var answer = await behind.ReportAsync(call, "ok");

        // After 1030, the worker would give up, and its success would be lost.
        Assert.That(answer.Code, Is.EqualTo(ApiCode.NoLeader), answer.Text);
    }

    public void Dispose() => _world.Dispose();

    private async Task<JobWorld.Call> StartAsync(string options)
    {
        await _world.CreateAsync("job", "+1s", options);
        await _world.PassAsync(1);
        return Calls.Single();
    }

    private Task<string?> ErrorAsync() => NewestAsync("error");

    private async Task<string?> NewestAsync(string field) =>
        (await _world.RunsAsync("job"))[0].GetProperty(field).GetString();
}
