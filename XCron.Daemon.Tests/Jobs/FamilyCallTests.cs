using System.Net;
using System.Text.Json;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A settlement, three orders of which two fail, two prices for later, and a task without an id.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class FamilyCallTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;

    private readonly JobWorld _world = new();

    public void Dispose() => _world.Dispose();

    [SetUp]
    public async Task CreateAsync()
    {
        _world.Respond = static call => Task.FromResult<HttpStatusCode?>(
            call.Task.Contains('3') ? HttpStatusCode.OK : HttpStatusCode.InternalServerError);
        await _world.CreateAsync("order/0/cancel", "* * * * *", Once);
        foreach (var order in Enumerable.Range(1, 3))
            await _world.CreateAsync($"order/{order}/cancel", "+62s", Once);
        await _world.CreateAsync("price/11", "+1h");
        await _world.CreateAsync("price/12", "+2h");
        await _world.CreateAsync("launch", "+3h");
        await _world.PassAsync(65);
    }

    [TestCase("", "order/*/cancel 3 2, price/* 2 0, launch 1 0")]
    [TestCase("last_run=failed", "order/*/cancel 2 2")]
    [TestCase("until=%2B90m", "price/* 1 0")]
    [TestCase("since=%2B90m", "launch 1 0, price/* 1 0")]
    [TestCase("family=price/*", "price/* 2 0")]
    public async Task Families_count_the_matching_one_time_tasks(string query, string expected)
    {
        var families = await RowsAsync($"listFamilies?{query}", "families");

        Assert.That(
            string.Join(", ", families.Select(static one =>
                $"{one.GetProperty("family")} {one.GetProperty("tasks")} {one.GetProperty("failing")}")),
            Is.EqualTo(expected));
    }

    [Test]
    public async Task A_family_has_its_states_and_its_commonest_error()
    {
        var orders = (await RowsAsync("listFamilies", "families"))[0];

        using var _ = Assert.EnterMultipleScope();
        Assert.That(orders.GetProperty("error").GetString(), Is.EqualTo("HTTP 500"));
        Assert.That(orders.GetProperty("states").GetProperty("failed").GetInt32(), Is.EqualTo(2));
        Assert.That(orders.GetProperty("states").GetProperty("completed").GetInt32(), Is.EqualTo(1));
    }

    [Test]
    public async Task Beyond_a_thousand_families_the_large_ones_are_listed_and_the_rest_is_counted()
    {
        var names = Enumerable.Range(0, 1000)
            .Select(static number => string.Concat($"{number}".Select(static digit => (char)(digit - '0' + 'a'))));
        await _world.DoAsync(
            "createTasks",
            $$"""{"tasks": [{{string.Join(',', names.Select(static name => JobWorld.TaskOf(name, "+1h")))}}]}""");

        var list = await _world.GetAsync("listFamilies");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(list.GetProperty("families").GetArrayLength(), Is.EqualTo(1000));
        Assert.That(list.GetProperty("families")[1].GetProperty("family").GetString(), Is.EqualTo("price/*"));
        Assert.That(list.GetProperty("other_tasks").GetInt32(), Is.EqualTo(3));
    }

    [TestCase("listTasks?family=order/*/cancel", "tasks", "order/1/cancel order/2/cancel order/3/cancel")]
    [TestCase("listTasks?last_run=failed&type=1", "tasks", "order/0/cancel")]
    [TestCase("listRuns?family=order/*/cancel&status=failed", "runs", "order/1/cancel order/2/cancel")]
    [TestCase("listRuns?type=1&status=failed", "runs", "order/0/cancel")]
    [TestCase("listRuns?family=price/*&status=due", "runs", "price/11 price/12")]
    [TestCase("listRuns?type=1&status=due&limit=1", "runs", "order/0/cancel")]
    public async Task Lists_tell_a_family_from_a_periodic_task_with_such_a_name(string call, string rows, string names)
    {
        var found = (await RowsAsync(call, rows)).Select(static row => row.GetProperty("name").GetString());

        Assert.That(found, Is.EquivalentTo(names.Split(' ')));
    }

    [Test]
    public async Task A_retry_and_a_delete_of_a_family_leave_the_others_alone()
    {
        var retried = await _world.DoAsync("runFailed", """{"family": "order/*/cancel", "same_id": true}""");
        await _world.PassAsync(2);
        await _world.DoAsync("changeTasks", """{"action": "delete", "family": "order/*/cancel"}""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(retried.GetProperty("started").GetInt32(), Is.EqualTo(2));
        Assert.That(
            (await RowsAsync("listTasks", "tasks")).Select(static task => task.GetProperty("name").GetString()),
            Is.EquivalentTo("order/0/cancel price/11 price/12 launch".Split(' ')));
    }

    [Test]
    public async Task A_run_is_found_by_its_id_also_after_its_task_was_deleted()
    {
        var id = _world.Calls.First(static call => call.Task.Contains('1')).RunId;

        var before = await RowsAsync($"listRuns?run_id={id}", "runs");
        await _world.DoAsync("deleteTask", """{"name": "order/1/cancel"}""");
        var after = await RowsAsync($"listRuns?run_id={id}", "runs");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(before.Concat(after).Select(static run => $"{run.GetProperty("run_id")}"), Is.EqualTo([id, id]));
        Assert.That(await RowsAsync($"listRuns?run_id={id}9", "runs"), Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task No_number_of_failed_orders_takes_a_settlement_out_of_the_failed_runs()
    {
        await _world.DoAsync("pauseTask", """{"name": "order/0/cancel"}""");
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        foreach (var numbers in Enumerable.Range(100, FailureLog.Kept).Chunk(500))
        {
            var tasks = numbers.Select(static number => JobWorld.TaskOf($"order/{number}/cancel", "+1s", Once));
            await _world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', tasks)}}]}""");
        }

        for (var second = 0; second < 600 && _world.State.Counters.RunsFailed < FailureLog.Kept + 3; second++)
            await _world.PassAsync(1);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(await RowsAsync("listRuns?status=failed&name_prefix=order/0/", "runs"), Is.Empty);
        Assert.That(await RowsAsync("listRuns?status=failed&type=1", "runs"), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task The_task_that_has_slowed_down_comes_first()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("report", "@manual", """ "async": {"timeout": 600} """);
        foreach (var seconds in (int[])[4, 4, 4, 20])
        {
            await _world.DoAsync("runTask", """{"name": "report"}""");
            await _world.PassAsync(seconds);
            await _world.ReportAsync(_world.Calls.Last(static call => call.Task == "report"), "ok");
        }

        var tasks = await RowsAsync("listTasks?order=slowdown", "tasks");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(tasks[0].GetProperty("name").GetString(), Is.EqualTo("report"));
        Assert.That(tasks[0].GetProperty("slowdown").GetProperty("duration").GetDouble(), Is.EqualTo(20).Within(1));
        Assert.That(tasks[0].GetProperty("slowdown").GetProperty("usual").GetDouble(), Is.EqualTo(4).Within(1));
        Assert.That(tasks[1].TryGetProperty("slowdown", out var none), Is.False, $"{none}");
    }

    private async Task<JsonElement[]> RowsAsync(string call, string rows) =>
        [.. (await _world.GetAsync(call)).GetProperty(rows).EnumerateArray()];
}
