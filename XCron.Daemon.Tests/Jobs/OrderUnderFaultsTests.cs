using System.Globalization;
using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Where in_order meets lost nodes, wrong clocks, late reports and edits.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OrderUnderFaultsTests : IDisposable
{
    private const string Retry = """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 2} """;
    private const string Step = $"{Retry}, \"in_order\": true";
    private const string Nightly = $"{Step}, \"done_within\": 5";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [Test]
    public async Task An_attempt_whose_node_is_lost_in_a_pause_frees_its_slot_and_waits_for_the_resume()
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "max_concurrent": 1}""");
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"queue\": \"bank\"");
        await _world.CreateAsync("other", "15 * * * * *", "\"queue\": \"bank\"");
        _world.Clock.Advance(10_000);
        await _world.SendAndHangAsync();
        await _world.PostAsync("pauseTask", """{"name": "job"}""");
        await _world.RestartAsync(0);
        await _world.PassAsync(8);
        Assert.That((Sent("job"), Sent("other")), Is.EqualTo(("10", "15")));

        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(3);

        Assert.That(Sent("job"), Is.EqualTo("10 10 20"));
    }

    [Test]
    public async Task A_queued_time_goes_before_a_later_make_up_when_the_option_is_switched_on()
    {
        Answer(HttpStatusCode.Accepted);
        await _world.CreateAsync(
            "job", Every10, """ "done_within": 5, "async": {"timeout": 100, "must_report": false}""");
        await _world.PassAsync(31);
        await OnTimeAsync("retryRun", "job", 30);
        await _world.OnJobAsync("updateTask", "\"in_order\": true");

        Answer(HttpStatusCode.OK);
        await _world.StopsAsync(_world.Calls[0], "ok");
        await _world.PassAsync(10);

        Assert.That(Sent("job"), Is.EqualTo("10 20 30 40"));
    }

    [Test]
    public async Task An_until_can_be_taken_back_although_it_covers_a_future_time_that_was_dismissed_before()
    {
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("next", "@after job");
        await DismissAsync("job", 40);

        await _world.OnJobAsync("dismissRun", $"\"until\": \"{At(55)}\", \"skip\": true");
        await _world.OnJobAsync("dismissRun", $"\"until\": \"{At(15)}\", \"skip\": true");
        await _world.PassAsync(51);

        Assert.That((Sent("job"), Sent("next")), Is.EqualTo(("20 30 50", "20 30 50")));
    }

    [Test]
    public async Task A_dismissal_outlasts_a_day_off_that_is_taken_back()
    {
        await SetDaysOffAsync("");
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"calendar\": \"bank\", \"timezone\": \"UTC\"");
        await DismissAsync("job", 20);

        await SetDaysOffAsync("\"2027-01-15\"");
        await SetDaysOffAsync("");
        await _world.PassAsync(31);

        Assert.That(Sent("job"), Is.EqualTo("10 30"));
    }

    [Test]
    public async Task A_dismissal_outlasts_a_day_off_that_has_ended_the_schedule()
    {
        const int Monday = 3 * 86_400;
        await SetDaysOffAsync("\"2027-01-15\"");
        await _world.CreateAsync(
            "job",
            "10 0 8 * * *",
            $"{Nightly}, \"calendar\": \"bank\", \"timezone\": \"UTC\", \"end_at\": \"{At(Monday + 60)}\"");
        await DismissAsync("job", Monday + 10);

        await SetDaysOffAsync("\"2027-01-18\"");
        await _world.PassAsync(11);
        await SetDaysOffAsync("");
        await _world.RestartAsync(Monday);
        await _world.PassAsync(5);

        Assert.That(Sent("job"), Is.EqualTo("10"));
    }

    [TestCase("scheduled_time", 10)]
    [TestCase("until", 15)]
    public async Task The_next_step_owes_a_dismissed_time_that_a_new_schedule_skips(string field, int seconds)
    {
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("check", "@after job", Step);
        await _world.OnJobAsync("dismissRun", $"\"{field}\": \"{At(seconds)}\", \"skip\": true");
        _world.Clock.Advance(11_000);

        await _world.OnJobAsync("updateTask", "\"format\": \"30 * * * * *\"");
        await _world.PassAsync(25);

        Assert.That(await _world.OutstandingAsync("&name=check"), Is.EqualTo("check 10 skipped"));
        Assert.That(Sent("job"), Is.Empty);
    }

    [Test]
    public async Task The_next_step_owes_each_time_of_an_until_that_a_new_schedule_skips()
    {
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("check", "@after job", Step);
        await _world.OnJobAsync("dismissRun", $"\"until\": \"{At(45)}\", \"skip\": true");
        _world.Clock.Advance(41_000);

        await _world.OnJobAsync("updateTask", "\"format\": \"55 * * * * *\"");
        await _world.PassAsync(6);

        Assert.That(await OwedByCheckAsync(), Is.EqualTo("10 20 30 40"));
        Assert.That(Sent("job"), Is.Empty);
    }

    [Test]
    public async Task The_next_step_does_not_owe_a_dismissed_time_that_a_new_schedule_removes_before_it_is_due()
    {
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("check", "@after job", Step);
        await DismissAsync("job", 10);
        await DismissAsync("job", 20);
        _world.Clock.Advance(11_000);

        await _world.OnJobAsync("updateTask", "\"format\": \"55 * * * * *\"");
        await _world.PassAsync(25);

        Assert.That(await OwedByCheckAsync(), Is.EqualTo("10"));
    }

    [Test]
    public async Task A_late_success_does_not_send_a_time_that_the_next_step_has_dismissed()
    {
        Answer(HttpStatusCode.Accepted);
        await _world.CreateAsync(
            "job", Every10, $$"""{{Nightly}}, "async": {"timeout": 1, "must_report": false}""");
        await _world.CreateAsync("check", "@after job", Step);
        await _world.PassAsync(11.5);
        await DismissAsync("job", 10);
        await DismissAsync("check", 10);
        Answer(HttpStatusCode.OK);
        await _world.PassAsync(10);

        await _world.StopsAsync(_world.Calls[0], "ok");
        await _world.PassAsync(10);

        Assert.That(Sent("check"), Is.EqualTo("20 30"));
    }

    [Test]
    public async Task A_cancelled_time_is_a_problem_before_anything_waits_behind_it()
    {
        Answer(HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.PassAsync(10.5);
        await _world.DoAsync("cancelRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");

        var problems = (await _world.GetAsync("status")).GetProperty("problems").ToString();
        await DismissAsync("job", 10);

        Assert.That(problems, Does.Contain("times_waiting").And.Match("was cancelled.*will block later runs"));
        Assert.That((await _world.GetAsync("status")).ToString(), Does.Not.Contain("times_waiting"));
    }

    [Test]
    public async Task A_step_keeps_its_dismissal_of_a_cancelled_time_when_the_option_is_switched_off()
    {
        Answer(HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("check", "@after job", Step);
        await _world.PassAsync(10.5);
        await DismissAsync("check", 10);
        await _world.DoAsync("cancelRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");
        await _world.DoAsync("updateTask", """{"name": "check", "in_order": false}""");

        Answer(HttpStatusCode.OK);
        await OnTimeAsync("retryRun", "job", 10);
        await _world.PassAsync(11);

        Assert.That(Sent("check"), Is.EqualTo("20"));
    }

    [Test]
    public async Task A_needed_step_owes_a_dismissed_time_although_it_has_dismissed_another_of_the_same_outage()
    {
        await CreateNeededChainAsync("\"done_within\": 5");
        await _world.DoAsync("dismissRun", $$"""{"name": "check", "until": "{{At(10)}}"}""");
        await _world.RestartAsync(31);

        await OnTimeAsync("dismissRun", "job", 20);
        await _world.PassAsync(6);

        Assert.That(await _world.OutstandingAsync("&name=check"), Is.EqualTo("check 20 skipped"));
    }

    [Test]
    public async Task A_step_that_waits_for_the_run_of_a_dismissed_time_names_what_holds_that_run()
    {
        await _world.CreateAsync("rates", Every10, """ "done_within": 5, "retry": {"max_attempts": 1} """);
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"needs\": [\"rates\"]");
        await _world.CreateAsync("check", "@after job", Step);
        Answer(HttpStatusCode.BadGateway);
        await _world.PassAsync(11);
        Answer(HttpStatusCode.OK);
        await DismissAsync("job", 10);
        await _world.PassAsync(1);

        await OnTimeAsync("runTask", "job", 10);
        await _world.PassAsync(10);

        var next = (await _world.GetAsync("queryTask?name=check")).GetProperty("next_repair");
        Assert.That($"{next.GetProperty("name")} {SecondsOf(next)}", Is.EqualTo("rates 10"));
        await OnTimeAsync("retryRun", "rates", 10);
        await _world.PassAsync(2);
        Assert.That(_world.CallsOf("check").Select(static call => call.Time), Is.EqualTo([At(10), At(20)]));
    }

    [Test]
    public async Task A_needed_step_owes_a_dismissed_time_that_waited_when_the_option_was_switched_off()
    {
        await CreateNeededChainAsync(Nightly);
        await DismissAsync("job", 20);

        await _world.OnJobAsync("updateTask", "\"in_order\": false");
        await _world.RestartAsync(31);
        await _world.PassAsync(6);

        Assert.That(await _world.OutstandingAsync("&name=check"), Is.EqualTo("check 20 skipped"));
    }

    [Test]
    public async Task A_needed_step_owes_each_time_of_an_until_that_was_missed_after_the_option_was_switched_off(
        [Values("fire_once", "fire_all", "skip")] string misfire, [Values] bool isPaused, [Values(35, 45)] int until)
    {
        await CreateNeededChainAsync(Nightly);
        await _world.OnJobAsync("dismissRun", $"\"until\": \"{At(until)}\", \"skip\": true");
        await _world.OnJobAsync("updateTask", $"\"in_order\": false, \"misfire\": \"{misfire}\"");

        if (isPaused)
            await _world.DoAsync("pauseTask", """{"name": "job"}""");
        await _world.RestartAsync(41);
        if (isPaused)
            await _world.DoAsync("resumeTask", """{"name": "job"}""");
        await _world.PassAsync(6);

        Assert.That(await OwedByCheckAsync(), Is.EqualTo(until == 35 ? "10 20 30" : "10 20 30 40"));
        Assert.That(Sent("job"), until == 35 ? Is.AnyOf("", "40") : Is.Empty);
    }

    [TestCase("retryRun", """{"name": "job", "scheduled_time": "TIME"}""")]
    [TestCase("retryRun", """{"name": "job", "all": true}""")]
    [TestCase("runFailed", """{"since": "TIME", "same_id": true}""")]
    [TestCase("runFailed", """{"since": "TIME"}""")]
    public async Task The_oldest_time_is_repaired_although_later_ones_fill_the_open_runs(string call, string body)
    {
        var times = Enumerable.Range(1, 17).Select(static run => run * 10).ToList();
        Answer(HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", Every10, $"{Retry}, \"done_within\": 5");
        await _world.PassAsync(174);
        await _world.OnJobAsync("updateTask", "\"in_order\": true");
        foreach (var seconds in times.Skip(1))
            await OnTimeAsync("retryRun", "job", seconds);
        Assert.That(_world.Tasks.FindByName("job")!.Runs, Has.Count.EqualTo(16));

        await _world.PostAsync(call, body.Replace("TIME", At(10), StringComparison.Ordinal));

        using var restored = new JobWorld();
        restored.Clock.Set(_world.Clock.NowMs);
        await restored.DoAsync("import?paused=true", await _world.BackupAsync());
        Assert.That(restored.Tasks.FindByName("job")!.Runs, Has.Count.EqualTo(17));
        var before = _world.Calls.Count;
        Answer(HttpStatusCode.OK);
        await _world.PassAsync(5);
        Assert.That(_world.Calls.Skip(before).Select(static one => one.Time), Is.EqualTo(times.Select(At)));
    }

    [Test]
    public async Task Dry_runs_and_advice_know_the_limit_of_open_runs([Values("false", "true")] string isDryRun)
    {
        Answer(HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", Every10, $"{Retry}, \"done_within\": 5");
        await _world.PassAsync(174);
        for (var seconds = 10; seconds <= 160; seconds += 10)
            await OnTimeAsync("retryRun", "job", seconds);

        var answer = await _world.PostAsync(
            "retryRun", $$"""{"name": "job", "scheduled_time": "{{At(170)}}", "dry_run": {{isDryRun}} }""");

        var task = _world.Tasks.FindByName("job")!;
        var report = new RunReports(_world.Tasks, null, Zone.Utc, _world.Clock.NowMs)
            .Of(task, new TaskRunsView(task, _world.Tasks.Failures).At(JobWorld.StartMs + 170_000));
        Assert.That(answer.Message, Does.Contain("16 runs in progress"));
        Assert.That((report.Repair, report.Next!.Action), Is.EqualTo(("retry", "inspect")));
    }

    [Test]
    public async Task A_step_repairs_its_oldest_time_although_its_waiting_runs_fill_the_open_runs()
    {
        _world.Respond = static call => Task.FromResult<HttpStatusCode?>(
            call.Task == "check" ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("check", "@after job", """ "retry": {"max_attempts": 1} """);
        await _world.PassAsync(11);
        await _world.DoAsync("pauseTask", """{"name": "check"}""");
        await _world.PassAsync(160);
        await _world.DoAsync("updateTask", """{"name": "check", "in_order": true}""");
        await _world.DoAsync("resumeTask", """{"name": "check"}""");
        Answer(HttpStatusCode.OK);

        await OnTimeAsync("retryRun", "check", 10);
        await _world.PassAsync(8);

        Assert.That(Sent("check"), Is.EqualTo($"10 {Sent("job")}"));
    }

    [Test]
    public async Task A_corrected_clock_sends_no_forgotten_or_dismissed_time()
    {
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"keep_runs\": 2");
        await DismissAsync("job", 20);
        _world.Clock.Set(JobWorld.StartMs + 60_000);
        await _world.PassAsync(2);

        await CorrectAsync(1);
        await _world.PassAsync(70);

        Assert.That(Sent("job"), Is.EqualTo("10 30 40 50 60 70"));
    }

    [Test]
    public async Task A_corrected_clock_brings_back_a_retry_that_it_has_planned([Values("job", "check")] string name)
    {
        _world.Respond = call =>
            Task.FromResult<HttpStatusCode?>(call.Task == name ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
        await _world.CreateAsync("job", Every10, Nightly);
        await _world.CreateAsync("check", "@after job", Step);
        _world.Clock.Set(JobWorld.StartMs + 3_600_000);
        await _world.PassAsync(0.5);

        Answer(HttpStatusCode.OK);
        await CorrectAsync(11);
        await _world.PassAsync(10);

        Assert.That(Sent(name), Is.EqualTo("10 10 20"));
        Assert.That(await _world.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task An_extra_run_that_waits_for_its_needs_does_not_block_earlier_times()
    {
        await SetDaysOffAsync("\"2027-01-15\"");
        await _world.CreateAsync("feed", "25 * * * * *", $"{Nightly}, \"paused\": true");
        await _world.CreateAsync(
            "job", Every10, $"{Nightly}, \"calendar\": \"bank\", \"timezone\": \"UTC\", \"needs\": [\"feed\"]");
        await _world.PassAsync(26);
        await _world.OnJobAsync("runTask");

        await SetDaysOffAsync("");
        await _world.PassAsync(1);
        Assert.That(Sent("job"), Is.EqualTo("10 20"));

        await _world.DoAsync("resumeTask", """{"name": "feed"}""");
        await _world.PassAsync(4);
        Assert.That(Sent("job"), Is.EqualTo("10 20 25.999 30"));
    }

    [Test]
    public async Task A_call_that_dismisses_nothing_does_not_free_a_needed_step()
    {
        await CreateNeededChainAsync("\"done_within\": 5");
        await _world.RestartAsync(21);
        Assert.That((await OnTimeAsync("dismissRun", "check", 10)).GetProperty("dismissed").GetInt32(), Is.Zero);

        await OnTimeAsync("dismissRun", "job", 10);
        await _world.PassAsync(6);

        Assert.That(await _world.OutstandingAsync("&name=check"), Is.EqualTo("check 10 skipped"));
    }

    [Test]
    public async Task The_log_refuses_the_claim_of_a_time_that_is_held_back()
    {
        Answer(HttpStatusCode.InternalServerError);
        await CreateNeededChainAsync(Nightly);
        await _world.PassAsync(61);
        var month = _world.Tasks.FindByName("month")!;

        // An owner that is behind may not know of the blocking time. It is in another task, so the revision still fits.
        var claim = new ClaimRun
        {
            TaskId = month.Id.Value,
            Revision = month.Revision,
            Action = ClaimAction.Start,
            ScheduledMs = month.NextDueMs,
            NextDueMs = month.NextDueMs + 60_000,
        };
        var granted = _world.Log.Apply(TaskCommands.EncodeClaims(_world.Self, _world.Clock.NowMs, [claim]));

        Assert.That(granted.Result.Code, Is.Zero);
    }

    [Test]
    public async Task A_time_waits_for_a_needed_task_that_an_import_has_not_brought()
    {
        var month = JobWorld.TaskOf("month", Every10, $"{Nightly}, \"needs\": [\"job\"]").ReplaceLineEndings("");
        await _world.DoAsync("import?paused=false", $$"""{"task_id": "7", "task": {{month}} }""");

        await _world.PassAsync(16);

        Assert.That((Sent("month"), await _world.OutstandingAsync()), Is.EqualTo(("", "month 10 needs")));
    }

    [Test]
    public async Task A_time_waits_until_a_needed_task_has_followed_its_new_calendar()
    {
        await SetDaysOffAsync("\"2027-01-15\"");
        await _world.CreateAsync("job", Every10, $"{Nightly}, \"calendar\": \"bank\", \"timezone\": \"UTC\"");
        await _world.CreateAsync("month", "0 * * * * *", $"{Nightly}, \"needs\": [\"job\"]");
        var before = HolderOfMonth();

        // Today is a working day again, but the owner of the job has not planned its runs yet.
        await _world.PostAsync("setCalendar", """{"name": "bank", "off": []}""");

        Assert.That((before, HolderOfMonth()), Is.EqualTo(("", "job")));

        string HolderOfMonth() =>
            _world.Tasks.Order.BlockingTimeOf(_world.Tasks.FindByName("month")!, JobWorld.StartMs + 60_000)?.Name ?? "";
    }

    public void Dispose() => _world.Dispose();

    private string Sent(string name) => string.Join(' ', _world.CallsOf(name).Select(static call =>
        decimal.Parse(call.Time, CultureInfo.InvariantCulture) - (JobWorld.StartMs / 1000)));

    private void Answer(HttpStatusCode status) => _world.Respond = JobWorld.Always(status);

    private async Task<string> OwedByCheckAsync() => string.Join(
        ' ', (await _world.OutstandingRowsAsync("&name=check")).Select(static row => SecondsOf(row)).Order());

    private async Task CreateNeededChainAsync(string options)
    {
        await _world.CreateAsync("job", Every10, options);
        await _world.CreateAsync("check", "@after job");
        await _world.CreateAsync("month", "0 * * * * *", $"{Nightly}, \"needs\": [\"check\"]");
    }

    private Task<JsonElement> DismissAsync(string name, int seconds) =>
        OnTimeAsync("dismissRun", name, seconds, ", \"skip\": true");

    private Task<JsonElement> OnTimeAsync(string call, string name, int seconds, string more = "") =>
        _world.DoAsync(call, $$"""{"name": "{{name}}", "scheduled_time": "{{At(seconds)}}"{{more}} }""");

    private Task<JsonElement> SetDaysOffAsync(string days) =>
        _world.DoAsync("setCalendar", $$"""{"name": "bank", "off": [{{days}}]}""");

    private async Task CorrectAsync(int seconds)
    {
        var aheadMs = _world.Clock.NowMs;
        _world.Clock.Set(JobWorld.StartMs + (seconds * 1000L));
        var rewind = new DueRewind(
            _world.Tasks, _world.Proposer, static () => true, _world.Self, _world.Clock, NullLogger.Instance);
        rewind.ClockSetBack(aheadMs);
        await rewind.RunOnceAsync(CancellationToken.None);
    }
}
