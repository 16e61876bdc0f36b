using System.Net;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ManualTaskTests : IDisposable
{
    private const int TwoDays = 2 * 86_400;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TestCase(HttpStatusCode.OK, "ok")]
    [TestCase(HttpStatusCode.BadRequest, "failed")]
    public async Task It_runs_only_by_hand_and_never_finishes(HttpStatusCode status, string result)
    {
        _world.Respond = JobWorld.Always(status);
        await _world.CreateAsync("job", "@manual", """ "retry": {"max_attempts": 2} """);
        await _world.RestartAsync(TwoDays);
        Assert.That((_world.Calls.Count, await _world.StateAsync("job")), Is.EqualTo((0, "scheduled")));

        await _world.OnJobAsync("runTask");
        await _world.PassAsync(3);
        await _world.RestartAsync(TwoDays);

        Assert.That(
            (await _world.StatusesAsync("job"), await _world.StateAsync("job")), Is.EqualTo((result, "scheduled")));
    }

    [Test]
    public async Task It_starts_its_followers_and_stays_in_its_set()
    {
        string[] tasks = [JobWorld.TaskOf("job", "@manual"), JobWorld.TaskOf("mail", "@after job")];
        var set = $$"""{"set": "app", "tasks": [{{string.Join(',', tasks)}}]}""";
        await _world.DoAsync("apply", set);

        await _world.OnJobAsync("runTask");
        await _world.PassAsync(1);
        var revision = _world.Tasks.FindByName("job")!.Revision;
        await _world.DoAsync("apply", set);

        Assert.That(_world.Calls.Select(static call => call.Task), Is.EqualTo(["job", "mail"]));
        Assert.That(_world.Tasks.FindByName("job")!.Revision, Is.EqualTo(revision));
    }

    [Test]
    public async Task It_can_be_paused_and_resumed([Values] bool isCreatedPaused)
    {
        await _world.CreateAsync("job", "@manual", isCreatedPaused ? "\"paused\": true" : "");
        if (!isCreatedPaused)
            await _world.OnJobAsync("pauseTask");
        await _world.OnJobAsync("runTask");
        Assert.That((await _world.StatusesAsync("job"), await _world.StateAsync("job")), Is.EqualTo(("ok", "paused")));

        await _world.OnJobAsync("resumeTask");
        await _world.RestartAsync(TwoDays);

        Assert.That((_world.Calls.Count, await _world.StateAsync("job")), Is.EqualTo((1, "scheduled")));
    }

    [Test]
    public async Task An_update_takes_its_schedule_and_gives_it_back([Values(Every10, "@delay 10s")] string format)
    {
        await _world.CreateAsync("job", format);
        await _world.PassAsync(12);

        await _world.DoAsync("updateTask", """{"name": "job", "format": "@manual"}""");
        await _world.PassAsync(28);
        Assert.That((_world.Calls.Count, await _world.StateAsync("job")), Is.EqualTo((1, "scheduled")));
        await _world.DoAsync("updateTask", $$"""{"name": "job", "format": "{{format}}"}""");
        await _world.PassAsync(12);

        Assert.That(_world.Calls.Select(static call => call.AtMs), Is.EqualTo([10_000, 50_000]));
    }

    [Test]
    public async Task A_finished_task_that_becomes_manual_is_not_swept()
    {
        await _world.CreateAsync("job", Every10, "\"max_runs\": 1");
        await _world.PassAsync(12);

        await _world.DoAsync("updateTask", """{"name": "job", "format": "@manual", "max_runs": null}""");
        await _world.RestartAsync(TwoDays);

        Assert.That(await _world.StateAsync("job"), Is.EqualTo("scheduled"));
    }

    [TestCase("backup", "import?paused=false")]
    [TestCase("export", "import?paused=false")]
    [TestCase("backup", "import?paused=false&replace=true")]
    public async Task It_survives_a_restore(string save, string load)
    {
        await _world.CreateAsync("job", "@manual");
        await _world.CreateAsync("idle", "@manual");
        await _world.OnJobAsync("runTask");
        using var other = new JobWorld { Respond = _world.Respond };
        await other.PassAsync(1);
        if (load != "import?paused=false")
        {
            await other.CreateAsync("job", "@manual");
            await other.OnJobAsync("runTask");
            other.Calls.Clear();
        }

        await other.DoAsync(load, await _world.BackupAsync(save));
        await other.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore"}""");
        await other.RestartAsync(TwoDays);
        await other.OnJobAsync("runTask");

        Assert.That(other.Tasks.FindByName("job")!.Id, Is.EqualTo(_world.Tasks.FindByName("job")!.Id));
        Assert.That(
            (await other.StateAsync("job"), await other.StateAsync("idle"), other.Calls.Count),
            Is.EqualTo(("scheduled", "scheduled", 1)));
    }

    [TestCase("misfire", "\"skip\"")]
    [TestCase("overlap", "\"skip\"")]
    [TestCase("jitter", "5")]
    [TestCase("start_at", "\"+1h\"")]
    [TestCase("end_at", "\"+1h\"")]
    [TestCase("max_runs", "5")]
    [TestCase("done_within", "5")]
    [TestCase("in_order", "true")]
    [TestCase("calendar", "\"office\"")]
    public async Task An_option_about_due_times_is_refused(string field, string value)
    {
        await _world.CreateAsync("job", "@manual");

        var created = await _world.PostAsync("createTask", JobWorld.TaskOf("b", "@manual", $"\"{field}\": {value}"));
        var updated = await _world.PostAsync("updateTask", $$"""{"name": "job", "{{field}}": {{value}} }""");

        Assert.That(
            new[] { created.Text, updated.Text },
            Has.All.Contains($"{field} is").And.All.Match("has no (schedule|times)"));
    }

    [Test]
    public async Task Its_preview_has_no_times()
    {
        var preview = await _world.GetAsync("previewSchedule?format=@manual");

        Assert.That(preview.GetProperty("times").GetArrayLength(), Is.Zero);
        Assert.That(preview.GetProperty("description").GetString(), Is.EqualTo("Only when it is run by hand."));
    }

    public void Dispose() => _world.Dispose();
}
