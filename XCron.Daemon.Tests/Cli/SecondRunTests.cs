using System.Net;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Cli;

/// <summary>A person acts while xcron is still trying. The service must not get the same work under two ids.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed partial class SecondRunTests : IAsyncDisposable
{
    private const string Soon = "1 8 * * *";
    private const string Counted = """ "retry": {"max_attempts": 3, "min_backoff": 600, "max_backoff": 600} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
    private readonly Desk _desk;

    public SecondRunTests() => _desk = new(_world);

    private int RunIds => _world.Calls.DistinctBy(static call => call.RunId).Count();

    public async ValueTask DisposeAsync()
    {
        await _desk.DisposeAsync();
        _world.Dispose();
    }

    [TestCase(Soon, "\"timezone\": \"UTC\"")]
    [TestCase(Soon, $"\"timezone\": \"UTC\", {Counted}")]
    [TestCase(Soon, $"\"timezone\": \"UTC\", \"overlap\": \"allow\", {Counted}")]
    [TestCase("+1s", Counted)]
    [TestCase("+1s", "")]
    public async Task A_run_beside_a_retry_is_refused_and_the_named_command_does_the_work(string format, string options)
    {
        await FailUntilMendedAsync(format, options);

        var refused = await _desk.TypeAsync("xcron run job");
        var retried = await _desk.TypeAsync(RetryCommand().Match(refused.Errors).Value);
        await _world.PassAsync(1);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((refused.Exit, retried.Exit), Is.EqualTo((1, 0)), refused.Errors + retried.Errors);
        Assert.That((await _world.StatusesAsync("job"), RunIds), Is.EqualTo(("ok", 1)));
    }

    [Test]
    public async Task So_is_a_run_for_the_current_time_and_one_beside_a_paused_retry([Values] bool isPaused)
    {
        await FailUntilMendedAsync(Soon, $"\"timezone\": \"UTC\", {Counted}");
        if (isPaused)
            await _world.OnJobAsync("pauseTask");

        var time = isPaused ? "" : ", \"scheduled_time\": \"+0s\"";
        var answer = await _world.PostAsync("runTask", $$"""{"name": "job"{{time}}}""");

        Assert.That((answer.Code, answer.Reason), Is.EqualTo((ApiCode.Conflict, ApiReason.RunInProgress)));
    }

    [TestCase("\"extra\": true")]
    [TestCase("\"body\": {\"merchant\": 7}")]
    [TestCase("\"scheduled_time\": \"2027-01-14T08:01:00Z\"")]
    public async Task Other_work_still_starts_beside_a_retry(string fields)
    {
        await FailUntilMendedAsync(Soon, $"\"timezone\": \"UTC\", {Counted}");

        await _world.OnJobAsync("runTask", fields);

        Assert.That(RunIds, Is.EqualTo(2));
    }

    [Test]
    public async Task The_problem_of_a_retrying_night_names_a_command_that_ends_it([Values] bool isCounted)
    {
        await FailUntilMendedAsync(Soon, "\"timezone\": \"UTC\"" + (isCounted ? $", {Counted}" : ""));

        var found = (await _desk.StatusAsync()).Single();
        await _desk.TypeAsync($"{found["next"]!["command"]}");
        await _world.PassAsync(2);

        Assert.That(($"{found["kind"]}", await _world.StatusesAsync("job")), Is.EqualTo(("runs_retrying", "ok")));
    }

    [TestCase("0 4 * * *", "")]
    [TestCase("0 4 * * *", ", \"body\": {\"merchant\": 7}")]
    [TestCase("@manual", "")]
    [TestCase("+1h", ", \"extra\": true")]
    public async Task A_call_that_is_sent_again_with_its_plan_starts_no_second_run(string format, string fields)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.CreateAsync("job", format);
        var plan = (await _world.OnJobAsync("runTask", $"\"dry_run\": true{fields}")).GetProperty("plan");

        var ids = new HashSet<string?>();
        for (var sent = 0; sent < 3; sent++)
        {
            await _world.PassAsync(2);
            var started = await _world.OnJobAsync("runTask", $"\"plan\": \"{plan}\"{fields}");
            ids.Add(started.GetProperty("run_id").GetString());
        }

        Assert.That(ids, Is.EqualTo(_world.Calls.Select(static call => call.RunId)));
    }

    [Test]
    public async Task Two_plans_of_the_same_moment_with_different_bodies_both_run_once()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.CreateAsync("job", "0 4 * * *");
        List<string> calls = [];
        foreach (var body in (string[])["\"body\": [7]", "\"body\": [8]"])
        {
            var plan = (await _world.OnJobAsync("runTask", $"\"dry_run\": true, {body}")).GetProperty("plan");
            calls.Add($"\"plan\": \"{plan}\", {body}");
        }

        foreach (var call in calls.Concat(calls))
        {
            await _world.OnJobAsync("runTask", call);
            await _world.PassAsync(1);
        }

        Assert.That(_world.Calls.Select(static call => call.Body), Is.EqualTo(["[7]", "[8]"]));
    }

    [Test]
    public async Task A_plan_whose_run_is_forgotten_is_refused()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.CreateAsync("job", "@every 5s", "\"keep_runs\": 1");
        var plan = (await _world.OnJobAsync("runTask", "\"dry_run\": true, \"body\": [7]")).GetProperty("plan");
        var request = $$"""{"name": "job", "plan": "{{plan}}", "body": [7]}""";
        await _world.DoAsync("runTask", request);
        await _world.PassAsync(17);

        var answer = await _world.PostAsync("runTask", request);

        Assert.That(answer.Reason, Is.EqualTo(ApiReason.ConcurrentChange));
    }

    [GeneratedRegex(@"xcron retry [\d-]+")]
    private static partial Regex RetryCommand();

    private async Task FailUntilMendedAsync(string format, string options)
    {
        await _world.CreateAsync("job", format, options);
        await _world.PassAsync(200);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
    }
}
