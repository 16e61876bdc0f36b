using System.Net;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.State;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Runs that have not begun, and long jobs that a worker may have.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class WaitingRunTests : IDisposable
{
    private const string Job = """ "async": {"timeout": 500, "must_report": false} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [Test]
    public async Task A_follower_has_at_most_16_runs_at_once_and_the_others_wait()
    {
        using var world = new JobWorld();
        await world.CreateAsync("first", "* * * * * *", """ "max_runs": 24 """);
        await world.CreateAsync("next", "@after first", """ "overlap": "allow", "async": {"timeout": 600} """);

        await world.PassAsync(25);
        Assert.That(world.CallsOf("next"), Has.Count.EqualTo(16));
        foreach (var call in world.CallsOf("next"))
            await world.StopsAsync(call, "ok");

        Assert.That(world.CallsOf("next").Select(static call => call.Time).ToList(), Has.Count.EqualTo(24).And.Ordered);
    }

    [Test]
    public async Task The_retry_of_a_follower_has_its_turn_although_new_runs_keep_coming()
    {
        using var world = new JobWorld();
        await world.CreateAsync("first", "* * * * * *");
        await world.CreateAsync("next", "@after first", $$"""{{Job}}, "retry": {"min_backoff": 2, "max_backoff": 2}""");

        // Each run takes two seconds, so the follower falls behind.
        await world.PassAsync(1);
        for (var turn = 0; turn < 8; turn++)
        {
            await world.PassAsync(2);
            await world.StopsAsync(world.CallsOf("next")[^1], turn == 0 ? "failed" : "ok");
        }

        var times = world.CallsOf("next").ConvertAll(static call => call.Time);
        Assert.That(times.LastIndexOf(times[0]), Is.InRange(3, 5), "after the runs that came before it was due");
        Assert.That(times.Distinct(), Is.Ordered);
    }

    [Test]
    public async Task The_waiting_run_of_a_paused_follower_sends_the_corrected_body()
    {
        await WaitInPausedFollowerAsync();

        await _world.DoAsync("updateTask", """{"name": "check", "callback": {"body": {"is": "right"}}}""");
        await _world.DoAsync("resumeTask", """{"name": "check"}""");

        Assert.That(_world.CallsOf("check").Single().Body, Is.EqualTo("""{"is": "right"}"""));
    }

    [Test]
    public async Task A_manual_run_that_waits_for_its_queue_sends_the_corrected_body_and_so_does_its_retry()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await _world.CreateAsync("settle", "+1h", """ "queue": "bank" """);
        await _world.DoAsync("runTask", """{"name": "settle", "extra": true}""");

        await _world.DoAsync("updateTask", """{"name": "settle", "callback": {"body": [1]}}""");
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": false}""");
        await _world.PassAsync(0.5);
        await _world.DoAsync("updateTask", """{"name": "settle", "callback": {"body": [2]}}""");
        await _world.PassAsync(15);

        Assert.That(_world.Calls.Select(static call => call.Body).Distinct(), Is.EqualTo(["[1]", "[2]"]));
    }

    [Test]
    public async Task A_paused_follower_with_a_waiting_run_is_paused_in_lists_and_stats_also_after_a_snapshot()
    {
        await WaitInPausedFollowerAsync();

        var tasks = (await _world.GetAsync("stats")).GetProperty("tasks");
        var paused = (await _world.GetAsync("listTasks?state=paused")).GetProperty("tasks");
        var loaded = await StateFixture.Restored(await StateFixture.SnapshotOf(_world.State));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(paused.EnumerateArray().Single().GetProperty("name").GetString(), Is.EqualTo("check"));
            Assert.That(tasks.GetProperty("paused").GetInt32(), Is.EqualTo(1));
            Assert.That(tasks.GetProperty("running").GetInt32(), Is.Zero);
            Assert.That(loaded.Counters, Is.EqualTo(_world.Tasks.Counters));
            Assert.That(await _world.StatusesAsync("check"), Is.EqualTo("waiting"));
        }
    }

    [Test]
    public async Task A_waiting_run_is_skipped_after_end_at_and_so_are_its_followers()
    {
        await WaitInPausedFollowerAsync(""", "end_at": "+10s" """);
        await _world.CreateAsync("send", "@after check");
        _world.Clock.Advance(9000);

        await _world.DoAsync("resumeTask", """{"name": "check"}""");
        await _world.PassAsync(1);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_world.Calls, Has.Count.EqualTo(1));
            Assert.That((await _world.RunsAsync("check")).Single().GetProperty("error").GetString(),
                Does.Contain("end_at"));
            Assert.That(await _world.StatusesAsync("send"), Is.EqualTo("skipped"));
            Assert.That(await _world.StateAsync("check"), Is.EqualTo("expired"));
        }
    }

    [TestCase(true)]
    [TestCase(false)]
    public async Task A_manual_run_does_not_end_the_retries_of_another_run(bool isLongJob)
    {
        _world.Respond = call => Task.FromResult<HttpStatusCode?>(call.RunId != _world.Calls[0].RunId
            ? HttpStatusCode.OK
            : isLongJob ? HttpStatusCode.Accepted : HttpStatusCode.InternalServerError);
        await _world.CreateAsync("settle", "@every 2s", $$"""
            "retry": {"max_attempts": 5, "min_backoff": 3, "max_backoff": 3} {{(isLongJob ? $", {Job}" : "")}},
            "max_runs": 1
            """);
        await _world.PassAsync(2);

        for (var attempt = 1; attempt <= 5; attempt++)
        {
            if (isLongJob)
                await _world.StopsAsync(_world.Calls.FindLast(call => call.RunId == _world.Calls[0].RunId)!, "failed");
            await _world.PassAsync(2.25);
            if (attempt == 1)
                await _world.DoAsync("runTask", """{"name": "settle", "extra": true}""");
            await _world.PassAsync(1);
        }

        Assert.That(_world.Calls.Count(call => call.RunId == _world.Calls[0].RunId), Is.EqualTo(5));
    }

    [Test]
    public async Task A_later_due_time_ends_the_retries_of_a_job_although_the_history_has_forgotten_it()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("settle", "@every 60s", $"""{Job}, "overlap": "allow", "keep_runs": 1""");
        await _world.PassAsync(60);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        _world.Clock.Advance(60_000);
        await _world.StepAsync();
        await _world.DoAsync("runTask", $$"""{"name": "settle", "scheduled_time": "{{JobWorld.StartMs / 1000}}"}""");

        await _world.StopsAsync(_world.Calls[0], "failed");

        Assert.That(await _world.StatusesAsync("settle"), Is.EqualTo("failed"));
    }

    [TestCase("response")]
    [TestCase("node")]
    [TestCase("response, then no connection")]
    public async Task A_job_whose_202_was_lost_cannot_be_deleted_and_its_report_counts(string lost)
    {
        _world.Respond = JobWorld.Always(lost == "node" ? HttpStatusCode.Accepted : null);
        await _world.DoAsync("setQueue", """{"name": "bank"}""");
        await _world.CreateAsync("settle", "+1s", $$"""{{Job}}, "retry": {"min_backoff": 5}, "queue": "bank" """);
        _world.Clock.Advance(1000);
        await (lost == "node" ? _world.SendAndHangAsync() : _world.StepAsync());
        _world.IsReachable = false;
        if (lost.Contains(',', StringComparison.Ordinal))
            await _world.PassAsync(7);

        var one = await _world.PostAsync("deleteTask", """{"name": "settle"}""");
        await _world.PostAsync("changeTasks", """{"action": "delete", "name_prefix": "settle"}""");
        var report = await _world.ReportAsync(_world.Calls.Single(), "ok");

        Assert.That((one.Code, report.Code), Is.EqualTo((1040, 0)), one.Text);
        Assert.That(one.Text, Does.Contain(_world.Calls[0].RunId));
    }

    [Test]
    public async Task A_job_in_doubt_keeps_its_slot_through_attempts_that_reach_no_worker([Values] bool hasGateway)
    {
        _world.Respond = JobWorld.Always(null);
        await _world.DoAsync("setQueue", """{"name": "bank", "max_concurrent": 1}""");
        await _world.CreateAsync("settle", "+1s", $$"""{{Job}}, "retry": {"max_attempts": 3}, "queue": "bank" """);
        await _world.PassAsync(1);
        (_world.IsReachable, _world.Respond) = (hasGateway, JobWorld.Always(HttpStatusCode.ServiceUnavailable));

        await _world.PassAsync(60);

        Assert.That((await _world.RunsAsync("settle")).Single().GetProperty("attempt").GetInt32(), Is.EqualTo(3));
        Assert.That(_world.Tasks.Queues.Find("bank")!.Running, Is.EqualTo(1));
        Assert.That((await _world.PostAsync("deleteTask", """{"name": "settle"}""")).Code, Is.EqualTo(1040));
        Assert.That(await _world.StopsAsync(_world.Calls[0], "ok"), Is.False);
    }

    [Test]
    public async Task The_runs_that_wait_in_a_follower_take_no_more_than_was_counted_for_it([Values(1, 20)] int kept)
    {
        await _world.CreateAsync("settle", "@every 1s");
        await _world.CreateAsync("check", "@after settle", $""" "paused": true, "keep_runs": {kept}""");
        var before = BytesOf(_world.Tasks.FindByName("check")!);

        await _world.PassAsync(16);

        var follower = _world.Tasks.FindByName("check")!;
        Assert.That(follower.Runs.Count, Is.EqualTo(16));
        Assert.That(BytesOf(follower), Is.LessThanOrEqualTo(before));

        static long BytesOf(TaskRecord task) => TaskFrame.ToBytes(task).Length + TaskGrowth.Of(task);
    }

    [Test]
    public async Task A_job_that_has_reached_no_worker_can_be_deleted_between_its_attempts()
    {
        _world.IsReachable = false;
        await _world.CreateAsync("settle", "+1s", $$"""{{Job}}, "retry": {"min_backoff": 5}""");
        await _world.PassAsync(8);

        Assert.That((await _world.RunsAsync("settle")).Single().GetProperty("attempt").GetInt32(), Is.EqualTo(2));
        Assert.That((await _world.PostAsync("deleteTask", """{"name": "settle"}""")).Code, Is.Zero);
    }

    public void Dispose() => _world.Dispose();

    private async Task WaitInPausedFollowerAsync(string more = "")
    {
        await _world.CreateAsync("settle", "+1s");
        await _world.CreateAsync("check", "@after settle", $""" "paused": true {more}""");
        await _world.PassAsync(2);
    }
}
