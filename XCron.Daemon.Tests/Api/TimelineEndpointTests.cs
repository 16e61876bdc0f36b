using System.Text.Json;

namespace XCron.Daemon.Tests.Api;

/// <summary>timeline and targets: sums over runs.</summary>
internal sealed class TimelineEndpointTests
{
    private RunningHost _running = null!;

    private ApiHost Host => _running.Host;

    [SetUp]
    public void SetUp() => _running = new RunningHost();

    [Test]
    public async Task The_past_has_outcomes_and_the_future_what_is_due()
    {
        var task = await _running.CreateAsync("hourly");
        var other = await _running.CreateAsync("other");
        var once = await _running.CreateAsync("once", when: "\"type\":2,\"format\":\"1800021600\"");
        _running.Run(task);
        _running.Run(task, 500);
        _running.Run(task, lateMs: 1500);
        _running.Start(task);
        _running.Run(other);
        _running.Run(other);
        _running.Run(other);
        _running.Run(other);
        Host.Time.NowMs = 1_800_014_400_500;

        var data = (await Host.GetAsync("/xcron/timeline?from=1800000000&to=1800025200&step=3600")).Data;

        Assert.That(data.GetRawText(), Is.EqualTo("""
            {"now":"1800014400.500","steps":[{"time":"1800000000"},{"time":"1800003600","ok":2},
            {"time":"1800007200","ok":1,"failed":1},{"time":"1800010800","ok":2,"late":1},
            {"time":"1800014400","ok":1,"running":1},{"time":"1800018000","due":2},{"time":"1800021600","due":3}]}
            """.ReplaceLineEndings("")));
        Assert.That(once, Is.Positive);
    }

    [Test]
    public async Task A_week_ahead_has_every_time_of_every_schedule()
    {
        await _running.CreateAsync("minutes", when: "\"type\":1,\"format\":\"* * * * *\"");
        await _running.CreateAsync("mondays", when: "\"type\":1,\"format\":\"0 8 * * 1\",\"timezone\":\"UTC\"");
        await _running.CreateAsync("thrice", when: "\"type\":1,\"format\":\"@every 2h\"", more: ",\"max_runs\":3");
        await _running.CreateAsync("paused", when: "\"type\":1,\"format\":\"* * * * *\"", more: ",\"paused\":true");
        await _running.CreateAsync(
            "ends", when: "\"type\":1,\"format\":\"0 * * * *\"", more: ",\"end_at\":\"1800010000\"");

        var steps = await StepsAsync(1_800_000_000, 1_800_000_000 + (7 * 86_400), 3600);

        var due = steps.Select(step => step.TryGetProperty("due", out var count) ? count.GetInt32() : 0).ToArray();
        Assert.That(due.Sum(), Is.EqualTo((7 * 24 * 60) - 1 + 1 + 3 + 2), "all but the minute that has begun");
        Assert.That(due[72], Is.EqualTo(61), "Monday at 8, three days ahead");
    }

    [Test]
    public async Task A_run_that_its_jitter_delays_is_not_late()
    {
        var task = await _running.CreateAsync("spread", more: ",\"jitter\":3600");
        Host.Time.NowMs = _running.State.Find(new(task))!.NextRunMs - 1;

        var steps = await StepsAsync(1_800_000_000, 1_800_007_200, 7200);

        Assert.That(Host.Time.NowMs, Is.GreaterThan(1_800_003_620_000), "it is delayed past its step");
        Assert.That(steps.Single().GetRawText(), Is.EqualTo("""{"time":"1800000000","due":1}"""));
    }

    [Test]
    public async Task What_should_have_begun_is_late()
    {
        await _running.CreateAsync("hourly");
        Host.Time.NowMs += 3_600_000 + 60_000;

        var steps = await StepsAsync(1_800_000_000, 1_800_010_800, 3600);

        Assert.That(steps[1].GetRawText(), Is.EqualTo("""{"time":"1800003600","late":1,"overdue":1}"""));
    }

    [Test]
    [Category("Slow")]
    public async Task Very_many_tasks_are_counted_in_several_calls_and_until_then_it_says_so()
    {
        // Periodic tasks must be read. One-time tasks are counted by the index, all in the first call.
        const int Tasks = 3000;
        for (var i = 0; i < Tasks; i++)
            await _running.CreateAsync("", when: "\"type\":1,\"format\":\"0 9 * * *\",\"timezone\":\"UTC\"");
        Host.Time.StepMs = 60;

        var (first, isFirstComplete) = await DueAsync();
        var (second, isSecondComplete) = await DueAsync();

        Assert.That((isFirstComplete, isSecondComplete), Is.EqualTo((false, true)));
        Assert.That(first, Is.InRange(1, Tasks - 1), "what was found so far");
        Assert.That(second, Is.EqualTo(Tasks));

        async Task<(int Due, bool IsComplete)> DueAsync()
        {
            var data = (await Host.GetAsync("/xcron/timeline?from=1800000000&to=1800010800&step=10800")).Data;
            var due = data.GetProperty("steps")[0].GetProperty("due").GetInt32();
            return (due, !data.TryGetProperty("complete", out _));
        }
    }

    [TestCase("from=1800000000&to=1800000900", "\"step\" is missing")]
    [TestCase("from=1800000000&to=1800000900&step=5", "step is \"5\"; must be an integer, a multiple of 10")]
    [TestCase("from=1800000000&to=1800000900&step=15", "step is \"15\"; must be")]
    [TestCase("from=x&to=1800000900&step=10", "from is \"x\"; must be unix seconds")]
    [TestCase("from=1800000000&to=1800000000&step=10", "to is \"1800000000\"; must be a time later than from")]
    [TestCase("from=1800000000&to=1800010010&step=10", "to is \"1800010010\"; must be")]
    public async Task What_cannot_be_meant_is_refused(string query, string inMessage)
    {
        var answer = await Host.GetAsync($"/xcron/timeline?{query}");

        Assert.That(answer.Code, Is.EqualTo(1000));
        Assert.That(answer.Message, Does.Contain(inMessage));
    }

    [Test]
    public async Task Targets_are_told_by_host_and_port_the_slowest_first()
    {
        var pay = await _running.CreateAsync("pay", "http://pay:9001/settle?x=1");
        var stock = await _running.CreateAsync("stock", "http://stock:9002/a");
        var stock2 = await _running.CreateAsync("stock2", "http://stock:9002/b");
        _running.Run(pay, tookMs: 1500);
        _running.Run(stock);
        _running.Run(stock2, 503, tookMs: 30);
        _running.Start(stock);
        _running.End(stock, 500, tookMs: 40, retryAfterMs: 5000);

        var answer = await Host.GetAsync("/xcron/targets");

        Assert.That(answer.Data.GetProperty("targets").GetRawText(), Is.EqualTo("""
            [{"target":"http://pay:9001","runs":1,"failed":0,"p50":1.5,"p99":1.5,"last_error":null,
            "failing_since":null},{"target":"http://stock:9002","runs":3,"failed":2,"p50":0.03,"p99":0.04,
            "last_error":"HTTP 500","failing_since":"1800003600.031"}]
            """.ReplaceLineEndings("")));
    }

    private async Task<JsonElement[]> StepsAsync(long from, long to, int step)
    {
        var answer = await Host.GetAsync($"/xcron/timeline?from={from}&to={to}&step={step}");
        Assert.That(answer.Code, Is.Zero, answer.Text);
        return [.. answer.Data.GetProperty("steps").EnumerateArray()];
    }
}
