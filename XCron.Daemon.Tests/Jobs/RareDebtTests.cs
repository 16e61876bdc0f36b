using System.Net;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Faults in the debts of a task that the simulation has found, each in the fewest steps.</summary>
internal sealed class RareDebtTests
{
    private const string Watched = """ "done_within": 5, "retry": {"max_attempts": 1} """;

    [Test]
    public async Task A_new_schedule_ends_future_debts_that_a_wrong_clock_has_named()
    {
        using var world = new JobWorld();
        await world.CreateAsync("job", Every10, "\"done_within\": 1");
        await world.OnJobAsync("pauseTask");
        var task = world.Tasks.FindByName("job")!;
        var times = new OwedTimes { Times = { new EvenTimes { FirstMs = Ms(10), StepMs = 10_000, More = 2 } } };
        var watch = new WatchTask { TaskId = task.Id.Value, Revision = task.Revision, Owed = times };
        await world.Proposer.ProposeAsync(TaskCommands.EncodeWatch(new() { NowMs = Ms(35), Tasks = { watch } }));
        world.Clock.Advance(12_000);

        await world.OnJobAsync("updateTask", "\"format\": \"@hourly\"");

        Assert.That(
            world.Tasks.FindByName("job")!.Ledger!.Debts.Select(static debt => debt.ScheduledMs),
            Is.EqualTo([Ms(10)]));
    }

    [Test]
    public async Task With_only_latest_a_dismissal_does_not_settle_the_times_up_to_one_that_a_wrong_clock_has_named()
    {
        using var world = Failing();
        await world.CreateAsync("job", Every10, $"{Watched}, \"only_latest\": true");
        await world.PassAsync(16);
        var task = DebtRules.AddDebts(world.Tasks.FindByName("job")!, Owed(seconds: 3600));

        var ledger = DebtRules.Dismiss(task.Ledger!, Ms(10), world.Clock.NowMs);

        var later = DebtRules.AddDebts(task with { Ledger = ledger }, Owed(seconds: 20)).Ledger!;
        Assert.That((later.Owes(Ms(10)), later.Owes(Ms(20))), Is.EqualTo((false, true)));

        static OwedTimes Owed(int seconds) => new() { Times = { new EvenTimes { FirstMs = Ms(seconds) } } };
    }

    [Test]
    public async Task With_only_latest_a_skipped_time_that_the_ledger_does_not_list_stays_dismissed()
    {
        using var world = Failing();
        await world.CreateAsync("job", Every10, $"{Watched}, \"only_latest\": true, \"misfire\": \"skip\"");
        await world.OnJobAsync("pauseTask");
        await world.PassAsync(46);
        await world.OnJobAsync("resumeTask");
        Assert.That(await world.RowsAsync(), Is.EqualTo("10-40 skipped"));

        await world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{At(20)}\"");

