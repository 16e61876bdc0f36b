using System.Net;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A dismissal that ends a run which has failed and is being retried. The task is then not failing.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DismissedRetryTests : IDisposable
{
    private const string InOrder = """
        "done_within": 7200, "in_order": true, "retry": {"max_attempts": 2, "min_backoff": 5, "max_backoff": 5}
        """;

    private const string ForAMinute = "\"retry\": {\"for\": 60}";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task A_night_in_order_is_all_clear([Values] bool isBulk, [Values(1, 10)] int keptRuns)
    {
        await _world.CreateAsync("pay", "1 8 * * *", $"\"timezone\": \"UTC\", \"keep_runs\": {keptRuns}, {InOrder}");
        await _world.PassAsync(82);

        await DismissAsync(isBulk, $"\"until\": \"{_world.Calls[0].Time}\"");

        await AssertAllClearAsync();
    }

    [Test]
    public async Task An_order_that_was_retried_by_hand_is_all_clear([Values] bool isBulk)
    {
        await _world.CreateAsync("pay", "+1s", ForAMinute);
        await _world.PassAsync(100);
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");
        await _world.PassAsync(10);

        await DismissAsync(isBulk, "\"state\": \"retrying\"");

        await AssertAllClearAsync();
    }

    [Test]
    public async Task One_command_dismisses_a_run_and_ends_its_failure()
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("pay", "1 8 * * *", $"\"timezone\": \"UTC\", {InOrder}");
        await world.PassAsync(82);
        var length = world.LogLength;

        await world.PostAsync("dismissRun", $$"""{"name": "pay", "scheduled_time": "{{world.Calls[0].Time}}"}""");

        Assert.That(world.LogLength - length, Is.EqualTo(1));
        Assert.That(world.Tasks.FindByName("pay")!.HasFailed, Is.False);
    }

    /// <summary>The second case shows the former rule, by which old logs replay.</summary>
    [TestCase(ClusterVersion.V011, ExpectedResult = false)]
    [TestCase(ClusterVersion.V09, ExpectedResult = true)]
    public async Task<bool> A_retry_right_after_the_dismissal_leaves_no_failure(ClusterVersion version)
    {
        using var world = new JobWorld(version) { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("pay", "1 8 * * *", $"\"timezone\": \"UTC\", {InOrder}");
        await world.PassAsync(82);
        var task = world.Tasks.FindByName("pay")!;

        await world.Proposer.ProposeAsync(TaskCommands.EncodeDismiss(new()
        {
            TaskId = task.Id.Value, Revision = task.Revision, ScheduledMs = task.Run!.ScheduledMs,
            NowMs = world.Clock.NowMs,
        }));
        await world.DoAsync("retryRun", $$"""{"run_id": "{{world.Calls[0].RunId}}"}""");
        await world.PassAsync(30);

        return world.Tasks.FindByName("pay")!.HasFailed;
    }

    [Test]
    public async Task A_person_who_names_the_repetition_of_a_dismissed_time_gets_it_sent(
        [Values(ClusterVersion.V04, ClusterVersion.V011)] ClusterVersion version)
    {
        using var world = new JobWorld(version) { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("job", "1 8 * * *", DayWorld.Watched);
        await world.PassAsync(62);
        await world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{world.Calls[0].Time}\"");
        await world.OnJobAsync("runTask", $"\"again\": \"{world.Calls[0].RunId}\"");
        await world.PassAsync(2);
        await world.RaiseToAsync(ClusterVersions.Newest);
        var repetition = world.Calls[1].RunId;

        await world.OnJobAsync("retryRun", "\"all\": true");
        await world.PassAsync(2);
        Assert.That(world.Calls, Has.Count.EqualTo(2));
        await world.DoAsync("retryRun", $$"""{"run_id": "{{repetition}}"}""");
        await world.PassAsync(2);

        Assert.That(world.Calls.Skip(1).Select(static call => call.RunId), Is.EqualTo([repetition, repetition]));
    }

    private bool IsAlerted() =>
        _world.Tasks.Alerts.Incidents.Any(static one => one is { Kind: IncidentKind.TaskFailing, Closed: 0 });

    private async Task DismissAsync(bool isBulk, string bulkField)
    {
        Assert.That((_world.Tasks.FindByName("pay")!.Runs.Count, IsAlerted()), Is.EqualTo((1, true)));
        await (isBulk
            ? _world.DoAsync("changeTasks", $$"""{"action": "dismiss", "name_prefix": "pay", {{bulkField}} }""")
            : _world.DoAsync("dismissRun", $$"""{"name": "pay", "scheduled_time": "{{_world.Calls[0].Time}}"}"""));
        await _world.PassAsync(3);
    }

    private async Task AssertAllClearAsync()
    {
        using (Assert.EnterMultipleScope())
        {
            Assert.That(_world.Tasks.FindByName("pay")!.HasFailed, Is.False);
            Assert.That(IsAlerted(), Is.False);
            Assert.That((await _world.FindingsAsync()).Select(static found => $"{found}"), Is.Empty);
        }
    }
}
