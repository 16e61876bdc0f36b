using System.Net;
using XCron.Daemon.State;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A day is done once, whatever was changed or forgotten since. The tasks remember only one run.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class DoneOnceTests : IDisposable
{
    private const string InOrder = """ "timezone": "UTC", "done_within": 3600, "in_order": true """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task A_new_hour_repeats_no_day_in_a_backfill_or_by_hand_also_after_a_restore([Values] bool restores)
    {
        await _world.CreateAsync("job", "0 4 * * *", Watched);
        await _world.CreateAsync("next", "@after job", "\"keep_runs\": 1");
        await _world.BackfillAsync(-9, -7);
        using var restored = new JobWorld { Respond = _world.Respond };
        await restored.PassAsync(5);
        await restored.DoAsync("import?paused=false", await _world.BackupAsync());
        var world = restores ? restored : _world;
        world.Calls.Clear();

        await world.OnJobAsync("updateTask", """ "format": "0 6 * * *" """);
        await world.BackfillAsync(-9, -5);
        await world.PostAsync("runTask", $$"""{"name": "job", "scheduled_time": {{On(-8, 6)}} }""");
        var retried = await world.PostAsync(
            "retryRun", $$"""{"name": "job", "scheduled_time": {{On(-8, 6)}}, "unless_settled": true}""");
        await world.PassAsync(3);

        Assert.That((world.DaysOf(), world.DaysOf("next")), Is.EqualTo(("-6 -5", "-6 -5")), retried.Text);
    }

    [Test]
    public async Task Days_that_the_schedule_lacked_are_not_called_done()
    {
        await _world.CreateAsync("job", "0 4 * * 1-5", Watched);
        await _world.BackfillAsync(-7, -4);
        await _world.OnJobAsync("updateTask", """ "format": "0 4 * * *" """);
        await _world.BackfillAsync(-7, -4);

        Assert.That(_world.DaysOf(), Is.EqualTo("-7 -4 -6 -5"));
    }

    [Test]
    public async Task Unless_settled_does_not_repeat_a_success_whose_row_is_gone()
    {
        await _world.CreateAsync("job", "0 4 * * *", Watched);
        await _world.PassHoursAsync(72);

        var answer = await _world.PostAsync(
            "retryRun", $$"""{"name": "job", "scheduled_time": {{On(1, 4)}}, "unless_settled": true}""");
        await _world.PassAsync(2);

        Assert.That(_world.DaysOf(), Is.EqualTo("1 2 3"), answer.Text);
        Assert.That(answer.Text, Does.Contain("settled").And.Not.Contain("forgotten"));
    }

    [Test]
    public async Task What_an_older_release_has_forgotten_is_unknown_and_only_a_person_sends_it()
    {
        using var world = new JobWorld(ClusterVersion.V06) { Respond = _world.Respond };
        await world.CreateAsync("job", "0 4 * * *", Watched);
        await world.BackfillAsync(-5, -3);
        await world.PassHoursAsync(72);
        await world.RaiseToAsync(ClusterVersions.Newest);
        await world.PassHoursAsync(24);
        world.Calls.Clear();

        var plan = await world.BackfillAsync(-6, -2);
        var answer = await world.PostAsync(
            "retryRun", $$"""{"name": "job", "scheduled_time": {{On(1, 4)}}, "unless_settled": true}""");
        await world.OnJobAsync("retryRun", $"\"scheduled_time\": {On(2, 4)}");
        await world.PassAsync(2);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(world.DaysOf(), Is.EqualTo("-6 -2 2"));
        Assert.That(plan.GetProperty("warnings").ToString(), Does.Contain("It is unknown whether steps were done"));
        Assert.That(answer.Text, Does.Contain("the task has forgotten it"));
    }

    [TestCase(1, "", "next 72000 skipped")]
    [TestCase(2, "2", "")]
    public async Task A_follower_owes_an_unknown_day_but_runs_for_one_that_had_failed(int day, string sent, string owed)
    {
        using var world = new JobWorld(ClusterVersion.V06);
        world.Respond = static call =>
            Task.FromResult<HttpStatusCode?>(call.DayOf() == 2 ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
        await world.CreateAsync("job", "0 4 * * *", Watched);
        await world.CreateAsync("next", "@after job", "\"keep_runs\": 1");
        await world.PassHoursAsync(96);
        await world.RaiseToAsync(ClusterVersions.Newest);
        await world.PassHoursAsync(24);
        world.Calls.Clear();
        world.Respond = _world.Respond;

        await world.OnJobAsync("retryRun", $"\"scheduled_time\": {On(day, 4)}");
        await world.PassHoursAsync(2);

        Assert.That((world.DaysOf("next"), await world.OutstandingAsync("&name=next")), Is.EqualTo((sent, owed)));
    }

    [TestCase(1, "")]
    [TestCase(2, "next 158400 skipped")]
    public async Task A_follower_owes_an_unknown_day_whose_first_success_is_a_repetition(int day, string owed)
    {
        using var world = new JobWorld(ClusterVersion.V06);
        world.Respond = static call =>
            Task.FromResult<HttpStatusCode?>(call.DayOf() == 2 ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
        await world.CreateAsync("job", "0 4 * * *", """ "timezone": "UTC", "retry": {"max_attempts": 1} """);
        await world.CreateAsync("next", "@after job", "\"keep_runs\": 1");
        await world.PassHoursAsync(96);
        await world.OnJobAsync("updateTask", "\"done_within\": 3600");
        await world.RaiseToAsync(ClusterVersions.Newest);
        await world.PassHoursAsync(24);
        var first = world.CallsOf("job").Single(call => call.DayOf() == day);
        world.Calls.Clear();
        world.Respond = _world.Respond;

        await world.OnJobAsync("runTask", $"\"again\": \"{first.RunId}\"");
        await world.PassHoursAsync(2);

        Assert.That((world.DaysOf(), world.DaysOf("next")), Is.EqualTo(($"{day}", "")));
        Assert.That(await world.OutstandingAsync("&name=next"), Is.EqualTo(owed));
    }

    [Test]
    public async Task A_new_hour_gives_no_second_run_also_if_the_clock_is_behind_the_first([Values(9, 16)] int hour)
    {
        await _world.CreateAsync("job", "0 10 * * *", Watched);
        await _world.PassHoursAsync(3);
        _world.Clock.Set(On(0, 8) * 1000);

        var answer = await _world.OnJobAsync("updateTask", $"\"format\": \"0 {hour} * * *\"");

        Assert.That(_world.Tasks.FindByName("job")!.NextDueMs, Is.EqualTo(On(1, hour) * 1000));
        Assert.That($"{answer}", Does.Not.Contain("runs a second time"));
    }

    [Test]
    public async Task A_second_run_of_a_week_gets_a_new_warning_when_it_moves_to_another_day()
    {
        await _world.CreateAsync("job", "0 9 * * FRI", Watched);
        await _world.PassHoursAsync(2);

        var caused = await _world.OnJobAsync("updateTask", """ "format": "0 9 * * SAT" """);
        var moved = await _world.OnJobAsync("updateTask", """ "format": "0 9 * * SUN" """);
        var ended = await _world.OnJobAsync("updateTask", """ "format": "0 9 * * FRI" """);

        Assert.That(
            new[] { caused, moved, ended }.Select(static answer => $"{answer}".Contains("runs a second time")),
            Is.EqualTo([true, true, false]));
    }

    [TestCase(0, "2 3", "next 72000 skipped")]
    [TestCase(72, "3 4 5 6", "")]
    public async Task A_dismissed_night_stays_so_if_the_schedule_drops_it_and_is_rolled_back(
        int hours, string sent, string outstanding)
    {
        await _world.CreateAsync("job", "0 4 * * *", InOrder);
        await _world.CreateAsync("next", "@after job");
        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {On(1, 4)}, \"skip\": true");
        await _world.OnJobAsync("updateTask", """ "format": "0 4 * * MON" """);
        await _world.PassHoursAsync(hours);

        await _world.OnJobAsync("updateTask", """ "format": "0 4 * * *" """);
        await _world.PassHoursAsync(72);

        Assert.That((_world.DaysOf(), await _world.OutstandingAsync()), Is.EqualTo((sent, outstanding)));
        Assert.That(_world.Tasks.FindByName("job")!.Ledger!.Debts, Is.Empty);
    }

    [Test]
    public async Task A_plan_warns_of_an_extra_run_on_one_of_its_days()
    {
        await _world.CreateAsync("job", "0 4 * * *", Watched);
        await _world.OnJobAsync("runTask", $"\"scheduled_time\": {On(-3, 9)}");
        await _world.PassAsync(1);

        var plan = await _world.BackfillAsync(-3, -2, ", \"dry_run\": true");

        Assert.That(plan.GetProperty("times").GetArrayLength(), Is.EqualTo(2));
        Assert.That(plan.GetProperty("warnings").ToString(), Does.Contain("an extra run"));
    }

    [Test]
    public async Task After_a_cancelled_repetition_the_retry_of_its_failed_step_starts_the_next()
    {
        await _world.CreateAsync("job", "0 4 * * *", Watched);
        await _world.CreateAsync("next", "@after job");
        await _world.PassHoursAsync(24);
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        var plan = await _world.BackfillAsync(1, 1, ", \"again\": true, \"dry_run\": true");
        await _world.BackfillAsync(1, 1, $", \"again\": true, \"plan\": \"{plan.GetProperty("plan")}\"");
        await _world.OnJobAsync("backfill", "\"cancel\": true");
        await _world.PassHoursAsync(2);
        Assert.That(await _world.FindingsAsync(), Is.Not.Empty);

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.OnJobAsync("retryRun", $"\"scheduled_time\": {On(1, 4)}");
        await _world.PassAsync(3);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((_world.DaysOf(), _world.DaysOf("next")), Is.EqualTo(("1 1 1", "1 1")));
        Assert.That(_world.CallsOf("next").Select(static call => call.RunId), Is.Unique);
        Assert.That(await _world.FindingsAsync(), Is.Empty);
    }

    [Test]
    public async Task A_renamed_task_keeps_its_id_days_followers_and_needs_and_a_rollback_renames_it_back()
    {
        await _world.DoAsync("apply", Chain("job", ""));
        await _world.CreateAsync("month", "0 9 1 * *", $"{InOrder}, \"needs\": [\"job\"]");
        await _world.BackfillAsync(-2, -1);
        var id = (await _world.GetAsync("queryTask?name=job")).GetProperty("task_id").GetString();

        await _world.DoAsync("apply", Chain("daily", ", \"renamed_from\": \"job\""));
        var repeated = await _world.DoAsync("apply", Chain("daily", ", \"renamed_from\": \"job\""));
        var renamed = (await _world.GetAsync("queryTask?name=daily")).GetProperty("task_id").GetString();
        var needs = (await _world.GetAsync("queryTask?name=month")).GetProperty("needs")[0].GetString();
        await _world.PassHoursAsync(24);
        var back = await _world.DoAsync("apply", Chain("job", ""));
        await _world.BackfillAsync(-3, -1);
        await _world.PassHoursAsync(24);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((renamed, needs, repeated.GetProperty("changes").GetArrayLength()), Is.EqualTo((id, "daily", 0)));
        Assert.That(back.ToString(), Does.Contain("renamed back"));
        Assert.That((_world.DaysOf(), _world.DaysOf("next")), Is.EqualTo(("-2 -1 1 -3 2", "-2 -1 1 -3 2")));
    }

    [Test]
    public async Task A_rename_is_refused_if_both_names_exist_and_outside_apply()
    {
        const string From = ", \"renamed_from\": \"job\"";
        await _world.DoAsync("apply", Chain("job", ""));
        await _world.CreateAsync("daily", "0 4 * * *", "\"set\": \"pay\"");

        var both = await _world.PostAsync("apply", Chain("daily", From));
        var created = await _world.PostAsync("createTask", JobWorld.TaskOf("other", "0 4 * * *", Watched + From));

        Assert.That(both.Text, Does.Contain("both names have a task"));
        Assert.That((created.Code, created.Field), Is.EqualTo((1000, "renamed_from")));
    }

    [Test]
    public async Task A_plan_that_looks_like_a_rename_names_the_field_and_advises_no_backfill()
    {
        await _world.DoAsync("apply", Chain("job", ""));
        await _world.PassHoursAsync(48);

        var moved = Chain("daily", "").Replace("0 4 * * *", "0 5 * * *", StringComparison.Ordinal);
        var answer = await _world.PostAsync("apply", moved.Insert(1, "\"dry_run\": true, "));

        Assert.That(answer.Text, Does.Contain("give it renamed_from").And.Not.Contain("xcron backfill"));
    }

    [TestCase("", "")]
    [TestCase(", \"followers\": \"dismiss\"", "3")]
    public async Task A_month_waits_for_the_checks_of_nights_that_were_dismissed_ahead(string more, string months)
    {
        await _world.CreateAsync("job", "0 4 * * *", Watched);
        await _world.CreateAsync("check", "@after job");
        await _world.CreateAsync("month", "0 9 18 * *", $"{InOrder}, \"needs\": [\"check\"]");
        await _world.OnJobAsync("pauseTask");
        await _world.OnJobAsync("dismissRun", $"\"until\": {On(5)} {more}");
        await _world.PassHoursAsync(96);
        Assert.That(_world.DaysOf("month"), Is.EqualTo(months));

        await _world.DoAsync("dismissRun", $$"""{"name": "check", "until": {{On(5)}} }""");
        await _world.PassAsync(2);

        Assert.That(_world.DaysOf("month"), Is.EqualTo("3"));
    }

    [Test]
    public async Task After_a_restore_a_one_time_task_has_the_id_of_its_scheduled_run_and_not_of_one_by_hand()
    {
        await _world.CreateAsync("job", "+60s");
        var backup = await _world.BackupAsync();
        await _world.OnJobAsync("runTask", "\"extra\": true");
        using var restored = new JobWorld { Respond = _world.Respond };
        await restored.DoAsync("import?paused=false", backup);
        await restored.PassAsync(62);
        await _world.PassAsync(62);

        var runId = restored.Calls.Single().RunId;
        Assert.That(_world.Calls.Select(call => call.RunId == runId), Is.EqualTo([false, true]));
    }

    [Test]
    public async Task Slips_that_cost_money_get_a_warning()
    {
        await _world.CreateAsync("job", "0 1 * * *", Watched);
        await _world.CreateAsync("rates", "0 9 * * *", "\"max_runs\": 3");
        await _world.PassHoursAsync(72);

        var often = await _world.OnJobAsync("updateTask", """ "format": "* 1 * * *", "dry_run": true """);
        var paused = await _world.OnJobAsync("pauseTask", $"\"until\": {On(52)}");
        var replaced = await _world.CreateAsync(
            "rates", "0 9 * * *", """ "max_runs": 3, "title": "New", "if_exists": "replace" """);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(often.GetProperty("warnings").ToString(), Does.Contain("from about 365 to 219"));
        Assert.That(paused.GetProperty("warnings").ToString(), Does.Contain("The pause holds back 48 runs"));
        Assert.That(replaced.GetProperty("warnings").ToString(), Does.Contain("3 runs"));
    }

    [Test]
    public async Task A_night_that_waits_for_the_retry_of_an_extra_run_says_so()
    {
        await _world.CreateAsync(
            "job", "0 9 * * *", InOrder + """, "retry": {"min_backoff": 9000, "max_backoff": 9000}""");
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.OnJobAsync("runTask");
        await _world.PassHoursAsync(2);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo("job 3600 earlier_run"));
    }

    [Test]
    public async Task A_clock_in_1970_gets_no_advice_to_rewind_and_cannot()
    {
        await _world.CreateAsync("job", "0 4 * * *", InOrder);
        await _world.PassHoursAsync(24);
        _world.Clock.Set(86_400_000);

        var answer = await _world.PostAsync("updateTask", """{"name": "job", "rewind": true}""");

        Assert.That((answer.Code, answer.Field), Is.EqualTo((1040, "rewind")));
        Assert.That(string.Concat(await _world.FindingsAsync()), Does.Not.Contain("--rewind"));
    }

    [Test]
    public async Task A_follower_with_all_its_open_runs_can_repair_an_older_night()
    {
        await _world.CreateAsync("job", DebtWorld.Every10, InOrder);
        await _world.CreateAsync("next", "@after job", """ "retry": {"max_attempts": 1} """);
        _world.Respond = static call =>
            Task.FromResult<HttpStatusCode?>(call.Task == "job" ? HttpStatusCode.OK : HttpStatusCode.BadGateway);
        await _world.PassAsync(11);
        await _world.DoAsync(
            "updateTask", """{"name": "next", "retry": {"max_attempts": 9, "min_backoff": 900, "max_backoff": 900}}""");
        await _world.DoAsync("pauseTask", """{"name": "next"}""");
        for (var run = 1; run <= 16; run++)
            await _world.DoAsync("runTask", $$"""{"name": "next", "scheduled_time": {{DebtWorld.At(-run)}} }""");
        await _world.PassAsync(170);
        await _world.DoAsync("updateTask", """{"name": "next", "in_order": true}""");
        Assert.That(_world.Tasks.FindByName("next")!.Runs, Has.Count.EqualTo(32));
        _world.Calls.Clear();

        await _world.DoAsync("retryRun", $$"""{"name": "next", "scheduled_time": {{DebtWorld.At(10)}} }""");
        await _world.PassAsync(1);

        Assert.That(_world.CallsOf("next").Select(static call => call.Time), Is.EqualTo([DebtWorld.At(10)]));
    }

    [Test]
    public async Task A_day_before_start_at_is_done_at_every_hour()
    {
        await _world.CreateAsync("job", "0 4 * * *", $"{Watched}, \"start_at\": {On(9)}");
        await _world.BackfillAsync(-3, -2);
        await _world.OnJobAsync("updateTask", """ "format": "0 6 * * *" """);

        await _world.OnJobAsync("runTask", $"\"scheduled_time\": {On(-3, 6)}");
        await _world.PassAsync(1);

        Assert.That(_world.DaysOf(), Is.EqualTo("-3 -2"));
    }

    [Test]
    public async Task A_replacing_restore_at_another_hour_pays_each_day_once([Values] bool wasPaused)
    {
        await _world.CreateAsync("job", "0 4 * * *", Watched);
        var backup = await _world.BackupAsync();
        using var next = new JobWorld { Respond = _world.Respond };
        await next.PassHoursAsync(1);
        await next.CreateAsync("job", "0 6 * * *", $"{Watched}, \"paused\": {(wasPaused ? "true" : "false")}");
        await next.PassHoursAsync(49);

        await next.DoAsync("import?paused=true&replace=true", backup);
        await next.OnJobAsync("resumeTask");
        await next.PassAsync(2);
        await next.OnJobAsync("retryRun", "\"all\": true");
        await next.PassAsync(2);
        await next.OnJobAsync("runTask", $"\"scheduled_time\": {On(1, 4)}");
        await next.PassHoursAsync(24);

        Assert.That(next.Calls.Select(DayWorld.DayOf), Is.EquivalentTo([1, 2, 3]));
    }

    [TestCase("job", "daily")]
    [TestCase("daily", "job")]
    public async Task A_restore_across_a_rename_pays_each_day_once(string backedUp, string declared)
    {
        await _world.DoAsync("apply", ChainOf(backedUp, 4));
        var backup = await _world.BackupAsync();
        using var next = new JobWorld { Respond = _world.Respond };
        await next.PassHoursAsync(25);
        await next.DoAsync("apply", ChainOf(declared, 6));
        await next.PassHoursAsync(48);

        var plain = await next.PostAsync("import?paused=true", backup);
        var replaced = await next.DoAsync("import?paused=true&replace=true", backup);
        await next.DoAsync("import?paused=true&replace=true", backup);
        await next.DoAsync("apply", ChainOf(declared, 6));
        await next.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore"}""");
        await next.PassAsync(2);
        await next.DoAsync("retryRun", $$"""{"name": "{{declared}}", "all": true}""");
        await next.PassHoursAsync(24);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(plain.Text, Does.Contain("both would run"));
        Assert.That($"{replaced}", Does.Contain("under another name"));
        Assert.That(next.Tasks.Counters.Tasks, Is.EqualTo(2));
        Assert.That(next.CallsOf("job").Select(DayWorld.DayOf), Is.EquivalentTo([1, 2, 3, 4]));
        Assert.That(next.CallsOf("next").Select(DayWorld.DayOf), Is.EquivalentTo([1, 2, 3, 4]));
    }

    [Test]
    public async Task A_restore_across_a_rename_leaves_no_follower_without_its_task()
    {
        await _world.DoAsync("apply", ChainOf("job", 4));
        using var next = new JobWorld();
        await next.PassAsync(1);
        await next.DoAsync("apply", ChainOf("daily", 4));
        await next.CreateAsync("other", "@after daily");

        var answer = await next.PostAsync("import?paused=true&replace=true", await _world.BackupAsync());

        Assert.That(answer.Text, Does.Contain("follows or needs that name"));
        Assert.That(next.Tasks.FindByName("daily")!.Followers, Has.Length.EqualTo(2));
    }

    [TestCase("updateTask", """ "format": "0 6 * * *" """)]
    [TestCase("dismissRun", """ "until": 1799999000 """)]
    public async Task A_follower_owes_no_night_that_is_no_longer_dismissed_ahead(string call, string fields)
    {
        await _world.CreateAsync("job", "0 4 * * *", Watched);
        await _world.CreateAsync("check", "@after job");
        await _world.CreateAsync("month", "0 9 18 * *", $"{InOrder}, \"needs\": [\"check\"]");
        await _world.OnJobAsync("dismissRun", $"\"until\": {On(5)}");

        await _world.OnJobAsync(call, fields);
        await _world.PassHoursAsync(96);

        Assert.That(
            (_world.DaysOf("check"), _world.DaysOf("month"), await _world.OutstandingAsync()),
            Is.EqualTo(("1 2 3 4", "3", "")));
    }

    [Test]
    public async Task A_skipped_day_that_an_until_has_dismissed_stays_so_at_a_later_hour()
    {
        await _world.CreateAsync("job", "0 4 * * *", $"{Watched}, \"paused\": true");
        await _world.PassHoursAsync(48);
        await _world.OnJobAsync("resumeTask");
        await _world.OnJobAsync("dismissRun", $"\"until\": {On(1, 4)}");
        await _world.OnJobAsync("updateTask", """ "format": "0 6 * * *" """);

        var plan = await _world.BackfillAsync(1, 1, ", \"again\": true, \"dry_run\": true");

        Assert.That(plan.GetProperty("times").GetArrayLength(), Is.Zero, $"{plan}");
    }

    [Test]
    public async Task A_watched_follower_does_not_repeat_a_day_that_has_left_its_history()
    {
        await _world.CreateAsync("job", "0 4 * * *", """ "timezone": "UTC", "done_within": 3600 """);
        await _world.CreateAsync("next", "@after job", "\"keep_runs\": 1");
        await _world.PassHoursAsync(72);

        await _world.OnJobAsync("runTask", $"\"again\": \"{_world.Calls[0].RunId}\"");
        await _world.PassAsync(2);

        Assert.That((_world.DaysOf(), _world.DaysOf("next")), Is.EqualTo(("1 2 3 1", "1 2 3")));
    }

    private static string Chain(string name, string more) => SetOf(
        Declared("next", "next", $"@after {name}"), Declared(name, "job", "0 4 * * *", Watched + more));

    /// <summary>The name "daily" has replaced the name "job".</summary>
    private static string ChainOf(string name, int hour) => SetOf(
        Declared(name, "job", $"0 {hour} * * *", Watched + (name == "job" ? "" : ", \"renamed_from\": \"job\"")),
        Declared("next", "next", $"@after {name}", "\"keep_runs\": 1"));
}
