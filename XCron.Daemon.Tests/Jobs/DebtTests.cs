using System.Net;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>done_within, and the features that it meets.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DebtTests : IDisposable
{
    private const string Watched = """ "done_within": 5, "retry": {"max_attempts": 1} """;
    private const string Job = """ "async": {"timeout": 600} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    private IEnumerable<IncidentKind> OpenIncidents =>
        _world.Tasks.Alerts.Incidents.Where(static one => one.Closed == 0).Select(static one => one.Kind);

    [Test]
    public async Task Runs_that_succeed_cost_no_log_entry_more()
    {
        using var plain = new JobWorld { Respond = _world.Respond };
        await plain.CreateAsync("job", Every10);
        await _world.CreateAsync("job", Every10, """ "done_within": 5 """);

        await plain.PassAsync(60);
        await _world.PassAsync(60);

        Assert.That((_world.LogLength, await _world.OutstandingAsync()), Is.EqualTo((plain.LogLength, "")));
    }

    [Test]
    public async Task Each_time_stays_outstanding_until_its_own_run_succeeds()
    {
        await FailAsync(Watched, seconds: 14.75);
        Assert.That(await _world.OutstandingAsync(), Is.Empty, "the deadline has not come");
        await _world.PassAsync(11);
        Succeed();
        await _world.PassAsync(10);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed, job 20 failed"));
        Assert.That(OpenIncidents, Is.EqualTo([IncidentKind.RunsOutstanding]));
        Assert.That(SecondsOf((await _world.OutstandingRowsAsync())[0], "outstanding_since"), Is.EqualTo(15));

        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[1].RunId}}"}""");
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed"));
        await _world.OnJobAsync("runTask");
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed"), "an extra run pays nothing");
        await _world.OnJobAsync("runTask", $"\"again\": \"{_world.Calls[0].RunId}\"");

        Assert.That((await _world.OutstandingAsync(), OpenIncidents.Count()), Is.EqualTo(("", 0)));
    }

    [TestCase(Job, "job 10 running, job 20 earlier_run, job 30 skipped")]
    [TestCase(""" "paused": true """, "job 10 paused, job 20 paused, job 30 paused")]
    [TestCase(""" "queue": "stopped" """, "job 10 queue, job 20 queue, job 30 queue")]
    [TestCase(""" "retry": {"max_attempts": 50, "max_backoff": 1} """, "job 10 failed, job 20 failed, job 30 retrying")]
    public async Task A_row_says_why(string options, string rows)
    {
        await _world.DoAsync("setQueue", """{"name": "stopped", "paused": true}""");
        _world.Respond = JobWorld.Always(options == Job ? HttpStatusCode.Accepted : HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", Every10, $"\"done_within\": 5, {options}");

        await _world.PassAsync(36);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo(rows));
    }

    [Test]
    public async Task A_cancel_leaves_the_debt_and_a_late_ok_pays_it()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", "10 * * * * *", $"{Watched}, {Job}");
        await _world.PassAsync(16);
        var cancel = $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""";
        await _world.DoAsync("cancelRun", cancel);
        await _world.DoAsync("cancelRun", cancel);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 cancelled"));

        await _world.StopsAsync(_world.Calls[0], "ok");

        Assert.That(await _world.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task An_outage_a_new_schedule_a_short_history_and_a_restore_end_no_debt(
        [Values("backup", "export")] string call)
    {
        await FailAsync($"{Watched}, \"keep_runs\": 1", seconds: 11);
        Succeed();
        await _world.RestartAsync(downSeconds: 30);
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(10);
        await _world.OnJobAsync("updateTask", """ "format": "0 0 1 1 *" """);
        await _world.PassAsync(5);

        using var restored = new JobWorld { Respond = _world.Respond };
        restored.Clock.Advance(60_000);
        await restored.DoAsync("import?paused=false", await _world.BackupAsync(call));

        const string Rows = "job 10 failed, job 20 skipped, job 30 skipped, job 50 skipped";
        using var _ = Assert.EnterMultipleScope();
        Assert.That((await _world.OutstandingAsync(), await restored.OutstandingAsync()), Is.EqualTo((Rows, Rows)));
        Assert.That((await restored.OutstandingRowsAsync())[0].GetProperty("work").GetString(), Is.EqualTo("failed"));
        Assert.That(restored.Tasks.Alerts.Incidents.Single().Outstanding, Is.EqualTo(4));
    }

    [Test]
    public async Task The_option_watches_only_later_times_and_its_removal_ends_all_debts()
    {
        await _world.CreateAsync("job", Every10, """ "paused": true """);
        await _world.PassAsync(25);
        await _world.OnJobAsync("updateTask", """ "done_within": "1m" """);
        await _world.PassAsync(16);
        await _world.OnJobAsync("updateTask", """ "done_within": 5 """);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 30 paused"));

        await _world.OnJobAsync("updateTask", """ "done_within": null """);

        Assert.That((await _world.OutstandingAsync(), OpenIncidents.Count()), Is.EqualTo(("", 0)));
    }

    [Test]
    public async Task A_follower_owes_what_its_predecessor_has_paid()
    {
        await FailAsync(Watched, seconds: 0);
        await _world.CreateAsync("next", "@after job", """ "paused": true """);
        await _world.CreateAsync("last", "@after next", """ "paused": true """);
        await _world.CreateAsync("always", "@after job ends", """ "paused": true """);
        await _world.PassAsync(16);
        Succeed();
        await _world.PassAsync(10);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed, next 20 paused"));

        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(4);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("next 20 paused"), "a passed deadline begins again");
        await _world.PassAsync(1);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("next 10 paused, next 20 paused"));

        await _world.DoAsync("resumeTask", """{"name": "next"}""");
        await _world.PassAsync(6);
        Assert.That(await _world.OutstandingAsync("&name_prefix=l"), Is.EqualTo("last 10 paused, last 20 paused"));
        await _world.OnJobAsync("updateTask", """ "done_within": null """);
        Assert.That(await _world.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task A_restored_follower_keeps_its_debts()
    {
        await _world.CreateAsync("job", Every10, Watched);
        await _world.CreateAsync("next", "@after job", """ "paused": true """);
        await _world.PassAsync(16);

        using var restored = new JobWorld();
        await restored.DoAsync("import?paused=false", await _world.BackupAsync());

        Assert.That(await restored.OutstandingAsync(), Is.EqualTo("next 10 paused"));
    }

    [Test]
    public async Task With_only_latest_one_success_pays_for_all_and_a_failure_is_no_incident()
    {
        await FailAsync(""" "done_within": 25, "only_latest": true, "retry": {"max_attempts": 1} """, seconds: 34);
        Assert.That(OpenIncidents, Is.Empty);
        await _world.PassAsync(25);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed"));

        Succeed();
        await _world.PassAsync(30);

        Assert.That((await _world.OutstandingAsync(), OpenIncidents.Count()), Is.EqualTo(("", 0)));
    }

    [Test]
    public async Task With_only_latest_a_run_by_hand_in_a_pause_passes_the_debt_on()
    {
        await _world.CreateAsync("job", Every10, """ "done_within": 8, "only_latest": true, "paused": true """);
        await _world.CreateAsync("next", "@after job", """ "paused": true """);
        await _world.PassAsync(12);

        await _world.OnJobAsync("runTask");
        await _world.PassAsync(7);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("next 11.999 paused"));
    }

    [Test]
    public async Task With_only_latest_a_second_run_by_hand_in_a_pause_passes_a_debt_on_too()
    {
        await _world.CreateAsync("job", Every10, """ "done_within": 30, "only_latest": true, "paused": true """);
        await _world.CreateAsync("next", "@after job");
        await _world.PassAsync(12);
        await _world.OnJobAsync("runTask");
        await _world.PassAsync(10);
        await _world.DoAsync("pauseTask", """{"name": "next"}""");

        await _world.OnJobAsync("runTask");
        await _world.PassAsync(32);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("next 21.999 paused"));
    }

    [Test]
    public async Task With_only_latest_a_late_success_passes_on_a_time_that_the_ledger_did_not_keep()
    {
        const string options = """ "done_within": 3, "only_latest": true, "paused": true, "misfire": "fire_all" """;
        await _world.CreateAsync("job", Every10, options + """, "overlap": "queue", "retry": {"max_attempts": 1} """);
        await _world.CreateAsync("next", "@after job", """ "retry": {"max_attempts": 1} """);
        await _world.PassAsync(45);

        // The task succeeds for 10 and 20, and its follower only for 10.
        _world.Respond = call => JobWorld.Always(
            call.Time == At(10) || (call.Task, call.Time) == ("job", At(20))
                ? HttpStatusCode.OK
                : HttpStatusCode.InternalServerError)(call);
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(12);

        Assert.That(await _world.OutstandingAsync("&name=next"), Is.EqualTo("next 20 failed"));
    }

    [Test]
    public async Task A_dismissal_ends_one_time_also_before_its_deadline_and_that_time_is_not_sent()
    {
        await _world.CreateAsync("job", Every10, $"{Watched}, \"paused\": true, \"misfire\": \"fire_all\"");
        await _world.PassAsync(21);

        var early = await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(20)}, \"note\": \"by hand\"");
        var repeated = await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(20)}");
        await _world.OnJobAsync("updateTask", """ "max_runs": 50 """);
        await _world.PassAsync(15);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 paused, job 30 paused"));
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(2);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(early.GetRawText(), Does.Contain("\"dismissed\":1,\"outstanding\":1"));
        Assert.That(repeated.GetRawText(), Does.Contain("\"dismissed\":0").And.Contain("Nothing was dismissed"));
        Assert.That(await _world.RowsAsync(), Is.EqualTo("10 failed, 20 skipped, 30 failed"));
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed, job 30 failed"));
    }

    [Test]
    public async Task A_planned_pause_owes_nothing_and_a_later_call_replaces_its_end()
    {
        await _world.CreateAsync("job", Every10, $"{Watched}, \"paused\": true");
        await _world.PassAsync(16);
        await _world.OnJobAsync("dismissRun", $"\"until\": {At(1000)}");
        await _world.PassAsync(20);
        Assert.That(SecondsOf(await _world.GetAsync("queryTask?name=job"), "dismissed_until"), Is.EqualTo(1000));

        await _world.OnJobAsync("dismissRun", $"\"until\": {At(40)}");
        await _world.PassAsync(20);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 50 paused"));
    }

    [Test]
    public async Task Older_debts_than_a_thousand_are_counted_and_end_together()
    {
        await _world.CreateAsync("job", "* * * * * *", $"{Watched}, \"paused\": true");
        await _world.PassAsync(10);
        await _world.RestartAsync(downSeconds: 1490);
        await _world.PassAsync(10);
        var rows = await _world.OutstandingRowsAsync();
        var page = await _world.GetAsync("listRuns?status=outstanding&limit=2");
        var next = await _world.GetAsync($"listRuns?status=outstanding&cursor={page.GetProperty("next_cursor")}");
        Assert.That(_world.Tasks.Debts.Outstanding, Is.EqualTo((1505L, 1)));
        var older = rows[0].GetProperty("missed").GetInt32();
        Assert.That((SecondsOf(rows[0]), SecondsOf(rows[0], "missed_until")), Is.EqualTo((1m, (decimal)older)));
        Assert.That(SecondsOf(next.GetProperty("runs")[0]), Is.EqualTo(older + 2));

        var one = await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(1)}");
        var all = await _world.OnJobAsync("dismissRun", $"\"until\": {At(1500)}");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(one.GetRawText(), Does.Contain("only counted"));
        Assert.That(all.GetRawText(), Does.Contain("\"dismissed\":1500,\"outstanding\":5"));
    }

    [Test]
    public async Task A_finished_task_stays_until_its_debts_are_settled()
    {
        await FailAsync($"{Watched}, \"max_runs\": 1", seconds: 11);
        await _world.RestartAsync(downSeconds: 3 * 86_400);
        await _world.PassAsync(1);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed"));

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(10)}");
        await _world.PassAsync(1);

        Assert.That(_world.Tasks.FindByName("job"), Is.Null);
    }

    // The world starts on Friday, 2027-01-15, at 08:00 UTC.
    [TestCase("skip", "")]
    [TestCase("next", "job 259260 paused")]
    public async Task A_change_of_the_calendar_moves_a_debt_whose_run_has_not_begun(string dayOff, string rows)
    {
        await CreatePausedForThe15thAsync(dayOff);
        await _world.PassAsync(66);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 60 paused"));

        await _world.DoAsync("setCalendar", """{"name": "cn", "off": ["2027-01-15"]}""");
        await _world.RestartAsync(downSeconds: 0);
        Assert.That(await _world.OutstandingAsync(), Is.Empty);
        await _world.RestartAsync(downSeconds: 3 * 86_400);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo(rows));
    }

    [Test]
    public async Task A_time_that_a_calendar_moves_is_outstanding_before_the_next_watch()
    {
        await CreatePausedForThe15thAsync("next");
        await _world.RestartAsync(downSeconds: 4 * 86_400);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 60 paused"));

        await _world.PostAsync("setCalendar", """{"name": "cn", "off": ["2027-01-15"]}""");
        await _world.StepWithoutWatchAsync();

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 259260 paused"));
    }

    [Test]
    public async Task With_fire_all_only_the_last_missed_time_is_retried_and_the_others_stay_outstanding()
    {
        await _world.CreateAsync("job", Every10, """ "done_within": 5, "misfire": "fire_all" """);
        _world.IsReachable = false;
        await _world.RestartAsync(downSeconds: 30);
        await _world.PassAsync(2);

        _world.IsReachable = true;
        await _world.PassAsync(7);

        Assert.That(await _world.RowsAsync(), Is.EqualTo("10 failed, 20 failed, 30 ok"));
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 failed, job 20 failed"));
    }

    [Test]
    public async Task A_change_of_the_task_during_the_watch_does_not_delay_it()
    {
        await _world.CreateAsync("job", Every10, $"{Watched}, \"paused\": true");
        _world.Clock.Advance(16_000);
        var (proposals, change) = (0, Task.CompletedTask);
        _world.Proposer.NextFault = () =>
        {
            if (++proposals == 1)
                change = _world.PostAsync("updateTask", """{"name": "job", "title": "t"}""");
            return MemoryProposer.Fault.None;
        };

        await new DebtMonitor(_world.Tasks, _world.Proposer, _world.Self, _world.Clock)
            .RunOnceAsync(CancellationToken.None);
        await change;

        Assert.That((await _world.OutstandingAsync(), proposals), Is.EqualTo(("job 10 paused", 3)));
    }

    [Test]
    public async Task Without_alerts_a_time_is_outstanding_but_no_incident()
    {
        await FailAsync($"{Watched}, \"alert\": false", seconds: 16);
        Assert.That((await _world.OutstandingAsync(), OpenIncidents.Count()), Is.EqualTo(("job 10 failed", 0)));

        await _world.OnJobAsync("updateTask", """ "alert": true """);
        Assert.That(OpenIncidents, Is.EqualTo([IncidentKind.RunsOutstanding]));
        await _world.OnJobAsync("deleteTask");

        Assert.That((_world.Tasks.Debts.Outstanding, OpenIncidents.Count()), Is.EqualTo(((0L, 0), 0)));
    }

    [Test]
    public async Task Each_remembered_run_keeps_the_beginning_of_its_message()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, $"{Watched}, {Job}");
        for (var run = 0; run < 2; run++)
        {
            await _world.PassAsync(10);
            await _world.StopsAsync(_world.Calls[run], "ok", $", \"message\": \"{new string('账', 100)}\"");
        }

        Assert.That(
            (await _world.RunsAsync("job")).Select(static run => run.GetProperty("message").GetString()!.Length),
            Is.EqualTo([100, 85]));
    }

    [Test]
    public async Task The_memory_of_debts_counts_from_the_create()
    {
        await _world.CreateAsync("job", "* * * * * *", $"{Watched}, \"paused\": true");
        var before = _world.Tasks.TaskBytes;

        await _world.RestartAsync(downSeconds: 5000);

        Assert.That(_world.Tasks.Debts.Outstanding.Runs, Is.GreaterThan(1000));
        Assert.That(_world.Tasks.TaskBytes, Is.LessThanOrEqualTo(before));
    }

    [Test]
    public async Task A_task_without_the_option_is_named_if_an_earlier_run_holds_it_back(
        [Values("queue", "skip")] string overlap)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, $"{Job}, \"overlap\": \"{overlap}\"");
        await _world.PassAsync(79);
        Assert.That((await _world.GetAsync("listAlerts")).GetProperty("held_back").GetArrayLength(), Is.Zero);

        await _world.PassAsync(2);

        Assert.That(
            SecondsOf((await _world.GetAsync("listAlerts")).GetProperty("held_back")[0], "since"), Is.EqualTo(20));
    }

    [TestCase("+1h", """ "done_within": 5 """, "a one-time task has only one run")]
    [TestCase("@delay 1m", """ "done_within": 5 """, "@delay has no fixed times")]
    [TestCase("@after job", """ "done_within": 5 """, "set it on the first task")]
    [TestCase("+1h", """ "only_latest": true """, "a one-time task has only one run")]
    [TestCase("@daily", """ "done_within": 0.5 """, "1 to 2678400")]
    [TestCase("@daily", """ "done_within": "32d" """, "31 days")]
    public async Task A_wrong_option_is_refused(string format, string options, string error)
    {
        await _world.CreateAsync("job", Every10);

        var answer = await _world.PostAsync("createTask", JobWorld.TaskOf("other", format, options));

        Assert.That((answer.Code, _world.Tasks.FindByName("other")), Is.EqualTo((ApiCode.BadRequest, (object?)null)));
        Assert.That(answer.Message, Does.Contain(error));
    }

    [TestCase(""" "name": "job" """, "both missing")]
    [TestCase(""" "name": "job", "until": "+1h", "scheduled_time": 1800000010 """, "both given")]
    [TestCase(""" "name": "job", "scheduled_time": "+1h" """, "use until")]
    [TestCase(""" "name": "plain", "until": "+1h" """, "has no done_within")]
    [TestCase(""" "name": "none", "until": "+1h" """, "no task named")]
    public async Task A_wrong_dismissal_writes_nothing(string fields, string error)
    {
        await _world.CreateAsync("plain", "@daily");
        await FailAsync(Watched, seconds: 16);
        var entries = _world.LogLength;

        var answer = await _world.PostAsync("dismissRun", $"{{{fields}}}");

        Assert.That(answer.Message, Does.Contain(error));
        Assert.That(_world.LogLength, Is.EqualTo(entries));
    }

    [TestCase(""" {"timeout": 60} """, "async has no heartbeat")]
    [TestCase(""" {"timeout": 60, "heartbeat": 61} """, "longer than async.timeout")]
    [TestCase(""" {"timeout": 60, "heartbeat": 60} """, null)]
    public async Task A_long_job_whose_silence_is_not_noticed_gets_a_warning(string limits, string? warning)
    {
        var created = await _world.CreateAsync("job", "@daily", $"\"async\": {limits}");

        Assert.That(created.GetRawText(), warning is null ? Does.Not.Contain("warnings") : Does.Contain(warning));
    }

    [Test]
    public async Task The_debts_of_a_paused_task_whose_schedule_has_ended_can_be_restored()
    {
        await _world.CreateAsync("job", Every10, $"{Watched}, \"paused\": true, \"end_at\": {At(25)}");
        await _world.PassAsync(40);
        using var restored = new JobWorld();

        await restored.DoAsync("import?paused=false", await _world.BackupAsync());

        Assert.That(await restored.OutstandingAsync(), Is.EqualTo("job 10 paused, job 20 paused"));
    }

    [Test]
    public async Task A_new_schedule_accounts_for_a_day_that_has_just_become_a_working_day()
    {
        await _world.DoAsync("setCalendar", """{"name": "cn", "off": ["2027-01-15"]}""");
        await _world.CreateAsync("job", Every10, $$""" {{Watched}}, "timezone": "UTC", "calendar": "cn" """);
        await _world.PassAsync(25);

        // No turn of the owner lies between these two.
        await _world.PostAsync("setCalendar", """{"name": "cn"}""");
        await _world.PostAsync("updateTask", """{"name": "job", "format": "0 0 * * *"}""");
        await _world.PassAsync(5);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 10 skipped, job 20 skipped"));
    }

    [Test]
    public async Task The_times_of_a_follower_are_described_in_the_zone_of_its_chain()
    {
        await _world.CreateAsync("job", Every10, $$""" {{Watched}}, "timezone": "Asia/Kathmandu" """);
        await _world.CreateAsync("next", "@after job", """ "paused": true """);

        await _world.PassAsync(16);

        Assert.That((await _world.GetAsync("listAlerts")).ToString(), Does.Contain("2027-01-15 13:45:10"));
    }

    [Test]
    public async Task A_dismissed_time_of_a_pause_does_not_come_back_with_only_latest()
    {
        await _world.CreateAsync("job", Every10, $"{Watched}, \"paused\": true");
        await _world.PassAsync(26);
        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(10)}");

        await _world.OnJobAsync("updateTask", "\"only_latest\": true");
        await _world.PassAsync(2);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 20 paused"));
    }

    [Test]
    public async Task A_node_that_has_loaded_a_snapshot_knows_the_deadlines()
    {
        await _world.CreateAsync("job", Every10, $"{Watched}, \"paused\": true");

        var loaded = await StateFixture.Restored(await StateFixture.SnapshotOf(_world.State));

        // A paused task never changes, so only the load can tell the watch about it.
        Assert.That(loaded.Debts.FindPastDeadline(JobWorld.StartMs + 15_000),
            Is.EqualTo([loaded.FindByName("job")!.Id]));
    }

    public void Dispose() => _world.Dispose();

    private void Succeed() => _world.Respond = JobWorld.Always(HttpStatusCode.OK);

    private async Task FailAsync(string options, double seconds)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.CreateAsync("job", Every10, options);
        await _world.PassAsync(seconds);
    }

    private async Task CreatePausedForThe15thAsync(string dayOff)
    {
        await _world.DoAsync("setCalendar", """{"name": "cn"}""");
        await _world.CreateAsync(
            "job",
            "1 8 15 * *",
            $$""" {{Watched}}, "paused": true, "timezone": "UTC", "calendar": "cn", "day_off": "{{dayOff}}" """);
    }
}
