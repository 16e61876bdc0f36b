using System.Net;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RetryForTests : IDisposable
{
    private const string Name = "order/1001/cancel";
    private const string Key = $$"""{"name": "{{Name}}"}""";
    private const string ForAMinute = """ "retry": {"for": "1m"} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    private string RunId => _world.Calls[0].RunId;

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task It_tries_until_the_end_of_its_time_and_its_waits_grow_by_half()
    {
        const int LastTenthMs = 54_000;
        await _world.CreateAsync(Name, "+1s", ForAMinute);

        await _world.PassAsync(70);

        var agesMs = _world.Calls.ConvertAll(static call => call.AtMs - 1000);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(agesMs[^1], Is.InRange(59_000, 60_000));
            var waitsMs = agesMs.Zip(agesMs.Skip(1).TakeWhile(ms => ms < LastTenthMs), (ms, nextMs) => nextMs - ms);
            foreach (var (earlier, waitMs) in waitsMs.Index())
                Assert.That(waitMs, Is.InRange(800 * Math.Pow(1.5, earlier), 250 + (1200 * Math.Pow(1.5, earlier))));
            Assert.That(_world.Calls.Select(static call => call.RunId), Is.All.EqualTo(RunId));
            Assert.That(await _world.StateAsync(Name), Is.EqualTo("failed"));
        }
    }

    [TestCase("+1s", """{"for": 60, "max_attempts": 3}""", "retry.for and retry.max_attempts are both given")]
    [TestCase("+1s", """{"min_backoff": 1, "for": 60}""", "retry.for and retry.min_backoff are both given")]
    [TestCase("+1s", """{"for": 0.5}""", "retry.for is 0.5; must be")]
    [TestCase("+1s", """{"for": "31d"}""", "(1 second to 30 days)")]
    public async Task It_is_refused_where_it_has_no_meaning(string format, string retry, string expected)
    {
        var answer = await _world.PostAsync("createTask", JobWorld.TaskOf(Name, format, $"\"retry\": {retry}"));

        Assert.That(answer.Code, Is.EqualTo(ApiCode.BadRequest));
        Assert.That(answer.Text, Does.Contain(expected));
    }

    [TestCase("""{"for": "30d"}""", """{"for":2592000}""")]
    [TestCase("""{"max_attempts": 2}""", """{"max_attempts":2,"min_backoff":1,"max_backoff":300}""")]
    [TestCase("""{"for": null}""", """{"for":86400}""")]
    [TestCase(
        """{"for": null, "max_attempts": null, "min_backoff": null, "max_backoff": null}""", """{"for":86400}""")]
    [TestCase("""{"for": 9, "max_attempts": null}""", """{"for":9}""")]
    [TestCase("""{"for": null, "min_backoff": 2}""", """{"max_attempts":5,"min_backoff":2,"max_backoff":300}""")]
    [TestCase("null", """{"for":86400}""")]
    public async Task An_update_switches_between_the_two_ways(string retry, string expected)
    {
        await _world.CreateAsync(Name, "+1h");
        await _world.DoAsync("updateTask", $$"""{"name": "{{Name}}", {{ForAMinute}} }""");
        var first = await RetryOfAsync(_world);

        await _world.DoAsync("updateTask", $$"""{"name": "{{Name}}", "retry": {{retry}} }""");

        Assert.That((first, await RetryOfAsync(_world)), Is.EqualTo(("""{"for":60}""", expected)));
    }

    [TestCase("""{"for": 60}""", 30, 31_000, "HTTP 503")]
    [TestCase("""{"for": 60}""", 100, null, "Retry-After was cut short")]
    [TestCase("""{"for": "24h"}""", 3601, null, "Retry-After was cut short")]
    [TestCase("""{"max_backoff": 5, "max_attempts": 99}""", 30, 6000, "max_backoff")]
    public async Task Retry_After_is_obeyed_or_the_error_says_so(string retry, int seconds, int? nextMs, string says)
    {
        (_world.Respond, _world.RetryAfterSeconds) = (JobWorld.Always(HttpStatusCode.ServiceUnavailable), seconds);
        await _world.CreateAsync(Name, "+1s", $"\"retry\": {retry}");

        await _world.PassAsync(35);

        Assert.That(_world.Calls.ElementAtOrDefault(1)?.AtMs, Is.EqualTo(nextMs));
        Assert.That(Text((await _world.RunsAsync(Name)).Single(), "error"), Does.Contain(says));
    }

    [Test]
    public async Task Retry_After_ends_a_run_only_after_its_last_attempt()
    {
        (_world.Respond, _world.RetryAfterSeconds) = (JobWorld.Always(HttpStatusCode.ServiceUnavailable), 86_400);
        await _world.CreateAsync(Name, "+1s", ForAMinute);

        await _world.PassAsync(60);

        var run = (await _world.RunsAsync(Name)).Single();
        Assert.That(_world.Calls.Skip(1).Single().AtMs, Is.InRange(55_000, 58_250));
        Assert.That(Text(run, "error"), Is.EqualTo("HTTP 503; Retry-After ends after the last retry"));
    }

    [Test]
    public async Task A_retry_by_name_needs_no_budget([Values] bool hasFailed)
    {
        await _world.CreateAsync("order/0", "+1s", hasFailed ? """ "retry": {"for": 5} """ : ForAMinute);
        await CreateOrdersAsync(40, ForAMinute);
        await _world.PassAsync(10);
        var before = _world.CallsOf("order/0");

        await _world.DoAsync("retryRun", $$"""{"run_id": "{{before[0].RunId}}"}""");

        Assert.That(_world.CallsOf("order/0"), Has.Count.EqualTo(before.Count + 1));
    }

    [TestCase("ok", 60, 60)]
    [TestCase(null, 5, 7)]
    [TestCase("failed", 5, 7)]
    public async Task A_long_job_earns_retries_by_its_report_and_not_by_its_202(string? report, int least, int most)
    {
        await CreateOrdersAsync(60, $$"""{{ForAMinute}}, "async": {"timeout": 600}""");
        await _world.PassAsync(10);
        var (failed, reported) = (_world.Calls.Count, _world.Calls.Count);

        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        for (var step = 0; step < 24; step++)
        {
            await _world.PassAsync(0.25);
            while (report is not null && reported < _world.Calls.Count)
                await _world.StopsAsync(_world.Calls[reported++], report);
        }

        Assert.That(_world.Calls.Count - failed, Is.InRange(least, most));
    }

    [Test]
    public async Task Long_jobs_whose_responses_are_lost_keep_to_the_budget()
    {
        _world.Respond = JobWorld.Always(null);
        await CreateOrdersAsync(40, $$"""{{ForAMinute}}, "async": {"timeout": 600}""");

        await _world.PassAsync(21);

        Assert.That(_world.Calls.Count - 40, Is.InRange(20, 31));
    }

    [Test]
    public async Task An_endpoint_is_backing_off_and_then_catching_up_while_retries_wait()
    {
        await _world.DoAsync("setQueue", """{"name": "shop", "max_per_second": 10}""");
        await CreateOrdersAsync(60, $"{ForAMinute}, \"queue\": \"shop\"");
        List<string?> states = [];

        foreach (var (status, seconds) in new[] { (500, 12), (200, 2), (200, 10) })
        {
            _world.Respond = JobWorld.Always((HttpStatusCode)status);
            await _world.PassAsync(seconds);
            states.Add(Text((await _world.GetAsync("targets")).GetProperty("endpoints")[0], "state"));
        }

        Assert.That(states, Is.EqualTo(["backing_off", "catching_up", "healthy"]));
    }

    [Test]
    public async Task A_service_that_has_just_gone_down_is_not_said_to_work()
    {
        for (var order = 0; order < 200; order++)
        {
            await _world.DoAsync("createTask", $$"""
                {"name": "order/{{order}}/cancel", "format": "+{{(order < 5 ? 1 : 26)}}s",
                 "callback": {"url": "http://shop.test/cancel"} }
                """);
        }

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.PassAsync(25);
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.PassAsync(12);

        var status = await _world.GetAsync("status");
        var notice = status.GetProperty("notices").EnumerateArray().Single(one => Text(one, "kind") == "runs_retrying");
        Assert.That(Text(notice, "message"), Does.Contain("Check that service").And.Not.Contain("Most"));
    }

    [TestCase("http://shop.test/new", 0)]
    [TestCase($"http://shop.test/{Name}", 2)]
    public async Task An_endpoint_counts_only_the_failures_that_were_sent_to_it(string url, int failed)
    {
        await _world.CreateAsync(Name, "+1s", """ "retry": {"max_attempts": 2} """);
        await _world.PassAsync(10);

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("updateTask", $$"""{"name": "{{Name}}", "callback": {"url": "{{url}}"} }""");
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{RunId}}"}""");
        await _world.PassAsync(1);

        var endpoint = (await _world.GetAsync("targets")).GetProperty("endpoints")[0];
        Assert.That((Text(endpoint, "failed"), Text(endpoint, "requests")), Is.EqualTo(($"{failed}", $"{failed + 1}")));
    }

    [Test]
    public async Task Orders_that_always_fail_are_no_backlog_that_catches_up()
    {
        _world.Respond = static call => Task.FromResult<HttpStatusCode?>(
            call.Task == "order/999" ? HttpStatusCode.OK : HttpStatusCode.InternalServerError);
        await CreateOrdersAsync(60, ForAMinute);
        await _world.CreateAsync("order/999", "+10s", ForAMinute);

        await _world.PassAsync(13);

        var endpoint = (await _world.GetAsync("targets")).GetProperty("endpoints")[0];
        Assert.That((Text(endpoint, "state"), Text(endpoint, "waiting")), Is.EqualTo(("backing_off", "60")));
    }

    [Test]
    public async Task An_update_gives_a_retrying_run_more_time()
    {
        await _world.CreateAsync(Name, "+1s");
        await _world.PassAsync(10);

        await _world.DoAsync("updateTask", $$"""{"name": "{{Name}}", {{ForAMinute}} }""");
        await _world.PassAsync(60);

        Assert.That(_world.Calls[^1].AtMs, Is.InRange(60_000, 61_000));
    }

    [Test]
    public async Task No_automatic_attempt_begins_after_the_deadline([Values] bool isLost)
    {
        await _world.CreateAsync(Name, "+1s", $"{ForAMinute}, \"deadline\": 3");
        _world.Clock.Advance(1000);
        if (isLost)
        {
            await _world.SendAndHangAsync();
            await _world.RestartAsync(downSeconds: 5);
        }

        await _world.PassAsync(10);

        var run = (await _world.RunsAsync(Name)).Single();
        Assert.That(_world.Calls[^1].AtMs, isLost ? Is.EqualTo(1000) : Is.InRange(3000, 4000));
        Assert.That((Text(run, "status"), Text(run, "work")), Is.EqualTo(("failed", isLost ? "unknown" : "failed")));
    }

    [Test]
    public async Task After_the_deadline_a_person_gets_one_attempt()
    {
        await _world.CreateAsync(Name, "+1s", $"{ForAMinute}, \"deadline\": 3");
        await _world.PassAsync(10);
        var before = _world.Calls.Count;

        await RetryAsync();
        await _world.PassAsync(10);

        Assert.That((_world.Calls.Count - before, await _world.StateAsync(Name)), Is.EqualTo((1, "failed")));
    }

    [Test]
    public async Task A_pause_holds_the_retries([Values(20, 100)] int pausedSeconds)
    {
        await _world.CreateAsync(Name, "+1s", ForAMinute);
        await _world.PassAsync(3);
        await _world.DoAsync("pauseTask", Key);
        var before = _world.Calls.Count;

        await _world.PassAsync(pausedSeconds);
        var paused = await _world.GetAsync($"queryTask?name={Name}");
        var during = _world.Calls.Count;
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("resumeTask", Key);

        Assert.That((Text(paused, "state"), Text(paused, "next_attempt_time")), Is.EqualTo(("paused", (string?)null)));
        Assert.That(during, Is.EqualTo(before));
        Assert.That(await _world.StateAsync(Name), Is.EqualTo("completed"));
    }

    [Test]
    public async Task A_pause_during_an_attempt_lets_it_end([Values] bool succeeds)
    {
        _world.Respond = JobWorld.Always(succeeds ? HttpStatusCode.OK : HttpStatusCode.BadGateway);
        await _world.CreateAsync(Name, "+1s", ForAMinute);
        _world.Clock.Advance(1000);
        await _world.SendAndHangAsync();

        await _world.DoAsync("pauseTask", Key);
        await _world.PassAsync(10);

        Assert.That(_world.Calls, Has.Count.EqualTo(1));
        Assert.That(await _world.StateAsync(Name), Is.EqualTo(succeeds ? "completed" : "paused"));
    }

    [Test]
    public async Task A_job_whose_worker_has_died_is_a_problem_only_if_its_retry_fails_too([Values] bool retryWorks)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync(
            Name, "+1s", """ "async": {"timeout": 600, "heartbeat": 60, "must_report": false}""");
        await _world.PassAsync(30);
        _world.Respond = JobWorld.Always(retryWorks ? HttpStatusCode.OK : HttpStatusCode.InternalServerError);

        var wasProblem = false;
        for (var step = 0; step < 200; step++)
        {
            await _world.PassAsync(0.25);
            var problems = (await _world.GetAsync("status")).GetProperty("problems").EnumerateArray();
            wasProblem |= problems.Any(static found => Text(found, "kind") == "runs_retrying");
        }

        Assert.That(_world.Calls, Has.Count.AtLeast(2));
        Assert.That(wasProblem, Is.EqualTo(!retryWorks));
    }

    [Test]
    public async Task A_dismissal_during_an_attempt_ends_a_paused_run([Values] bool nodeDies, [Values] bool hasUntil)
    {
        await _world.CreateAsync(Name, "+1s", ForAMinute);
        _world.Clock.Advance(1000);
        await _world.SendAndHangAsync();
        await _world.PostAsync("pauseTask", hasUntil ? $$"""{"name": "{{Name}}", "until": "+30s"}""" : Key);

        await _world.PostAsync(
            "dismissRun", $$"""{"name": "{{Name}}", "scheduled_time": "{{_world.Calls[0].Time}}"}""");
        await (nodeDies ? _world.RestartAsync(downSeconds: 1) : _world.StepAsync());
        await _world.PassAsync(10);
        var (run, entries) = ((await _world.RunsAsync(Name)).Single(), _world.LogLength);
        await _world.PassAsync(70);

        var status = nodeDies ? "cancelled" : "failed";
        using var _ = Assert.EnterMultipleScope();
        Assert.That((Text(run, "status"), Text(run, "dismissed")), Is.EqualTo((status, "True")));
        Assert.That((_world.Calls.Count, _world.LogLength), Is.EqualTo((1, entries)));
        Assert.That(await _world.FindingsAsync(), Is.Empty);
    }

    [Test]
    public async Task A_dismissal_ends_the_retries([Values("waiting", "paused", "sending")] string when)
    {
        await _world.CreateAsync(Name, "+1s", ForAMinute);
        _world.Clock.Advance(1000);
        await (when == "sending" ? _world.SendAndHangAsync() : _world.StepAsync());
        if (when == "paused")
            await _world.DoAsync("pauseTask", Key);

        var answer = await _world.DoAsync(
            "dismissRun", $$"""{"name": "{{Name}}", "scheduled_time": "{{_world.Calls[0].Time}}"}""");
        await _world.PassAsync(70);

        var run = (await _world.RunsAsync(Name)).Single();
        using (Assert.EnterMultipleScope())
        {
            Assert.That((Text(answer, "dismissed"), _world.Calls.Count), Is.EqualTo(("1", 1)));
            Assert.That((Text(run, "status"), Text(run, "dismissed")), Is.EqualTo(("failed", "True")));
            Assert.That(await _world.FindingsAsync(), Is.Empty);
        }
    }

    [Test]
    public async Task RetryRun_sends_the_next_attempt_now_and_the_time_counts_from_there([Values] bool hasFailed)
    {
        await _world.CreateAsync(Name, "+1s", ForAMinute);
        await _world.PassAsync(hasFailed ? 100 : 50);
        var (before, atMs) = (_world.Calls.Count, _world.Clock.NowMs - JobWorld.StartMs);

        await RetryAsync();
        await _world.PassAsync(70);

        Assert.That(_world.Calls[before].AtMs, Is.EqualTo(atMs));
        Assert.That(_world.Calls[^1].AtMs - atMs, Is.InRange(59_000, 60_000));
    }

    [Test]
    public async Task RunTask_is_refused_while_it_is_due_or_retrying([Values] bool hasBegun)
    {
        await _world.CreateAsync(Name, "+1s", ForAMinute);
        _world.Clock.Advance(1000);
        if (hasBegun)
            await _world.StepAsync();

        var answer = await _world.PostAsync("runTask", Key);

        Assert.That((answer.Code, answer.Text.Contains("twice")), Is.EqualTo((ApiCode.Conflict, true)));
    }

    [Test]
    public async Task A_response_that_must_report_refuses_ends_the_run()
    {
        _world.Respond = _ => Task.FromResult<HttpStatusCode?>(
            _world.Calls.Count <= 6 ? HttpStatusCode.InternalServerError : HttpStatusCode.OK);
        await _world.CreateAsync(Name, "+1s", $$"""{{ForAMinute}}, "async": {"timeout": 60, "must_report": true}""");

        await _world.PassAsync(30);

        Assert.That((_world.Calls.Count, await _world.StateAsync(Name)), Is.EqualTo((7, "failed")));
    }

    [Test]
    public async Task A_long_job_whose_responses_are_lost_is_left_to_its_worker_after_the_time()
    {
        _world.Respond = JobWorld.Always(null);
        await _world.CreateAsync(Name, "+1s", """ "retry": {"for": 5}, "async": {"timeout": 600} """);
        await _world.PassAsync(3);

        await _world.RestartAsync(downSeconds: 10);
        await _world.PassAsync(5);
        var state = await _world.StateAsync(Name);
        await _world.StopsAsync(_world.Calls[0], "ok");

        Assert.That((_world.Calls[^1].AtMs <= 3000, state), Is.EqualTo((true, "running")));
        Assert.That(await _world.StateAsync(Name), Is.EqualTo("completed"));
    }

    [Test]
    public async Task A_retrying_run_says_when_its_next_attempt_comes()
    {
        await _world.CreateAsync(Name, "+1s", """ "retry": {"min_backoff": 100} """);
        await _world.CreateAsync("later", "+1h");
        await _world.PassAsync(2);

        var run = (await _world.GetAsync("listRuns?status=retrying")).GetProperty("runs").EnumerateArray().Single();
        var task = await _world.GetAsync($"queryTask?name={Name}");

        Assert.That((Text(run, "status"), Text(task, "state")), Is.EqualTo(("running", "running")));
        Assert.That(Text(run, "next_attempt_time"),
            Does.StartWith("1800000").And.EqualTo(Text(task, "next_attempt_time")));
    }

    [Test]
    public async Task Status_has_one_problem_for_each_family_that_is_late()
    {
        string[] fields = ["kind", "name", "count", "since", "endpoint", "detail"];
        await _world.CreateAsync(Name, "+1s", """ "retry": {"max_attempts": 30} """);
        foreach (var name in (string[])["order/1002/cancel", "sale/1"])
            await _world.CreateAsync(name, "+1s", """ "retry": {"for": 600} """);
        await _world.PassAsync(60);
        var early = await _world.FindingsAsync();

        await _world.PassAsync(2);
        await RetryAsync();
        var problems = await _world.FindingsAsync();

        Assert.That(early, Is.Empty);
        Assert.That(
            problems.Select(one => string.Join(' ', fields.Select(field => Text(one, field)))),
            Is.EqualTo(
            [
                "runs_retrying order/*/cancel 2 1800000001 http://shop.test/order/*/cancel HTTP 500",
                "runs_retrying sale/* 1 1800000001 http://shop.test/sale/* HTTP 500",
            ]));
    }

    [Test]
    public async Task Status_advises_one_command_for_many_failed_orders()
    {
        await _world.CreateAsync(Name, "+1s", """ "retry": {"for": 20} """);
        await _world.CreateAsync("order/1002/cancel", "+1s", """ "retry": {"for": 20} """);

        await _world.PassAsync(30);

        Assert.That(Text((await _world.FindingsAsync()).Single().GetProperty("next"), "command"),
            Is.EqualTo("xcron retry --match 'order/*/cancel' --failing"));
    }

    [Test]
    public async Task A_restored_run_goes_on_within_its_time([Values(20, 100)] int laterSeconds)
    {
        await _world.CreateAsync(Name, "+1s", ForAMinute);
        await _world.PassAsync(5);
        using var other = new JobWorld { Respond = _world.Respond };
        other.Clock.Advance(laterSeconds * 1000L);

        await other.DoAsync("import?paused=false", await _world.BackupAsync());
        await other.PassAsync(45);

        Assert.That(other.Calls.LastOrDefault()?.AtMs, laterSeconds < 60 ? Is.InRange(60_000, 61_000) : Is.Null);
        Assert.That(await other.StatusesAsync(Name), Is.EqualTo("failed"));
    }

    [TestCase("+1h", "", """{"for":7200}""")]
    [TestCase("+1h", """ "retry": {"max_backoff": 9} """, """{"max_attempts":5,"min_backoff":1,"max_backoff":9}""")]
    [TestCase("@every 1h", "", """{"for":3600}""")]
    public async Task The_default_is_for_one_time_tasks_without_retry(string format, string options, string expected)
    {
        using var world = WithDefault();

        await world.CreateAsync(Name, format, options);

        Assert.That(await RetryOfAsync(world), Is.EqualTo(expected));
    }

    [Test]
    public async Task A_repeated_create_finds_its_task_after_the_default_has_changed([Values] bool isPast)
    {
        using var world = WithDefault();
        var task = JobWorld.TaskOf(Name, "+1h").Replace("+1h", "1800000010");
        using var before = new JobWorld();
        await before.DoAsync("createTask", task);
        await world.Proposer.ProposeAsync(before.Log.Entries[^1].Payload);
        await world.PassAsync(isPast ? 30 : 0);

        var repeated = await world.DoAsync("createTask", task);
        var different = await world.PostAsync(
            "createTask", $$"""{{task.TrimEnd()[..^1]}}, "retry": {"for": "2h"} }""");

        Assert.That((Text(repeated, "existing"), different.Code == 0), Is.EqualTo(("True", false)));
    }

    private static JobWorld WithDefault() => new(
        adapt: static parts => parts with
        {
            Settings = parts.Settings with { DefaultRetryFor = TimeSpan.FromHours(2) },
        });

    private static string? Text(JsonElement json, string field) =>
        json.TryGetProperty(field, out var value) ? value.ToString() : null;

    private static async Task<string> RetryOfAsync(JobWorld world) =>
        (await world.GetAsync($"queryTask?name={Name}")).GetProperty("retry").GetRawText();

    private async Task CreateOrdersAsync(int count, string options)
    {
        foreach (var order in Enumerable.Range(1, count))
            await _world.CreateAsync($"order/{order}", "+1s", options);
    }

    private Task<JsonElement> RetryAsync() => _world.DoAsync("retryRun", $$"""{"run_id": "{{RunId}}"}""");
}
