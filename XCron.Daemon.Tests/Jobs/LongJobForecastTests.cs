using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What status says about the runs that wait behind a long job, in a queue with one slot.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class LongJobForecastTests : IDisposable
{
    private readonly JobWorld _world = new();

    // Each time at which status had a problem, in minutes since the first job has started.
    private readonly List<(double Minute, JsonElement Problem)> _problems = [];
    private double _minute;
    private int _jobs;

    public void Dispose() => _world.Dispose();

    [SetUp]
    public Task CreateQueueAsync() => _world.DoAsync("setQueue", """{"name": "q", "max_concurrent": 1}""");

    [Test]
    public async Task One_long_job_says_nothing_about_the_runs_behind_it([Values(1, 5)] int waiting)
    {
        await CreateAsync(1 + waiting, deadline: "30m");

        await WorkAsync([25, .. Enumerable.Repeat(0.25, waiting)]);

        Assert.That((_problems.Count, _world.Calls.Count), Is.EqualTo((0, 1 + waiting)));
    }

    [Test]
    public async Task The_time_that_a_job_has_already_run_counts()
    {
        await CreateAsync(5, deadline: "42m");

        await WorkAsync(10, 10, 10, 10, 10);

        Assert.That((_problems.Count, _world.Calls.Count), Is.EqualTo((0, 5)));
    }

    [Test]
    public async Task A_run_whose_turn_comes_a_little_too_late_is_told_early()
    {
        await CreateAsync(6, deadline: "48m");

        await WorkAsync(10, 10, 10, 10);

        var (minute, problem) = _problems[0];
        Assert.That(minute, Is.LessThan(26));
        Assert.That((AtRisk(problem), IsStalled(problem)), Is.EqualTo((1, false)));
    }

    [Test]
    public async Task A_stall_is_told_before_the_next_run_expires([Values(0, 4)] int quickJobs)
    {
        await CreateAsync(quickJobs + 2, deadline: "30m");
        await WorkAsync([.. Enumerable.Repeat(0.25, quickJobs)]);

        await WatchAsync(28);

        var (minute, problem) = _problems[0];
        Assert.That(minute, Is.InRange(26, 28));
        Assert.That((AtRisk(problem), IsStalled(problem)), Is.EqualTo((1, true)));
    }

    [Test]
    public async Task A_stall_is_told_also_if_this_node_has_seen_no_start_under_the_present_limits()
    {
        await CreateAsync(2, deadline: "30m");
        await _world.DoAsync("setQueue", """{"name": "q", "max_per_second": 5}""");

        await WatchAsync(28);

        Assert.That(IsStalled(_problems[0].Problem));
    }

    [Test]
    public async Task Many_runs_behind_a_stall_are_told_at_half_of_their_time()
    {
        await CreateAsync(30, deadline: "30m");

        await WatchAsync(16);

        Assert.That(IsStalled(_problems[0].Problem));
    }

    private static int AtRisk(JsonElement problem) => problem.GetProperty("at_risk").GetInt32();

    private static bool IsStalled(JsonElement problem) => problem.TryGetProperty("stalled", out _);

    private async Task CreateAsync(int count, string deadline)
    {
        var options = $$""" "queue": "q", "deadline": "{{deadline}}", "async": {"timeout": "2h"} """;
        for (var i = 0; i < count; i++)
            await _world.CreateAsync($"report/{++_jobs}", "+1s", options);
        await _world.PassAsync(2);
    }

    /// <summary>Lets one job after the other take so many minutes.</summary>
    private async Task WorkAsync(params double[] minutes)
    {
        foreach (var length in minutes)
        {
            await WatchAsync(length);
            await _world.StopsAsync(_world.Calls[^1], "ok");
            await _world.PassAsync(0.5);
        }
    }

    private async Task WatchAsync(double minutes)
    {
        for (var quarter = 0; quarter < 4 * minutes; quarter++)
        {
            _world.Clock.Advance(15_000);
            _minute += 0.25;
            await _world.StepAsync();
            _problems.AddRange(
                from found in await _world.FindingsAsync()
                where found.TryGetProperty("running_out", out _)
                select (_minute, found));
        }
    }
}
