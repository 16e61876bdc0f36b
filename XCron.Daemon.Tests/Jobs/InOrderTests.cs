using System.Globalization;
using System.Net;
using System.Text.Json;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.State;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The rules of in_order and needs. A night has ten seconds.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class InOrderTests : IDisposable
{
    private const string Step =
        """ "in_order": true, "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 2} """;
    private const string Nightly = $"{Step}, \"done_within\": 5";
    private const string Once = """ "in_order": true, "done_within": 5, "retry": {"max_attempts": 1} """;
    private const string Every30 = "*/30 * * * * *";
    private const string Skip = """, "skip": true""";

    private readonly List<string> _booked = [];
    private readonly HashSet<string> _down = [];
    private JobWorld _world;

    public InOrderTests() => _world = NewWorld();

    private string Booked => string.Join(", ", _booked);

    [Test]
    public async Task A_dismissed_time_that_has_just_come_waits_for_nothing()
    {
        await FailAsync(Once, 12);
        await _world.CreateAsync("month", Every30, $"{Once}, \"needs\": [\"job\"]");
        await _world.DoAsync("dismissRun", $$"""{"name": "month", "scheduled_time": {{At(30)}} {{Skip}} }""");
        await _world.PassAsync(17);

        _world.Clock.Advance(1000);

        Assert.That(_world.Tasks.FindByName("month")!.NextDueMs, Is.EqualTo(_world.Clock.NowMs));
        var month = $"{await _world.GetAsync("queryTask?name=month")}";
        Assert.That(month, Does.Not.Contain("next_repair").And.Not.Contain("waits_for"));
    }

    [Test]
    public async Task A_failing_time_holds_the_later_ones_back_until_it_succeeds([Values] bool isRestored)
    {
        await FailAsync(Nightly, 37);
        if (isRestored)
            await RestoreAsync();
        Assert.That(
            await _world.OutstandingAsync(), Is.EqualTo("job 10 retrying, job 20 earlier_run, job 30 earlier_run"));
        Assert.That(await NextRepairAsync("job"), Is.EqualTo("job 10 retrying, 2 wait, person False"));
        Assert.That($"{(await _world.OutstandingRowsAsync())[0].GetProperty("work")}", Is.EqualTo("failed"));
        Assert.That(SecondsOf((await _world.OutstandingRowsAsync())[2].GetProperty("waits_for")), Is.EqualTo(10));

        await MendAsync(4);

        Assert.That(Booked, Is.EqualTo("job 10, job 20, job 30, job 40"));
        Assert.That(_world.Calls.TrueForAll(static call => call.RunId.Contains($"-{call.Time}000")));
        Assert.That(await _world.RowsAsync(), Is.EqualTo("10 ok, 20 ok, 30 ok, 40 ok"));
        Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
    }

    [Test]
    public async Task No_time_is_dropped([Values("outage", "pause", "restore")] string cause)
    {
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"end_at\": \"{At(45)}\"");
        if (cause == "pause")
            await _world.OnJobAsync("pauseTask");
        await (cause == "restore" ? RestoreAsync(laterSeconds: 600) : _world.RestartAsync(600));
        if (cause == "pause")
            await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(2);

        Assert.That(Booked, Is.EqualTo("job 10, job 20, job 30, job 40"));
    }

    [Test]
    [Category("Slow")]
    public async Task More_times_than_a_ledger_lists_are_counted_and_sent()
    {
        _down.Add("job");
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"end_at\": \"{At(12_005)}\"");
        await _world.RestartAsync(13_000);
        await _world.PassAsync(2);
        Assert.That(await NextRepairAsync("job"), Is.EqualTo("job 10 retrying, 1199 wait, person False"));

        await MendAsync(200);

        Assert.That(_booked, Is.EqualTo(Enumerable.Range(1, 1200).Select(static night => $"job {night * 10}")));
        Assert.That(await _world.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task A_dismissal_counts_the_times_that_are_not_listed([Values(100, 1150, 1200)] int count)
    {
        _down.Add("job");
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"end_at\": \"{At(12_005)}\"");
        await _world.RestartAsync(13_000);

        var answer = await _world.OnJobAsync("dismissRun", $"\"until\": \"{At(count * 10)}\"{Skip}");

        Assert.That(answer.GetProperty("dismissed").GetInt32(), Is.EqualTo(count));
        Assert.That(answer.GetProperty("outstanding").GetInt32(), Is.EqualTo(1200 - count));
    }

    [Test]
    public async Task A_pause_holds_the_retries_and_retryRun_sends_one_attempt()
    {
        await FailAsync(Nightly, 15);
        await _world.OnJobAsync("pauseTask");
        _world.Calls.Clear();
        await _world.PassAsync(10);
        Assert.That(_world.Calls, Is.Empty);
        Assert.That(await NextRepairAsync("job"), Is.EqualTo("job 10 paused, 1 wait, person True"));

        await OnTimeAsync("retryRun", 10);
        await _world.PassAsync(6);
        Assert.That(_world.Calls, Has.Count.EqualTo(1));

        await OnTimeAsync("dismissRun", 10);
        await _world.OnJobAsync("resumeTask");
        await MendAsync(4);
        Assert.That(Booked, Is.EqualTo("job 20, job 30"));
    }

    [Test]
    public async Task A_needed_time_whose_early_run_has_failed_and_is_forgotten_needs_a_person()
    {
        await _world.CreateAsync("job", Every10, """ "done_within": 5, "misfire": "skip" """);
        await _world.CreateAsync("check", "@after job", """ "keep_runs": 1, "retry": {"max_attempts": 1} """);
        await _world.CreateAsync("month", Every30, $"{Nightly}, \"needs\": [\"check\"]");
        await _world.OnJobAsync("pauseTask");
        _down.Add("check");
        await _world.PassAsync(12);
        await _world.DoAsync("runTask", $$"""{"name": "check", "scheduled_time": {{At(10)}} }""");
        await _world.PassAsync(1);
        await _world.OnJobAsync("resumeTask");
        await OnTimeAsync("retryRun", 10);
        await _world.PassAsync(1);
        await _world.OnJobAsync("pauseTask");

        await MendAsync(25);

        Assert.That(await NextRepairAsync("month"), Is.EqualTo("check 10 late, 1 wait, person True"));
    }

    [TestCase("retryRun", "job 10, job 20, job 30")]
    [TestCase("dismissRun", "job 20, job 30")]
    public async Task A_run_that_has_ended_for_good_waits_for_a_person(string call, string booked)
    {
        await FailAsync(Once, 11);
        await MendAsync(25);
        var length = _world.LogLength;
        await _world.PassAsync(2);
        Assert.That((Booked, _world.LogLength), Is.EqualTo(("", length)));
        Assert.That(await NextRepairAsync("job"), Is.EqualTo("job 10 failed, 2 wait, person True"));
        Assert.That(await ReasonAsync("runTask", 20), Is.EqualTo("earlier_time_open"));

        await OnTimeAsync(call, 10);
        await _world.PassAsync(1);

        Assert.That(Booked, Is.EqualTo(booked));
    }

    [Test]
    public async Task A_time_without_an_attempt_is_dismissed_only_with_skip()
    {
        await FailAsync(Nightly, 31);
        Assert.That(await ReasonAsync("dismissRun", 20), Is.EqualTo("skip_required"));

        await OnTimeAsync("dismissRun", 20, Skip);
        await OnTimeAsync("dismissRun", 50, Skip);
        await MendAsync(36);

        Assert.That(Booked, Is.EqualTo("job 10, job 30, job 40, job 60"));
        Assert.That(await _world.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task The_next_night_waits_for_each_step_in_order_and_the_month_for_its_nights()
    {
        await CreateChainAsync();
        await _world.CreateAsync("mail", "@after job");
        _down.UnionWith(["check", "mail"]);
        await _world.PassAsync(37);
        Assert.That(Booked, Is.EqualTo("job 10"));
        Assert.That(await _world.OutstandingAsync("&name=month"), Is.EqualTo("month 30 needs"));
        Assert.That(await NextRepairAsync("job"), Is.EqualTo("check 10 retrying, 2 wait, person False"));
        Assert.That(await NextRepairAsync("month"), Is.EqualTo("check 10 retrying, 1 wait, person False"));

        _down.Remove("check");
        await _world.PassAsync(2.75);

        Assert.That(Booked, Is.EqualTo("job 10, check 10, job 20, check 20, job 30, check 30, month 30"));
    }

    [Test]
    public async Task A_night_that_was_booked_by_hand_is_not_yet_reconciled()
    {
        await CreateChainAsync();
        _down.Add("job");
        await _world.PassAsync(31);
        await OnTimeAsync("dismissRun", 10);
        await MendAsync(3);
        Assert.That(await NextRepairAsync("month"), Is.EqualTo("check 10 skipped, 1 wait, person True"));

        await _world.DoAsync("retryRun", $$"""{"name": "check", "scheduled_time": "{{At(10)}}"}""");
        await _world.PassAsync(2);

        Assert.That(Booked, Is.EqualTo("check 10, job 20, check 20, job 30, check 30, month 30"));
    }

    [Test]
    public async Task An_alert_names_one_time_and_one_command()
    {
        await CreateChainAsync();
        _down.Add("check");
        await _world.PassAsync(37);

        var lines = AlertMessage.Compose(_world.Tasks.Alerts, null, new(), _world.Tasks, _world.Clock.NowMs)!.Lines;

        Assert.That(lines.Single().Subject, Is.EqualTo("check is retrying: HTTP 500 from shop.test."));
        Assert.That(lines.Single().Advice, Is.EqualTo(" Next: xcron get check"));
        Assert.That(lines.Single().Text, Does.Match("The run of .*00:10.*blocks .*job.*Fix the service"));
    }

    [Test]
    public async Task An_alert_for_a_team_names_no_task_of_another_team()
    {
        await CreateChainAsync();
        await _world.CreateAsync("pay/month", Every30, $"{Nightly}, \"needs\": [\"check\"]");
        _down.Add("check");
        await _world.PassAsync(37);
        Assert.That(NamePrefix.TryParse("pay/", out var team));

        var own = new AlertState { Incidents = { _world.Tasks.OpenIncidents.Where(one => team!.Covers(one.Name)) } };

        var line = AlertMessage.Compose(own, null, new(), _world.Tasks, _world.Clock.NowMs, team)!.Lines.Single();

        Assert.That($"{line}", Does.Match("Another team's task.*pay/month").And.Not.Match("check|HTTP|shop"));
    }

    [Test]
    public async Task The_end_of_a_failure_says_that_the_task_is_still_paused()
    {
        var respond = _world.Respond;
        _world.Respond = JobWorld.Always(HttpStatusCode.Gone);
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.PassAsync(37);
        _world.Respond = respond;

        await OnTimeAsync("retryRun", 10);
        await _world.PassAsync(1);

        var alert = EndOf("job", IncidentKind.TaskFailing);
        Assert.That(alert.ToMessage(isNew: false, []).In(default), Does.Match("(?s)succeeds again.*paused.*Resume"));
        Assert.That(alert.Run?.Next?.Command, Is.EqualTo("xcron resume job"));
    }

    [Test]
    public async Task A_follower_has_not_caught_up_while_the_step_before_it_is_late()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"async\": {{\"timeout\": 60}}");
        await _world.CreateAsync("check", "@after job", Step);
        await _world.PassAsync(12);
        Assert.That(EndOf("check", IncidentKind.RunsOutstanding).HasCaughtUp);

        await _world.PassAsync(5);

        Assert.That(EndOf("check", IncidentKind.RunsOutstanding).HasCaughtUp, Is.False);
    }

    [Test]
    public async Task A_long_job_is_sent_until_it_reports_ok_and_its_first_token_still_counts()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"async\": {{\"timeout\": 1}}");
        await _world.PassAsync(10);
        Assert.That(await ReasonAsync("dismissRun", 10), Is.EqualTo("run_in_progress"));
        await _world.PassAsync(400);
        Assert.That(_world.Calls, Has.Count.GreaterThan(100).And.All.Property("Time").EqualTo(At(10)));

        await _world.StopsAsync(_world.Calls[0], "ok");

        Assert.That(_world.Calls[^1].Time, Is.EqualTo(At(20)));
    }

    [Test]
    public async Task Without_the_option_misfire_decides_about_the_times_that_wait()
    {
        await FailAsync(Once, 11);
        await MendAsync(125);

        await _world.OnJobAsync("updateTask", "\"in_order\": false");
        await _world.PassAsync(1);

        Assert.That(Booked, Is.EqualTo("job 130"));
        Assert.That(await _world.OutstandingRowsAsync(), Has.Length.EqualTo(12));
    }

    public void Dispose() => _world.Dispose();

    private JobWorld NewWorld() => new()
    {
        Respond = call =>
        {
            var isUp = !_down.Contains(call.Task);
            var seconds = decimal.Parse(call.Time, CultureInfo.InvariantCulture) - (JobWorld.StartMs / 1000);
            if (isUp)
                _booked.Add($"{call.Task} {seconds}");
            return Task.FromResult<HttpStatusCode?>(isUp ? HttpStatusCode.OK : HttpStatusCode.InternalServerError);
        },
    };

    private TaskAlert EndOf(string name, IncidentKind kind)
    {
        var subject = (ulong)_world.Tasks.FindByName(name)!.Id.Value;
        var ended = new Incident { Kind = kind, Subject = subject, Name = name, Opened = 1, Closed = 2 };
        return new TaskAlert(ended, _world.Tasks, new(), _world.Clock.NowMs, team: null);
    }

    private async Task CreateChainAsync()
    {
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("check", "@after job", Step);
        await _world.CreateAsync("month", Every30, $"{Nightly}, \"needs\": [\"check\"]");
    }

    private async Task FailAsync(string options, int seconds)
    {
        _down.Add("job");
        await _world.CreateAsync("job", Every10, options);
        await _world.PassAsync(seconds);
    }

    private Task MendAsync(int seconds)
    {
        _down.Clear();
        return _world.PassAsync(seconds);
    }

    private async Task RestoreAsync(int laterSeconds = 0)
    {
        using var lost = _world;
        _world = NewWorld();
        _world.Clock.Advance(lost.Clock.NowMs - JobWorld.StartMs + (laterSeconds * 1000L));
        await _world.DoAsync("import?paused=false", await lost.BackupAsync());
    }

    private Task<JsonElement> OnTimeAsync(string call, int seconds, string more = "") =>
        _world.OnJobAsync(call, $"\"scheduled_time\": \"{At(seconds)}\"{more}");

    private async Task<string?> ReasonAsync(string call, int seconds) =>
        JsonElement.Parse((await _world.PostAsync(call, $$"""{"name":"job","scheduled_time":{{At(seconds)}}}""")).Text)
            .GetProperty("reason").GetString();

    private async Task<string> NextRepairAsync(string name)
    {
        var next = (await _world.GetAsync($"queryTask?name={name}")).GetProperty("next_repair");
        return $"{next.GetProperty("name")} {SecondsOf(next)} {next.GetProperty("cause")}, "
            + $"{next.GetProperty("waiting")} wait, person {next.TryGetProperty("needs_person", out _)}";
    }
}
