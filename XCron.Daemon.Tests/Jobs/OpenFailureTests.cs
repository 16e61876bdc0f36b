using System.Net;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What has ended and what is failing does not depend on the length or the order of the history.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OpenFailureTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Job = """ "async": {"timeout": 50, "heartbeat": 2} """;

    private readonly JobWorld _world = new();

    [TestCase("", "scheduled")]
    [TestCase(""", "max_runs": 2""", "failed")]
    public async Task A_late_success_of_monday_leaves_the_failure_of_tuesday_open(string more, string state)
    {
        await _world.CreateAsync("settle", "@every 10s", $"{Once}, {Job} {more}");
        await _world.PassAsync(20);
        var (monday, tuesday) = (_world.Calls[0], _world.Calls[1]);
        await _world.StopsAsync(tuesday, "failed");
        await _world.PassAsync(1);

        await _world.StopsAsync(monday, "ok");

        Assert.That(await _world.StatusesAsync("settle"), Is.EqualTo("ok failed"));
        Assert.That(await _world.StateAsync("settle"), Is.EqualTo(state));
        await AssertFailingAsync(_world, tuesday.RunId);
        Assert.That(_world.Tasks.Alerts.Incidents.Single().Closed, Is.Zero);

        await _world.StopsAsync(tuesday, "ok");

        await AssertFailingAsync(_world, null);
        Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
    }

    [Test]
    public async Task A_run_that_makes_up_for_an_earlier_time_leaves_the_failure_open_and_the_next_one_ends_it()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.CreateAsync("settle", "@every 10s", Once);
        await _world.PassAsync(10);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        await _world.DoAsync("runTask", $$"""{"name": "settle", "scheduled_time": "{{JobWorld.StartMs / 1000}}"}""");

        await AssertFailingAsync(_world, _world.Calls[0].RunId);
        await _world.PassAsync(10);
        await AssertFailingAsync(_world, null);
    }

    [TestCase(ClusterVersions.Newest, false)]
    [TestCase(ClusterVersion.V011, true)]
    public async Task A_dismissal_that_also_skips_a_queued_time_ends_the_failure(ClusterVersion version, bool stays)
    {
        using var world = new JobWorld(version);
        await world.CreateAsync("job", "@every 10s", $$"""
            {{Once}}, "async": {"timeout": 50}, "overlap": "queue", "done_within": 100
            """);
        await world.PassAsync(21);
        await world.OnJobAsync("pauseTask");
        await world.StopsAsync(world.Calls[0], "failed");
        await AssertFailingAsync(world, world.Calls[0].RunId);

        await world.OnJobAsync("dismissRun", $"\"until\": {DebtWorld.At(21)}");

        Assert.That(await world.StatusesAsync("job"), Is.EqualTo("skipped failed"));
        await AssertFailingAsync(world, stays ? world.Calls[0].RunId : null);
    }

    [Test]
    public async Task More_skips_than_keep_runs_do_not_hide_a_failure_and_neither_does_a_restore()
    {
        await _world.CreateAsync("settle", "@every 2s", $$"""
            {{Once}}, "async": {"timeout": 50}, "keep_runs": 2, "overlap": "skip"
            """);
        await _world.PassAsync(2);
        await _world.StopsAsync(_world.Calls[0], "failed");
        await _world.PassAsync(9);
        using var restored = new JobWorld();

        await restored.DoAsync("import?paused=false", await _world.BackupAsync());
        await restored.SeededAsync();

        Assert.That(await _world.StatusesAsync("settle"), Is.EqualTo("running skipped skipped"));
        await AssertFailingAsync(_world, _world.Calls[0].RunId);
        await AssertFailingAsync(restored, _world.Calls[0].RunId);
    }

    [Test]
    public async Task An_open_failure_can_be_repeated_although_the_history_has_forgotten_it()
    {
        await _world.CreateAsync("settle", "@every 2s", $$"""{{Once}}, {{Job}}, "keep_runs": 1, "misfire": "skip" """);
        await _world.PassAsync(2);
        await _world.StopsAsync(_world.Calls[0], "failed");
        await _world.RestartAsync(downSeconds: 600);
        var statuses = await _world.StatusesAsync("settle");

        await _world.DoAsync("runTask", $$"""{"name": "settle", "again": "{{_world.Calls[0].RunId}}"}""");
        await _world.StopsAsync(_world.Calls[1], "ok");

        Assert.That((statuses, _world.Calls[1].Time), Is.EqualTo(("skipped", _world.Calls[0].Time)));
        await AssertFailingAsync(_world, null);
    }

    [Test]
    public async Task A_late_success_ends_an_open_failure_that_the_history_has_forgotten()
    {
        await _world.CreateAsync("settle", "@every 2s", $$"""{{Once}}, {{Job}}, "keep_runs": 1, "misfire": "skip" """);
        await _world.PassAsync(2);
        await _world.StopsAsync(_world.Calls[0], "failed");
        await _world.RestartAsync(downSeconds: 600);

        await _world.StopsAsync(_world.Calls[0], "ok");

        await AssertFailingAsync(_world, null);
    }

    [Test]
    public async Task Each_run_that_fails_in_one_log_entry_opens_a_follower_although_only_one_is_remembered()
    {
        _world.Respond = call => Task.FromResult<HttpStatusCode?>(
            call is { Task: "settle", AtMs: < 9000 } ? HttpStatusCode.InternalServerError : HttpStatusCode.OK);
        await _world.CreateAsync("settle", "@every 10s", """ "keep_runs": 1, "retry": {"min_backoff": 60} """);
        await _world.CreateAsync("page", "@after settle fails");

        // A pause lets the retries wait for longer than the next due time.
        await _world.DoAsync("pauseTask", """{"name": "settle"}""");
        for (var run = 0; run < 3; run++)
        {
            await _world.DoAsync("runTask", """{"name": "settle", "extra": true}""");
            await _world.PassAsync(1);
        }

        await _world.DoAsync("resumeTask", """{"name": "settle"}""");
        await _world.PassAsync(9);

        var failed = _world.CallsOf("settle").Take(3).Select(static call => call.RunId).ToArray();
        Assert.That(_world.CallsOf("page").Select(static call => call.AfterRunId), Is.EquivalentTo(failed));
        Assert.That(_world.Tasks.Failures.Read(), Has.Length.EqualTo(3));
        Assert.That((await _world.GetAsync("listRuns?status=failed")).GetProperty("runs").GetArrayLength(),
            Is.EqualTo(3));
    }

    [Test]
    public async Task The_runs_of_a_task_stay_incomplete_when_it_gets_room_for_more()
    {
        await _world.CreateAsync("settle", "@every 1s", """
            "async": {"timeout": 50}, "keep_runs": 2, "overlap": "skip"
            """);
        await _world.PassAsync(6);

        await _world.DoAsync("updateTask", """{"name": "settle", "keep_runs": 100}""");

        Assert.That((await _world.GetAsync("listRuns?name=settle")).GetProperty("complete").GetBoolean(), Is.False);
    }

    [Test]
    public async Task The_list_of_all_runs_is_incomplete_after_the_restore_of_a_task_that_has_forgotten_some()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.CreateAsync("settle", "@every 1s", """ "keep_runs": 2 """);
        await _world.PassAsync(4);
        using var restored = new JobWorld();
        await restored.PassAsync(4);

        await restored.DoAsync("import?paused=false", await _world.BackupAsync());
        await restored.SeededAsync();

        Assert.That((await restored.GetAsync("listRuns")).GetProperty("complete").GetBoolean(), Is.False);
    }

    public void Dispose() => _world.Dispose();

    private static async Task AssertFailingAsync(JobWorld world, string? runId)
    {
        var failing = (await world.GetAsync("listTasks?last_run=failed")).GetProperty("tasks").EnumerateArray()
            .Select(static task => task.GetProperty("open_failure").GetProperty("run_id").GetString());
        var counted = (await world.GetAsync("stats")).GetProperty("failing").GetProperty("tasks").GetInt32();
        Assert.That(failing, Is.EqualTo(runId is null ? [] : (string[])[runId]));
        Assert.That(counted, Is.EqualTo(runId is null ? 0 : 1));
    }
}
