using System.Net;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class MustReportTests : IDisposable
{
    private const string Async = """ "async": {"timeout": 60, "must_report": true} """;
    private const string Job = $$"""{{Async}}, "retry": {"max_attempts": 3, "max_backoff": 1} """;

    private readonly JobWorld _world = new()
    {
        Respond = JobWorld.Always(HttpStatusCode.OK),
        Content = static _ => new StringContent("Please log in"),
    };

    private string FirstId => _world.Calls[0].RunId;

    [Test]
    public async Task A_login_page_fails_the_run([Values(200, 204)] int status)
    {
        _world.Respond = JobWorld.Always((HttpStatusCode)status);
        await _world.CreateAsync("job", "+1s", Job);

        await _world.PassAsync(10);

        var run = (await _world.RunsAsync("job")).Single();
        Assert.That(
            ((string[])["status", "work", "answer"]).Select(field => run.GetProperty(field).GetString()),
            Is.EqualTo(["failed", "unknown", "Please log in"]));
        Assert.That(run.GetProperty("error").GetString(), Does.StartWith($"HTTP {status} ").And.Contains("login"));
        Assert.That(run.GetProperty("error").GetString(), Does.EndWith("or set must_report to false"));
        Assert.That(_world.Calls, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task In_order_it_ends_at_once_and_holds_back_later_times()
    {
        await _world.CreateAsync("job", Every10, $"{Job}, \"done_within\": 5, \"in_order\": true");

        await _world.PassAsync(35);

        Assert.That(_world.Calls.Select(static call => call.RunId), Is.EqualTo([FirstId]));
        Assert.That(await _world.OutstandingAsync(), Does.Contain("10"));

        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{FirstId}}"}""");
        await _world.StopsAsync(_world.Calls[^1], "ok");
        Assert.That(_world.Calls[^1].RunId, Is.Not.EqualTo(FirstId));
    }

    [TestCase("ok", true)]
    [TestCase("running", true)]
    [TestCase("ok", false)]
    public async Task A_report_around_the_response_counts(string report, bool isBeforeResult)
    {
        await _world.CreateAsync("job", "+1s", Job);
        _world.Clock.Advance(1000);
        await (isBeforeResult ? _world.SendAndHangAsync() : _world.StepAsync());

        var stops = await _world.StopsAsync(_world.Calls[0], report);
        await _world.PassAsync(10);
        await _world.StopsAsync(_world.Calls[0], "ok");

        Assert.That((stops, _world.Calls.Count, await _world.StatusesAsync("job")), Is.EqualTo((false, 1, "ok")));
    }

    [Test]
    public async Task After_the_run_has_failed_only_a_success_counts([Values("+1s", "@every 1h")] string format)
    {
        await _world.CreateAsync("job", format, Job);
        _world.Clock.Advance(format[0] == '+' ? 1000 : 3_600_000);
        await _world.PassAsync(10);

        var stops = await _world.StopsAsync(_world.Calls[0], "running");
        var before = await _world.StatusesAsync("job");
        await _world.StopsAsync(_world.Calls[0], "ok");

        Assert.That((stops, before, await _world.StatusesAsync("job")), Is.EqualTo((true, "failed", "ok")));
        Assert.That(_world.Calls, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_login_page_says_nothing_about_a_worker_that_may_have_the_run()
    {
        _world.Respond = _ => Task.FromResult<HttpStatusCode?>(_world.Calls.Count == 1 ? null : HttpStatusCode.OK);
        await _world.CreateAsync("job", "+1s", Job);

        await _world.PassAsync(10);

        Assert.That(await _world.StopsAsync(_world.Calls[0], "running"), Is.False);
        Assert.That(_world.Calls, Has.Count.EqualTo(2));
    }

    [TestCase(false, 2)]
    [TestCase(true, 3)]
    public async Task After_a_lost_request_and_a_2xx_only_a_worker_that_has_reported_earns_a_retry(
        bool hasReported, int calls)
    {
        _world.Respond = _ => Task.FromResult<HttpStatusCode?>(_world.Calls.Count == 1 ? null : HttpStatusCode.OK);
        await _world.CreateAsync("job", "+1s", Job);
        await _world.PassAsync(10);
        if (hasReported)
            await _world.StopsAsync(_world.Calls[0], "running");

        await _world.PassAsync(80);

        Assert.That((_world.Calls.Count, await _world.StatusesAsync("job")), Is.EqualTo((calls, "failed")));
    }

    [TestCase("ok_status", "[302]")]
    [TestCase("expect", "\"OK\"")]
    public async Task An_option_that_judges_the_response_is_refused(string field, string value)
    {
        await _world.CreateAsync("job", "@manual", Async);

        var answer = await _world.PostAsync("updateTask", $$"""{"name":"job","callback":{"{{field}}":{{value}} } }""");

        Assert.That(answer.Text, Does.Contain($"callback.{field} is set, but with async.must_report"));
    }

    public void Dispose() => _world.Dispose();
}
