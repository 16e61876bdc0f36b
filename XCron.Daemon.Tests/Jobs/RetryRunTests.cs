using System.Net;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>retryRun, and the features that it meets.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RetryRunTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Twice = """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 1} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    private JobWorld.Call First => _world.Calls[0];

    [TestCase("+1s")]
    [TestCase("@every 60s")]
    public async Task A_retry_has_the_same_id_more_attempts_and_one_row(string format)
    {
        await FailAsync(format, Twice);

        await RetryAsync();
        await _world.PassAsync(3);

        var run = (await _world.RunsAsync("job")).Single();
        var task = await _world.GetAsync("queryTask?name=job");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(_world.Calls.Select(static call => call.RunId), Is.EqualTo(Enumerable.Repeat(First.RunId, 4)));
            Assert.That(run.GetProperty("attempt").GetInt32(), Is.EqualTo(4));
            Assert.That(run.GetProperty("earlier_attempts").GetArrayLength(), Is.EqualTo(3));
            Assert.That(task.GetProperty("run_count").GetInt32(), Is.EqualTo(1));
            Assert.That(task.GetProperty("fail_count").GetInt32(), Is.EqualTo(1));
            Assert.That((await _world.GetAsync("listRuns")).GetProperty("runs").GetArrayLength(), Is.EqualTo(1));
            Assert.That(_world.Tasks.Failures.Read(), Has.Length.EqualTo(1));
            Assert.That((_world.Tasks.Counters.RunsOk, _world.Tasks.Counters.RunsFailed), Is.EqualTo((0L, 2L)));
        }
    }

    [Test]
    public async Task A_success_ends_the_incident_and_the_chain_goes_on_also_in_a_pause()
    {
        await _world.CreateAsync("job", "@every 60s", Once);
        await _world.CreateAsync("next", "@after job");
        await _world.PassAsync(61);
        await _world.DoAsync("pauseTask", """{"name": "job"}""");
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        await RetryAsync();
        await _world.PassAsync(1);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
            Assert.That(_world.CallsOf("next").Single().AfterRunId, Is.EqualTo(First.RunId));
            Assert.That(_world.Tasks.Alerts.Incidents.Where(static incident => incident.Closed == 0), Is.Empty);
            Assert.That(await _world.StateAsync("job"), Is.EqualTo("paused"));
        }
    }

    [Test]
    public async Task A_repeated_call_with_its_attempt_sends_nothing()
    {
        await FailAsync("+1s", Once);

        // Unlike RetryAsync, this does not let the node send the run.
        var first = (await _world.PostAsync("retryRun", $$"""{"run_id": "{{First.RunId}}", "attempt": 1}""")).Data;
        var whileOpen = await RetryAsync();
        await _world.PassAsync(1);
        var afterwards = await RetryAsync(""", "attempt": 1""");
        await _world.PassAsync(1);

        Assert.That(new[] { first, whileOpen, afterwards }.Select(IsExisting), Is.EqualTo([false, true, true]));
        Assert.That(_world.Calls, Has.Count.EqualTo(2));
    }

    [Test]
    public async Task Neither_a_run_that_was_repeated_nor_a_success_is_sent_again()
    {
        await FailAsync("@every 60s", Once);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("runTask", $$"""{"name": "job", "again": "{{First.RunId}}"}""");
        await _world.PassAsync(1);
        var latest = _world.Calls[1].RunId;

        JsonElement[] results =
            [await RetryAsync(), await _world.DoAsync("retryRun", $$"""{"run_id": "{{latest}}"}""")];
        await _world.PassAsync(1);

        Assert.That(results.Select(static one => one.GetProperty("run_id").GetString()), Is.All.EqualTo(latest));
        Assert.That((results.All(IsExisting), _world.Calls.Count), Is.EqualTo((true, 2)));
    }

    [Test]
    public async Task A_run_that_the_state_does_not_have_is_refused_with_the_way_to_make_up_for_it()
    {
        await FailAsync("@every 60s", $$"""{{Once}}, "keep_runs": 1""");
        await _world.PassAsync(60);

        var refusal = await _world.PostAsync("retryRun", $$"""{"run_id": "{{First.RunId}}7"}""");

        Assert.That((refusal.Code, refusal.Text.Contains("scheduled_time")), Is.EqualTo((ApiCode.NoSuchTask, true)));
    }

    [TestCase("", "unknown")]
    [TestCase(""", "done_within": 5""", "failed")]
    public async Task A_make_up_that_reaches_nobody_does_not_hide_the_work_of_a_forgotten_run(string more, string work)
    {
        await ForgetAFailureAsync(more);
        _world.IsReachable = false;

        await _world.DoAsync("runTask", $$"""{"name": "job", "scheduled_time": {{DebtWorld.At(60)}} }""");
        await _world.PassAsync(1);

        var run = (await _world.RunsAsync("job")).Single(run => run.GetProperty("run_id").GetString() == First.RunId);
        Assert.That(run.GetProperty("work").GetString(), Is.EqualTo(work));
    }

    [Test]
    public async Task RunFailed_with_the_same_id_makes_up_for_a_forgotten_run_which_is_then_no_failure()
    {
        await ForgetAFailureAsync("");
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        var result = await _world.DoAsync("runFailed", $$"""{"run_ids": ["{{First.RunId}}"], "same_id": true}""");
        await _world.PassAsync(1);

        Assert.That((result.GetProperty("started").GetInt32(), _world.Calls[^1].RunId), Is.EqualTo((1, First.RunId)));
        Assert.That((await _world.GetAsync("listRuns?status=failed")).GetRawText(), Does.Not.Contain(First.RunId));
    }

    [Test]
    public async Task A_retry_does_not_count_for_max_runs_and_ignores_the_deadline()
    {
        await FailAsync("@every 60s", $$"""{{Once}}, "max_runs": 2, "deadline": 1""");

        await _world.PostAsync("retryRun", $$"""{"run_id": "{{First.RunId}}"}""");
        await _world.RestartAsync(downSeconds: 5);
        await _world.PassAsync(130);

        Assert.That((_world.Calls.Count, await _world.StatusesAsync("job")), Is.EqualTo((3, "failed failed")));
    }

    [Test]
    public async Task A_retry_waits_for_its_queue_also_in_a_backup_and_sends_the_current_body()
    {
        await _world.DoAsync("setQueue", """{"name": "pay"}""");
        await FailAsync("@every 60s", $$"""{{Once}}, "queue": "pay" """);
        await _world.DoAsync("setQueue", """{"name": "pay", "paused": true}""");
        await RetryAsync();
        await _world.DoAsync("updateTask", """{"name": "job", "callback": {"body": {"mended": true}}}""");
        await _world.PassAsync(2);
        using var other = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        other.Clock.Advance(70_000);

        await other.DoAsync("import?paused=false", await _world.BackupAsync());
        var before = await other.StatusesAsync("job");
        await other.DoAsync("setQueue", """{"name": "pay", "paused": false}""");
        await other.PassAsync(2);

        using (Assert.EnterMultipleScope())
        {
            Assert.That((_world.Calls.Count, before), Is.EqualTo((1, "waiting")));
            Assert.That(other.Calls.Single().RunId, Is.EqualTo(First.RunId));
            Assert.That(other.Calls.Single().Body, Does.Contain("mended"));
        }
    }

    [Test]
    public async Task A_long_job_gets_a_new_token_and_the_old_one_still_counts_for_ok()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await FailAsync("+1s", $$"""{{Once}}, "async": {"timeout": 100, "heartbeat": 2}""");

        await RetryAsync();
        await _world.PassAsync(1);
        var stopsOldWorker = await _world.StopsAsync(First, "running");
        await _world.StopsAsync(First, "ok");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_world.Calls[1].Token, Is.Not.Null.And.Not.EqualTo(First.Token));
            Assert.That(stopsOldWorker, Is.True);
            Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
            Assert.That(await _world.StateAsync("job"), Is.EqualTo("completed"));
        }
    }

    [Test]
    public async Task A_retry_that_waits_for_another_run_outlasts_the_next_due_time()
    {
        await FailAsync("@every 60s", $$"""{{Once}}, "async": {"timeout": 500}""");
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.PassAsync(60);

        await RetryAsync();
        await _world.PassAsync(60);
        var whileBusy = _world.Calls.Count;
        await _world.StopsAsync(_world.Calls[1], "ok");
        await _world.PassAsync(1);

        Assert.That((whileBusy, _world.Calls.Count, _world.Calls[^1].RunId), Is.EqualTo((2, 3, First.RunId)));
    }

    [Test]
    public async Task A_retry_that_reaches_nobody_does_not_hide_the_work_before_it()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.GatewayTimeout);
        await FailAsync("+1s", Once);
        _world.IsReachable = false;

        await RetryAsync();
        await _world.PassAsync(1);

        var run = (await _world.RunsAsync("job")).Single();
        Assert.That(run.GetProperty("work").GetString(), Is.EqualTo("unknown"));
        Assert.That(run.GetProperty("work_detail").GetString(), Is.EqualTo("attempt 1: HTTP 504"));
    }

    public void Dispose() => _world.Dispose();

    private static bool IsExisting(JsonElement result) => result.TryGetProperty("existing", out _);

    private async Task FailAsync(string format, string options)
    {
        await _world.CreateAsync("job", format, options);
        await _world.PassAsync(format[0] == '+' ? 5 : 65);
        Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("failed"));
    }

    private async Task ForgetAFailureAsync(string options)
    {
        await FailAsync("@every 60s", $$"""{{Once}}, "keep_runs": 1{{options}}""");
        await _world.PassAsync(60);
    }

    private Task<JsonElement> RetryAsync(string more = "") =>
        _world.DoAsync("retryRun", $$"""{"run_id": "{{First.RunId}}"{{more}}}""");
}
