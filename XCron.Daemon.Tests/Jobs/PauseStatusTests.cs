using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A planned pause is a problem only if it makes work late, and no advice ends half of a pause.</summary>
internal sealed class PauseStatusTests
{
    private const string InOrder = """ "in_order": true, "done_within": "5h", "timezone": "UTC" """;
    private const string Price = """ "retry": {"for": "24h"}, "deadline": "1h" """;

    private JobWorld _world = null!;

    /// <summary>The world begins on Friday 15 January 2027, at 08:00 UTC.</summary>
    [SetUp]
    public void Start() => _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TearDown]
    public void Stop() => _world.Dispose();

    [Test]
    public async Task A_pause_that_ends_before_done_within_is_a_notice_with_its_end()
    {
        await _world.CreateAsync("pay/settle", "0 9 * * *", InOrder);
        await _world.DoAsync("pauseTask", """{"name": "pay/settle", "until": "+2h"}""");

        await SkipAsync(minutes: 90);
        var notice = (await FindAsync("notices", "times_waiting")).Single();

        Assert.That(await FindAsync("problems", "times_waiting"), Is.Empty);
        Assert.That(Text(notice, "message"), Does.Contain("The pause ends on Fri 15 Jan 10:00 (UTC)."));
        Assert.That(Text(notice, "next", "action"), Is.EqualTo("wait"));
    }

    [TestCase("5h", "+7h")]
    [TestCase("30m", "+2h")]
    public async Task A_pause_that_ends_too_late_for_a_task_is_a_problem_but_advises_no_resume(
        string waiterWithin, string until)
    {
        await _world.CreateAsync("pay/settle", "0 9 * * *", InOrder);
        await _world.CreateAsync(
            "report", "0 9 * * *",
            $""" "in_order": true, "done_within": "{waiterWithin}", "timezone": "UTC", "needs": ["pay/settle"] """);
        await _world.DoAsync("pauseTask", $$"""{"name": "pay/settle", "until": "{{until}}"}""");

        await SkipAsync(minutes: 65);
        var problem = (await FindAsync("problems", "times_waiting")).Single();

        Assert.That(Text(problem, "message"), Does.Contain("The pause ends on").And.Contain("too late"));
        Assert.That(Text(problem, "next", "action"), Is.EqualTo("inspect"));
    }

    [TestCase("+50m", 40, "notices")]
    [TestCase("+70m", 2, "problems")]
    public async Task Prices_in_a_pause_with_an_end_are_a_problem_only_if_it_outlasts_their_deadline(
        string until, int minutes, string list)
    {
        await _world.CreateAsync("sale/1/start", "+1m", Price);
        await _world.DoAsync("pauseTask", $$"""{"name": "sale/1/start", "until": "{{until}}"}""");

        await SkipAsync(minutes);

        Assert.That(Text((await FindAsync(list, "runs_paused")).Single(), "message"), Does.Contain("The pause ends"));
    }

    [Test]
    public async Task Paused_orders_are_at_risk_only_if_the_resume_does_not_send_them(
        [Values] bool hasDeadline, [Values] bool hasAttempt, [Values("", """, "until": "+30h" """)] string until)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.CreateAsync("order/1/cancel", "+2s", hasDeadline ? """ "deadline": "1h" """ : "");
        await _world.PassAsync(hasAttempt ? 2.5 : 0);
        await _world.DoAsync("pauseTask", $$"""{"name": "order/1/cancel" {{until}} }""");
        await SkipAsync(minutes: 25 * 60);
        var problem = (await FindAsync("problems", "runs_paused")).Single();
        var attempts = _world.Calls.Count;

        await _world.DoAsync("resumeTask", """{"name": "order/1/cancel"}""");
        await _world.PassAsync(3);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(attempts > 0, Is.EqualTo(hasAttempt));
        Assert.That(problem.TryGetProperty("at_risk", out var atRisk), Is.EqualTo(hasDeadline), $"{atRisk}");
        Assert.That(_world.Calls.Count > attempts, Is.EqualTo(!hasDeadline));
    }

    [Test]
    public async Task The_advice_for_a_paused_sale_resumes_its_ends_too_and_nothing_else([Values(1, 8)] int items)
    {
        await _world.CreateAsync("sale/99/end", "+3h", Price);
        await _world.DoAsync("pauseTask", """{"name": "sale/99/end"}""");
        await _world.PassAsync(1);
        for (var item = 1; item <= items; item++)
        {
            await _world.CreateAsync($"sale/{item}/start", "+1m", Price);
            await _world.CreateAsync($"sale/{item}/end", "+2h", Price);
        }

        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "sale/"}""");
        await SkipAsync(minutes: 40);

        var problem = (await FindAsync("problems", "runs_paused")).Single();
        var resumed = await FollowAsync(Text(problem, "next", "command"));

        Assert.That(problem.TryGetProperty("actions", out _), Is.False, "an action would reach only the starts");
        Assert.That((resumed, await _world.StateAsync("sale/99/end")), Is.EqualTo((2 * items, "paused")));
    }

    [Test]
    public async Task The_advice_for_a_paused_settlement_resumes_the_tasks_that_were_paused_with_it()
    {
        await _world.CreateAsync("pay/settle", "0 9 * * *", InOrder);
        await _world.CreateAsync("pay/transfer", "@after pay/settle");
        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "pay/"}""");
        await SkipAsync(minutes: 65);

        var problem = (await FindAsync("problems", "times_waiting")).Single();
        var resumed = await FollowAsync(Text(problem, "next", "command"));
        await _world.PassAsync(2);

        Assert.That(
            problem.GetProperty("actions").EnumerateArray().Select(static action => Text(action, "action")),
            Does.Not.Contain("resume"));
        Assert.That((resumed, _world.Calls.Count), Is.EqualTo((2, 2)));
    }

    [Test]
    public async Task The_last_task_of_a_pause_is_resumed_by_its_name()
    {
        await _world.CreateAsync("pay/settle", "0 9 * * *", InOrder);
        await _world.CreateAsync("pay/other", "0 9 * * *");
        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "pay/"}""");
        await _world.DoAsync("deleteTask", """{"name": "pay/other"}""");

        await SkipAsync(minutes: 65);

        var problem = (await FindAsync("problems", "times_waiting")).Single();
        Assert.That(Text(problem, "next", "command"), Is.EqualTo("xcron resume pay/settle"));
    }

    [Test]
    public async Task A_pause_time_that_is_no_time_is_refused()
    {
        var answer = await _world.PostAsync("changeTasks", """{"action": "resume", "pause_time": "noon"}""");

        Assert.That((answer.Code, answer.Field), Is.EqualTo((1000, "pause_time")));
    }

    private static string Text(JsonElement json, params string[] path) =>
        $"{path.Aggregate(json, static (parent, name) => parent.GetProperty(name))}";

    /// <summary>Does what the command line does for this command, and returns how many tasks have changed.</summary>
    private async Task<int> FollowAsync(string command)
    {
        const string Resume = "xcron resume --pause-time ";
        Assert.That(command, Does.StartWith(Resume));
        var body = $$"""{"action": "resume", "pause_time": "{{command[Resume.Length..]}}"}""";
        return (await _world.DoAsync("changeTasks", body)).GetProperty("changed").GetInt32();
    }

    private async Task<JsonElement[]> FindAsync(string list, string kind)
    {
        var status = await _world.GetAsync("status");
        return [.. status.GetProperty(list).EnumerateArray().Where(one => Text(one, "kind") == kind)];
    }

    private Task SkipAsync(int minutes)
    {
        _world.Clock.Advance(minutes * 60_000L);
        return _world.PassAsync(1);
    }
}
