using System.Net;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>"Run now" for an order that has yet to run.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ExtraRunTests : IDisposable
{
    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [TestCase("")]
    [TestCase(", \"extra\": false")]
    [TestCase(", \"scheduled_time\": 1799999999")]
    public async Task It_is_refused_and_the_advice_sends_the_order_once(string more)
    {
        await _world.CreateAsync("job", "+60s");

        var refused = await _world.PostAsync("runTask", $$"""{"name": "job" {{more}} }""");
        await _world.OnJobAsync("updateTask", """ "format": "+0s" """);
        await _world.PassAsync(70);
        var late = await _world.PostAsync("updateTask", """{"name": "job", "format": "+0s"}""");
        await _world.PassAsync(2);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(refused.Reason, Is.EqualTo("extra_required"));
        Assert.That(refused.Message, Does.Contain("xcron update job --schedule +0s"));
        Assert.That(_world.Calls.Select(static call => call.AtMs), Is.EqualTo([0]));
        Assert.That(late.Code, Is.Not.Zero);
    }

    [Test]
    public async Task A_paused_order_that_is_overdue_has_yet_to_run()
    {
        await _world.CreateAsync("job", "+1s", "\"paused\": true");
        await _world.PassAsync(5);

        var refused = await _world.PostAsync("runTask", """{"name": "job"}""");

        Assert.That(refused.Reason, Is.EqualTo("extra_required"));
    }

    [Test]
    public async Task With_extra_it_runs_twice_and_after_its_time_no_flag_is_needed()
    {
        await _world.CreateAsync("job", "+10s");

        await _world.OnJobAsync("runTask", "\"extra\": true");
        await _world.PassAsync(12);
        await _world.OnJobAsync("runTask");

        Assert.That(_world.Calls.DistinctBy(static call => call.RunId).Count(), Is.EqualTo(3));
    }
}
