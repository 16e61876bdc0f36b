using System.Net;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A paused queue stops retry.for. The service is down at first, and each run has 60 s.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class PausedQueueTests
{
    private const string Options = """ "queue": "bank", "retry": {"for": 60} """;
    private const int WeekendSeconds = 2 * 86_400;

    [Test]
    public async Task An_order_outlasts_the_pause_of_its_queue([Values] bool restarts)
    {
        using var world = await FailAndPauseAsync();
        await (restarts ? world.RestartAsync(WeekendSeconds) : world.PassAsync(200));
        world.Calls.Clear();

        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await SetPausedAsync(world, false);
        await world.PassAsync(5);

        Assert.That((await world.StateAsync("job"), world.Calls.Count), Is.EqualTo(("completed", 1)));
    }

    [TestCase("+1s")]
    [TestCase("1 0 * * * *")]
    public async Task After_the_resume_a_run_is_retried_for_its_whole_time_and_no_longer(string format)
    {
        using var world = await FailAndPauseAsync(format);
        await world.PassAsync(200);

        await SetPausedAsync(world, false);
        var resumedMs = world.Clock.NowMs - JobWorld.StartMs;
        await world.PassAsync(120);

        Assert.That(world.Calls[^1].AtMs - resumedMs, Is.InRange(54_000, 60_250));
        Assert.That(await world.StatusesAsync("job"), Is.EqualTo("failed"));
    }

    /// <summary>The budget for retries does not reach all of them in time, so each needs its last attempt.</summary>
    [Test]
    public async Task Each_of_many_orders_gets_a_last_attempt_after_the_resume()
    {
        using var world = await FailAndPauseAsync();
        await SetPausedAsync(world, false);
        var orders = Enumerable.Range(1, 300).Select(static order => JobWorld.TaskOf($"order/{order}", "+1s", Options));
        await world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', orders)}}]}""");
        await world.PassAsync(10);
        await SetPausedAsync(world, true);
        await world.PassAsync(200);

        await SetPausedAsync(world, false);
        await world.PassAsync(53);
        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await world.PassAsync(10);

        Assert.That(world.Tasks.Counters.Completed, Is.EqualTo(301));
    }

    [Test]
    public async Task The_deadline_still_ends_a_run_in_the_pause()
    {
        using var world = await FailAndPauseAsync(options: $"{Options}, \"deadline\": 100");

        await world.PassAsync(80);
        var before = await world.StateAsync("job");
        await world.PassAsync(20);

        Assert.That((before, await world.StateAsync("job")), Is.EqualTo(("running", "failed")));
    }

    [Test]
    public async Task A_backup_keeps_the_time_that_a_pause_has_given([Values] bool isResumedBefore)
    {
        using var old = await FailAndPauseAsync();
        await old.PassAsync(200);
        if (isResumedBefore)
            await SetPausedAsync(old, false);
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await world.RestartAsync(downSeconds: 210);

        await world.DoAsync("import?paused=false", await old.BackupAsync());
        await SetPausedAsync(world, false);
        await world.PassAsync(30);

        Assert.That(await world.StateAsync("job"), Is.EqualTo("completed"));
    }

    [Test]
    public async Task The_time_stops_at_the_switch_and_not_before([Values] bool switches)
    {
        using var world = await FailAndPauseAsync(version: ClusterVersion.V011);
        if (switches)
            await world.RaiseToAsync(ClusterVersion.V012);

        await world.PassAsync(200);

        Assert.That(await world.StateAsync("job"), Is.EqualTo(switches ? "running" : "failed"));
    }

    private static async Task<JobWorld> FailAndPauseAsync(
        string format = "+1s", string options = Options, ClusterVersion version = ClusterVersions.Newest)
    {
        var world = new JobWorld(version) { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await SetPausedAsync(world, false);
        await world.CreateAsync("job", format, options);
        await world.PassAsync(5);
        await SetPausedAsync(world, true);
        return world;
    }

    private static async Task SetPausedAsync(JobWorld world, bool isPaused) =>
        await world.DoAsync("setQueue", $$"""{"name": "bank", "paused": {{(isPaused ? "true" : "false")}} }""");
}
