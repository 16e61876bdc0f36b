using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Watched tasks after their clock was ten minutes ahead.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CorrectedLedgerTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Latest = $""" "done_within": 5, "only_latest": true, {Once} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task The_next_failure_is_reported([Values("job", "next")] string failing, [Values] bool isLatest)
    {
        await _world.CreateAsync("job", Every10, isLatest ? Latest : $"\"done_within\": 5, {Once}");
        await _world.CreateAsync("next", "@after job", Once);
        await JumpAsync();

        await CorrectAsync();
        _world.Respond = call =>
            JobWorld.Always(call.Task == failing ? HttpStatusCode.BadGateway : HttpStatusCode.OK)(call);

        await ExpectAsync($"{failing} 10 failed");
    }

    [Test]
    public async Task A_watch_that_began_too_early_counts_from_the_correction([Values] bool isPaused)
    {
        await _world.CreateAsync("job", Every10, isPaused ? "\"paused\": true" : Once);
        await JumpAsync();
        await _world.OnJobAsync("updateTask", "\"done_within\": 5");

        await CorrectAsync();
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);

        await ExpectAsync(isPaused ? "job 10 paused" : "job 10 failed");
    }

    [Test]
    public async Task A_paused_task_owes_no_time_that_is_still_to_come([Values] bool isDismissed)
    {
        await _world.CreateAsync("job", Every10, $"{Latest}, \"paused\": true");
        await JumpAsync();
        if (isDismissed)
            await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": \"{At(10)}\"");

        await CorrectAsync();

        Assert.That(await _world.OutstandingAsync(), Is.Empty);
        await ExpectAsync("job 10 paused");
    }

    [Test]
    public async Task An_early_run_that_succeeds_after_the_correction_pays_for_no_coming_time()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, $$""" {{Latest}}, "async": {"timeout": 600} """);
        await JumpAsync();

        await CorrectAsync();
        await _world.StopsAsync(_world.Calls.Single(), "ok");

        await ExpectAsync("job 10 running");
    }

    [TestCase(""" "format": "*/5 * * * * *" """, 5, 10, 15)]
    [TestCase(""" "calendar": "always" """, 10)]
    public async Task A_new_schedule_counts_from_the_right_time(string change, params int[] seconds)
    {
        await _world.DoAsync(
            "setCalendar", """{"name": "always", "weekdays": ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]}""");
        await _world.CreateAsync("job", Every10, "\"done_within\": 5");
        await JumpAsync();
        await CorrectAsync();

        await _world.OnJobAsync("updateTask", change);
        await _world.PassAsync(15);

        Assert.That(
            _world.Calls.Select(static call => call.Time),
            Is.EqualTo(seconds.Prepend(600).Select(static second => $"{At(second)}")));
    }

    [Test]
    public async Task A_new_schedule_leaves_out_a_time_that_ran_early()
    {
        await _world.CreateAsync("job", Every10, "\"done_within\": 5");
        await JumpAsync();
        await CorrectAsync();

        await _world.OnJobAsync("updateTask", """ "format": "*/10 * * * *" """);

        Assert.That(_world.Tasks.FindByName("job")!.NextDueMs, Is.EqualTo(JobWorld.StartMs + 1_200_000));
    }

    [Test]
    public async Task A_calendar_that_drops_a_waiting_time_counts_from_the_right_time()
    {
        const string Days = """ "name": "days", "weekdays": ["mon", "tue", "wed", "thu", "fri", "sat", "sun"] """;
        await _world.DoAsync("setCalendar", $"{{{Days}}}");
        await _world.CreateAsync("job", Every10, """ "calendar": "days", "async": {"timeout": 500} """);
        await JumpAsync();
        await _world.StopsAsync(_world.Calls[0], "ok");
        await CorrectAsync();
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.PassAsync(20);
        Assert.That(_world.Tasks.FindByName("job")!.QueuedDueMs, Is.EqualTo(JobWorld.StartMs + 20_000));

        await _world.DoAsync("setCalendar", $$"""{{{Days}}, "off": ["2027-01-15"]}""");
        await _world.PassAsync(1);
        Assert.That(_world.Tasks.FindByName("job")!.QueuedDueMs, Is.Zero);
        await _world.DoAsync("setCalendar", $$"""{{{Days}}, "off": []}""");
        await _world.PassAsync(1);

        Assert.That(_world.Tasks.FindByName("job")!.NextDueMs, Is.EqualTo(JobWorld.StartMs + 30_000));
    }

    /// <summary>Here the later time was the right one.</summary>
    [Test]
    public async Task A_clock_that_is_set_back_keeps_the_times_of_a_former_schedule()
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await world.CreateAsync("job", "2,6 * * * *", """ "timezone": "UTC", "done_within": 5, "paused": true """);
        world.Clock.Set(JobWorld.StartMs + 600_000);
        await world.PassAsync(1);
        await world.OnJobAsync("updateTask", """ "format": "1 * * * *" """);
        Assert.That(await world.OutstandingAsync(), Is.EqualTo("job 120 skipped, job 360 skipped"));

        await CorrectAsync(world);

        Assert.That(await world.OutstandingAsync(), Is.EqualTo("job 120 skipped, job 360 skipped"));
    }

    /// <summary>
    /// The schedule changes at 12:00. The clock then jumps to <paramref name="shownHour"/>, and is corrected to 11:00.
    /// The result lists the hours of the runs that were sent.
    /// </summary>
    [TestCase("0 9 * * *", "0 18 * * *", 12, ExpectedResult = "9")]
    [TestCase("0 9 * * *", "0 18 * * *", 23, ExpectedResult = "9")]
    [TestCase("0 10,20 * * *", "0 13,22 * * *", 12, ExpectedResult = "10 22")]
    [TestCase("0 10,20 * * *", "0 13,22 * * *", 21, ExpectedResult = "10 22")]
    public async Task<string> A_clock_that_is_set_back_gives_no_further_run_to_the_day_of_a_new_hour(
        string before, string after, int shownHour)
    {
        await _world.CreateAsync("job", before, DayWorld.Watched);
        await _world.PassHoursAsync(4);
        await _world.OnJobAsync("updateTask", $"\"format\": \"{after}\"");
        _world.Clock.Set(DayWorld.On(0, shownHour) * 1000);
        await _world.PassAsync(1);

        await CorrectAsync(_world, DayWorld.On(0, 11) * 1000);
        await _world.PassHoursAsync(12);

        Assert.That(await _world.OutstandingAsync(), Is.Empty);
        return string.Join(
            ' ', _world.Calls.Select(static call => (long.Parse(call.Time, provider: null) - DayWorld.On(0)) / 3600));
    }

    private Task JumpAsync()
    {
        _world.Clock.Set(JobWorld.StartMs + 600_000);
        return _world.PassAsync(1);
    }

    private Task CorrectAsync() => CorrectAsync(_world);

    private static async Task CorrectAsync(JobWorld world, long toMs = JobWorld.StartMs + 1000)
    {
        var aheadMs = world.Clock.NowMs;
        world.Clock.Set(toMs);
        var rewind = new DueRewind(
            world.Tasks, world.Proposer, static () => true, world.Self, world.Clock, NullLogger.Instance);
        rewind.ClockSetBack(aheadMs);
        await rewind.RunOnceAsync(CancellationToken.None);
        var length = world.LogLength;
        await rewind.RunOnceAsync(CancellationToken.None);
        Assert.That(world.LogLength, Is.EqualTo(length), "a second pass finds nothing to do");
        await world.StepAsync();
    }

    private async Task ExpectAsync(string outstanding)
    {
        await _world.PassAsync(15);
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo(outstanding));
        Assert.That(
            _world.Tasks.Alerts.Incidents.Where(static one => one.Closed == 0).Select(static one => one.Kind),
            Does.Contain(IncidentKind.RunsOutstanding));
    }
}
