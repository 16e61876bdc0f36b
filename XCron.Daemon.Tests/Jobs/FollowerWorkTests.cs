using System.Net;
using System.Text.Json;
using XCron.Daemon.State;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A follower can owe a day that it has done. xcron must then say that the work is unknown.</summary>
[Parallelizable(ParallelScope.All)]
internal sealed class FollowerWorkTests
{
    private const string Once = """ "keep_runs": 1, "retry": {"max_attempts": 1} """;

    [Test]
    public async Task A_day_that_the_follower_has_forgotten_may_be_done()
    {
        using var world = await ChainAsync(ClusterVersion.V06);
        await world.PassHoursAsync(96);
        await world.RaiseToAsync(ClusterVersions.Newest);
        await world.PassHoursAsync(24);

        await world.OnJobAsync("retryRun", $"\"scheduled_time\": {On(1, 4)}");

        await AssertMayBeDoneAsync(world);
    }

    [Test]
    public async Task A_day_between_the_backup_and_the_restore_of_a_follower_may_be_done()
    {
        using var world = await ChainAsync();
        var backup = await world.BackupAsync();
        await world.PassHoursAsync(24);
        await world.DoAsync("deleteTask", """{"name": "next"}""");

        await world.DoAsync("import?paused=false", backup);

        Assert.That((await world.RunsAsync("next")).Select(WorkOf), Is.EqualTo(["unknown"]));
        await AssertMayBeDoneAsync(world);
    }

    [Test]
    public async Task A_day_that_was_repaired_after_the_backup_of_a_chain_may_be_done()
    {
        using var world = await ChainAsync();
        world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await world.PassHoursAsync(24);
        var backup = await world.BackupAsync();
        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await world.OnJobAsync("retryRun", $"\"scheduled_time\": {On(1, 4)}");
        await world.PassAsync(2);
        await world.DoAsync("changeTasks", """{"action": "delete", "type": 1}""");

        await world.DoAsync("import?paused=false", backup);

        await AssertMayBeDoneAsync(world);
    }

    [Test]
    public async Task A_day_that_the_predecessor_has_dismissed_has_not_started()
    {
        using var world = await ChainAsync();
        await world.CreateAsync("month", "0 9 1 * *", """ "done_within": 3600, "in_order": true, "needs": ["next"] """);
        world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await world.PassHoursAsync(24);

        await world.OnJobAsync("dismissRun", $"\"scheduled_time\": {On(1, 4)}");

        Assert.That(await OutstandingWorkAsync(world), Is.EqualTo("not_started"));
    }

    [Test]
    public async Task A_repaired_day_whose_run_reaches_nobody_has_not_started()
    {
        using var world = await ChainAsync();
        world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await world.PassHoursAsync(24);
        world.Respond = _ =>
        {
            world.IsReachable = false;
            return Task.FromResult<HttpStatusCode?>(HttpStatusCode.OK);
        };

        await world.OnJobAsync("retryRun", $"\"scheduled_time\": {On(1, 4)}");

        Assert.That(await OutstandingWorkAsync(world), Is.EqualTo("not_started"));
    }

    private static async Task<JobWorld> ChainAsync(ClusterVersion version = ClusterVersions.Newest)
    {
        var world = new JobWorld(version) { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await world.CreateAsync("job", "0 4 * * *", Watched);
        await world.CreateAsync("next", "@after job", Once);
        return world;
    }

    /// <summary>The work must stay unknown after a retry that reaches nobody.</summary>
    private static async Task AssertMayBeDoneAsync(JobWorld world)
    {
        var atFirst = (await OutstandingWorkAsync(world), await IsInDoubtAsync(world));
        world.IsReachable = false;
        await world.DoAsync("retryRun", $$"""{"name": "next", "scheduled_time": {{On(1, 4)}} }""");
        var afterRetry = (await OutstandingWorkAsync(world), await IsInDoubtAsync(world));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(world.CallsOf("next").Count(static call => call.DayOf() == 1), Is.EqualTo(1));
        Assert.That(atFirst, Is.EqualTo(("unknown", true)));
        Assert.That(afterRetry, Is.EqualTo(("unknown", true)));
    }

    private static async Task<bool> IsInDoubtAsync(JobWorld world) => Array.Exists(
        await world.FindingsAsync(),
        static finding => $"{finding}".Contains("\"caution\":\"in_doubt\"", StringComparison.Ordinal));

    private static async Task<string> OutstandingWorkAsync(JobWorld world)
    {
        await world.PassHoursAsync(2);
        var list = await world.GetAsync("listRuns?name=next&status=outstanding");
        return WorkOf(list.GetProperty("runs").EnumerateArray().Single());
    }

    private static string WorkOf(JsonElement run) => $"{run.GetProperty("work")}";
}
