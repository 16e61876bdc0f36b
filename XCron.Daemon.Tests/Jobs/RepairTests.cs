using System.Net;
using System.Text.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Every call gives the same answer about a scheduled time. The service fails until a test mends it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RepairTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Watched = $"{Once}, \"done_within\": 2";

    private JobWorld _world = NewWorld(ClusterVersions.Newest);

    [Test]
    public async Task A_dismissed_time_is_sent_only_if_it_is_named(
        [Values(Once, Watched)] string options, [Values(1, 20)] int kept, [Values] bool isRestored)
    {
        await RunAsync(Every10, $"{options}, \"keep_runs\": {kept}", 25);
        await OnTimeAsync("dismissRun", 10);
        if (isRestored)
            await RestoreAsync();

        Assert.That(await RepairsAsync("&status=failed"), Is.EqualTo("10 none dismissed, 20 retry"));
        Assert.That(await RunFailedAsync(), Is.EqualTo("20"));
        Assert.That(await ReasonAsync(10, ""","unless_settled": true"""), Is.EqualTo("time_settled"));
        Assert.That($"{await OnTimeAsync("retryRun", 10)}", Does.Contain("was dismissed"));
        Assert.That(_world.Calls[^1].RunId, Does.EndWith($"-{At(10)}000"));
        Assert.That(await RunFailedAsync(), Is.EqualTo("20"), "it stays dismissed");
    }

    [Test]
    public async Task A_task_is_failing_until_each_failure_is_dismissed([Values(Once, Watched)] string options)
    {
        await RunAsync(Every10, options, 25);
        Assert.That(await FailureAsync(), Is.EqualTo("open 20, next 20"));

        await OnTimeAsync("dismissRun", 20);
        Assert.That(await FailureAsync(), Is.EqualTo("open 10, next 10"));

        await OnTimeAsync("dismissRun", 10);
        Assert.That(await FailureAsync(), Is.EqualTo("open , next "));
        Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
    }

    [Test]
    public async Task A_dismissal_that_comes_first_in_the_log_stops_a_repair_that_was_planned_before()
    {
        await RunAsync("+1s", Once, 2);
        var id = _world.Tasks.FindByName("job")!.Id.Value;
        await OnTimeAsync("dismissRun", 1);

        var nowMs = _world.Clock.NowMs;
        byte[][] planned =
        [
            TaskCommands.EncodeRetry(new() { TaskId = id, RunSequence = 1, NowMs = nowMs, UnlessSettled = true }),
            TaskCommands.EncodeRun(new() { TaskId = id, Again = $"{id}-1", NowMs = nowMs, UnlessSettled = true }),
        ];

        Assert.That(planned.Select(one => _world.Log.Apply(one).Result.Code), Is.All.EqualTo(ResultCode.Settled));
    }

    [Test]
    public async Task What_0_4_has_dismissed_stays_settled_also_when_the_watch_ends()
    {
        _world = NewWorld(ClusterVersion.V04);
        await RunAsync(Every10, Watched, 25);
        await OnTimeAsync("dismissRun", 10);

        await _world.RaiseToAsync(ClusterVersions.Newest);
        Assert.That(await RepairsAsync(), Is.EqualTo("10 none, 20 retry"));

        await _world.OnJobAsync("updateTask", """ "done_within": null """);
        Assert.That(await RunFailedAsync(), Is.EqualTo("20"));
    }

    [Test]
    public async Task Neither_adding_nor_removing_done_within_settles_a_failure(
        [Values(1, 20)] int kept, [Values("", ", \"in_order\": true")] string order, [Values] bool isRestored)
    {
        await RunAsync(Every10, $"{Once}, \"keep_runs\": {kept}", 35);
        await OnTimeAsync("dismissRun", 20);

        await _world.OnJobAsync("updateTask", $"\"done_within\": 2{order}");
        if (isRestored)
            await RestoreAsync();
        Assert.That(await RepairsAsync("&status=unsettled"), Is.EqualTo("10 retry, 30 retry"));
        Assert.That(await RepairsAsync("&status=outstanding"), Is.Empty);

        await _world.OnJobAsync("updateTask", """ "done_within": null, "in_order": null """);
        Assert.That((await FailureAsync(), await RunFailedAsync()), Is.EqualTo(("open 30, next 30", "10 30")));
    }

    [Test]
    public async Task A_failure_from_before_done_within_blocks_nothing_and_is_repaired_once([Values(1, 20)] int kept)
    {
        await RunAsync(Every10, $"{Once}, \"keep_runs\": {kept}", 25);
        await _world.OnJobAsync("updateTask", """ "done_within": 2, "in_order": true """);
        Mend();
        await _world.PassAsync(10);
        Assert.That(_world.Calls, Has.Count.EqualTo(3));

        await OnTimeAsync("dismissRun", 20);

        Assert.That((await RunFailedAsync(), await RunFailedAsync()), Is.EqualTo(("10", "")));
        Assert.That(await RepairsAsync("&status=unsettled"), Is.Empty);
    }

    [TestCase(""" "retry": {"max_attempts": 2, "min_backoff": 4} """, false)]
    [TestCase($"{Once}, \"paused\": true", true)]
    public async Task A_run_from_before_done_within_that_fails_later_needs_a_retry(string options, bool isPaused)
    {
        await RunAsync(Every10, options, 11);

        await _world.OnJobAsync("updateTask", "\"done_within\": 2");
        if (isPaused)
            await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(8);

        Assert.That(await RepairsAsync(), Is.EqualTo("10 retry"));
    }

    [Test]
    public async Task A_failure_from_before_done_within_does_not_make_only_latest_forget_a_dismissal()
    {
        await RunAsync(Every10, $"{Once}, \"misfire\": \"fire_once\"", 15);
        await _world.OnJobAsync("updateTask", "\"done_within\": 2");
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(20);
        await _world.OnJobAsync("resumeTask");
        await OnTimeAsync("dismissRun", 20);

        await _world.OnJobAsync("updateTask", "\"only_latest\": true");

        Assert.That(await RepairsAsync(), Is.EqualTo("10 none, 20 none dismissed, 30 retry"));
    }

    [Test]
    public async Task A_follower_that_inherits_done_within_keeps_its_failure([Values] bool isImported)
    {
        _world.Respond = call => Task.FromResult((HttpStatusCode?)(call.Task == "job" ? 200 : 500));
        await _world.CreateAsync("job", Every10, Once);
        await _world.CreateAsync("next", "@after job", Once);
        await _world.PassAsync(15);
        var backup = await _world.BackupAsync();
        if (isImported)
            await _world.DoAsync("deleteTask", """{"name": "next"}""");

        await _world.OnJobAsync("updateTask", "\"done_within\": 2");
        if (isImported)
            Assert.That(
                (await _world.PostAsync("import?paused=false", backup)).Text,
                Does.Contain("different content"),
                "of job");

        Assert.That($"{await _world.GetAsync("queryTask?name=next")}", Does.Contain("\"watched\":true"));
        Assert.That(await RepairsAsync(name: "next"), Is.EqualTo("10 retry"));
    }

    [Test]
    public async Task An_update_that_also_skips_times_ends_the_alert()
    {
        await RunAsync(Every10, $"{Once}, \"keep_runs\": 10", 15);
        await _world.OnJobAsync("pauseTask");
        await _world.OnJobAsync("updateTask", "\"done_within\": 600");
        await _world.PassAsync(20);
        Assert.That(_world.Tasks.OpenIncidents, Is.Not.Empty);

        await _world.OnJobAsync("updateTask", """ "format": "@every 6s", "alert": false """);

        Assert.That(_world.Tasks.OpenIncidents, Is.Empty);
    }

    [TestCase("fire_all", "scheduled_time", "10 none dismissed, 20 retry")]
    [TestCase("fire_all", "until", "10 none dismissed, 20 retry")]
    [TestCase("fire_once", "scheduled_time", "10 none dismissed, 20 retry")]
    public async Task A_time_that_is_dismissed_before_its_run_is_not_sent(string misfire, string field, string rows)
    {
        await RunAsync(Every10, $"{Watched}, \"paused\": true, \"misfire\": \"{misfire}\"", 25);

        var dismissal = await _world.OnJobAsync("dismissRun", $"\"{field}\": {At(10)}");
        await _world.OnJobAsync("resumeTask");

        Assert.That($"{dismissal}", Does.Not.Contain("warnings"));
        Assert.That(_world.Calls.Select(static call => call.Time), Is.EqualTo([At(20)]));
        Assert.That(await RepairsAsync(), Is.EqualTo(rows));
    }

    [Test]
    public async Task A_dismissal_ends_a_planned_retry_and_the_failure_stays_quiet()
    {
        await RunAsync("+1s", """ "retry": {"max_attempts": 2, "min_backoff": 5} """, 2);

        Assert.That($"{await OnTimeAsync("dismissRun", 1)}", Does.Not.Contain("warnings"));
        await _world.PassAsync(8);

        Assert.That((_world.Calls.Count, await FailureAsync()), Is.EqualTo((1, "open , next ")));
    }

    [Test]
    public async Task A_failure_stays_open_during_its_retry_and_after_a_cancel(
        [Values(Once, Watched)] string options, [Values] bool isRestored)
    {
        await RunAsync(Every10, options, 11);
        var run = $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""";
        await _world.PostAsync("retryRun", run);
        Assert.That((await FailureAsync(), await RepairsAsync()), Is.EqualTo(("open 10, next 10", "10 wait")));

        await _world.DoAsync("cancelRun", run);
        if (isRestored)
            await RestoreAsync();
        Assert.That((await FailureAsync(), await RepairsAsync()), Is.EqualTo(("open 10, next 10", "10 retry")));
        Assert.That($"{(await _world.RunsAsync("job"))[0]}", Does.Contain("cancelled").And.Contain("HTTP 500"));
        Assert.That($"{await _world.GetAsync("listTasks?last_run=failed")}", Does.Contain("job"));

        Mend();
        Assert.That((await RunFailedAsync(), await FailureAsync()), Is.EqualTo(("10", "open , next ")));
    }

    [Test]
    public async Task A_run_that_only_the_list_of_failures_has_is_retried_by_its_id()
    {
        await RunAsync(Every10, $"{Once}, \"keep_runs\": 1", 11);
        Mend();
        await _world.PassAsync(20);
        Assert.That(await FailureAsync(), Is.EqualTo("open , next 10"));

        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");

        Assert.That((_world.Calls[3].RunId, await FailureAsync()), Is.EqualTo((_world.Calls[0].RunId, "open , next ")));
    }

    [Test]
    public async Task A_forgotten_failure_whose_repetition_has_succeeded_is_not_sent()
    {
        await RunAsync(Every10, $"{Once}, \"keep_runs\": 1", 11);
        Mend();
        await _world.OnJobAsync("runTask", $"\"again\": \"{_world.Calls[0].RunId}\"");
        await _world.PassAsync(10);

        await OnTimeAsync("retryRun", 10);

        Assert.That((_world.Calls.Count, await RepairsAsync("&status=failed")), Is.EqualTo((3, "10 none")));
    }

    [Test]
    public async Task A_whole_second_finds_the_time_within_it_and_other_times_are_refused([Values] bool isFollower)
    {
        _world.Clock.Advance(313);
        _world.Respond = call => Task.FromResult((HttpStatusCode?)(call.Task == "job" ? 500 : 200));
        await _world.CreateAsync("first", "@every 10s");
        await RunAsync(isFollower ? "@after first" : "@every 10s", Once, 12);

        await OnTimeAsync("retryRun", 10);
        var wrong = await _world.PostAsync("retryRun", $$"""{"name": "job", "scheduled_time": {{At(11)}} }""");

        Assert.That(_world.CallsOf("job").Select(static call => call.RunId[^5..]), Is.EqualTo(["10313", "10313"]));
        Assert.That(wrong.Text, Does.Contain("no_such_time").And.Contain($"{At(10)}.313"));
    }

    [Test]
    public async Task Each_skipped_time_is_made_up_once_and_waits_for_its_turn([Values(Once, Watched)] string options)
    {
        Mend();
        await RunAsync(Every10, $"{options}, \"paused\": true, \"misfire\": \"skip\"", 35);
        await _world.CreateAsync("next", "@after job");
        await _world.OnJobAsync("resumeTask");
        Assert.That(await RepairsAsync("&status=unsettled"), Is.EqualTo("10 make_up, 20 make_up, 30 make_up"));
        Assert.That((await RepairsAsync(), await RepairsAsync(name: "next")), Is.EqualTo(("10 make_up", "10 none")));

        foreach (var seconds in (int[])[10, 20, 30, 20])
            Assert.That(await ReasonAsync(seconds), Is.Null);
        await _world.PassAsync(1);

        Assert.That(_world.CallsOf("job").Select(static call => call.Time), Is.EqualTo([At(10), At(20), At(30)]));
        Assert.That(await RepairsAsync(), Is.EqualTo("10 none, 10 none, 20 none, 30 none"));
    }

    [Test]
    public async Task A_failed_extra_run_of_a_watched_task_can_be_repaired()
    {
        await RunAsync(Every10, Watched, 3);
        await _world.OnJobAsync("runTask");

        Assert.That(await FailureAsync(), Is.EqualTo("open 2.999, next 2.999"));
    }

    [Test]
    public async Task With_one_attempt_a_run_of_unknown_work_is_held_back([Values("true", "false")] string sameId)
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.GatewayTimeout);
        await RunAsync(Every10, Once, 11);

        Assert.That((await _world.RunsAsync("job"))[0].GetProperty("in_doubt").GetBoolean());
        Assert.That(await RunFailedAsync($"\"same_id\": {sameId}"), Is.Empty);
        Assert.That(await RunFailedAsync($"\"same_id\": {sameId}, \"error\": \"HTTP 504\""), Is.EqualTo("10"));
    }

    [Test]
    public async Task A_list_is_not_complete_without_a_run_that_an_older_one_has_pushed_out()
    {
        await RunAsync(Every10, """ "keep_runs": 2, "retry": {"min_backoff": 6} """, 12);
        Mend();
        await _world.OnJobAsync("runTask", "\"extra\": true");
        await _world.RestartAsync(downSeconds: 9);

        var list = await _world.GetAsync($"listRuns?name=job&since={At(12)}");

        Assert.That(await _world.RowsAsync(), Is.EqualTo("10 failed, 20 ok"));
        Assert.That(list.GetProperty("complete").GetBoolean(), Is.False);
    }

    [Test]
    public async Task A_run_that_is_newer_than_the_backup_of_its_task_is_retried_and_counted()
    {
        await RunAsync(Every10, Once, 1);
        await _world.OnJobAsync("pauseTask");
        var backup = await _world.BackupAsync();
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(10);
        await _world.OnJobAsync("deleteTask");
        await _world.DoAsync("import?paused=false", backup);
        var runId = _world.Calls[0].RunId;

        // Otherwise the time is left to the schedule.
        await _world.DoAsync("updateTask", """{"name": "job", "format": "@yearly"}""");
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{runId}}"}""");

        Assert.That(_world.Calls.Select(static call => call.RunId), Is.EqualTo([runId, runId]));
        Assert.That(runId, Does.EndWith($"-{_world.Tasks.FindByName("job")!.RunSequence}"));
    }

    [Test]
    public async Task A_skipped_time_that_only_latest_does_not_list_stays_dismissed()
    {
        await RunAsync(Every10, $"{Watched}, \"only_latest\": true, \"paused\": true", 35);
        await _world.OnJobAsync("resumeTask");
        Assert.That(await RepairsAsync("&status=unsettled"), Is.EqualTo("10 make_up, 20 make_up, 30 retry"));

        await OnTimeAsync("dismissRun", 20);

        Assert.That(await RepairsAsync("&status=unsettled"), Does.Not.Contain("20"));
        Assert.That(await ReasonAsync(20, ""","unless_settled": true"""), Is.EqualTo("time_settled"));
    }

    [Test]
    public async Task A_list_is_not_complete_without_the_skipped_times_of_a_former_schedule()
    {
        await RunAsync(Every10, """ "paused": true, "misfire": "skip" """, 35);
        await _world.OnJobAsync("resumeTask");
        Assert.That(await IsCompleteAsync(0));

        await _world.OnJobAsync("updateTask", """ "format": "0 1 * * *" """);
        Assert.That((await IsCompleteAsync(0), await IsCompleteAsync(31)), Is.EqualTo((false, true)));

        await _world.OnJobAsync("dismissRun", $"\"until\": {At(30)}");
        Assert.That(await IsCompleteAsync(0));

        async Task<bool> IsCompleteAsync(int since) =>
            (await _world.GetAsync($"listRuns?name=job&status=unsettled&since={At(since)}"))
                .GetProperty("complete").GetBoolean();
    }

    public void Dispose() => _world.Dispose();

    private static JobWorld NewWorld(ClusterVersion version) =>
        new(version) { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    private void Mend() => _world.Respond = JobWorld.Always(HttpStatusCode.OK);

    private async Task RunAsync(string format, string options, int seconds)
    {
        await _world.CreateAsync("job", format, options);
        await _world.PassAsync(seconds);
    }

    private async Task RestoreAsync()
    {
        using var old = _world;
        _world = NewWorld(ClusterVersions.Newest);
        _world.Clock.Advance(old.Clock.NowMs - JobWorld.StartMs);
        await _world.DoAsync("import?paused=false", await old.BackupAsync());
        await _world.SeededAsync();
    }

    private Task<JsonElement> OnTimeAsync(string call, int seconds) =>
        _world.OnJobAsync(call, $"\"scheduled_time\": {At(seconds)}");

    private async Task<string?> ReasonAsync(int seconds, string more = "")
    {
        var body = $$"""{"name": "job", "scheduled_time": {{At(seconds)}} {{more}} }""";
        var answer = JsonElement.Parse((await _world.PostAsync("retryRun", body)).Text);
        return answer.TryGetProperty("reason", out var reason) ? reason.GetString() : null;
    }

    /// <summary>Returns the last two digits of the times that are sent.</summary>
    private async Task<string> RunFailedAsync(string fields = "\"same_id\": true")
    {
        var before = _world.Calls.Count;
        await _world.DoAsync("runFailed", $$"""{"since": {{At(0)}}, {{fields}} }""");
        return string.Join(' ', _world.Calls[before..].Select(static call => call.Time[^2..]));
    }

    private async Task<string> RepairsAsync(string query = "", string name = "job") => string.Join(
        ", ",
        from row in (await _world.GetAsync($"listRuns?name={name}{query}")).GetProperty("runs").EnumerateArray()
        orderby SecondsOf(row)
        let mark = row.TryGetProperty("dismissed", out _) ? " dismissed" : ""
        select $"{SecondsOf(row)} {row.GetProperty("repair")}{mark}");

    private async Task<string> FailureAsync()
    {
        var task = await _world.GetAsync("queryTask?name=job");
        return $"open {TimeOf("open_failure")}, next {TimeOf("next_repair")}";

        decimal? TimeOf(string field) => task.TryGetProperty(field, out var run) ? SecondsOf(run) : null;
    }
}
