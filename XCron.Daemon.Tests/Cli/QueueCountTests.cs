using System.Net;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Cli;

/// <summary>What the list of queues says while a service is down.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class QueueCountTests : IAsyncDisposable
{
    private readonly JobWorld _world = new();
    private readonly Desk _desk;

    public QueueCountTests() => _desk = new(_world);

    public async ValueTask DisposeAsync()
    {
        await _desk.DisposeAsync();
        _world.Dispose();
    }

    [Test]
    public async Task Runs_that_wait_for_a_retry_are_not_counted_as_running([Values("default", "bank")] string queue)
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "max_concurrent": 10}""");
        var options = $$""" "queue": "{{queue}}", "retry": {"for": "1h"} """;
        _world.RetryAfterSeconds = 600;
        await _world.CreateAsync("job", "+1s", $$"""{{options}}, "async": {"timeout": 3600}""");
        await _world.PassAsync(2);
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        foreach (var name in (string[])["order/1", "order/2", "order/3"])
            await _world.CreateAsync(name, "+1s", options);
        await _world.PassAsync(2);
        await _world.DoAsync("pauseTask", """{"name": "order/3"}""");

        var rows = (await _desk.TypeAsync("xcron queue list")).Output.Split('\n')
            .Select(static row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        var own = rows.Single(row => row.FirstOrDefault() == queue);
        var listed = await _world.GetAsync($"listTasks?queue={queue}&state=retrying");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(rows[0][4..7], Is.EqualTo(["RUNNING", "RETRYING", "FAILING"]));
        Assert.That(own[4..7], Is.EqualTo(["1", "2", "0"]));
        Assert.That(listed.GetProperty("tasks").GetArrayLength(), Is.EqualTo(2));
    }
}
