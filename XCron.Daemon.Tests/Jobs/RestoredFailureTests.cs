using System.Net;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Views;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.State;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A run fails, a backup is taken, and the cluster goes on before the backup is restored.</summary>
internal sealed class RestoredFailureTests
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Key = """{"name": "job"}""";

    [Test]
    public async Task A_failure_that_was_settled_since_stays_settled(
        [Values("+5s", "5 0 * * * *", "watched")] string format,
        [Values("retryRun", "runFailed", "dismissRun")] string call,
        [Values] bool isRemoved)
    {
        using var world = await FailAsync(format);
        var (backup, run) = (await world.BackupAsync(), world.Calls[0]);
        await world.DoAsync(call, call switch
        {
            "retryRun" => $$"""{"run_id": "{{run.RunId}}"}""",
            "runFailed" => """{"since": "-1h"}""",
            _ => $$"""{"name": "job", "scheduled_time": "{{run.Time}}"}""",
        });
        await world.PassAsync(2);
        if (isRemoved)
            await world.DoAsync("deleteTask", Key);
        var (calls, listed) = (world.Calls.Count, world.Tasks.Failures.Read().Length);

        foreach (var _ in (int[])[1, 2])
        {
            var dry = await world.DoAsync("import?paused=false&dry_run=true", backup);
            var real = await world.DoAsync("import?paused=false", backup);
            Assert.That(dry.GetProperty("others").ToString(), Is.EqualTo(real.GetProperty("others").ToString()));
        }

        await world.SeededAsync();
        await world.DoAsync("runFailed", """{"since": "-1h"}""");
        await world.PassAsync(2);
        var task = world.Tasks.FindByName("job")!;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(world.Calls, Has.Count.EqualTo(calls));
            Assert.That(world.Tasks.Failures.Read(), Has.Length.EqualTo(listed));
            Assert.That((task.HasFailed, new RecordRunsView(task).OutstandingCount), Is.EqualTo((false, 0)));
            Assert.That(new TaskRunsView(task, world.Tasks.Failures).Unsettled, Is.Empty);
        }
    }

    /// <summary>The second case shows the former rule, by which old logs replay.</summary>
    [TestCase(ClusterVersion.V011, ExpectedResult = false)]
    [TestCase(ClusterVersion.V09, ExpectedResult = true)]
    public async Task<bool> A_dismissal_since_covers_all_runs_of_a_one_time_task(ClusterVersion version)
    {
        using var world = new JobWorld(version) { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("job", "+5s", Once);
        await world.PassAsync(8);
        await world.OnJobAsync("runTask");
        await world.PassAsync(2);
        var backup = await world.BackupAsync();
        await world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{world.Calls[0].Time}\"");
        await world.DoAsync("deleteTask", Key);

        await world.DoAsync("import", backup);

        Assert.That(world.Calls, Has.Count.EqualTo(2));
        return world.Tasks.FindByName("job")!.HasFailed;
    }

    [Test]
    public async Task A_follower_from_the_backup_owes_the_time_that_was_repaired_since()
    {
        using var world = await FailAsync("watched");
        await world.CreateAsync("next", "@after job", Once);
        var (backup, failed) = (await world.BackupAsync(), world.Calls[0]);
        await world.DoAsync("retryRun", $$"""{"run_id": "{{failed.RunId}}"}""");
        await world.PassAsync(2);
        await world.DoAsync("changeTasks", """{"action": "delete", "type": 1}""");
        world.Calls.Clear();

        await world.DoAsync("import?paused=false", backup);
        await world.PassAsync(5);

        var owed = (await world.GetAsync("listRuns?name=next&status=unsettled")).GetProperty("runs").EnumerateArray()
            .Select(static run => $"{run.GetProperty("name")} {run.GetProperty("scheduled_time")}");
        Assert.That(owed, Is.EqualTo([$"next {failed.Time}"]));
        Assert.That(world.Calls, Is.Empty);
    }

    [Test]
    public async Task A_failure_that_nobody_has_settled_comes_back_with_its_task()
    {
        using var world = await FailAsync("+5s");
        var backup = await world.BackupAsync();
        await world.DoAsync("deleteTask", Key);

        await world.DoAsync("import?paused=false", backup);

        await world.SeededAsync();
        var result = await world.DoAsync("runFailed", """{"since": "-1h"}""");
        Assert.That(result.GetProperty("started").GetInt32(), Is.EqualTo(1));
    }

    [Test]
    public async Task The_retry_of_a_failure_that_is_newer_than_the_backup_hides_no_other_failure()
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("job", "5 0 * * * *", Once);
        var backup = await world.BackupAsync();
        await world.OnJobAsync("runTask", $"\"scheduled_time\": {(JobWorld.StartMs / 1000) - 3595}");
        await world.PassAsync(2);
        await world.DoAsync("deleteTask", Key);
        await world.DoAsync("import?paused=false", backup);
        await world.PassAsync(6);
        world.Respond = JobWorld.Always(HttpStatusCode.OK);

        await world.DoAsync("retryRun", $$"""{"run_id": "{{world.Calls[0].RunId}}"}""");
        await world.PassAsync(2);

        var task = world.Tasks.FindByName("job")!;
        Assert.That((world.Calls.Count, task.RunCount, task.FailCount), Is.EqualTo((3, 2L, 1L)));
        Assert.That(task.OpenFailure?.ScheduledMs, Is.EqualTo(JobWorld.StartMs + 5000));
    }

    [Test]
    public async Task A_failure_that_is_newer_than_the_backup_is_sent_once_by_the_schedule_and_not_by_a_repair(
        [Values("+5s", "5 0 * * * *")] string format)
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("job", format, Once);
        var backup = await world.BackupAsync();
        await world.PassAsync(8);
        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await world.DoAsync("deleteTask", Key);
        await world.DoAsync("import?paused=true", backup);
        await world.SeededAsync();

        var id = world.Calls[0].RunId;
        var retry = await world.PostAsync("retryRun", $$"""{"run_id": "{{id}}"}""");
        await world.DoAsync("runFailed", """{"since": "-1h"}""");
        await world.PassAsync(2);
        await world.DoAsync("resumeTask", Key);
        await world.PassAsync(2);

        Assert.That(retry.Message, Does.Contain("the schedule has yet to send this run"));
        Assert.That(world.Calls.Select(static call => call.RunId), Has.Exactly(2).Items.And.All.EqualTo(id));
    }

    [Test]
    public async Task The_failure_of_a_task_whose_name_is_taken_is_left_out()
    {
        using var old = await FailAsync("+5s");
        using var world = new JobWorld();
        await world.PassAsync(1);
        await world.CreateAsync("job", "@daily");

        await world.PostAsync("import?paused=false", await old.BackupAsync());

        Assert.That(world.Tasks.Failures.Read(), Is.Empty);
    }

    [Test]
    public async Task A_snapshot_keeps_the_repairs()
    {
        using var world = await FailAsync("+5s");
        var backup = await world.BackupAsync();
        await world.DoAsync("retryRun", $$"""{"run_id": "{{world.Calls[0].RunId}}"}""");
        await world.PassAsync(2);
        await world.DoAsync("deleteTask", Key);
        var loaded = new SchedulerState();
        using var snapshot = new MemoryStream(await StateFixture.SnapshotOf(world.State));
        await loaded.RestoreAsync(snapshot, CancellationToken.None);
        Assert.That(loaded.StateHash(), Is.EqualTo(world.State.StateHash()));

        await new ApiHost(state: loaded).PostAsync("/xcron/import?paused=false", backup);

        Assert.That(loaded.Failures.Read(), Is.Empty);
    }

    private static async Task<JobWorld> FailAsync(string format)
    {
        var world = new JobWorld() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await (format == "watched"
            ? world.CreateAsync("job", "5 0 * * * *", $"{Once}, \"done_within\": 1")
            : world.CreateAsync("job", format, Once));
        await world.PassAsync(8);
        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        return world;
    }
}
