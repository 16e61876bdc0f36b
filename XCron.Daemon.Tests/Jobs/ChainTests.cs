using System.Net;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Tasks with @after and @delay.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ChainTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;

    private readonly JobWorld _world = new();
    private readonly HashSet<string> _failing = [];

    public ChainTests() => _world.Respond = call => Task.FromResult<HttpStatusCode?>(
        _failing.Contains(call.Task) ? HttpStatusCode.BadGateway : HttpStatusCode.OK);

    private string Order => string.Join(' ', _world.Calls.Select(static call => call.Task));

    [Test]
    public async Task Followers_inherit_the_time_and_a_repeated_step_continues_the_chain_once()
    {
        await _world.CreateAsync("settle", "@every 10s");
        await _world.CreateAsync("check", "@after settle", Once);
        await _world.CreateAsync("send", "@after check");
        _failing.Add("check");
        await _world.PassAsync(12);

        _failing.Clear();
        await RepeatAsync("check");
        await RepeatAsync("settle");

        var calls = _world.Calls;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(Order, Is.EqualTo("settle check check send settle"));
            Assert.That(calls.Select(static call => call.Time), Is.All.EqualTo("1800000010"));
            Assert.That(calls[3].RunId, Does.EndWith("-1800000010000"));
            Assert.That(
                calls.Select(static call => call.AfterRunId),
                Is.EqualTo([null, calls[0].RunId, calls[0].RunId, calls[2].RunId, null]));
        }
    }

    [Test]
    public async Task Followers_of_failures_and_of_ends_run_for_every_matching_run_with_a_new_id()
    {
        await _world.CreateAsync("settle", "@every 10s", Once);
        await _world.CreateAsync("page", "@after settle fails");
        await _world.CreateAsync("tidy", "@after settle ends");
        _failing.Add("settle");
        await _world.PassAsync(11);

        await RepeatAsync("settle");
        _failing.Clear();
        await RepeatAsync("settle");

        Assert.That((_world.CallsOf("page").Count, _world.CallsOf("tidy").Count), Is.EqualTo((2, 3)));
        Assert.That(_world.Calls.Select(static call => call.RunId), Is.Unique);
    }

    [Test]
    public async Task A_paused_follower_keeps_16_runs_and_further_ones_fail_with_an_alert()
    {
        await _world.CreateAsync("settle", "@every 1s", """ "max_runs": 18 """);
        await _world.CreateAsync("check", "@after settle");
        await _world.DoAsync("pauseTask", """{"name": "check"}""");
        await _world.PassAsync(19);

        var (statuses, incident) = ((await _world.StatusesAsync("check")).Split(' '), _world.Tasks.Alerts.Incidents[0]);
        await _world.DoAsync("resumeTask", """{"name": "check"}""");
        await _world.PassAsync(2);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(statuses, Has.Exactly(16).EqualTo("waiting").And.Exactly(2).EqualTo("failed"));
            Assert.That(incident.Detail, Does.Contain("16 earlier runs are still waiting"));
            Assert.That(
                _world.CallsOf("check").Select(static call => call.Time),
                Is.EqualTo(_world.CallsOf("settle").Take(16).Select(static call => call.Time)));
        }
    }

    [Test]
    public async Task A_cancelled_run_records_a_skip_in_the_whole_chain()
    {
        await _world.CreateAsync("settle", "+1s");
        await _world.CreateAsync("check", "@after settle ends");
        await _world.CreateAsync("send", "@after check");
        _failing.Add("settle");
        await _world.PassAsync(1);

        await _world.DoAsync("cancelRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");

        Assert.That((await _world.RunsAsync("check"))[0].GetProperty("error").GetString(), Does.Contain("cancelled"));
        Assert.That((await _world.StatusesAsync("send"), Order), Is.EqualTo(("skipped", "settle")));
    }

    [TestCase(""" "max_runs": 2 """)]
    [TestCase(""" "end_at": "1800000002.5" """)]
    public async Task A_follower_finishes_by_max_runs_or_end_at(string limit)
    {
        await _world.CreateAsync("settle", "@every 1s");
        await _world.CreateAsync("check", "@after settle", limit);

        await _world.PassAsync(5);

        Assert.That((_world.CallsOf("check").Count, await _world.StateAsync("check")), Is.EqualTo((2, "completed")));
    }

    [Test]
    public async Task A_task_with_followers_is_not_swept_deleted_or_renamed()
    {
        var id = (await _world.CreateAsync("settle", "+1s")).GetProperty("task_id").GetString();
        await _world.CreateAsync("check", "@after settle");
        await _world.PassAsync(1);

        await _world.RestartAsync(downSeconds: 200_000);
        var deleted = await _world.PostAsync("deleteTask", """{"name": "settle"}""");
        var renamed = await _world.PostAsync("updateTask", $$"""{"task_id": "{{id}}", "name": "other"}""");
        await _world.DoAsync("updateTask", """{"name": "check", "format": "@every 1h"}""");

        using (Assert.EnterMultipleScope())
        {
            Assert.That((deleted.Code, renamed.Code), Is.EqualTo((ApiCode.Conflict, ApiCode.Conflict)));
            Assert.That(new[] { deleted.Message, renamed.Message }, Has.All.Contain(": check;"));
            Assert.That(_world.Tasks.FindByName("settle"), Is.Null, "swept when its last follower has left");
        }
    }

    [TestCase("createTask", "c", "@after nobody", "", "no task has this name")]
    [TestCase("createTask", "c", "@after a soon", "", "fails or ends")]
    [TestCase("createTask", "c", "@after", "", "name")]
    [TestCase("createTask", "c", "@after a", """ "jitter": 5 """, "jitter is given")]
    [TestCase("createTask", "c", "@delay 10", "", "@delay")]
    [TestCase("updateTask", "a", "@after b", "", "no cycle")]
    [TestCase("updateTask", "b", "@after b", "", "no cycle")]
    public async Task A_wrong_chain_is_refused(string call, string name, string format, string options, string why)
    {
        await _world.CreateAsync("a", "@every 1h");
        await _world.CreateAsync("b", "@after a");

        var answer = await _world.PostAsync(call, JobWorld.TaskOf(name, format, options));

        Assert.That(answer.Message, Does.Contain(why));
    }

    [Test]
    public async Task The_preview_of_a_follower_has_its_description_and_no_times()
    {
        var preview = await _world.GetAsync("previewSchedule?format=@after+settle");

        Assert.That(preview.GetProperty("description").GetString(), Does.StartWith("After each run of settle"));
        Assert.That(preview.GetProperty("times").GetArrayLength(), Is.Zero);
    }

    [Test]
    public async Task An_update_turns_a_task_into_a_follower()
    {
        await _world.CreateAsync("settle", "@every 3s");
        await _world.CreateAsync("check", "@every 1s");

        await _world.DoAsync("updateTask", """{"name": "check", "format": "@after settle"}""");
        await _world.PassAsync(4);

        Assert.That(Order, Is.EqualTo("settle check"));
    }

    [Test]
    public async Task A_delay_counts_from_the_end_of_the_previous_run_however_it_ended()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("poll", "@delay 2s", $$""" "async": {"timeout": 60}, "max_runs": 3, {{Once}}""");

        await _world.PassAsync(9);
        await _world.StopsAsync(_world.Calls[0], "failed");
        await _world.PassAsync(3);
        await _world.DoAsync("pauseTask", """{"name": "poll"}""");
        await _world.StopsAsync(_world.Calls[1], "ok");
        await _world.PassAsync(1);
        await _world.DoAsync("resumeTask", """{"name": "poll"}""");
        await _world.PassAsync(2);
        await _world.StopsAsync(_world.Calls[2], "ok");

        Assert.That(_world.Calls.Select(static call => call.AtMs), Is.EqualTo([2000, 11_000, 14_000]));
        Assert.That(await _world.StateAsync("poll"), Is.EqualTo("completed"));
    }

    public void Dispose() => _world.Dispose();

    private Task<System.Text.Json.JsonElement> RepeatAsync(string name) =>
        _world.DoAsync("runTask", $$"""{"name": "{{name}}", "again": "{{_world.CallsOf(name)[^1].RunId}}"}""");
}
