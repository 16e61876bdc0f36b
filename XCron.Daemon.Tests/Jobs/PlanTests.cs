using System.Net;
using System.Text.Json;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What a dry run says. The simulation's PlannedActionTests compare it with what then happens.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class PlanTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1}, "timezone": "UTC" """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    public void Dispose() => _world.Dispose();

    [TestCase(""" "scheduled_time": "2026-03-01T09:00:00Z" """, "not_due")]
    [TestCase(""" "scheduled_time": "2026-03-01T01:00:00Z" """, "")]
    [TestCase(""" "scheduled_time": "2026-02-01T01:00:00Z", "repeat": true """, "succeeded")]
    [TestCase(""" "repeat": true """, "later_runs")]
    public async Task The_dry_run_of_a_run_names_what_needs_a_confirmation(string fields, string confirm)
    {
        await _world.CreateAsync("job", "0 1 * * *", Once);
        await _world.DoAsync("runTask", """{"name": "job", "scheduled_time": "2026-01-01T01:00:00Z"}""");
        await _world.PassAsync(1);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("runTask", """{"name": "job", "scheduled_time": "2026-02-01T01:00:00Z"}""");
        await _world.PassAsync(1);

        var plan = await PlanAsync("runTask", $"\"name\": \"job\", {fields}");

        Assert.That(string.Join(' ', PreviewOf(plan, "confirm")), Is.EqualTo(confirm));
        Assert.That(_world.Calls, Has.Count.EqualTo(2));
    }

    [TestCase("retry")]
    [TestCase("dismiss")]
    public async Task Skipping_healthy_tasks_changes_only_the_number_of_unchanged_ones(string action)
    {
        await _world.CreateAsync("a/failed", "+1s", """ "retry": {"max_attempts": 1} """);
        await _world.CreateAsync("a/waits", "+1h");
        await _world.CreateAsync("a/job", "0 1 * * *", Once);
        await _world.DoAsync("runTask", """{"name": "a/job"}""");
        await _world.PassAsync(2);
        var fields = $"\"action\": \"{action}\", \"name_prefix\": \"a/\"";

        var all = await PlanAsync("changeTasks", fields);
        var fast = await PlanAsync("changeTasks", $"{fields}, \"skip_healthy\": true");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(fast.GetProperty("changed").GetInt32(), Is.EqualTo(action == "retry" ? 2 : 1));
        Assert.That(fast.GetProperty("plan").GetString(), Is.EqualTo(all.GetProperty("plan").GetString()));
        Assert.That(fast.GetProperty("unchanged").GetInt32(), Is.EqualTo(all.GetProperty("unchanged").GetInt32() - 1));
    }

    [Test]
    public async Task A_run_is_refused_if_it_needs_a_confirmation_that_its_plan_did_not_have()
    {
        await _world.CreateAsync("job", "0 1 * * *", Once);
        var run = (await _world.DoAsync("runTask", """{"name": "job"}""")).GetProperty("run_id");
        await _world.PassAsync(1);
        var plan = await PlanAsync("runTask", $"\"name\": \"job\", \"again\": \"{run}\"");
        await _world.DoAsync("dismissRun", """{"name": "job", "until": "+0s"}""");

        var refused = await _world.PostAsync(
            "runTask", $$"""{"name": "job", "again": "{{run}}", "plan": "{{plan.GetProperty("plan")}}"}""");

        Assert.That((refused.Reason, _world.Calls.Count), Is.EqualTo(("concurrent_change", 1)));
    }

    [Test]
    public async Task The_plan_of_a_retry_names_the_next_steps_and_counts_the_blocked_runs()
    {
        const string InOrder = """ "in_order": true, "retry": {"min_backoff": 3600, "max_backoff": 3600} """;
        await _world.CreateAsync("night", "@every 10s", $"{InOrder}, \"done_within\": 60");
        await _world.CreateAsync("check", "@after night", InOrder);
        await _world.PassAsync(35);

        var plan = await PlanAsync("retryRun", "\"name\": \"night\", \"all\": true");

        Assert.That(PreviewOf(plan, "effects"), Has.One.Contains("night: check").And.One.Contains(": 2."));
    }

    [Test]
    public async Task Run_ids_select_single_runs_of_a_periodic_task([Values("retry", "dismiss")] string action)
    {
        await _world.CreateAsync("job", "@every 2s", """ "retry": {"max_attempts": 1}, "max_runs": 5 """);
        await _world.PassAsync(12);
        string[] chosen = [.. _world.Calls.Skip(1).Take(3).Select(static call => call.RunId)];

        var done = await _world.DoAsync(
            "changeTasks", $$"""{"action": "{{action}}", "run_ids": ["{{string.Join("\", \"", chosen)}}"]}""");
        await _world.PassAsync(3);

        var dismissed = (await _world.RunsAsync("job")).Where(static run => run.TryGetProperty("dismissed", out _));
        Assert.That(done.GetProperty("runs").GetInt32(), Is.EqualTo(3));
        Assert.That(
            _world.Calls.Skip(5).Select(static call => call.RunId)
                .Concat(dismissed.Select(static run => run.GetProperty("run_id").GetString())),
            Is.EquivalentTo(chosen));
    }

    [Test]
    public async Task A_plan_is_only_for_its_action_and_shows_no_trace_of_a_header()
    {
        await _world.CreateAsync("job", "@daily");
        var plans = new List<string?>();
        foreach (var secret in (string[])["one", "other"])
        {
            await _world.DoAsync(
                "updateTask", $$"""{"name": "job", "callback": {"headers": {"Key": "{{secret}}"} } }""");
            plans.Add((await PlanAsync("changeTasks", """ "action": "pause", "all_tasks": true """))
                .GetProperty("plan").GetString());
        }

        var refused = await _world.PostAsync("changeTasks", $$"""{"action": "delete", "plan": "{{plans[0]}}"}""");

        Assert.That((plans[1], refused.Code), Is.EqualTo((plans[0], 1000)));
    }

    [Test]
    public void A_token_is_read_as_it_was_written_and_a_cut_one_counts_nothing_new([Range(1, 20)] int seed)
    {
        var random = new Random(seed);
        var items = Enumerable.Range(0, random.Next(30)).Select(_ =>
            new PlanItem(new TaskId(random.NextInt64(1, 1L << random.Next(2, 62))), random.NextInt64() - (1L << 62))
            {
                TimeMs = random.NextInt64(1L << 42), Sequence = random.NextInt64(), Attempt = random.Next(-1, 9),
                Warnings = random.Next(3),
            }).ToList();
        var token = PlanTokens.Write(PlanAction.Retry, items);

        Assert.That(ItemsOf(token), Is.EquivalentTo(items));
        for (var length = 0; length < token.Length; length++)
            Assert.That(ItemsOf(token[..length]), Is.SubsetOf(items));

        static PlanItem[] ItemsOf(string text) => PlanTokens.Read(text, PlanAction.Retry, out var plan) is null
            ? [.. plan.Tasks.SelectMany(task => plan.ItemsOf(task).ToArray())]
            : [];
    }

    private static IEnumerable<string?> PreviewOf(JsonElement plan, string name) =>
        plan.GetProperty("preview").GetProperty(name).EnumerateArray().Select(static one => one.GetString());

    private Task<JsonElement> PlanAsync(string call, string fields) =>
        _world.DoAsync(call, $$"""{ {{fields}}, "dry_run": true}""");
}
