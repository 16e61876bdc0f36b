using System.Net;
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
