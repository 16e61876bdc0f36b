using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What a run says about the work of all its attempts.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class WorkTests : IDisposable
{
    private const string Thrice = """ "retry": {"max_attempts": 3, "min_backoff": 1, "max_backoff": 1} """;
    private const string Job = $$""" "async": {"timeout": 100, "heartbeat": 10}, {{Thrice}}""";
    private const int Refused = -1;
    private const int NoResponse = 0;

    private readonly JobWorld _world = new();

    [TestCase(Refused, Refused, "not_started", null)]
    [TestCase(500, 503, "failed", null)]
    [TestCase(Refused, 500, "failed", null)]
    [TestCase(500, Refused, "failed", "attempt 1: HTTP 500")]
    [TestCase(502, 500, "unknown", "attempt 1: HTTP 502")]
    [TestCase(504, Refused, "unknown", "attempt 1: HTTP 504")]
    [TestCase(500, NoResponse, "unknown", null)]
    [TestCase(NoResponse, 200, "done", null)]
    public async Task The_work_of_a_run_covers_all_its_attempts(int first, int later, string work, string? detail)
    {
        Serve(first);
        await StartAsync(Thrice);
        var whileOpen = TextOf(await RunAsync(), "work");

        Serve(later);
        await _world.PassAsync(5);

        var run = await RunAsync();
        var ofFirst = first switch { Refused => "not_started", 500 => "failed", _ => "unknown" };
        Assert.That((whileOpen, TextOf(run, "work"), TextOf(run, "work_detail")), Is.EqualTo((ofFirst, work, detail)));
    }

    [Test]
    public async Task A_worker_that_went_silent_is_not_hidden_by_later_attempts_that_reach_nobody()
    {
        await FailAfterSilenceAsync();

        var run = await RunAsync();
        var incident = _world.Tasks.Alerts.Incidents.Single();
        var held = await _world.DoAsync("runFailed", """{"since": "-1h"}""");
        using (Assert.EnterMultipleScope())
        {
            Assert.That((TextOf(run, "status"), TextOf(run, "work")), Is.EqualTo(("failed", "unknown")));
            Assert.That(TextOf(run, "work_detail"), Does.StartWith("attempt 1, at 33 %: silent since"));
            Assert.That(
                EarlierOf(run).Select(static one => TextOf(one, "work")), Is.EqualTo(["not_started", "unknown"]));
            Assert.That(incident.WorkDetail, Is.EqualTo(TextOf(run, "work_detail")));
            Assert.That(held.GetProperty("started").GetInt32(), Is.Zero);
            Assert.That(TextOf(held.GetProperty("errors")[0], "reason"), Is.EqualTo("run_in_doubt"));
        }
    }

    [Test]
    public async Task The_deciding_attempt_is_in_a_backup()
    {
        await FailAfterSilenceAsync();
        using var other = new JobWorld();

        await other.DoAsync("import?paused=false", await _world.BackupAsync());

        var first = EarlierOf((await other.RunsAsync("job")).Single()).Single();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(first.GetProperty("attempt").GetInt32(), Is.EqualTo(1));
            Assert.That(first.GetProperty("progress").GetDouble(), Is.EqualTo(0.33));
            Assert.That(TextOf(first, "message"), Is.EqualTo("4 of 12"));
        }
    }

    [Test]
    public async Task A_late_success_is_done()
    {
        await FailAfterSilenceAsync();

        await _world.StopsAsync(_world.Calls[0], "ok");

        var run = await RunAsync();
        Assert.That((TextOf(run, "work"), TextOf(run, "work_detail")), Is.EqualTo(("done", (string?)null)));
    }

    [Test]
    public async Task An_attempt_whose_node_has_died_is_unknown_but_does_not_hold_the_run_back()
    {
        Serve(500);
        await _world.CreateAsync("job", "+1s", Thrice);
        _world.Clock.Advance(1000);

        await _world.SendAndDieAsync();
        await _world.PassAsync(10);

        var run = await RunAsync();
        var repeated = await _world.DoAsync("runFailed", """{"since": "-1h"}""");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(TextOf(run, "work"), Is.EqualTo("unknown"));
            Assert.That(TextOf(run, "work_detail"), Does.StartWith("attempt 1: its node was lost"));
            Assert.That(repeated.GetProperty("started").GetInt32(), Is.EqualTo(1));
        }
    }

    [TestCase(Refused, "not_started")]
    [TestCase(500, "failed")]
    [TestCase(202, "unknown")]
    public async Task A_cancelled_run_has_the_work_of_its_attempts(int status, string work)
    {
        Serve(status);
        await StartAsync(Job);
        var cancel = $$"""{"run_id": "{{TextOf(await RunAsync(), "run_id")}}"}""";

        await _world.DoAsync("cancelRun", cancel);
        await _world.DoAsync("cancelRun", cancel);

        var run = await RunAsync();
        Assert.That((TextOf(run, "status"), TextOf(run, "work")), Is.EqualTo(("cancelled", work)));
    }

    public void Dispose() => _world.Dispose();

    private static string? TextOf(JsonElement run, string field) =>
        run.TryGetProperty(field, out var value) ? value.GetString() : null;

    private static JsonElement[] EarlierOf(JsonElement run) =>
        [.. run.GetProperty("earlier_attempts").EnumerateArray()];

    private void Serve(int status)
    {
        _world.IsReachable = status != Refused;
        _world.Respond = JobWorld.Always(status > 0 ? (HttpStatusCode)status : null);
    }

    private async Task StartAsync(string options)
    {
        await _world.CreateAsync("job", "+1s", options);
        await _world.PassAsync(1);
    }

    private async Task FailAfterSilenceAsync()
    {
        await StartAsync(Job);
        await _world.StopsAsync(_world.Calls[0], "running", """, "progress": 0.33, "message": "4 of 12" """);
        Serve(Refused);
        await _world.PassAsync(20);
    }

    private async Task<JsonElement> RunAsync() => (await _world.RunsAsync("job")).Single();
}
