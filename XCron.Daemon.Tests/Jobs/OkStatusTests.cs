using System.Net;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OkStatusTests : IDisposable
{
    private readonly JobWorld _world = new();

    [TestCase(302, "ok", "scheduled")]
    [TestCase(410, "ok", "scheduled")]
    [TestCase(301, "failed", "scheduled")]
    [TestCase(200, "failed", "scheduled")]
    public async Task A_listed_status_is_a_success_to_which_expect_does_not_apply(int status, string run, string task)
    {
        _world.Respond = JobWorld.Always((HttpStatusCode)status);
        await _world.DoAsync("createTask", TaskWith(""" "ok_status": [410, 302], "expect": {"code": 0} """));

        await _world.PassAsync(12);

        Assert.That((await _world.StatusesAsync("job"), await _world.StateAsync("job")), Is.EqualTo((run, task)));
    }

    [TestCase("[299]")]
    [TestCase("[302, 500]")]
    [TestCase("302")]
    [TestCase("[\"x\"]")]
    public async Task Other_values_are_refused_with_the_range(string value)
    {
        var answer = await _world.PostAsync("createTask", TaskWith($"\"ok_status\": {value}"));

        Assert.That(answer.Text, Does.Contain("callback.ok_status").And.Contains("300 to 499"));
    }

    [Test]
    public async Task The_order_does_not_matter_and_a_backup_keeps_the_list()
    {
        await _world.DoAsync("createTask", TaskWith("\"ok_status\": [409, 302, 409]"));
        await _world.DoAsync("createTask", TaskWith("\"ok_status\": [302, 409]"));
        using var restored = new JobWorld();

        await restored.DoAsync("import?paused=false", await _world.BackupAsync());

        Assert.That($"{await restored.GetAsync("queryTask?name=job")}", Does.Contain("\"ok_status\":[302,409]"));
    }

    [Test]
    public async Task An_update_removes_the_list([Values("null", "[]")] string none)
    {
        await _world.DoAsync("createTask", TaskWith("\"ok_status\": [302]"));

        await _world.DoAsync("updateTask", $$"""{"name": "job", "callback": {"ok_status": {{none}} } }""");

        Assert.That($"{await _world.GetAsync("queryTask?name=job")}", Does.Not.Contain("ok_status"));
    }

    public void Dispose() => _world.Dispose();

    private static string TaskWith(string fields) => $$"""
        {"type": 1, "name": "job", "format": "@every 10s", "retry": {"max_attempts": 1},
         "callback": {"url": "http://shop.test/job", {{fields}} } }
        """;
}
