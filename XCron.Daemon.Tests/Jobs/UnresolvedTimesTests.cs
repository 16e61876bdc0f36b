using System.Net;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Tests.State;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A task without done_within runs each day at 09:00. A day that fails or is missed stays a problem.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class UnresolvedTimesTests : IDisposable
{
    private const string Daily = "0 9 * * *";
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Plain = $""" "timezone": "UTC", {Once} """;

    private JobWorld _world = NewWorld();

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task A_failed_day_outlasts_the_next_success([Values(1, 20)] int keptRuns, [Values] bool isRetried)
    {
        await _world.CreateAsync("job", Daily, $"{Plain}, \"keep_runs\": {keptRuns}");
        await RunAsync(day: 0, failing: "job");
        Assert.That(await ProblemsAsync(), Is.EqualTo("tasks_failing job 0 x1"));

        await RunAsync(day: 1);
        await RunAsync(day: 2);
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 0 x1"));
        Assert.That(await CommandAsync(), Is.EqualTo($"xcron retry {_world.Calls[0].RunId}"));

        await OnDayAsync(isRetried ? "retryRun" : "dismissRun", 0);
        Assert.That(await ProblemsAsync(), Is.Empty);
        Assert.That(_world.DaysOf(), Is.EqualTo(isRetried ? "0 1 2 0" : "0 1 2"));
    }

    [Test]
    public async Task The_run_that_makes_a_task_failing_is_not_counted_twice()
    {
        await _world.CreateAsync("job", Daily, Plain);

        await RunAsync(day: 0, failing: "job");
        await RunAsync(day: 1, failing: "job");

        Assert.That(await ProblemsAsync(), Is.EqualTo("tasks_failing job 1 x1, runs_unresolved job 0 x1"));
        Assert.That(AlertsOf("").Select(static found => found.Severity.Alert), Is.EqualTo([AlertNeed.Keep]));
    }

    [Test]
    public async Task Each_missed_day_is_repaired_by_itself([Values(1, 20)] int keptRuns)
    {
        await _world.CreateAsync("job", Daily, $"{Plain}, \"keep_runs\": {keptRuns}");
        await RunAsync(day: 4);
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 0 x4"));
        Assert.That(await UnresolvedAsync(), Is.EqualTo("0 skipped, 1 skipped, 2 skipped, 3 skipped"));

        var dismissal = await OnDayAsync("dismissRun", 1);
        await OnDayAsync("retryRun", 0);
        Assert.That(dismissal.GetProperty("dismissed").GetInt32(), Is.EqualTo(1));
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 2 x2"));

        await _world.OnJobAsync("retryRun", "\"all\": true");
        await _world.PassAsync(2);
        Assert.That(await ProblemsAsync(), Is.Empty);
        Assert.That(_world.DaysOf(), Is.EqualTo("4 0 2 3"));
    }

    [Test]
    public async Task A_filter_reaches_the_missed_days([Values] bool isRetried)
    {
        await _world.CreateAsync("job", Daily, Plain);
        await RunAsync(day: 2);

        var action = isRetried ? "\"retry\"" : $"\"dismiss\", \"until\": {On(2)}";
        await _world.DoAsync("changeTasks", $$"""{"name_prefix": "job", "action": {{action}} }""");
        await _world.PassAsync(2);

        Assert.That(await ProblemsAsync(), Is.Empty);
        Assert.That(_world.DaysOf(), Is.EqualTo(isRetried ? "2 0 1" : "2"));
    }

    [TestCase("0 9 * * *", "", ExpectedResult = "runs_unresolved job 0 x3")]
    [TestCase("0 9 * * 1,5", "", ExpectedResult = "runs_unresolved job 0 x1")]
    [TestCase("@every 24h", "", ExpectedResult = "runs_unresolved job 1 x2")]
    [TestCase("0 9,10 * * *", "", ExpectedResult = "")]
    [TestCase("* * * * *", "", ExpectedResult = "")]
    [TestCase(Daily, """, "misfire": "skip" """, ExpectedResult = "")]
    [TestCase(Daily, """, "misfire": "fire_all" """, ExpectedResult = "")]
    [TestCase(Daily, """, "deadline": 3600""", ExpectedResult = "")]
    [TestCase(Daily, """, "deadline": 100000""", ExpectedResult = "runs_unresolved job 2 x1")]
    public async Task<string> Only_days_that_nobody_wants_skipped_are_missed(string format, string options)
    {
        await _world.CreateAsync("job", format, Plain + options);

        await RunAsync(day: 3);

        return await ProblemsAsync();
    }

    [TestCase("queue", ExpectedResult = "runs_unresolved job 2 x1")]
    [TestCase("skip", ExpectedResult = "")]
    public async Task<string> A_day_behind_a_long_job_is_missed_unless_overlap_skips_it(string overlap)
    {
        await _world.CreateAsync("job", Daily, $$"""{{Plain}}, "overlap": "{{overlap}}", "async": {"timeout": "3d"}""");
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);

        await _world.PassHoursAsync(50);

        return await ProblemsAsync();
    }

    [Test]
    public async Task The_days_of_a_pause_are_no_problem([Values] bool isOfQueue)
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "max_concurrent": 5}""");
        await _world.CreateAsync("job", Daily, $"{Plain}, \"queue\": \"bank\"");
        await PauseAsync(true);
        await RunAsync(day: 2);

        await PauseAsync(false);
        await _world.PassAsync(2);
        Assert.That((_world.DaysOf(), await ProblemsAsync()), Is.EqualTo(("2", "")));

        await RunAsync(day: 4);
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 3 x1"));

        Task PauseAsync(bool pauses) => isOfQueue
            ? _world.DoAsync("setQueue", $$"""{"name": "bank", "paused": {{(pauses ? "true" : "false")}} }""")
            : _world.OnJobAsync(pauses ? "pauseTask" : "resumeTask");
    }

    [Test]
    public async Task A_cancelled_day_is_no_problem()
    {
        await _world.CreateAsync("job", Daily, """ "timezone": "UTC", "retry": {"min_backoff": 60} """);
        await RunAsync(day: 0, failing: "job");

        await _world.DoAsync("cancelRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");
        await RunAsync(day: 1);

        Assert.That(await ProblemsAsync(), Is.Empty);
    }

    [TestCase(Daily, ExpectedResult = "runs_unresolved next 0 x1")]
    [TestCase("0 9,10 * * *", ExpectedResult = "")]
    public async Task<string> A_follower_is_as_rare_as_its_chain(string format)
    {
        await _world.CreateAsync("job", format, Plain);
        await _world.CreateAsync("next", "@after job", Once);

        await RunAsync(day: 0, failing: "next");
        await RunAsync(day: 1);

        return await ProblemsAsync();
    }

    [Test]
    public async Task Only_latest_ends_the_problems_of_the_whole_chain()
    {
        await _world.CreateAsync("job", Daily, Plain);
        await _world.CreateAsync("next", "@after job", Once);
        await RunAsync(day: 1, failing: "next");
        await RunAsync(day: 2);
        Assert.That(await ProblemsAsync(), Does.Contain("job 0").And.Contain("next 1"));

        await _world.OnJobAsync("updateTask", "\"only_latest\": true");

        Assert.That(await ProblemsAsync(), Is.Empty);
        Assert.That(_world.Tasks.FindByName("job")!.Unresolved, Is.Null);
    }

    [Test]
    public async Task Done_within_hides_no_earlier_day()
    {
        await _world.CreateAsync("job", Daily, Plain);
        await RunAsync(day: 1);

        await _world.OnJobAsync("updateTask", "\"done_within\": 3600");
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 0 x1"));

        await OnDayAsync("dismissRun", 0);
        Assert.That(await ProblemsAsync(), Is.Empty);
    }

    [Test]
    public async Task The_problem_ends_after_failed_retention_and_a_dismissal_does_not()
    {
        await _world.CreateAsync("job", Daily, Plain);
        await RunAsync(day: 2);
        await OnDayAsync("dismissRun", 1);

        for (var day = 3; day <= 15; day++)
            await RunAsync(day);
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 0 x1"));
        await RunAsync(day: 16);
        await RunAsync(day: 17);

        Assert.That(await ProblemsAsync(), Is.Empty);
        Assert.That(await UnresolvedAsync(), Is.EqualTo("0 skipped"));
        for (var day = 18; day <= 23; day++)
            await RunAsync(day);
        Assert.That(_world.Tasks.FindByName("job")!.Unresolved, Is.Null);
    }

    [Test]
    public async Task A_finished_task_stays_as_long_as_its_problem([Values] bool isDismissed)
    {
        await _world.CreateAsync("job", Daily, $"{Plain}, \"max_runs\": 1");
        await RunAsync(day: 1);
        await RunAsync(day: 5);
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 0 x1"));

        await (isDismissed ? OnDayAsync("dismissRun", 0) : RunAsync(day: 16));

        Assert.That(_world.Tasks.FindByName("job"), Is.Null);
    }

    [Test]
    public async Task A_long_outage_takes_little_memory()
    {
        await _world.CreateAsync("job", Daily, Plain);

        await RunAsync(day: 100);

        var times = _world.Tasks.FindByName("job")!.Unresolved!;
        Assert.That(await ProblemsAsync(), Is.EqualTo($"runs_unresolved job 68 x{UnresolvedTimes.MaxTimes}"));
        Assert.That(times.Encode(), Has.Length.LessThan(11 * UnresolvedTimes.MaxTimes));
    }

    [Test]
    public async Task A_log_from_before_0_11_stores_nothing_but_an_open_failure_counts_after_the_raise()
    {
        _world.Dispose();
        _world = NewWorld(ClusterVersion.V09);
        await _world.CreateAsync("job", Daily, Plain);
        await RunAsync(day: 0, failing: "job");
        await RunAsync(day: 1);
        await RunAsync(day: 2, failing: "job");
        Assert.That(await _world.BackupAsync(), Does.Not.Contain("unresolved_times"));

        await _world.RaiseToAsync(ClusterVersions.Newest);
        await RunAsync(day: 4);

        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 2 x2"));
    }

    [Test]
    public async Task A_snapshot_keeps_the_times_and_their_index()
    {
        await _world.CreateAsync("job", Daily, Plain);
        await RunAsync(day: 2);

        var loaded = new SchedulerState();
        using var snapshot = new MemoryStream(await StateFixture.SnapshotOf(_world.State));
        await loaded.RestoreAsync(snapshot, CancellationToken.None);

        Assert.That(loaded.StateHash(), Is.EqualTo(_world.State.StateHash()));
        Assert.That(loaded.Unresolved.After(0), Is.EqualTo([_world.Tasks.FindByName("job")!.Id]));
    }

    [Test]
    public async Task A_restore_keeps_the_times_and_adds_the_days_since([Values("backup", "export")] string kind)
    {
        await _world.CreateAsync("job", Daily, $"{Plain}, \"keep_runs\": 1");
        await RunAsync(day: 2, failing: "job");
        await RunAsync(day: 3);
        await OnDayAsync("dismissRun", 0);
        var file = await _world.BackupAsync(kind);
        _world.Dispose();
        _world = NewWorld();
        await RunAsync(day: 5);

        await _world.DoAsync("import?paused=true", file);
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(2);

        Assert.That(await UnresolvedAsync(), Is.EqualTo("1 skipped, 2 failed, 4 skipped"));
        Assert.That(await ProblemsAsync(), Is.EqualTo("runs_unresolved job 1 x3"));
    }

    [Test]
    public async Task A_restore_takes_over_the_times_of_the_task_that_it_replaces()
    {
        await _world.CreateAsync("job", Daily, Plain);
        await RunAsync(day: 2);
        var backup = await _world.BackupAsync();
        await _world.OnJobAsync("deleteTask");
        await _world.CreateAsync("job", Daily, Plain);
        await _world.OnJobAsync("runTask", $"\"scheduled_time\": {On(0, 9)}");
        await RunAsync(day: 3, failing: "job");
        await RunAsync(day: 4);

        await _world.DoAsync("import?replace=true", backup);

        Assert.That(await UnresolvedAsync(), Does.StartWith("1 skipped, 3 failed"));
        Assert.That(await ProblemsAsync(), Does.Contain("runs_unresolved job 1 x2"));
    }

    [Test]
    public async Task A_team_hears_only_of_its_own_tasks_that_want_alerts()
    {
        await _world.CreateAsync("pay/loud", Daily, Plain);
        await _world.CreateAsync("pay/quiet", Daily, $"{Plain}, \"alert\": false");
        await _world.CreateAsync("shop/other", Daily, Plain);

        await RunAsync(day: 1);

        Assert.That(AlertsOf("pay/").Select(static found => found.Name), Is.EqualTo(["pay/loud"]));
        Assert.That(AlertsOf("").Select(static found => found.Name), Is.EquivalentTo(["pay/loud", "shop/other"]));
    }

    [Test]
    public async Task Status_counts_the_tasks_that_it_does_not_list()
    {
        for (var number = 0; number < 25; number++)
            await _world.CreateAsync($"job{number}", Daily, Plain);

        await RunAsync(day: 2);

        var findings = await _world.FindingsAsync();
        Assert.That(findings, Has.Length.EqualTo(21));
        Assert.That(findings[^1].GetProperty("message").GetString(), Does.StartWith("10 further runs are unresolved"));
    }

    [Test]
    public async Task The_lost_nights_of_a_family_are_one_problem_whose_command_reaches_only_them()
    {
        for (var number = 0; number < 25; number++)
            await _world.CreateAsync($"billing/{number}", Daily, Plain);
        await _world.CreateAsync("pay/settle", Daily, Plain);
        await RunAsync(day: 2);

        var family = (await _world.FindingsAsync())[0];
        var plan = await _world.DoAsync(
            "changeTasks", """{"action": "retry", "family": "billing/*", "type": 1, "dry_run": true}""");

        Assert.That(family.GetProperty("message").GetString(), Does.StartWith("50 runs of billing/* are unresolved"));
        Assert.That(
            family.GetProperty("next").GetProperty("command").GetString(),
            Is.EqualTo("xcron retry --family 'billing/*' --type periodic --dry-run"));
        Assert.That(plan.GetProperty("changed").GetInt32(), Is.EqualTo(25));
    }

    private static JobWorld NewWorld(ClusterVersion version = ClusterVersions.Newest) =>
        new(version) { Respond = JobWorld.Always(HttpStatusCode.OK) };

    private static int DayOf(JsonElement row) =>
        (int)((DebtWorld.SecondsOf(row) + (JobWorld.StartMs / 1000) - On(0)) / 86_400);

    /// <summary>The node is down until 09:00 of a day, and then works for a moment.</summary>
    private async Task RunAsync(int day, string? failing = null)
    {
        _world.Respond = call =>
            JobWorld.Always(call.Task == failing ? HttpStatusCode.InternalServerError : HttpStatusCode.OK)(call);
        await _world.RestartAsync((int)(On(day, 9) - (_world.Clock.NowMs / 1000)));
        await _world.PassAsync(2);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
    }

    private async Task<JsonElement> OnDayAsync(string call, int day)
    {
        var answer = await _world.OnJobAsync(call, $"\"scheduled_time\": {On(day, 9)}");
        await _world.PassAsync(1);
        return answer;
    }

    /// <summary>Such as "runs_unresolved job 0 x2": the kind, the task, the day to begin with, and the count.</summary>
    private async Task<string> ProblemsAsync() => string.Join(
        ", ",
        from found in await _world.FindingsAsync()
        where found.TryGetProperty("run", out _)
        select $"{found.GetProperty("kind")} {found.GetProperty("name")} {DayOf(found.GetProperty("run"))} "
            + $"x{found.GetProperty("count")}");

    private async Task<string?> CommandAsync() =>
        (await _world.FindingsAsync()).Single().GetProperty("next").GetProperty("command").GetString();

    private async Task<string> UnresolvedAsync() => string.Join(
        ", ",
        from row in (await _world.GetAsync("listRuns?name=job&status=unsettled")).GetProperty("runs").EnumerateArray()
        where row.GetProperty("status").GetString() != "due"
        select $"{DayOf(row)} {row.GetProperty("status")}");

    private IEnumerable<Finding> AlertsOf(string prefix)
    {
        var scope = NamePrefix.TryParse(prefix, out var team) ? _world.Parts.Problems.For(team) : _world.Parts.Problems;
        return new Finders(scope).FindOfState()
            .Where(static found => found is { Kind: "runs_unresolved", Severity.Alert: not AlertNeed.None });
    }
}
