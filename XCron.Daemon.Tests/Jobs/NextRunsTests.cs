using System.Globalization;
using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The next runs that a dry run gives, compared with the runs that the task then has.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class NextRunsTests : IDisposable
{
    private const string DryRun = """ "dry_run": true """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [TestCase("*/2 * * * * *", """ "title": "plain" """, 5)]
    [TestCase("*/2 * * * * *", """ "start_at": "+7s", "max_runs": 2 """, 2)]
    [TestCase("@every 3s", """ "start_at": "+5s", "end_at": "+15s" """, 3)]
    [TestCase("@delay 4s", """ "max_runs": 1 """, 1)]
    [TestCase("@manual", """ "title": "by hand" """, 0)]
    [TestCase("+9s", """ "jitter": 2 """, 1)]
    public async Task A_new_task_runs_at_the_times_of_its_dry_run(string format, string options, int count)
    {
        var plan = await _world.CreateAsync("job", format, $"{options}, {DryRun}");

        await _world.CreateAsync("job", format, options);

        await AssertRunsAsync(plan, count, earlier: 0);
    }

    [TestCase(""" "max_runs": 5 """, 3)]
    [TestCase(""" "max_runs": 4 """, 2)]
    [TestCase(""" "format": "*/2 * * * * *", "max_runs": null """, 5)]
    public async Task An_update_counts_the_runs_so_far_and_keeps_the_rhythm(string edit, int count)
    {
        await _world.CreateAsync("job", "@every 3s", """ "max_runs": 4 """);
        await _world.PassAsync(7);

        var plan = await _world.DoAsync("updateTask", $$"""{"name": "job", {{edit}}, {{DryRun}} }""");
        await _world.DoAsync("updateTask", $$"""{"name": "job", {{edit}} }""");

        await AssertRunsAsync(plan, count, earlier: 2);
    }

    [Test]
    public async Task A_replacement_and_a_repeated_create_have_next_runs_too([Values(2, 3)] int runs)
    {
        await _world.CreateAsync("job", "@every 3s", """ "max_runs": 2 """);
        var options = $""" "max_runs": {runs}, "if_exists": "replace" """;

        var plan = await _world.CreateAsync("job", "@every 3s", $"{options}, {DryRun}");
        await _world.CreateAsync("job", "@every 3s", options);

        await AssertRunsAsync(plan, runs, earlier: 0);
    }

    private static decimal SecondsOf(JsonElement time) =>
        decimal.Parse(time.GetString()!, CultureInfo.InvariantCulture);

    private async Task AssertRunsAsync(JsonElement plan, int count, int earlier)
    {
        await _world.PassAsync(20);
        var ran = (await _world.RunsAsync("job")).Select(static run => SecondsOf(run.GetProperty("scheduled_time")));

        Assert.That(
            plan.GetProperty("next_runs").EnumerateArray().Select(SecondsOf).ToArray(),
            Has.Length.EqualTo(count).And.EqualTo(ran.Order().Skip(earlier).Take(5)));
    }
}
