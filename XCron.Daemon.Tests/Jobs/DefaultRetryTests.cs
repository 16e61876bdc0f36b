using System.Net;
using XCron.Daemon.State;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>How long a task without retry keeps trying, and how a person stops that.</summary>
internal sealed class DefaultRetryTests : IDisposable
{
    /// <summary>A minute after the start.</summary>
    private const string Nightly = "1 8 * * *";

    private const string Utc = """ "timezone": "UTC" """;
    private const string Job = """{"name": "job"}""";

    private JobWorld _world = Failing();

    [SetUp]
    public void SetUp() => Renew();

    public void Dispose() => _world.Dispose();

    [TestCase(Nightly)]
    [TestCase("+1m")]
    public async Task An_outage_of_almost_an_hour_loses_no_run(string format)
    {
        await CreateAsync(format);
        await PassMinutesAsync(60);

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await PassMinutesAsync(6);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
            Assert.That(_world.Calls.Select(static call => call.RunId).Distinct().Count(), Is.EqualTo(1));
        }
    }

    [Test]
    public async Task A_periodic_run_fails_after_an_hour()
    {
        await CreateAsync(Nightly);

        await PassMinutesAsync(90);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("failed"));
            Assert.That(_world.Calls[^1].AtMs - _world.Calls[0].AtMs, Is.InRange(3_600_000, 3_610_000));
            Assert.That(_world.Calls, Has.Count.InRange(22, 29));
        }
    }

    [Test]
    public async Task The_next_run_ends_the_retries()
    {
        await CreateAsync("1-59/10 * * * *");

        await PassMinutesAsync(12);

        Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("running failed"));
    }

    [Test]
    public async Task Quick_errors_of_a_gateway_do_not_end_a_periodic_run(
        [Values(502, 504, 524, null)] int? status, [Values] bool isLongJob)
    {
        _world.Respond = JobWorld.Always((HttpStatusCode?)status);
        await CreateAsync(Nightly, isLongJob ? """, "async": {"timeout": 60, "must_report": false}""" : "");
        await PassMinutesAsync(30);

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await PassMinutesAsync(6);

        Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
    }

    [TestCase(ClusterVersion.V012, "\"version\":7", false)]
    [TestCase(ClusterVersion.V013, "\"version\":8", true)]
    public async Task A_backup_from_before_the_switch_has_nothing_that_0_12_cannot_read(
        ClusterVersion version, string header, bool hasNewFields)
    {
        _world.Dispose();
        _world = new JobWorld(version);
        _world.Respond = _world.After(seconds: 15, HttpStatusCode.GatewayTimeout);
        await CreateAsync(Nightly);
        await PassMinutesAsync(2);

        var backup = await _world.BackupAsync();

        Assert.That(backup, Does.Contain(header));
        Assert.That(backup.Contains("busy_until", StringComparison.Ordinal), Is.EqualTo(hasNewFields));
        Assert.That(backup.Contains("lost_contact", StringComparison.Ordinal), Is.EqualTo(hasNewFields));
    }

    [Test]
    public async Task A_backup_of_this_release_waits_for_the_switch()
    {
        await CreateAsync(Nightly);
        using var upgrading = new JobWorld(ClusterVersions.Floor);

        await upgrading.PostAsync("import", await _world.BackupAsync());

        Assert.That(upgrading.Tasks.FindByName("job"), Is.Null);
    }

    [Test]
    public async Task Five_silent_workers_end_a_periodic_run()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await CreateAsync(Nightly, """, "async": {"timeout": 5}""");

        await _world.PassAsync(150);

        Assert.That((await _world.StatusesAsync("job"), _world.Calls.Count), Is.EqualTo(("failed", 5)));
    }

    [Test]
    public async Task A_fallback_does_not_shorten_the_retries(
        [Values("fails", "ends")] string outcome, [Values] bool isLongJob)
    {
        await CreateAsync(Nightly, isLongJob ? """, "async": {"timeout": 60}""" : "");
        await _world.CreateAsync("fallback", $"@after job {outcome}");
        _world.Respond = call => Task.FromResult<HttpStatusCode?>(
            call.Task == "fallback" || isLongJob ? HttpStatusCode.Accepted : HttpStatusCode.Conflict);

        for (var round = 0; round < 60; round++)
        {
            await _world.PassAsync(2);
            if (isLongJob && _world.CallsOf("job") is [.., var latest])
                await _world.ReportAsync(latest, "failed");
        }

        Assert.That(_world.CallsOf("job"), Has.Count.GreaterThan(5));
        Assert.That(_world.CallsOf("fallback"), Is.Empty);
    }

    [Test]
    public async Task A_long_job_keeps_its_token_while_only_gateways_respond(
        [Values(null, 504)] int? first, [Values(502, 522)] int second)
    {
        _world.Respond = _world.After(seconds: 15, (HttpStatusCode?)first);
        await CreateAsync(Nightly, """, "async": {"timeout": 600}""");
        while (_world.Calls.Count == 0)
            await _world.PassAsync(1);

        _world.Respond = JobWorld.Always((HttpStatusCode)second);
        await _world.PassAsync(30);

        Assert.That(_world.Calls.Select(static call => call.Token), Is.All.EqualTo(_world.Calls[0].Token));
        Assert.That(_world.Calls, Has.Count.GreaterThan(2));
    }

    [Test]
    public async Task A_long_job_that_fails_after_more_than_an_hour_is_retried()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await CreateAsync(Nightly, """, "async": {"timeout": "3h"}""");
        await PassMinutesAsync(90);

        await _world.StopsAsync(_world.Calls.Single(), "failed");
        await _world.PassAsync(2);

        Assert.That(_world.Calls, Has.Count.EqualTo(2));
    }

    [TestCase(Nightly, "")]
    [TestCase(Nightly, """, "retry": {"max_attempts": 30}""")]
    [TestCase("+1m", """, "retry": {"max_attempts": 30}""")]
    [TestCase(Nightly, """, "retry": {"max_attempts": 30}, "async": {"timeout": 60}""")]
    public async Task No_retry_begins_after_the_deadline_even_if_xcron_was_down(string format, string options)
    {
        await CreateAsync(format, """, "deadline": "10m" """ + options);
        await PassMinutesAsync(3);
        var calls = _world.Calls.Count;

        await _world.RestartAsync(downSeconds: 600);
        await PassMinutesAsync(1);

        Assert.That((await _world.StatusesAsync("job"), _world.Calls.Count), Is.EqualTo(("failed", calls)));
    }

    [TestCase(Nightly, "")]
    [TestCase(Nightly, """, "retry": {"max_attempts": 20}""")]
    [TestCase("+1m", "")]
    [TestCase("+1m", """, "retry": {"max_attempts": 20}""")]
    public async Task A_pause_holds_retries_and_a_resume_gives_an_attempt_however_late(string format, string options)
    {
        await CreateAsync(format, options);
        await PassMinutesAsync(2);
        var (calls, run) = (_world.Calls.Count, _world.Calls[0].RunId);
        await _world.DoAsync("pauseTask", Job);
        await _world.PassHoursAsync(50);
        Assert.That(_world.Calls, Has.Count.EqualTo(calls));

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("resumeTask", Job);
        await PassMinutesAsync(1);

        var sent = _world.Calls.Skip(calls).Select(call => call.RunId == run ? "held" : "latest");
        Assert.That(string.Join(' ', sent), Is.EqualTo(format == Nightly ? "held latest" : "held"));
    }

    [TestCase(Nightly, "")]
    [TestCase(Nightly, """, "retry": {"max_attempts": 20}""")]
    [TestCase("+1m", "")]
    [TestCase("+1m", """, "retry": {"max_attempts": 20}""")]
    public async Task A_resume_after_the_deadline_sends_nothing(string format, string options)
    {
        await CreateAsync(format, $""", "deadline": "30m" {options}""");
        await PassMinutesAsync(2);
        var calls = _world.Calls.Count;
        await _world.DoAsync("pauseTask", Job);
        await _world.PassHoursAsync(2);

        await _world.DoAsync("resumeTask", Job);
        await PassMinutesAsync(1);

        Assert.That((await _world.StatusesAsync("job"), _world.Calls.Count), Is.EqualTo(("failed", calls)));
    }

    [Test]
    public async Task A_night_that_was_booked_by_hand_and_dismissed_is_not_retried(
        [Values("", """, "retry": {"max_attempts": 20}""", """, "done_within": "5h" """)] string options,
        [Values] bool isPaused)
    {
        await CreateAsync(Nightly, options);
        await PassMinutesAsync(2);
        var calls = _world.Calls.Count;
        if (isPaused)
            await _world.DoAsync("pauseTask", Job);

        var answer = await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {On(0, 8) + 60}");
        if (isPaused)
            await _world.DoAsync("resumeTask", Job);
        await PassMinutesAsync(10);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_world.Calls, Has.Count.EqualTo(calls));
            Assert.That(answer.TryGetProperty("warnings", out _), Is.False);
            Assert.That(await _world.FindingsAsync(), Is.Empty);
        }
    }

    [Test]
    public async Task An_attempt_during_the_dismissal_is_the_last()
    {
        await CreateAsync(Nightly);
        _world.Respond = async _ =>
        {
            await _world.PostAsync("dismissRun", $$"""{"name": "job", "scheduled_time": {{On(0, 8) + 60}}}""");
            return HttpStatusCode.ServiceUnavailable;
        };

        await PassMinutesAsync(5);

        Assert.That((await _world.StatusesAsync("job"), _world.Calls.Count), Is.EqualTo(("failed", 1)));
    }

    [Test]
    public async Task A_night_that_was_dismissed_in_a_pause_is_not_sent_by_the_resume()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await CreateAsync(Nightly, """, "done_within": "5h" """);
        await _world.DoAsync("pauseTask", Job);
        await _world.PassHoursAsync(6);

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {On(0, 8) + 60}");
        await _world.DoAsync("resumeTask", Job);
        await _world.PassHoursAsync(24);

        Assert.That(_world.DaysOf(), Is.EqualTo("1"));
    }

    [Test]
    public async Task A_retry_by_hand_ends_the_wait_of_a_periodic_run([Values] bool isPaused)
    {
        await CreateAsync(Nightly);
        await PassMinutesAsync(20);
        if (isPaused)
            await _world.DoAsync("pauseTask", Job);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");
        await _world.PassAsync(1);

        Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
    }

    [Test]
    public async Task A_periodic_run_that_has_been_retrying_for_a_minute_is_a_problem_until_it_succeeds()
    {
        await CreateAsync(Nightly);
        await _world.PassAsync(100);
        Assert.That(await _world.FindingsAsync(), Is.Empty);

        await _world.PassAsync(30);
        var problems = (await _world.GetAsync("status")).GetProperty("problems").EnumerateArray();
        var kinds = problems.Select(static found => found.GetProperty("kind").GetString());
        Assert.That(kinds, Has.One.EqualTo("runs_retrying"));

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await PassMinutesAsync(3);
        Assert.That(await _world.FindingsAsync(), Is.Empty);
    }

    private static JobWorld Failing() => new() { Respond = JobWorld.Always(HttpStatusCode.ServiceUnavailable) };

    private void Renew()
    {
        _world.Dispose();
        _world = Failing();
    }

    private async Task CreateAsync(string format, string options = "") =>
        await _world.CreateAsync("job", format, (format[0] == '+' ? "\"title\": \"once\"" : Utc) + options);

    private async Task PassMinutesAsync(int minutes)
    {
        const int StepMs = 4000;
        for (var leftMs = minutes * 60_000; leftMs > 0; leftMs -= StepMs)
        {
            _world.Clock.Advance(StepMs);
            await _world.StepAsync();
        }
    }
}
