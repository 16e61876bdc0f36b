using System.Globalization;
using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A person corrects or gives up a task whose run has begun or ended.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class CorrectionTests : IDisposable
{
    private const long DueSeconds = (JobWorld.StartMs / 1000) + 1;
    private const string Slow = """ "retry": {"max_attempts": 3, "min_backoff": 30, "max_backoff": 30} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [TestCase("\"title\": \"price\"", null)]
    [TestCase(Slow, null)]
    [TestCase(Slow, HttpStatusCode.InternalServerError)]
    [TestCase(Slow, HttpStatusCode.BadGateway)]
    public async Task A_corrected_price_goes_out_with_the_next_attempt(string options, HttpStatusCode? failure)
    {
        _world.IsReachable = failure is not null;
        _world.Respond = JobWorld.Always(failure);
        await _world.DoAsync("createTask", Reminder($"{DueSeconds}", "99", options));
        await _world.PassAsync(5);

        var updated = await _world.OnJobAsync("updateTask", "\"callback\": {\"body\": [990]}");
        _world.IsReachable = true;
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.PassAsync(60);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((_world.Calls[^1].Body, await _world.StatusesAsync("job")), Is.EqualTo(("[990]", "ok")));
        Assert.That(WarningsOf(updated).Contains("may have done"), Is.EqualTo(failure == HttpStatusCode.BadGateway));
    }

    [Test]
    public async Task So_does_a_price_that_is_sent_again_with_if_exists()
    {
        const string Replaces = "\"if_exists\": \"replace\"";
        _world.IsReachable = false;
        await _world.DoAsync("createTask", Reminder($"{DueSeconds}", "99", Replaces));
        await _world.PassAsync(20);

        await _world.DoAsync("createTask", Reminder($"{DueSeconds}", "990", Replaces));
        _world.IsReachable = true;
        await _world.PassAsync(60);

        Assert.That(_world.Calls.Select(static call => call.Body), Is.EqualTo(["[990]"]));
    }

    [TestCase("\"title\": \"price\"")]
    [TestCase(Slow)]
    public async Task A_periodic_run_keeps_its_body_and_the_response_says_how_to_change_that(string options)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.CreateAsync("job", "1 8 * * *", $"\"timezone\": \"UTC\", {options}");
        await _world.PassAsync(62);
        var first = _world.Calls[0];

        var updated = await _world.OnJobAsync("updateTask", "\"callback\": {\"body\": [990]}");
        await _world.PassAsync(35);
        var kept = _world.Calls[^1];
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{first.RunId}}"}""");
        await _world.PassAsync(1);

        Assert.That(WarningsOf(updated), Does.Contain($"xcron retry {first.RunId}"));
        Assert.That((kept == first, kept.Body, _world.Calls[^1].Body), Is.EqualTo((false, first.Body, "[990]")));
    }

    [TestCase("1800000001", "1", 1)]
    [TestCase("2027-01-15T16:00:01+08:00", "1", 1)]
    [TestCase("1800000001", "2", 2)]
    [TestCase("1800000002", "1", 2)]
    public async Task A_replace_runs_a_finished_reminder_again_only_with_another_time_or_body(
        string format, string body, int calls)
    {
        const string Replaces = """ "if_exists": "replace", "if_past": "run" """;
        await _world.DoAsync("createTask", Reminder($"{DueSeconds}", "1", $"{Replaces}, \"title\": \"Dentist\""));
        await _world.PassAsync(30);

        await _world.DoAsync("createTask", Reminder(format, body, $"{Replaces}, \"title\": \"Dr Wu\""));
        await _world.PassAsync(5);

        var title = (await _world.GetAsync("queryTask?name=job")).GetProperty("title").GetString();
        Assert.That((_world.Calls.Count, title), Is.EqualTo((calls, "Dr Wu")));
    }

    [TestCase("+1s", Slow)]
    [TestCase("+1s", """ "retry": {"for": "1h"} """)]
    [TestCase("1 8 * * *", $""" "timezone": "UTC", "done_within": 3600, "in_order": true, {Slow}""")]
    public async Task The_wait_of_a_dismissed_run_is_no_duration_of_its_service(string format, string options)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", format, options);
        await _world.PassAsync(format[0] == '+' ? 20 : 80);

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {_world.Calls[0].Time}");

        var run = (await _world.RunsAsync("job")).Single();
        var target = (await _world.GetAsync("targets")).GetProperty("targets")[0];
        Assert.That(SecondsOf(run, "end_time") - SecondsOf(run, "start_time"), Is.LessThan(1));
        Assert.That(target.GetProperty("p99").GetDouble(), Is.LessThan(1));
    }

    private static decimal SecondsOf(JsonElement run, string field) =>
        decimal.Parse(run.GetProperty(field).GetString()!, CultureInfo.InvariantCulture);

    private static string WarningsOf(JsonElement data) =>
        data.TryGetProperty("warnings", out var warnings) ? $"{warnings}" : "";

    private static string Reminder(string format, string body, string options) => $$$"""
        {"type": 2, "name": "job", "format": "{{{format}}}", {{{options}}},
         "callback": {"url": "http://shop.test/job", "body": [{{{body}}}]}}
        """;
}
