using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class EndedPausesTests : IDisposable
{
    private const string Plan = """{"action": "resume", "name_prefix": "shop/", "dry_run": true}""";

    private readonly JobWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task The_plan_of_a_resume_tells_pauses_apart_and_each_can_be_ended_alone()
    {
        foreach (var name in (string[])["shop/a", "shop/b", "shop/c"])
            await _world.CreateAsync(name, "@yearly");
        await _world.DoAsync("pauseTask", """{"name": "shop/b", "note": "do not resume"}""");
        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "shop/", "note": "unpaid"}""");

        var plan = await _world.DoAsync("changeTasks", Plan);
        var first = plan.GetProperty("pauses")[0].GetProperty("plan");
        var done = await _world.DoAsync("changeTasks", $$"""{"action": "resume", "plan": "{{first}}"}""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(PausesOf(plan), Is.EqualTo(["2 unpaid", "1 do not resume"]));
        Assert.That(plan.GetProperty("warnings").ToString(), Does.Contain("do not resume"));
        Assert.That(done.ToString(), Does.Not.Contain("warnings"));
        Assert.That(PausesOf(await _world.DoAsync("changeTasks", Plan)), Is.EqualTo(["1 do not resume"]));
    }

    [Test]
    public async Task A_filter_ends_no_pause_until_the_caller_has_chosen([Values] bool choosesAll)
    {
        foreach (var name in (string[])["shop/a", "shop/b", "shop/c"])
            await _world.CreateAsync(name, "@yearly");
        await _world.DoAsync("pauseTask", """{"name": "shop/b", "note": "do not resume"}""");
        await _world.PassAsync(1);
        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "shop/"}""");
        var plan = await _world.DoAsync("changeTasks", Plan);
        var choice = choosesAll
            ? "\"all_pauses\": true"
            : $"\"pause_time\": \"{plan.GetProperty("pauses")[0].GetProperty("pause_time")}\"";

        var refused = await _world.PostAsync("changeTasks", """{"action": "resume", "name_prefix": "shop/"}""");
        var pausedThen = _world.Tasks.Counters.Paused;
        await _world.DoAsync("changeTasks", $$"""{"action": "resume", "name_prefix": "shop/", {{choice}} }""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((refused.Reason, pausedThen), Is.EqualTo(("different_pauses", 3)));
        Assert.That(plan.GetProperty("preview").GetProperty("confirm")[0].GetString(), Is.EqualTo("different_pauses"));
        Assert.That(_world.Tasks.Counters.Paused, Is.EqualTo(choosesAll ? 0 : 1));
    }

    [Test]
    public async Task Beyond_twenty_pauses_the_others_are_counted_together()
    {
        for (var number = 0; number < 25; number++)
        {
            await _world.CreateAsync($"shop/{number}", "@yearly");
            await _world.DoAsync("pauseTask", $$"""{"name": "shop/{{number}}", "note": "{{number}}"}""");
        }

        var pauses = PausesOf(await _world.DoAsync("changeTasks", Plan));

        Assert.That(pauses, Has.Length.EqualTo(21).And.Contain("5 "));
    }

    private static string[] PausesOf(JsonElement response) =>
    [
        .. from pause in response.GetProperty("pauses").EnumerateArray()
           select $"{pause.GetProperty("count")} {(pause.TryGetProperty("pause_note", out var note) ? note : "")}",
    ];
}