        var time = TaskRunsView.WithoutFailureLog(world.Tasks.FindByName("job")!).At(Ms(20));
        Assert.That(time.Status, Is.EqualTo(TimeStatus.Dismissed));
    }

    [Test]
    public async Task A_switch_to_only_latest_does_not_bring_back_a_skipped_time_that_was_dismissed()
    {
        using var world = Failing();
        await world.CreateAsync("job", Every10, $"{Watched}, \"misfire\": \"skip\"");
        await world.OnJobAsync("pauseTask");
        await world.PassAsync(16);
        await world.OnJobAsync("resumeTask");
        await world.PassAsync(5);
        await world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{At(10)}\"");
        Assert.That(await world.RowsAsync(), Does.StartWith("10 skipped"));

        await world.OnJobAsync("updateTask", "\"only_latest\": true");

        var unsettled = TaskRunsView.WithoutFailureLog(world.Tasks.FindByName("job")!).Unsettled;
        Assert.That(unsettled.Select(static time => time.ScheduledMs), Is.EqualTo([Ms(20)]));
    }

    [Test]
    public async Task An_interval_keeps_its_rhythm_and_its_waiting_time_after_its_calendar_had_no_working_day_left()
    {
        using var world = new JobWorld();
        await world.DoAsync("setCalendar", """{"name": "cn"}""");
        await world.CreateAsync(
            "job", "@every 10s", $$""" "calendar": "cn", "end_at": "{{At(3600)}}", "async": {"timeout": 600} """);
        await world.PassAsync(21);
        var waitingMs = world.Tasks.FindByName("job")!.QueuedDueMs;

        await world.DoAsync("setCalendar", """{"name": "cn", "off": ["2027-01-15"]}""");
        Assert.That(world.Tasks.FindByName("job") is { NextDueMs: 0, QueuedDueMs: 0 }, Is.True);
        await world.DoAsync("setCalendar", """{"name": "cn", "off": []}""");
        await world.PassAsync(1);

        var task = world.Tasks.FindByName("job")!;
        Assert.That((waitingMs, task.QueuedDueMs, task.NextDueMs), Is.EqualTo((Ms(20), Ms(20), Ms(30))));
    }

    [Test]
    public async Task What_0_4_has_dismissed_of_an_interval_stays_settled_under_a_cron_expression()
    {
        using var world = Failing(ClusterVersion.V04);
        await world.CreateAsync("job", "@every 10s", $"{Watched}, \"start_at\": \"{At(10)}.5\"");
        await world.PassAsync(36);
        await world.OnJobAsync("dismissRun", $"\"until\": \"{At(35)}\"");
        await world.RaiseToAsync(ClusterVersions.Newest);

        await world.OnJobAsync("updateTask", "\"format\": \"0 3 * * *\"");

        Assert.That(await world.RowsAsync(), Is.EqualTo("20.500 failed, 30.500 failed"));
        Assert.That(TaskRunsView.WithoutFailureLog(world.Tasks.FindByName("job")!).Unsettled, Is.Empty);
    }

    [Test]
    public async Task A_restored_task_counts_the_number_of_a_retried_run_that_is_newer_than_its_backup()
    {
        using var world = Failing();
        await world.CreateAsync("job", Every10, Watched);
        var restored = world.Tasks.FindByName("job")!;
        await world.PassAsync(11);
        var failed = world.Tasks.FindByName("job")!.LastRun!;

        var task = ReopenRules.Reopen(restored, failed, world.Clock.NowMs, ClusterVersions.Newest);

        // No node could load a snapshot with an open run above that number.
        Assert.That(task.RunSequence, Is.EqualTo(task.Run!.Sequence).And.Not.Zero);
    }

    [Test]
    public async Task A_run_by_hand_does_not_take_a_time_that_an_update_has_just_made_due()
    {
        using var world = Failing();
        await world.CreateAsync("job", Every10, Watched);
        world.Clock.Advance(10_050);

        // The proposer has seen an earlier schedule, which did not have this time.
        var run = new RunTask { Name = "job", NowMs = world.Clock.NowMs, ScheduledMs = Ms(10), OffSchedule = true };
        var outcome = await world.Proposer.ProposeAsync(TaskCommands.EncodeRun(run));
        await world.PassAsync(2);

        Assert.That(((ProposeOutcome.Applied)outcome).Result.Code, Is.EqualTo(ResultCode.StillDue));
        Assert.That(world.CallsOf("job"), Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_cancelled_retry_of_a_repetition_does_not_pass_for_a_success_once_it_is_forgotten(
        [Values(ClusterVersion.V04, ClusterVersions.Newest)] ClusterVersion version)
    {
        using var world = Failing(version);
        await world.CreateAsync("job", Every10, $"{Watched}, \"keep_runs\": 2");
        await world.PassAsync(11);
        await world.OnJobAsync("runTask", $"\"again\": \"{world.Calls[0].RunId}\"");
        await world.PassAsync(1);
        var repetition = $$"""{"run_id": "{{world.Calls[1].RunId}}"}""";
        await world.PostAsync("retryRun", repetition);
        await world.SendAndHangAsync();
        await world.DoAsync("cancelRun", repetition);
        Assert.That(await world.RowsAsync(), Does.Contain("cancelled"));
        await world.PassAsync(40);

        await world.RaiseToAsync(ClusterVersions.Newest);

        var unsettled = (await world.GetAsync("listRuns?status=unsettled&name=job")).GetProperty("runs");
        Assert.That(unsettled.EnumerateArray().Select(static row => SecondsOf(row)), Does.Contain(10));
    }

    [Test]
    public async Task A_dismissed_time_that_is_still_due_stays_dismissed_after_a_day_off_that_is_taken_back()
    {
        using var world = Failing();
        await SetDaysOffAsync("");
        await world.CreateAsync("job", Every10, $"{Watched}, \"calendar\": \"bank\", \"timezone\": \"UTC\"");
        await world.OnJobAsync("pauseTask");
        await world.PassAsync(16);
        await world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{At(10)}\"");

        await SetDaysOffAsync("\"2027-01-15\"");
        await SetDaysOffAsync("");
        await world.PassAsync(10);

        Assert.That(await world.OutstandingAsync(), Is.EqualTo("job 20 paused"));

        async Task SetDaysOffAsync(string days)
        {
            await world.DoAsync("setCalendar", $$"""{"name": "bank", "off": [{{days}}]}""");
            await world.PassAsync(0.1);
        }
    }

    private static long Ms(int seconds) => JobWorld.StartMs + (seconds * 1000L);

    private static JobWorld Failing(ClusterVersion version = ClusterVersions.Newest) =>
        new(version) { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
}
