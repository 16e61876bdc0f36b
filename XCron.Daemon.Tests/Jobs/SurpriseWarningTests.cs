using System.Net;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Calls that do what people do not expect must say so, and what they say must be true.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class SurpriseWarningTests : IDisposable
{
    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [TestCase("*/90 * * * *", "@every 90m")]
    [TestCase("0/90 * * * * ?", "@every 90s")]
    [TestCase("CRON_TZ=Asia/Shanghai 0 1 * * *; 0 */36 * * *", "@every 36h")]
    [TestCase("0 0 0 */45 * ?", "@every 45d")]
    [TestCase("*/60 */24 * * *", null)]
    [TestCase("0 */30 * * * ?", null)]
    public async Task A_step_that_is_longer_than_its_field_is_refused_with_the_interval(string format, string? interval)
    {
        var created = await _world.PostAsync(
            "createTask", $$"""{"type": 1, "format": "{{format}}", "callback": {"url": "http://shop.test/"} }""");

        Assert.That(created.Code, Is.EqualTo(interval is null ? ApiCode.Ok : ApiCode.BadExpression));
        Assert.That(created.Text, interval is null ? Does.Not.Contain("@every") : Does.Contain(interval));
    }

    [Test]
    public async Task A_stored_task_keeps_its_long_step_through_every_call()
    {
        const string Fields = """ "name": "job", "format": "*/90 * * * *", "callback": {"url": "http://shop.test/"} """;
        await _world.DoAsync("import?paused=false", $$"""{"task_id": "7", "task": {"type": 1, {{Fields}} } }""");

        await _world.DoAsync("createTask", $"{{{Fields}}}");
        await _world.DoAsync("updateTask", $$"""{ {{Fields}}, "title": "a"}""");
        await _world.DoAsync("createTask", $$"""{ {{Fields}}, "title": "b", "if_exists": "replace"}""");
        await _world.DoAsync("apply", $$"""{"set": "s", "adopt": true, "tasks": [{ {{Fields}} }]}""");
        var changed = await _world.PostAsync("updateTask", """{"name": "job", "format": "*/120 * * * *"}""");
        await _world.PassHoursAsync(2);

        Assert.That(changed.Code, Is.EqualTo(ApiCode.BadExpression));
        Assert.That(_world.Calls, Has.Count.EqualTo(2));
    }

    [TestCase("+1h")]
    [TestCase("@daily")]
    public async Task A_new_url_with_a_fragment_is_refused_with_its_escape(string format)
    {
        var created = await _world.PostAsync(
            "createTask", $$"""{"format": "{{format}}", "callback": {"url": "http://shop.test/?key=ab#cd"} }""");

        Assert.That((created.Code, created.Field), Is.EqualTo((ApiCode.BadUrl, "callback.url")));
        Assert.That(created.Text, Does.Contain("%23").And.Not.Contain("key=ab"));
    }

    [Test]
    public async Task A_stored_task_keeps_its_url_with_a_fragment_through_every_call()
    {
        const string Fields = """ "name": "job", "format": "@hourly", "callback": {"url": "http://shop.test/#a"} """;
        await _world.DoAsync("import?paused=false", $$"""{"task_id": "7", "task": {"type": 1, {{Fields}} } }""");

        await _world.DoAsync("createTask", $"{{{Fields}}}");
        await _world.DoAsync("updateTask", $$"""{ {{Fields}}, "title": "a"}""");
        await _world.DoAsync("updateTask", """{"name": "job", "title": "c"}""");
        await _world.DoAsync("createTask", $$"""{ {{Fields}}, "title": "b", "if_exists": "replace"}""");
        await _world.DoAsync("apply", $$"""{"set": "s", "adopt": true, "tasks": [{ {{Fields}} }]}""");
        var changed = await _world.PostAsync(
            "updateTask", """{"name": "job", "callback": {"url": "http://shop.test/#b"}}""");
        await _world.PassHoursAsync(2);

        Assert.That(changed.Code, Is.EqualTo(ApiCode.BadUrl));
        Assert.That(_world.Calls, Has.Count.EqualTo(2));
    }

    [Test]
    public async Task Run_now_during_a_backoff_has_a_second_id()
    {
        await FailOnceAsync("\"min_backoff\": 60");

        var answer = await _world.DoAsync("runTask", """{"name": "order", "extra": true}""");

        Assert.That(WarningsOf(answer), Does.Contain($"Run {_world.Calls[0].RunId} was retrying"));
    }

    [Test]
    public async Task A_create_during_the_callback_adds_no_run()
    {
        await _world.CreateAsync("order", "+1s");
        var before = await _world.CreateAsync("order", "+1s");
        _world.Clock.Advance(1000);
        await _world.SendAndHangAsync();

        var during = await _world.PostAsync("createTask", JobWorld.TaskOf("order", "+1s"));

        Assert.That(WarningsOf(before), Is.Empty);
        Assert.That(during.Text, Does.Contain("adds no run"));
    }

    [TestCase("text/xml; charset=GBK", "日结", true)]
    [TestCase("text/xml; charset=GBK", "day", false)]
    [TestCase("text/xml; charset=utf-16", "day", true)]
    [TestCase("text/xml;charset=utf-8", "日结", false)]
    public async Task A_body_is_always_UTF_8(string type, string text, bool warns)
    {
        var answer = await _world.DoAsync("createTask", $$"""
            {"type": 2, "format": "+1h",
             "callback": {"url": "http://bank.test/", "text": "{{text}}", "headers": {"Content-Type": "{{type}}"} } }
            """);

        Assert.That(WarningsOf(answer), warns ? Does.Contain("as UTF-8") : Is.Empty);
    }

    [TestCase("* * * * *", true)]
    [TestCase("@every 90s", true)]
    [TestCase("* 9-17 * * *", true)]
    [TestCase("*/5 * * * *", false)]
    public async Task A_backoff_can_outlast_the_interval(string format, bool warns)
    {
        var answer = await _world.CreateAsync("sync", format, """ "retry": {"min_backoff": 120} """);

        Assert.That(WarningsOf(answer), warns ? Does.Contain("usually gets none") : Is.Empty);
    }

    [Test]
    public async Task A_paused_follower_is_not_started_and_its_resume_counts_what_it_sends()
    {
        await _world.CreateAsync("parent", "* * * * *");
        var created = await _world.CreateAsync("child", "@after parent", "\"paused\": true");
        for (var minute = 0; minute < 6; minute++)
            await _world.PassAsync(60);

        var plan = await _world.DoAsync("changeTasks", """{"action": "resume", "name_prefix": "c", "dry_run": true}""");

        await _world.DoAsync("resumeTask", """{"name": "child"}""");
        for (var second = 0; second < 10; second++)
            await _world.PassAsync(1);
        Assert.That(WarningsOf(created), Does.Contain("parent does not start it"));
        Assert.That(_world.CallsOf("child"), Has.Count.EqualTo(6));
        Assert.That(WarningsOf(plan), Does.Contain("sends 6 runs"));
    }

    private static string WarningsOf(JsonElement answer) =>
        answer.TryGetProperty("warnings", out var all) ? string.Join('\n', all.EnumerateArray()) : "";

    private async Task FailOnceAsync(string retry)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.CreateAsync("order", "+0s", $$""" "retry": { {{retry}} } """);
        await _world.PassAsync(1);
    }
}
