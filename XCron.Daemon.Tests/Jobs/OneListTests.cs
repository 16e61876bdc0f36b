using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>
/// Status has one item for each task and each family, and is green only if nothing is left incomplete.
/// </summary>
internal sealed class OneListTests
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string ForAnHour = """ "retry": {"for": "1h"} """;

    private JobWorld _world = null!;

    [SetUp]
    public void Start() => _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    [TearDown]
    public void Stop() => _world.Dispose();

    [Test]
    public async Task Failed_orders_and_a_failing_job_are_two_problems_with_a_retry_each()
    {
        await _world.CreateAsync("job", "* * * * *", Once);
        await CreateOrdersAsync(60, Once);

        await _world.PassAsync(62);

        var problems = await _world.FindingsAsync();
        Assert.That(
            problems.Select(static one => Show(one, "kind", "name", "count", "error")),
            Is.EqualTo(["tasks_failing job 1 HTTP 500", "tasks_failing order/* 60 HTTP 500"]));
        Assert.That(CommandsOf(problems[0])[0], Is.EqualTo($"xcron retry {_world.Calls[^1].RunId}"));
        Assert.That(
            CommandsOf(problems[1]),
            Is.EqualTo(["xcron retry --match 'order/*' --failing", "xcron dismiss --match 'order/*' --failing"]));
    }

    [Test]
    public async Task Twenty_of_a_kind_are_named_and_the_rest_are_counted()
    {
        foreach (var letter in "abcdefghijklmnopqrstuvw")
        {
            await _world.CreateAsync($"{letter}/1", "+1s", Once);
            await _world.DoAsync("setQueue", $$"""{"name": "{{letter}}", "paused": true}""");
        }

        await _world.PassAsync(2);

        var problems = await _world.FindingsAsync();
        Assert.That(
            problems.CountBy(static one => Show(one, "kind", "rest", "detail", "count"))
                .Select(static same => $"{same.Value} × {same.Key}"),
            Is.EquivalentTo(
                ["20 × queue_paused", "1 × more queue_paused 3", "20 × tasks_failing 1", "1 × tasks_failing True 3"]));
    }

    [Test]
    public async Task Paused_retries_are_a_notice_and_after_half_of_their_time_a_problem()
    {
        await CreateOrdersAsync(3, ForAnHour);
        await _world.PassAsync(2);
        await _world.DoAsync("changeTasks", """{"action": "pause", "family": "order/*"}""");

        await SkipAsync(minutes: 29);
        var early = await ListAsync();
        await SkipAsync(minutes: 2);

        Assert.That((early, await ListAsync()), Is.EqualTo(("- runs_paused order/* 3", "! runs_paused order/* 3")));
        Assert.That(CommandsOf((await _world.FindingsAsync())[0]), Is.EqualTo(["xcron resume --match 'order/*'"]));
    }

    [TestCase($""" {Once}, "deadline": "1h" """, "! runs_paused order/* 2")]
    [TestCase(""" "retry": {"for": "24h"}, "deadline": "1h" """, "! runs_paused order/* 2")]
    [TestCase(ForAnHour, "! runs_paused order/* 2")]
    [TestCase(Once, "- runs_paused order/* 2")]
    public async Task Orders_that_a_restore_holds_are_mentioned_once_they_are_overdue(string retry, string later)
    {
        await CreateOrdersAsync(2, retry, "+10m");
        var backup = await _world.BackupAsync();
        _world.Dispose();
        _world = new JobWorld();
        await _world.DoAsync("import?paused=true", backup);
        await _world.SeededAsync();

        var early = await ListAsync();
        await SkipAsync(minutes: 11);
        var overdue = await ListAsync();
        await SkipAsync(minutes: 30);

        const string Restore = "! restore_unfinished 2";
        Assert.That(
            (early, overdue, await ListAsync()),
            Is.EqualTo((Restore, $"{Restore}, - runs_paused order/* 2", $"{Restore}, {later}")));
    }

    [Test]
    public async Task Prices_that_expire_with_retry_for_are_a_problem_until_they_are_dismissed([Values(1, 3)] int count)
    {
        await LetExpireAsync(count, ForAnHour);
        var found = await ListAsync();

        await _world.DoAsync("changeTasks", """{"action": "dismiss", "family": "order/*", "state": "expired"}""");

        var name = count == 1 ? "order/1" : "order/*";
        Assert.That((found, await ListAsync()), Is.EqualTo(($"! runs_expired {name} {count}", "")));
        Assert.That((await _world.StateAsync("order/1"), _world.Calls.Count), Is.EqualTo(("expired", 0)));
        Assert.That((await _world.GetAsync("listRuns?status=dismissed")).GetProperty("runs").GetArrayLength(),
            Is.EqualTo(count));
    }

    [Test]
    public async Task Other_runs_that_expire_are_a_notice_for_a_day()
    {
        await _world.DoAsync("setQueue", """{"name": "prices", "paused": true}""");
        await _world.CreateAsync("weekly", "@every 168h", """ "deadline": 60, "queue": "prices" """);
        await SkipAsync(minutes: 7 * 24 * 60);
        await LetExpireAsync(2, Once);
        var found = await ListAsync();

        await SkipAsync(minutes: (24 * 60) + 1);

        Assert.That((found, await ListAsync()), Is.EqualTo(("- runs_expired order/* 2, - runs_expired weekly 1", "")));
    }

    [Test]
    public async Task Status_says_at_once_that_a_service_is_spared()
    {
        var orders = Enumerable.Range(1, 50).Select(static number => $$$"""
            {"type": 2, "name": "order/{{{number}}}", "format": "+1s", {{{ForAnHour}}},
             "callback": {"url": "http://shop.test/cancel"}}
            """);
        await _world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', orders)}}]}""");

        await _world.PassAsync(10);

        Assert.That(await ListAsync(), Is.EqualTo("- runs_retrying order/* 50"));
        Assert.That(Show((await _world.FindingsAsync())[0], "message"), Does.Contain("xcron is sparing the service"));
    }

    [Test]
    public async Task Upcoming_names_the_run_that_blocks_a_settlement_and_its_steps()
    {
        await _world.CreateAsync("settle", "* * * * *", """ "done_within": 30, "in_order": true """);
        await _world.CreateAsync("report", "@after settle");
        await _world.CreateAsync("other", "@hourly");
        await _world.PassAsync(125);

        var upcoming = await _world.GetAsync("listUpcoming?from=-1m&to=%2B2h&step=3600");

        Assert.That(
            upcoming.GetProperty("tasks").EnumerateArray().Select(static row =>
                $"{Show(row, "name")} {(row.TryGetProperty("waits_for", out var run) ? Show(run, "name") : "-")}"),
            Is.EquivalentTo(["settle settle", "report settle", "other -"]));
    }

    private static string Show(JsonElement found, params string[] fields) => string.Join(
        ' ', fields.Where(field => found.TryGetProperty(field, out _)).Select(field => found.GetProperty(field)));

    private static string[] CommandsOf(JsonElement found) =>
        [.. found.GetProperty("actions").EnumerateArray().Select(static action => Show(action, "command"))];

    private async Task CreateOrdersAsync(int count, string options, string format = "+1s")
    {
        var orders = Enumerable.Range(1, count).Select(number => JobWorld.TaskOf($"order/{number}", format, options));
        await _world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', orders)}}]}""");
    }

    private async Task LetExpireAsync(int count, string retry)
    {
        await _world.DoAsync("setQueue", """{"name": "prices", "paused": true}""");
        await CreateOrdersAsync(count, $$"""{{retry}}, "deadline": 60, "queue": "prices" """);
        await SkipAsync(minutes: 2);
        await _world.DoAsync("setQueue", """{"name": "prices", "paused": false}""");
        await _world.PassAsync(1);
    }

    private Task SkipAsync(int minutes)
    {
        _world.Clock.Advance(minutes * 60_000L);
        return _world.PassAsync(1);
    }

    /// <summary>Problems have a "!", and notices a "-".</summary>
    private async Task<string> ListAsync()
    {
        var status = await _world.GetAsync("status");
        return string.Join(", ", Of("problems", '!').Concat(Of("notices", '-')).Order(StringComparer.Ordinal));

        IEnumerable<string> Of(string list, char mark) => status.GetProperty(list).EnumerateArray()
            .Where(static found => Show(found, "kind") is not ("clock_wrong" or "node_down"))
            .Select(found => $"{mark} {Show(found, "kind", "name", "count")}");
    }
}
