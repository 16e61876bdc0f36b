using System.Globalization;
using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.Api;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Ordinary edits of a settlement. The world starts on 15 January 2027 at 08:00 UTC.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
[WithAndWithoutType]
internal sealed class EditEffectTests : IDisposable
{
    private const string InOrder = """ "timezone": "UTC", "done_within": "5h", "in_order": true """;
    private const int Hour = 3600;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    /// <summary>Such as "15 09:30, 16 07:00".</summary>
    private string Sent => string.Join(", ", _world.Calls.Select(static call => DateTimeOffset
        .FromUnixTimeSeconds(long.Parse(call.Time, CultureInfo.InvariantCulture))
        .ToString("dd HH:mm", CultureInfo.InvariantCulture)));

    public void Dispose() => _world.Dispose();

    [TestCase(""" "working_days": [15] """)]
    [TestCase(""" "day_off": "next" """)]
    public async Task An_interval_takes_no_rule_of_a_calendar_without_one(string field)
    {
        using var world = new JobWorld();
        await world.CreateAsync("job", "@every 24h");

        var answer = await world.PostAsync("updateTask", $$"""{"name": "job", {{field}} }""");

        Assert.That(answer.Message, Does.Contain("is set, but calendar is not"));
    }

    [TestCase(0, "0 7 * * *", "15 09:30, 16 07:00")]
    [TestCase(0, "0 11 * * *", "15 11:00, 16 11:00")]
    [TestCase(2, "0 11 * * *", "15 09:30, 16 11:00")]
    [TestCase(0, "0 7 * * *|0 6 * * *|0 12 * * *", "15 12:00, 16 12:00")]
    public async Task A_new_hour_leaves_today_its_one_run(int afterHours, string formats, string sent)
    {
        await _world.CreateAsync("job", "30 9 * * *", InOrder);
        await PassHoursAsync(afterHours);

        foreach (var format in formats.Split('|'))
            Assert.That(WarningsOf(await _world.OnJobAsync("updateTask", $"\"format\": \"{format}\"")), Is.Empty);
        await PassHoursAsync(36 - afterHours);

        Assert.That(Sent, Is.EqualTo(sent));
    }

    [Test]
    public async Task The_same_times_in_another_zone_give_no_warning([Values(0, 10, 24)] int afterHours)
    {
        await _world.CreateAsync("job", "0 17 * * *", InOrder);
        await PassHoursAsync(afterHours);

        var there = await _world.OnJobAsync("updateTask", """ "format": "0 1 * * *", "timezone": "Asia/Shanghai" """);
        await PassHoursAsync(24);
        var back = await _world.OnJobAsync("updateTask", """ "format": "0 17 * * *", "timezone": "UTC" """);
        await PassHoursAsync(36 - afterHours);

        Assert.That(WarningsOf(there), Is.Empty);
        Assert.That(WarningsOf(back), Is.Empty);
        Assert.That(Sent, Is.EqualTo("15 17:00, 16 17:00, 17 17:00"));
    }

    [TestCase("hour bank")]
    [TestCase("hour closed")]
    [TestCase("bank hour closed")]
    [TestCase("hour closed bank")]
    [TestCase("hour bank next")]
    [TestCase("bank hour next")]
    [TestCase("hour end")]
    [TestCase("bank hour end")]
    [TestCase("hour bank+next")]
    [TestCase("bank hour none")]
    [TestCase("hour+bank")]
    [TestCase("hour+bank+next none")]
    [TestCase("bank hour+next")]
    [TestCase("bank hour+none")]
    [TestCase("hour bank none")]
    [TestCase("hour bank+next none bank")]
    [Category("Slow")]
    public async Task Another_edit_after_a_new_hour_gives_today_no_second_run(string edits)
    {
        await _world.DoAsync("setCalendar", """{"name": "bank", "on": ["2027-01-16"]}""");
        await _world.DoAsync("setCalendar", """{"name": "closed", "on": ["2027-01-16"], "off": ["2027-01-15"]}""");
        await _world.CreateAsync("job", "30 9 * * *", InOrder);
        await PassHoursAsync(2);

        await EditAsync(edits);
        await PassHoursAsync(2);
        await _world.DoAsync("setCalendar", """{"name": "closed", "on": ["2027-01-16"]}""");
        await PassHoursAsync(24);

        Assert.That(Sent, Is.EqualTo("15 09:30, 16 11:00"));
    }

