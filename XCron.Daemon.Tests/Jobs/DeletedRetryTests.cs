using System.Net;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A task is deleted during a retry by hand, and then restored.</summary>
internal sealed class DeletedRetryTests
{
    private const string Job = """{"name": "job"}""";

    [Test]
    public async Task The_failure_can_be_retried_again_with_its_id(
        [Values] bool isRepetition, [Values] bool isInBackup)
    {
        using var world = new JobWorld();
        var (backup, runId) = await FailAsync(world, isRepetition);
        if (isInBackup)
            backup = await world.BackupAsync();
        await BeginRetryAsync(world, runId);

        await DeleteAndRestoreAsync(world, backup);

        Assert.That(await UnsettledAsync(world), Is.EqualTo([runId]));
        Assert.That(await RetryInBulkAsync(world), Is.EqualTo([runId]));
        Assert.That(await UnsettledAsync(world), Is.Empty);
    }

    [Test]
    public async Task A_retry_in_bulk_leaves_out_a_retry_that_the_service_may_have_done([Values] bool isRepetition)
    {
        using var world = new JobWorld();
        var (backup, runId) = await FailAsync(world, isRepetition);
        await BeginRetryAsync(world, runId);
        await world.SendAndHangAsync();

        await DeleteAndRestoreAsync(world, backup);

        Assert.That(await UnsettledAsync(world), Is.EqualTo([runId]));
        Assert.That(await RetryInBulkAsync(world), Is.Empty);
    }

    [Test]
    public async Task A_retry_that_has_succeeded_is_not_sent_again([Values] bool isRepetition)
    {
        using var world = new JobWorld();
        var (backup, runId) = await FailAsync(world, isRepetition);
        await BeginRetryAsync(world, runId);
        await world.PassAsync(2);

        await DeleteAndRestoreAsync(world, backup);

        Assert.That(await UnsettledAsync(world), Is.Empty);
        Assert.That(await RetryInBulkAsync(world), Is.Empty);
    }

    [Test]
    public async Task A_call_about_all_tasks_finds_the_failure()
    {
        using var world = new JobWorld();
        var (backup, runId) = await FailAsync(world, isRepetition: false);
        await BeginRetryAsync(world, runId);
        await DeleteAndRestoreAsync(world, backup);
        world.Calls.Clear();

        await world.DoAsync("runFailed", """{"since": "-1h", "same_id": true}""");
        await world.PassAsync(2);

        Assert.That(world.Calls.Select(static call => call.RunId), Is.EqualTo([runId]));
    }

    [Test]
    public async Task An_order_stays_done_if_another_run_has_succeeded_during_the_retry()
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("job", "+1s", """ "retry": {"max_attempts": 2, "min_backoff": 5} """);
        await world.PassAsync(15);
        var backup = await world.BackupAsync();
        await world.OnJobAsync("runTask", "\"extra\": true");
        await world.PassAsync(15);
        await BeginRetryAsync(world, world.Calls[^1].RunId);
        await world.PassAsync(1);
        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await world.OnJobAsync("runTask", "\"extra\": true");
        Assert.That(await world.StatusesAsync("job"), Is.EqualTo("running ok failed"));
        await world.PassAsync(1);

        await DeleteAndRestoreAsync(world, backup);

        Assert.That(await UnsettledAsync(world), Is.Empty);
    }

    /// <summary>Returns the backup, and the id of the latest run that has failed after it.</summary>
    private static async Task<(string Backup, string RunId)> FailAsync(JobWorld world, bool isRepetition)
    {
        world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await world.CreateAsync("job", "0 30 * * * *", """ "retry": {"max_attempts": 1} """);
        var backup = await world.BackupAsync();
        await world.OnJobAsync("runTask", $"\"scheduled_time\": {(JobWorld.StartMs / 1000) - 1800}");
        await world.PassAsync(2);
        if (isRepetition)
        {
            await world.OnJobAsync("runTask", $"\"again\": \"{world.Calls[0].RunId}\"");
            await world.PassAsync(2);
        }

        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        return (backup, world.Calls[^1].RunId);
    }

    private static async Task BeginRetryAsync(JobWorld world, string runId)
    {
        await world.PostAsync("retryRun", $$"""{"run_id": "{{runId}}"}""");
        Assert.That(world.Tasks.FindByName("job")!.Runs.Count, Is.EqualTo(1));
    }

    private static async Task DeleteAndRestoreAsync(JobWorld world, string backup)
    {
        await world.DoAsync("deleteTask", Job);
        await world.DoAsync("import?paused=false", backup);
        await world.SeededAsync();
    }

    private static async Task<string?[]> UnsettledAsync(JobWorld world) =>
    [
        .. (await world.GetAsync("listRuns?name=job&status=unsettled")).GetProperty("runs").EnumerateArray()
            .Select(static run => run.GetProperty("run_id").GetString()),
    ];

    /// <summary>Returns the ids of the runs that the service gets.</summary>
    private static async Task<string[]> RetryInBulkAsync(JobWorld world)
    {
        world.Calls.Clear();
        await world.DoAsync("retryRun", """{"name": "job", "all": true}""");
        await world.PassAsync(2);
        return [.. world.Calls.Select(static call => call.RunId)];
    }
}
