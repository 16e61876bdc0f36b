using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Api;

/// <summary>A replace that leaves the type to the format updates its task, as one with a type does.</summary>
[TestFixture("createTask")]
[TestFixture("createTasks")]
internal sealed class ReplaceWithoutTypeTests(string call)
{
    private const string NewTitle = "\"title\": \"new\"";

    private JobWorld _world = null!;

    [SetUp]
    public void SetUp() => _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TearDown]
    public void TearDown() => _world.Dispose();

    [TestCase(DebtWorld.Every10)]
    [TestCase("+10s")]
    [TestCase("@after first")]
    [TestCase("@manual")]
    public async Task A_paused_task_stays_paused_and_keeps_its_id(string format)
    {
        await _world.CreateAsync("first", DebtWorld.Every10);
        var id = IdOf(await _world.CreateAsync("job", format));
        await _world.OnJobAsync("pauseTask");

        var replaced = await ReplaceAsync(format, NewTitle);
        await _world.PassAsync(11);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(IdOf(replaced), Is.EqualTo(id));
        Assert.That(await _world.StateAsync("job"), Is.EqualTo("paused"));
        Assert.That(_world.Tasks.FindByName("job")!.Definition.Title, Is.EqualTo("new"));
        Assert.That(_world.CallsOf("job"), Is.Empty);
    }

    [Test]
    public async Task Outstanding_runs_stay()
    {
        const string Watched = """ "done_within": 2, "retry": {"max_attempts": 1} """;
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.CreateAsync("job", DebtWorld.Every10, Watched);
        await _world.PassAsync(25);

        await ReplaceAsync(DebtWorld.Every10, $"{Watched}, {NewTitle}");

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed, job 20 failed"));
    }

    [Test]
    public async Task A_month_that_was_billed_gets_no_second_run_id()
    {
        const string Monthly = "0 9 15 * *";
        await _world.CreateAsync("job", Monthly, DayWorld.Watched);
        await _world.PassHoursAsync(2);

        await ReplaceAsync(Monthly, $"{DayWorld.Watched}, {NewTitle}");
        await _world.PostAsync("backfill", $$"""{"name": "job", {{DayWorld.Days(0, 0)}} }""");
        await _world.PassAsync(3);

        Assert.That(_world.Calls.Select(static sent => sent.RunId).ToArray(), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task The_same_delay_moves_the_time()
    {
        var id = IdOf(await _world.CreateAsync("job", "+30m"));
        _world.Clock.Advance(20 * 60_000);

        var replaced = await ReplaceAsync("+30m");

        Assert.That(IdOf(replaced), Is.EqualTo(id));
        Assert.That(_world.Tasks.FindByName("job")!.NextDueMs, Is.EqualTo(JobWorld.StartMs + (50 * 60_000)));
    }

    [Test]
    public async Task A_periodic_task_is_updated_while_a_run_waits_for_its_retry()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        var id = IdOf(await _world.CreateAsync("job", DebtWorld.Every10));
        await _world.PassAsync(10.5);

        var replaced = await ReplaceAsync(DebtWorld.Every10, NewTitle);

        Assert.That(IdOf(replaced), Is.EqualTo(id));
    }

    [Test]
    public async Task A_one_time_task_does_not_inherit_the_set_of_a_periodic_one()
    {
        await _world.CreateAsync("job", "@daily", "\"set\": \"pay\"");

        await ReplaceAsync("+1h");

        Assert.That((await _world.GetAsync("queryTask?name=job")).ToString(), Does.Not.Contain("\"set\""));
    }

    [Test]
    public async Task A_bare_delay_warns_that_it_runs_once()
    {
        await _world.CreateAsync("job", "@every 24h");

        var replaced = await ReplaceAsync("24h");

        Assert.That(replaced.ToString(), Does.Contain("only once").And.Contain("@every 24h"));
    }

    private static string? IdOf(JsonElement result) => result.GetProperty("task_id").GetString();

    private async Task<JsonElement> ReplaceAsync(string format, string options = "")
    {
        var task = $$"""
            {"name": "job", "format": "{{format}}", "callback": {"url": "http://shop.test/job"}, "if_exists": "replace"
             {{(options.Length == 0 ? "" : ",")}} {{options}} }
            """;
        var result = call == "createTask"
            ? await _world.DoAsync(call, task)
            : (await _world.DoAsync(call, $$"""{"tasks": [{{task}}]}""")).GetProperty("results")[0];
        Assert.That(result.ToString(), Does.Contain("\"replaced\":true"));
        return result;
    }
}
