using System.Net;
using System.Text.Json;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>No due time vanishes: each has a run or is in a row of missed times.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class MissedTimesTests : IDisposable
{
    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TestCase("fire_once", "10-90 skipped, 100 ok")]
    [TestCase("skip", "10-100 skipped")]
    public async Task An_outage_leaves_one_row_also_in_followers(string misfire, string rows)
    {
        await _world.CreateAsync("job", Every10, $"\"misfire\": \"{misfire}\"");
        await _world.CreateAsync("next", "@after job");

        await _world.RestartAsync(downSeconds: 105);
        await _world.PassAsync(1);

        Assert.That((await _world.RowsAsync(), await _world.RowsAsync("next")), Is.EqualTo((rows, rows)));
    }

    [TestCase("", "10-20 skipped, 30 ok", 2, 30)]
    [TestCase(""" "misfire": "skip" """, "10-30 skipped", 3, 0)]
    [TestCase(""" "misfire": "fire_all" """, "10 ok, 20 ok, 30 ok", 0, 10)]
    [TestCase(""" "misfire": "fire_all", "deadline": 6 """, "10-20 skipped, 30 ok", 2, 30)]
    [TestCase(""" "deadline": 1 """, "10-30 skipped", 3, 0)]
    public async Task A_resume_says_what_then_happens(string options, string rows, int missed, int runsNow)
    {
        await PauseAsync(Every10, options, seconds: 35);

        var bulk = await _world.DoAsync("changeTasks", """{"action": "resume", "type": 1, "dry_run": true}""");
        var resumed = await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(2);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(await _world.RowsAsync(), Is.EqualTo(rows));
        foreach (var said in (JsonElement[])[resumed, bulk.GetProperty("tasks")[0]])
        {
            Assert.That(said.TryGetProperty("missed", out var count) ? count.GetInt32() : 0, Is.EqualTo(missed));
            Assert.That(
                said.TryGetProperty("runs_now", out var _) ? SecondsOf(said, "runs_now") : 0, Is.EqualTo(runsNow));
        }
    }

    [Test]
    public async Task A_row_is_found_by_any_of_its_times_and_each_can_be_made_up()
    {
        await PauseAsync(Every10, "", seconds: 45);
        await _world.OnJobAsync("resumeTask");

        var inside = await _world.GetAsync($"listRuns?name=job&since={At(20)}&until={At(21)}");
        var after = await _world.GetAsync($"listRuns?name=job&since={At(31)}&status=skipped");
        await _world.OnJobAsync("runTask", $"\"scheduled_time\": {At(20)}");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            inside.GetProperty("runs")[0].GetProperty("error").GetString(), Does.StartWith("the task was paused"));
        Assert.That(after.GetProperty("runs").GetArrayLength(), Is.Zero);
        Assert.That(await _world.RowsAsync(), Is.EqualTo("10-30 skipped, 20 ok, 40 ok"));
    }

    // The pause lasts from 0 to 35, and has cost the times 10, 20 and 30.
    [TestCase("10,20,30,50 * * * * *", "10 ok, 20 ok, 30 ok")]
    [TestCase("20,30,50 * * * * *", "10 skipped, 20 ok, 30 ok")]
    [TestCase("30,33,50 * * * * *", "10-20 skipped, 30 ok")]
    [TestCase("25,50 * * * * *", "10-30 skipped")]
    [TestCase("@delay 1h", "10-30 skipped")]
    public async Task A_new_schedule_keeps_the_due_times_that_it_has_too(string format, string rows)
    {
        await PauseAsync(Every10, """ "misfire": "fire_all" """, seconds: 35);

        await _world.OnJobAsync("updateTask", $"\"format\": \"{format}\"");
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(2);

        Assert.That(await _world.RowsAsync(), Is.EqualTo(rows));
    }

    [TestCase("updateTask", "10,40 * * * * *", "10 ok")]
    [TestCase("createTask", "10,40 * * * * *", "10 ok")]
    [TestCase("updateTask", "40 * * * * *", "10 skipped")]
    [TestCase("createTask", "40 * * * * *", "10 skipped")]
    public async Task A_run_within_its_jitter_is_kept_or_recorded(string call, string format, string rows)
    {
        const string Jitter = """ "jitter": 25 """;
        await _world.CreateAsync("job", "10 * * * * *", Jitter);
        await _world.PassAsync(10);
        Assert.That(_world.Calls, Is.Empty);

        var options = call == "createTask" ? $"{Jitter}, \"if_exists\": \"replace\"" : Jitter;
        await _world.DoAsync(call, JobWorld.TaskOf("job", format, options));
        await _world.PassAsync(28);

        Assert.That(await _world.RowsAsync(), Is.EqualTo(rows));
    }

    [TestCase("20,50 * * * * *", "10 ok, 20 running")]
    [TestCase("50 * * * * *", "10 ok, 20 skipped")]
    public async Task A_time_that_waits_for_an_earlier_run_is_kept_or_recorded(string format, string rows)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, """ "async": {"timeout": 600} """);
        await _world.PassAsync(25);

        await _world.OnJobAsync("updateTask", $"\"format\": \"{format}\"");
        await _world.StopsAsync(_world.Calls[0], "ok");
        await _world.PassAsync(1);

        Assert.That(await _world.RowsAsync(), Is.EqualTo(rows));
    }

    [Test]
    public async Task A_run_is_never_shown_with_a_URL_that_it_did_not_call()
    {
        await _world.CreateAsync("job", Every10);
        await _world.PassAsync(11);
        await _world.OnJobAsync("updateTask", """ "callback": {"url": "http://shop.test/job2"} """);
        await _world.PassAsync(10);

        var all = (await _world.GetAsync("listRuns")).GetProperty("runs").EnumerateArray();

        using var _ = Assert.EnterMultipleScope();
        Assert.That((await _world.RunsAsync("job")).Select(Url), Is.EqualTo(["http://shop.test/job2", " changed"]));
        Assert.That(all.Select(Url), Is.EqualTo(["http://shop.test/job2", "http://shop.test/job changed"]));
        Assert.That(_world.Tasks.Counters.RunsOk, Is.EqualTo(2));

        static string Url(JsonElement run) =>
            run.GetProperty("url") + (run.TryGetProperty("url_changed", out var _) ? " changed" : "");
    }

    [Test]
    public async Task Failures_are_selected_by_their_end_and_retried_with_their_ids()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.CreateAsync("job", "10 * * * * *", """ "retry": {"max_attempts": 1} """);
        await _world.PassAsync(30);
        await _world.OnJobAsync("runTask", $"\"scheduled_time\": {At(-50)}");
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        var listed = await _world.GetAsync($"listRuns?status=failed&ended_since={At(20)}&name_prefix=j");
        var none = await _world.PostAsync("runFailed", """{"same_id": true}""");
        await _world.DoAsync("runFailed", $$"""{"ended_since": {{At(20)}}, "same_id": true}""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(listed.GetProperty("runs").EnumerateArray().Select(run => SecondsOf(run)), Is.EqualTo([-50]));
        Assert.That(none.Message, Does.StartWith("the request has no filter"));
        Assert.That(await _world.RowsAsync(), Is.EqualTo("-50 ok, 10 failed"));
        Assert.That(_world.Calls[2].RunId, Is.EqualTo(_world.Calls[1].RunId));
    }

    [TestCase(1, 0)]
    [TestCase(2, 1)]
    public async Task The_same_id_lifts_the_guard_unless_a_run_must_not_be_sent_twice(int attempts, int started)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync(
            "job", "+1s", $$""" "async": {"timeout": 1}, "retry": {"max_attempts": {{attempts}} } """);
        await _world.PassAsync(70);

        var plain = await _world.DoAsync("runFailed", $$"""{"since": {{At(0)}} }""");
        var same = await _world.DoAsync("runFailed", $$"""{"since": {{At(0)}}, "same_id": true}""");

        Assert.That(
            (plain.GetProperty("refused").GetInt32(), same.GetProperty("started").GetInt32()),
            Is.EqualTo((1, started)));
    }

    public void Dispose() => _world.Dispose();

    private async Task PauseAsync(string format, string options, int seconds)
    {
        await _world.CreateAsync("job", format, options);
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(seconds);
    }
}
