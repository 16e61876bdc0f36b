using System.Globalization;
using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>listUpcoming, and the endpoints of targets. The clock begins at 08:00 UTC.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class UpcomingCallTests : IDisposable
{
    private const string Day = "listUpcoming?from=%2B0s&to=%2B24h&step=900";
    private const string Utc = """ "timezone": "UTC" """;

    private readonly JobWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task Daily_tasks_come_first_with_their_steps_and_a_family_is_one_row()
    {
        await _world.CreateAsync("sync", "* * * * * *");
        await _world.CreateAsync("settle", "0 1 * * *", Utc);
        await _world.CreateAsync("pay-out", "@after settle");
        await _world.CreateAsync("roll-back", "@after settle fails");
        await _world.CreateAsync("report", "30 8 * * *", Utc);
        await _world.CreateAsync("leap", "0 0 29 2 *");
        foreach (var hours in (int[])[1, 2, 30])
            await _world.CreateAsync($"order/{hours}/cancel", $"+{hours}h");
        await _world.DoAsync("pauseTask", """{"name": "settle"}""");

        var (all, first) = (await _world.GetAsync(Day), await _world.GetAsync($"{Day}&limit=1"));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Show(all, "tasks", "name"), Is.EqualTo("report 1, settle 1 paused, pay-out 1 paused, sync 86399"));
        Assert.That(Show(all, "families", "family"), Is.EqualTo("order/*/cancel 2"));
        Assert.That(all.GetProperty("more").GetBoolean(), Is.False);
        Assert.That(Show(first, "tasks", "name"), Is.EqualTo("report 1"));
        Assert.That(first.GetProperty("more").GetBoolean());
    }

    [TestCase("", "", "order/* 1 paused")]
    [TestCase(""", "until": "+1h" """, "", "order/* 1")]
    [TestCase(""", "until": "+3h" """, "", "order/* 1")]
    [TestCase(""", "until": "+3h" """, """ "deadline": 60 """, "")]
    [TestCase(""", "until": "+30h" """, "", "")]
    public async Task A_paused_order_is_listed_if_it_runs_in_the_span_or_waits_for_a_person(
        string until, string options, string rows)
    {
        await _world.CreateAsync("order/1", "+2h", options);
        await _world.DoAsync("pauseTask", $$"""{"name": "order/1" {{until}} }""");

        Assert.That(Show(await _world.GetAsync(Day), "families", "family"), Is.EqualTo(rows));
    }

    [Test]
    public async Task An_overdue_order_in_a_paused_queue_is_listed_and_says_why_it_waits()
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await _world.CreateAsync("order/1", "+2s", """ "queue": "bank" """);
        await _world.PassAsync(10);

        var row = (await _world.GetAsync(Day)).GetProperty("families").EnumerateArray().Single();

        using var _ = Assert.EnterMultipleScope();
        Assert.That(row.GetProperty("queue_paused").GetBoolean());
        Assert.That((await _world.GetAsync("queryTask?name=order/1")).GetProperty("queue_paused").GetBoolean());
    }

    [Test]
    public async Task The_steps_have_the_runs_that_listRuns_lists(
        [Values("*/7 9-17 * * *", "@every 11m", "0 15,16 * * *")] string format,
        [Values("", """, "max_runs": 30""", """, "end_at": "+7h10m" """)] string limit,
        [Values(0, 2)] int hours)
    {
        await _world.CreateAsync("task", format, Utc + limit);

        var rows = await _world.GetAsync($"listUpcoming?from=%2B{hours}h&to=%2B48h&step=3600");

        var due = await _world.GetAsync($"listRuns?status=due&since=%2B{hours}h&until=%2B48h&limit=1000");
        var expected =
            from run in due.GetProperty("runs").EnumerateArray()
            let time = $"{run.GetProperty("scheduled_time")}"
            group time by (long)decimal.Parse(time, CultureInfo.InvariantCulture) / 3600 into hour
            select $"{hour.First()} {hour.Count()}";
        Assert.That(
            rows.GetProperty("tasks")[0].GetProperty("steps").EnumerateArray()
                .Select(static step => $"{step.GetProperty("time")} {step.GetProperty("runs")}"),
            Is.EqualTo(expected));
    }

    [Test]
    public async Task An_endpoint_counts_its_attempts_and_waiting_runs_and_its_neighbour_stays_healthy()
    {
        _world.Respond = static call => Task.FromResult<HttpStatusCode?>(
            call.Task == "price" ? HttpStatusCode.OK : HttpStatusCode.ServiceUnavailable);
        await _world.CreateAsync("price", "+1s");
        foreach (var order in Enumerable.Range(1, 50))
            await _world.CreateAsync($"order/{order}", "+5s", """ "retry": {"for": "1h"} """);

        await _world.PassAsync(10);
        var failures = _world.Calls.Count - 1;
        Assert.That(
            await EndpointsAsync(),
            Is.EqualTo([$"order/* backing_off 50 {failures} {failures}", "price healthy 0 1 0"]));

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.PassAsync(10);
        Assert.That(await EndpointsAsync(), Does.Contain($"order/* healthy 0 {failures + 50} {failures}"));
    }

    private static string Show(JsonElement data, string rows, string name) => string.Join(
        ", ",
        from row in data.GetProperty(rows).EnumerateArray()
        let runs = row.GetProperty("steps").EnumerateArray().Sum(static step => step.GetProperty("runs").GetInt64())
        select $"{row.GetProperty(name)} {runs}{(row.TryGetProperty("paused", out _) ? " paused" : "")}");

    private async Task<string[]> EndpointsAsync()
    {
        string[] fields = ["endpoint", "state", "waiting", "requests", "failed"];
        return
        [
            .. from one in (await _world.GetAsync("targets")).GetProperty("endpoints").EnumerateArray()
               select string.Join(' ', fields.Select(field => one.GetProperty(field)))["http://shop.test/".Length..],
        ];
    }
}