    [TestCase("early bank+next")]
    [TestCase("early bank next")]
    [TestCase("bank early next")]
    [TestCase("bank early none")]
    [TestCase("early bank+next none bank")]
    [TestCase("early+bank")]
    [TestCase("early+bank+next none")]
    [TestCase("bank early+next")]
    [TestCase("bank early+none")]
    [TestCase("early end")]
    [TestCase("bank early end")]
    [Category("Slow")]
    public async Task Another_edit_after_a_new_hour_does_not_leave_today_out(string edits)
    {
        await _world.DoAsync("setCalendar", """{"name": "bank", "on": ["2027-01-16"]}""");
        await _world.CreateAsync("job", "30 9 * * *", InOrder);

        await EditAsync(edits);
        await PassHoursAsync(26);

        Assert.That(Sent, Is.EqualTo("15 09:30, 16 07:00"));
    }

    [Test]
    public async Task A_calendar_after_a_new_hour_that_has_passed_leaves_today_its_run([Values(0, 2)] int pausedHours)
    {
        await _world.DoAsync("setCalendar", """{"name": "bank", "on": ["2027-01-16"]}""");
        await _world.CreateAsync("job", "30 9 * * *", InOrder);
        await _world.OnJobAsync("updateTask", """ "format": "0 7 * * *" """);
        await _world.OnJobAsync("pauseTask");
        await PassHoursAsync(pausedHours);

        await _world.OnJobAsync("updateTask", """ "calendar": "bank" """);
        await _world.OnJobAsync("resumeTask");
        await PassHoursAsync(24);

        Assert.That(Sent, Is.EqualTo("15 09:30, 16 07:00"));
    }

