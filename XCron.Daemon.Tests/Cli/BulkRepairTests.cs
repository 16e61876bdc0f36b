using System.Net;
using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Jobs;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Cli;

/// <summary>What an outage or a bad deployment leaves is repaired with one command, which reaches no more.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class BulkRepairTests : IAsyncDisposable
{
    private const int Orders = 5;
    private const string Once = """ "retry": {"max_attempts": 1} """;

    private static readonly string Today = $"--since {On(0)}";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };
    private readonly Desk _desk;

    public BulkRepairTests() => _desk = new(_world);

    private int RunIds => _world.Calls.DistinctBy(static call => call.RunId).Count();

    public async ValueTask DisposeAsync()
    {
        await _desk.DisposeAsync();
        _world.Dispose();
    }

    [Test]
    public async Task Status_offers_a_retry_of_orders_whose_work_is_unknown([Values] bool seesPlan)
    {
        await FailOrdersAsync(Once);

        var found = (await _desk.StatusAsync()).Single();
        var retry = found["actions"]!.AsArray().Single(static step => $"{step!["action"]}" == "retry_all")!;
        var outcome = await _desk.TypeAsync($"{retry["command"]}", seesPlan);
        await _world.PassAsync(5);

        using var _ = Assert.EnterMultipleScope();
        Assert.That($"{found["next"]!["action"]}", Is.Not.EqualTo("retry"), "a person must decide");
        Assert.That((outcome.Exit, _world.Calls.Count, RunIds), Is.EqualTo((0, 2 * Orders, Orders)), outcome.Errors);
        Assert.That(await _desk.StatusAsync(), Is.Empty);
    }

    [TestCase(Once, "", 2, 0)]
    [TestCase(Once, ", \"include_unknown\": true", Orders, 3)]
    [TestCase(""" "retry": {"max_attempts": 2} """, "", Orders, 3)]
    public async Task The_plan_counts_the_unknown_runs_apart(string options, string fields, int runs, int unknown)
    {
        await FailOrdersAsync(options);

        var plan = await _world.DoAsync(
            "changeTasks", $$"""{"action": "retry", "match": "order/*", "dry_run": true{{fields}}}""");

        var counted = plan.TryGetProperty("unknown", out var count) ? count.GetInt32() : 0;
        Assert.That((plan.GetProperty("runs").GetInt32(), counted), Is.EqualTo((runs, unknown)));
    }

    [Test]
    public async Task Orders_that_have_expired_in_a_paused_queue_are_named_and_can_be_sent([Values] bool isCounted)
    {
        await _world.DoAsync("setQueue", """{"name": "shop", "paused": true}""");
        await CreateOrdersAsync("\"queue\": \"shop\", \"deadline\": 60" + (isCounted ? $", {Once}" : ""));
        await _world.PassAsync(70);
        await _world.DoAsync("setQueue", """{"name": "shop", "paused": false}""");
        await _world.PassAsync(2);

        var leftOut = await _desk.TypeAsync("xcron retry --match 'order/*'");
        await _world.PassAsync(2);
        Assert.That((leftOut.Exit, _world.Calls.Count), Is.EqualTo((1, 0)), leftOut.Errors);
        Assert.That(leftOut.Errors, Does.Contain($"{Orders} runs").And.Contain("--state expired"));

        var sent = await _desk.TypeAsync("xcron retry --match 'order/*' --state expired");
        await _world.PassAsync(5);
        await _desk.TypeAsync("xcron retry --match 'order/*' --state expired");
        await _world.PassAsync(5);
        Assert.That((sent.Exit, _world.Calls.Count), Is.EqualTo((0, Orders)), sent.Errors);
    }

    [Test]
    public async Task The_runs_of_a_bad_deployment_are_sent_again([Values] bool seesPlan)
    {
        await _world.CreateAsync("order/early", "+1s");
        await _world.PassAsync(60);
        await CreateOrdersAsync("");
        await _world.CreateAsync("mail/1", "+1s");
        await _world.CreateAsync("order/late", "+30s");
        await _world.PassAsync(40);
        _world.Calls.Clear();

        var outcome = await _desk.TypeAsync(
            $"xcron run --again --prefix order/ --since {On(0, 8) + 60} --until {On(0, 8) + 70}", seesPlan);
        await _world.PassAsync(5);

        Assert.That((outcome.Exit, outcome.Output), Is.EqualTo((0, $"Repeated {Orders} runs.\n")), outcome.Errors);
        Assert.That(
            _world.Calls.Select(static call => call.Task),
            Is.EquivalentTo(Enumerable.Range(1, Orders).Select(static order => $"order/{order}")));
    }

    [Test]
    public async Task A_range_of_one_task_is_repeated_with_its_times_and_new_ids()
    {
        await _world.CreateAsync("job", "0 * * * *");
        await _world.PassHoursAsync(12);
        var times = _world.Calls.ConvertAll(static call => call.Time);

        var hint = await _desk.TypeAsync("xcron run job --again");
        var outcome = await _desk.TypeAsync($"xcron run job --again {Today}");
        await _world.PassAsync(20);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(hint.Errors, Does.Contain("--since"));
        Assert.That(_world.Calls.Skip(12).Select(static call => call.Time), Is.EqualTo(times), outcome.Errors);
        Assert.That(RunIds, Is.EqualTo(24));
    }

    [Test]
    public async Task A_repetition_needs_a_plan_and_happens_once_for_it()
    {
        await CreateOrdersAsync("");
        await _world.PassAsync(2);
        var request = $"\"action\": \"repeat\", \"match\": \"order/*\", \"since\": {On(0)}";

        var unplanned = await _world.PostAsync("changeTasks", $"{{{request}}}");
        var plan = await _world.DoAsync("changeTasks", $"{{{request}, \"dry_run\": true}}");
        for (var sent = 0; sent < 3; sent++)
        {
            var done = await _world.DoAsync("changeTasks", $"{{{request}, \"plan\": \"{plan.GetProperty("plan")}\"}}");
            await _world.PassAsync(2);
            Assert.That(done.TryGetProperty("warnings", out var warnings), Is.False, $"{warnings}");
        }

        Assert.That((unplanned.Code, _world.Calls.Count), Is.EqualTo((ApiCode.BadRequest, 2 * Orders)));
        Assert.That($"{plan.GetProperty("preview").GetProperty("confirm")}", Does.Contain("succeeded"));
    }

    [Test]
    public async Task A_repetition_leaves_out_what_a_person_has_paused_or_dismissed_and_says_what_is_forgotten()
    {
        await _world.CreateAsync("job/paused", "0 9 * * *", "\"timezone\": \"UTC\"");
        await _world.CreateAsync("job/short", "0 * * * *", "\"keep_runs\": 1");
        await _world.PassHoursAsync(3);
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.CreateAsync("job/dismissed", "+1s", Once);
        await _world.PassAsync(2);
        await _desk.TypeAsync("xcron dismiss job/dismissed");
        await _desk.TypeAsync("xcron pause job/paused");

        var plan = await _world.DoAsync(
            "changeTasks", $$"""{"action": "repeat", "name_prefix": "job/", "since": {{On(0)}}, "dry_run": true}""");

        Assert.That(
            plan.GetProperty("left_out").EnumerateArray().Select(static left => $"{left.GetProperty("reason")}"),
            Is.EqualTo(["dismissed", "forgotten", "paused"]));
        Assert.That(plan.GetProperty("runs").GetInt32(), Is.EqualTo(1));
    }

    [TestCase("changeTasks", "\"action\": \"delete\", \"type\": 2, \"tag\": []")]
    [TestCase("changeTasks", "\"action\": \"delete\", \"type\": 2, \"tag\": null")]
    [TestCase("changeTasks", "\"action\": \"delete\", \"type\": 2, \"tag\": [null]")]
    [TestCase("changeTasks", "\"action\": \"delete\", \"type\": 2, \"name_prefix\": null")]
    [TestCase("changeTasks", "\"action\": \"delete\", \"type\": 2, \"name_prefix\": \"\"")]
    [TestCase("changeTasks", "\"action\": \"delete\", \"type\": 2, \"match\": null")]
    [TestCase("changeTasks", "\"action\": \"delete\", \"type\": 2, \"task_ids\": null")]
    [TestCase("changeTasks", "\"action\": \"retry\", \"type\": 2, \"run_ids\": null")]
    [TestCase("runFailed", "\"since\": 1700000000, \"same_id\": true, \"url_prefix\": null")]
    [TestCase("runFailed", "\"since\": 1700000000, \"same_id\": true, \"until\": null")]
    [TestCase("runFailed", "\"since\": 1700000000, \"same_id\": true, \"queue\": null")]
    public async Task A_filter_that_is_present_but_empty_is_refused(string call, string fields)
    {
        await FailOrdersAsync(Once);
        var logLength = _world.LogLength;

        var answer = await _world.PostAsync(call, $"{{{fields}}}");

        Assert.That((answer.Code, _world.LogLength), Is.EqualTo((ApiCode.BadRequest, logLength)));
        Assert.That(answer.Message, Does.Contain(fields.Split('"')[^(fields.EndsWith('"') ? 4 : 2)]));
    }

    private async Task CreateOrdersAsync(string options)
    {
        for (var order = 1; order <= Orders; order++)
            await _world.CreateAsync($"order/{order}", "+1s", options);
    }

    /// <summary>Three get no verdict from the gateway, and two an error from the service.</summary>
    private async Task FailOrdersAsync(string options)
    {
        _world.Respond = static call => Task.FromResult<HttpStatusCode?>(call.Task[^1] switch
        {
            '1' => HttpStatusCode.BadGateway,
            '2' or '3' => HttpStatusCode.GatewayTimeout,
            _ => HttpStatusCode.InternalServerError,
        });
        await CreateOrdersAsync(options);
        await _world.PassAsync(5);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
    }
}
