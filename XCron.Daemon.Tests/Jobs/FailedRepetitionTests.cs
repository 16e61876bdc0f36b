using System.Net;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Tests.Jobs;

internal sealed class FailedRepetitionTests
{
    [Test]
    public async Task It_needs_a_repair_although_a_clock_makes_the_old_success_look_newer(
        [Values(1, 2)] int repetitions)
    {
        using var world = new JobWorld() { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await world.CreateAsync("job", "0 0 1 1 *", """ "retry": {"max_attempts": 1} """);
        var started = await world.OnJobAsync("runTask", $"\"scheduled_time\": {DebtWorld.At(-3600)}");
        await world.PassAsync(1);

        world.Clock.Set(world.Clock.NowMs - 600_000);
        world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        for (var turn = 0; turn < repetitions; turn++)
        {
            started = await world.OnJobAsync("runTask", $"\"again\": \"{started.GetProperty("run_id")}\"");
            await world.PassAsync(1);
        }

        var latest = (await world.RunsAsync("job")).Single(
            run => $"{run.GetProperty("run_id")}" == $"{started.GetProperty("run_id")}");
        Assert.That($"{latest.GetProperty("status")} {latest.GetProperty("repair")}", Is.EqualTo("failed retry"));
    }

    [Test]
    public async Task That_holds_for_a_follower_of_every_end_too()
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await world.CreateAsync("job", "0 0 1 1 *");
        await world.CreateAsync("report", "@after job ends", """ "retry": {"max_attempts": 1} """);
        var started = await world.OnJobAsync("runTask", $"\"scheduled_time\": {DebtWorld.At(-3600)}");
        await world.PassAsync(1);

        world.Clock.Set(world.Clock.NowMs - 600_000);
        world.Respond = static call =>
            Task.FromResult<HttpStatusCode?>(call.Task == "job" ? HttpStatusCode.OK : HttpStatusCode.BadGateway);
        await world.OnJobAsync("runTask", $"\"again\": \"{started.GetProperty("run_id")}\"");
        await world.PassAsync(1);

        Assert.That(
            (await world.RunsAsync("report"))
                .Select(static run => $"{run.GetProperty("status")} {run.GetProperty("repair")}"),
            Does.Contain("failed retry"));
    }

    [Test]
    public async Task A_follower_ends_the_runs_of_one_time_in_order_so_that_the_last_one_decides(
        [Values("queue", "allow")] string overlap, [Values] bool restarts)
    {
        const string Retry = """ "retry": {"max_attempts": 2, "min_backoff": 60, "max_backoff": 60} """;
        using var world = new JobWorld();
        world.Respond = call => Task.FromResult<HttpStatusCode?>(
            call.Task == "report" && call.RunId == world.CallsOf("report")[0].RunId
                ? HttpStatusCode.InternalServerError
                : HttpStatusCode.OK);
        await world.CreateAsync("job", "0 0 1 1 *");
        await world.CreateAsync("report", "@after job ends", $"{Retry}, \"overlap\": \"{overlap}\"");
        var started = await world.OnJobAsync("runTask", $"\"scheduled_time\": {DebtWorld.At(-3600)}");
        await world.PassAsync(1);

        await world.OnJobAsync("runTask", $"\"again\": \"{started.GetProperty("run_id")}\"");
        await world.PassAsync(1);
        var waiting = FindWaitingRun(world, "report");
        await world.OnJobAsync("runTask", $"\"scheduled_time\": {DebtWorld.At(-7200)}");
        await world.PassAsync(1);
        if (restarts)
            await world.RestartAsync(downSeconds: 1);
        await world.PassAsync(90);

        var (time, otherTime) = ($"{DebtWorld.At(-3600)}", $"{DebtWorld.At(-7200)}");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(world.CallsOf("report").Select(static one => one.Time), Is.EqualTo([time, otherTime, time, time]));
        Assert.That(world.Tasks.FindByName("report")!.OpenFailure, Is.Null);
        Assert.That(waiting, Is.Null, "status must not count the later run as free to go");
    }

    private static WaitingRun? FindWaitingRun(JobWorld world, string name)
    {
        using var scan = new TaskScan(world.Tasks, [world.Tasks.FindByName(name)!.Id]);
        Assert.That(scan.MoveNext());
        var nowMs = world.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        return WaitingRun.Find(new TaskFrame(scan.Frame), world.Tasks, nowMs);
    }
}
