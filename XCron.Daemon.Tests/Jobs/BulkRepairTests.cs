using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>changeTasks with retry and dismiss.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BulkRepairTests : IDisposable
{
    private const string Briefly = """ "retry": {"for": 1} """;
    private const string ForADay = """ "retry": {"for": "1d"} """;
    private const string Orders = """ "family": "order/*" """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task A_retry_keeps_the_ids_hastens_retrying_orders_and_counts_what_it_leaves_out()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        _world.RetryAfterSeconds = 3000;
        await FailAsync(Briefly, ForADay, Briefly, ForADay);
        await _world.DoAsync("dismissRun", $$"""{"name": "order/2", "scheduled_time": "{{_world.Calls[0].Time}}"}""");
        await _world.DoAsync("pauseTask", """{"name": "order/3"}""");
        var ids = _world.Calls.Select(static call => call.RunId).ToHashSet();
        _world.Calls.Clear();
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        var plan = await ChangeAsync("retry", $"{Orders}, \"dry_run\": true");
        var done = await ChangeAsync("retry", Orders);
        await _world.PassAsync(3);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(new[] { Describe(plan), Describe(done) }, Has.All.EqualTo("2 runs, 1 dismissed, 1 paused"));
        Assert.That(_world.Calls.Select(static call => call.Task), Is.EquivalentTo(["order/0", "order/1"]));
        Assert.That(_world.Calls.Select(static call => call.RunId), Is.SubsetOf(ids));
    }

    [Test]
    public async Task A_retry_hastens_an_order_with_counted_attempts()
    {
        await FailAsync(""" "retry": {"min_backoff": 600, "max_backoff": 600} """);

        var done = await ChangeAsync("retry", Orders);
        await _world.PassAsync(1);

        Assert.That((Describe(done), _world.Calls.Count), Is.EqualTo(("1 runs", 2)));
    }

    [Test]
    public async Task Retries_in_bulk_spare_a_service_that_is_still_dead()
    {
        _world.RetryAfterSeconds = 3000;
        await FailAsync([.. Enumerable.Repeat(ForADay, 100)]);
        _world.Calls.Clear();

        await ChangeAsync("retry", Orders);
        await _world.PassAsync(10);

        Assert.That(_world.Calls.Count, Is.InRange(8, 22));
    }

    [Test]
    public async Task A_dismissal_reaches_retrying_orders_and_periodic_tasks_only_if_it_is_told_to()
    {
        await _world.CreateAsync("order/sweep", "*/5 * * * * *", """ "retry": {"max_attempts": 1} """);
        await FailAsync(Briefly, ForADay);
        const string All = """ "name_prefix": "order/" """;

        var plain = await ChangeAsync("dismiss", All);
        var retrying = await ChangeAsync("dismiss", $"{All}, \"state\": \"retrying\"");
        var periodic = await ChangeAsync("dismiss", $"{All}, \"until\": \"+1d\"");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Describe(plain), Is.EqualTo("1 runs, 1 periodic, 1 retrying"));
        Assert.That($"{plain.GetProperty("warnings")}", Does.Contain("state=retrying").And.Contains("add until"));
        Assert.That(new[] { Describe(retrying), Describe(periodic) }, Has.All.EqualTo("1 runs"));
        Assert.That(await _world.FindingsAsync(), Is.Empty);
    }

    [Test]
    public async Task With_listed_ids_a_run_that_has_failed_again_is_left_out(
        [Values("retry", "dismiss")] string action)
    {
        await FailAsync(Briefly, Briefly);
        var plan = await ChangeAsync(action, $"{Orders}, \"dry_run\": true, \"list_ids\": true");
        await _world.DoAsync("retryRun", """{"name": "order/1", "all": true}""");
        await _world.PassAsync(5);

        var done = await ChangeAsync(action, $"\"task_ids\": {plan.GetProperty("task_ids")}");

        Assert.That(Describe(done), Is.EqualTo("1 runs, 1 not_shown"));
    }

    [Test]
    public async Task Listed_retrying_orders_are_dismissed_although_they_have_had_further_attempts()
    {
        await FailAsync(ForADay, ForADay);
        var plan = await ChangeAsync("dismiss", """ "state": "retrying", "dry_run": true, "list_ids": true """);
        await _world.PassAsync(5);

        var done = await ChangeAsync("dismiss", $"\"task_ids\": {plan.GetProperty("task_ids")}");
        var sent = _world.Calls.Count;
        await _world.PassAsync(10);

        Assert.That((Describe(done), _world.Calls.Count), Is.EqualTo(("2 runs", sent)));
    }

    private static string Describe(JsonElement answer) => string.Join(
        ", ",
        answer.GetProperty("left_out").EnumerateArray()
            .Select(static left => $"{left.GetProperty("count")} {left.GetProperty("reason")}")
            .Prepend($"{answer.GetProperty("runs")} runs"));

    private Task<JsonElement> ChangeAsync(string action, string fields) =>
        _world.DoAsync("changeTasks", $$"""{"action": "{{action}}", {{fields}} }""");

    /// <summary>Creates order/0, order/1 and so on, and lets them fail for a few seconds.</summary>
    private async Task FailAsync(params string[] options)
    {
        foreach (var (number, own) in options.Index())
            await _world.CreateAsync($"order/{number}", "+1s", own);
        await _world.PassAsync(6);
    }
}