    [TestCase("\"max_runs\": 1")]
    [TestCase("\"end_at\": 1800000061")]
    public async Task A_task_that_was_paused_in_its_last_run_is_imported_without_another(string end)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", "* * * * *", $$""" {{InOrder}}, {{end}}, "async": {"timeout": 600} """);
        await _world.PassAsync(62);
        await _world.OnJobAsync("pauseTask");
        await _world.ReportAsync(_world.Calls[0], "ok");
        using var other = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await other.PassAsync(65);

        await other.DoAsync("import?paused=false", await _world.BackupAsync("export"));
        await other.OnJobAsync("resumeTask");
        await other.PassAsync(65);

        Assert.That((other.Calls.Count, await other.StateAsync("job")), Is.EqualTo((0, "completed")));
    }

    [Test]
    public async Task A_new_hour_is_refused_while_a_dismissed_time_is_to_come()
    {
        await _world.CreateAsync("job", "30 9 * * *", InOrder);
        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(3 * Hour / 2)}, \"skip\": true");

        var answer = await _world.PostAsync("updateTask", """{"name": "job", "format": "0 11 * * *"}""");

        Assert.That(answer.Message, Does.Contain("are dismissed, and would be sent at the new hour"));
    }

    [Test]
    public async Task A_night_that_moves_behind_its_month_names_the_month()
    {
        await _world.CreateAsync("job", "0 1 * * *", InOrder);
        await _world.CreateAsync("month", "0 3 1 * *", $"{InOrder}, \"needs\": [\"job\"]");

        var warnings = WarningsOf(await _world.OnJobAsync("updateTask", "\"format\": \"30 3 * * *\""));

        Assert.That(warnings, Does.Contain("month no longer waits for the run of job on its own day"));
    }

    [Test]
    public async Task A_dry_run_writes_nothing_and_says_what_a_replace_ends()
    {
        await _world.CreateAsync("job", "0 1 * * *", InOrder);
        var (length, replace) = (_world.LogLength, "\"if_exists\": \"replace\"");

        var plan =
            await _world.DoAsync("createTask", JobWorld.TaskOf("job", "0 2 * * *", $"{replace}, \"dry_run\": true"));
        var delete = await _world.OnJobAsync("deleteTask", "\"dry_run\": true");
        var noUrl = await _world.PostAsync(
            "createTask", """{"type": 1, "format": "@daily", "callback": {"url": "none"}, "dry_run": true}""");
        var item = await _world.PostAsync(
            "createTasks", $$"""{"tasks": [{{JobWorld.TaskOf("new", "@daily", "\"dry_run\": true")}}]}""");
        Assert.That(_world.LogLength, Is.EqualTo(length));
        var done = await _world.DoAsync("createTask", JobWorld.TaskOf("job", "0 2 * * *", replace));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            WarningsOf(plan), Does.Contain("done_within").And.Contain("in_order").And.EqualTo(WarningsOf(done)));
        Assert.That(plan.GetProperty("changes")[0].GetProperty("fields").GetRawText(), Does.Contain("format"));
        Assert.That(delete.GetProperty("changes")[0].GetProperty("action").GetString(), Is.EqualTo("delete"));
        Assert.That(noUrl.Message, Does.StartWith("callback.url"));
        Assert.That(item.Text, Does.Contain("dry_run").And.Contain("1000"));
    }

    [Test]
    public async Task A_start_in_the_past_names_the_backfill() => Assert.That(
        WarningsOf(await _world.CreateAsync("job", "0 1 * * *", $"{InOrder}, \"start_at\": \"2027-01-01T00:00:00Z\"")),
        Does.Contain("xcron backfill job --from 2027-01-01 --to 2027-01-15"));

    [Test]
    public async Task A_retry_sends_the_corrected_body_with_the_same_id()
    {
        _world.Respond = static call => Task.FromResult<HttpStatusCode?>(
            call.Body.Contains("right") ? HttpStatusCode.OK : HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", "1 8 * * *", InOrder);
        await _world.PassAsync(180);

        var updated = await _world.OnJobAsync("updateTask", "\"callback\": {\"body\": [\"right\"]}");
        var status = (await _world.GetAsync("status")).GetRawText();
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");
        await _world.PassAsync(2);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(WarningsOf(updated), Does.EndWith($"xcron retry {_world.Calls[0].RunId}"));
        Assert.That(status, Does.Contain("\"former_body\":true"));
        Assert.That(
            (_world.Calls[^1].Body, _world.Calls[^1].RunId), Is.EqualTo(("[\"right\"]", _world.Calls[0].RunId)));
        Assert.That(await _world.StatusesAsync("job"), Is.EqualTo("ok"));
    }

    [Test]
    public async Task A_prune_names_the_runs_that_wait()
    {
        await _world.DoAsync(
            "apply", $$"""{"set": "pay", "tasks": [{{JobWorld.TaskOf("job", "0 9 * * *", InOrder)}}]}""");
        await _world.OnJobAsync("pauseTask");
        await PassHoursAsync(2);

        var plan = await _world.DoAsync("apply", $$"""
            {"set": "pay", "tasks": [{{JobWorld.TaskOf("rest", "@manual", "")}}], "prune": true, "dry_run": true}
            """);

        Assert.That(WarningsOf(plan), Does.Contain("This ends 1 run (2027-01-15 09:00:00"));
    }

    [Test]
    public async Task A_step_is_not_run_by_hand_before_its_predecessor()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.CreateAsync("job", "1 8 * * *", InOrder);
        await _world.CreateAsync("second", "@after job", "\"in_order\": true");
        await _world.PassAsync(62);

        var answer = await _world.PostAsync("runTask", $$"""{"name": "second", "scheduled_time": {{At(60)}} }""");

        Assert.That(answer.Text, Does.Contain("earlier_time_open"));
    }

    [Test]
    public async Task A_restore_replaces_nights_and_month_together_and_names_the_month_that_came_too_early()
    {
        var month = $"{InOrder}, \"needs\": [\"job\"]";
        using var lost = new JobWorld();
        await lost.CreateAsync("filler", "@daily");
        await lost.CreateAsync("other", "@daily");
        await lost.CreateAsync("job", "0 9 * * *", InOrder);
        await lost.CreateAsync("month", "0 12 15 * *", month);
        await PassHoursAsync(2);
        await _world.CreateAsync("job", "0 9 * * *", InOrder);
        await _world.CreateAsync("month", "0 12 15 * *", month);
        await PassHoursAsync(3);
        var lines = (await lost.BackupAsync("export")).Split('\n').Where(static line => line.Contains("in_order"));

        var plan = await _world.DoAsync("import?paused=false&replace=true&dry_run=true", string.Join('\n', lines));

        Assert.That(
            WarningsOf(plan),
            Does.Contain("month has already done 1 run (2027-01-15 12:00:00")
                .And.Contain("makes job of 2027-01-15 09:00:00")
                .And.Contain("xcron backfill month --from 2027-01-15 --to 2027-01-15 --again"));
    }

    [TestCase(null, "job ended by xcron")]
    [TestCase("pauseTask", "paused")]
    public async Task A_pause_with_an_end_is_resumed_unless_a_later_one_has_none(string? later, string outcome)
    {
        await _world.CreateAsync("job", "0 9 * * *", InOrder);
        await _world.OnJobAsync("pauseTask", "\"until\": \"+2h\"");
        if (later is not null)
            await _world.OnJobAsync(later);
        await PassHoursAsync(3);

        var change = (await _world.GetAsync("listChanges?name=job")).GetProperty("changes")[0];
        Assert.That(
            await _world.StateAsync("job") == "paused"
                ? "paused"
                : $"{_world.Calls.Single().Task} ended by {change.GetProperty("by")}",
            Is.EqualTo(outcome));
    }

    [Test]
    public async Task An_end_does_not_apply_to_the_endless_pause_of_somebody_else()
    {
        await _world.CreateAsync("job", "0 9 * * *", InOrder);
        await _world.OnJobAsync("pauseTask");

        var answer = await _world.OnJobAsync("pauseTask", "\"until\": \"+1h\"");
        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "j", "until": "+1h"}""");
        await PassHoursAsync(3);

        Assert.That(WarningsOf(answer), Does.Contain("until does not apply"));
        Assert.That(await _world.StateAsync("job"), Is.EqualTo("paused"));
    }

    [Test]
    public async Task A_paused_job_that_nobody_has_confirmed_frees_its_slot_at_its_timeout()
    {
        const string Job = """ "queue": "one", "async": {"timeout": 60} """;
        _world.Respond = JobWorld.Always(null);
        await _world.DoAsync("setQueue", """{"name": "one", "max_concurrent": 1}""");
        await _world.CreateAsync("job", "1 8 * * *", $"{InOrder}, {Job}");
        await _world.PassAsync(60.5);
        await _world.OnJobAsync("pauseTask");
        await _world.CreateAsync("other", "+1s", "\"queue\": \"one\"");

        await _world.PassAsync(30);
        Assert.That(_world.CallsOf("other"), Is.Empty, "the job may be running");
        await _world.PassAsync(120);

        Assert.That((_world.CallsOf("job").Count, _world.CallsOf("other").Count > 0), Is.EqualTo((1, true)));
    }

    private static string WarningsOf(JsonElement data) =>
        data.TryGetProperty("warnings", out var warnings) ? string.Join('\n', warnings.EnumerateArray()) : "";

    private async Task PassHoursAsync(int hours)
    {
        for (var half = 0; half < 2 * hours; half++)
        {
            await _world.RestartAsync((Hour / 2) - 1);
            await _world.PassAsync(1);
        }
    }

    /// <summary>Each word is an update. A plus joins the edits of one update.</summary>
    private async Task EditAsync(string edits)
    {
        foreach (var update in edits.Split())
        {
            await _world.OnJobAsync("updateTask", string.Join(',', update.Split('+').Select(static edit => edit switch
            {
                "hour" => """ "format": "0 11 * * *" """,
                "early" => """ "format": "0 7 * * *" """,
                "next" => """ "day_off": "next" """,
                "none" => """ "calendar": null, "day_off": null """,
                "end" => """ "end_at": "2028-01-01 00:00" """,
                _ => $""" "calendar": "{edit}" """,
            })));
        }
    }
}
