using System.Globalization;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api.Operations.Calendars;

/// <summary>Tasks whose calendar changes. The clock starts on Friday, 2027-01-15, at 08:00 UTC.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CalendarStoryTests : IDisposable
{
    private const string Previous = "\"day_off\": \"previous\"";
    private const string Next = "\"day_off\": \"next\"";
    private const long HourMs = 3_600_000;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [SetUp]
    public Task SetUpAsync() => SetAsync();

    public void Dispose() => _world.Dispose();

    [TestCase("0 9 15-19 * *", "", "01-15 09, 01-16 09, 01-19 09")]
    [TestCase("0 9 17 * *", Next, "01-19 09")]
    [TestCase("0 9 17,18 * *", Previous, "01-16 09")]
    [TestCase("0 9 * * *", "\"working_days\": [-1, 1]", "01-29 09, 02-01 09")]
    [TestCase("@every 72h", "", "01-21 08, 01-27 08")]
    public async Task A_task_runs_on_working_days_and_has_the_id_of_that_time(string format, string more, string runs)
    {
        await SetAsync(off: "01-18", on: "01-16");
        await CreateAsync(format, more);

        await GoToAsync("02-01 12");

        Assert.That(Runs(), Is.EqualTo(runs));
        Assert.That(_world.Calls.Select(call => JobWorld.StartMs + call.AtMs), Is.EqualTo(_world.Calls.Select(IdOf)));
    }

    [TestCase("0 9 30 * *", Previous, "03-30 09")]
    [TestCase("0 9 * * *", "\"working_days\": [-1]", "02-26 09")]
    public async Task A_payroll_does_not_run_again_when_a_later_day_becomes_a_working_day(
        string format, string more, string next)
    {
        await CreateAsync(format, more);
        await GoToAsync("01-29 12");

        await SetAsync(on: "01-30");
        await GoToAsync("02-01 12");

        Assert.That(Runs(), Is.EqualTo("01-29 09"));
        Assert.That(await NextAsync(), Is.EqualTo(next));
    }

    [TestCase("fire_once", "01-15 07", "ok")]
    [TestCase("skip", "", "skipped")]
    public async Task A_first_run_that_moves_into_the_past_is_missed(string misfire, string runs, string statuses)
    {
        await CreateAsync("0 7 18 * *", $"{Previous}, \"misfire\": \"{misfire}\"");

        await SetAsync(off: "01-18");
        await _world.PassAsync(1);

        Assert.That(Runs(), Is.EqualTo(runs));
        Assert.That(await _world.StatusesAsync("pay"), Does.EndWith(statuses));
        Assert.That(await NextAsync(), Is.EqualTo("02-18 07"));
    }

    [Test]
    public async Task A_new_task_does_not_make_up_for_days_before_it_existed()
    {
        await SetAsync(off: "01-14");
        await CreateAsync("0 9 * * *", "\"misfire\": \"fire_all\"");

        await SetAsync();
        await GoToAsync("01-15 12");

        Assert.That(Runs(), Is.EqualTo("01-15 09"));
    }

    [Test]
    public async Task Runs_that_move_onto_past_runs_have_met_them_until_they_move_back()
    {
        await SetAsync(on: "01-16 01-17");
        await CreateAsync("0 9,15 * * *", Previous);
        await GoToAsync("01-15 16");

        await SetAsync(on: "01-17");
        var whileOff = await NextAsync();
        await SetAsync(on: "01-16 01-17");

        Assert.That((Runs(), whileOff, await NextAsync()), Is.EqualTo(("01-15 09, 01-15 15", "01-17 09", "01-16 09")));
    }

    [Test]
    public async Task The_rest_of_a_day_runs_when_the_day_that_was_merged_into_it_becomes_a_working_day()
    {
        await CreateAsync("0 9,15 15,16 * *", Previous);
        await GoToAsync("01-15 12");

        await SetAsync(on: "01-16");
        await GoToAsync("01-17 00");

        Assert.That(Runs(), Is.EqualTo("01-15 09, 01-15 15, 01-16 15"));
    }

    [Test]
    public async Task A_run_that_cannot_move_back_past_another_run_is_recorded_as_skipped()
    {
        await CreateAsync("0 9 * * *", "\"working_days\": [11, 12, 13]");
        await GoToAsync("01-15 12");

        await SetAsync(on: "01-02 01-03");
        await SetAsync(on: "01-02 01-03", off: "02-01");

        Assert.That(Runs(), Is.EqualTo("01-15 09"));
        Assert.That((await _world.StatusesAsync("pay")).Split(' ').Count(status => status == "skipped"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_day_that_was_made_up_by_hand_does_not_run_again()
    {
        await SetAsync(off: "01-15");
        await CreateAsync("0 9 * * *");
        await GoToAsync("01-15 12");
        await _world.DoAsync("runTask", $$"""{"name": "pay", "scheduled_time": "{{MsOf("01-15 09") / 1000}}"}""");

        await SetAsync();

        Assert.That((Runs(), await NextAsync()), Is.EqualTo(("01-15 09", "01-18 09")));
    }

    [Test]
    public async Task A_time_that_waits_for_a_long_job_follows_the_new_calendar()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await CreateAsync("0 9 15,18 * *", $"{Next}, \"async\": {{\"timeout\": 604800}}");
        await GoToAsync("01-18 10");

        await SetAsync(off: "01-18");
        await _world.StopsAsync(_world.Calls[0], "ok");
        await GoToAsync("01-20 00");

        Assert.That(Runs(), Is.EqualTo("01-15 09, 01-19 09"));
    }

    [Test]
    public async Task A_claim_by_the_old_calendar_is_not_granted()
    {
        await CreateAsync("0 9 * * *");
        await _world.PostAsync("setCalendar", CalendarOf(off: "01-15", on: ""));
        var task = _world.Tasks.FindByName("pay")!;
        var claim = new ClaimRun
        {
            TaskId = task.Id.Value, Revision = task.Revision, Action = ClaimAction.Start, ScheduledMs = task.NextDueMs,
        };

        var owner = _world.Tasks.Ownership.Of(task);
        await _world.Replica.ProposeAsync(TaskCommands.EncodeClaims(owner, task.NextDueMs, [claim]));

        Assert.That(_world.Tasks.Find(task.Id), Is.EqualTo(task));
    }

    [Test]
    public async Task The_next_owner_plans_the_tasks_if_the_old_one_dies_right_after_the_change()
    {
        await CreateAsync("0 9 18 * *", Previous);

        await _world.PostAsync("setCalendar", CalendarOf(off: "01-18", on: ""));
        await _world.RestartAsync(downSeconds: 7200);
        await GoToAsync("01-20 00");

        Assert.That(Runs(), Is.EqualTo("01-15 09"));
    }

    [TestCase("fire_all", "01-15 09, 01-16 09, 01-19 09", 0)]
    [TestCase("fire_once", "01-19 09", 2)]
    [TestCase("skip", "", 3)]
    public async Task A_paused_task_misses_the_runs_of_the_new_calendar(string misfire, string runs, int missed)
    {
        await CreateAsync("0 9 * * *", $"\"paused\": true, \"misfire\": \"{misfire}\"");
        await GoToAsync("01-19 12");

        await SetAsync(off: "01-18", on: "01-16");
        await _world.DoAsync("resumeTask", """{"name": "pay"}""");
        await _world.PassAsync(2);
        await SetAsync(off: "01-18 01-20", on: "01-16");

        Assert.That((Runs(), await NextAsync()), Is.EqualTo((runs, "01-21 09")));
        Assert.That(_world.Tasks.FindByName("pay")!.MissedCount, Is.EqualTo(missed));
    }

    [Test]
    public async Task A_run_that_waits_in_a_paused_queue_follows_the_change()
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await CreateAsync("0 9 * * *", "\"queue\": \"bank\"");
        await GoToAsync("01-15 12");

        await SetAsync(off: "01-15");

        Assert.That(await NextAsync(), Is.EqualTo("01-18 09"));
    }

    [Test]
    public async Task A_task_without_working_days_finishes_and_comes_back_with_new_ones()
    {
        await CreateAsync("0 9 * * *", $"\"end_at\": \"{MsOf("01-17 00") / 1000}\"");

        await SetAsync(off: "01-15");
        var without = await _world.StateAsync("pay");
        await SetAsync(off: "01-15", on: "01-16");

        Assert.That((without, await NextAsync()), Is.EqualTo(("expired", "01-16 09")));
    }

    [Test]
    public async Task A_task_outlasts_a_calendar_that_is_extended_too_late([Values] bool isMemoryShort)
    {
        await _world.DoAsync("setCalendar", """{"name": "cn", "weekdays": [], "on": ["2027-01-15"]}""");
        await CreateAsync("0 9 * * *");
        await GoToAsync("01-18 12");
        if (isMemoryShort)
        {
            await new EarlySweep(_world.Tasks, _world.Proposer, _world.Self, new FiringOptions(), _world.Clock)
                .RunAsync(long.MaxValue, CancellationToken.None);
        }

        await _world.DoAsync("setCalendar", """{"name": "cn", "weekdays": [], "on": ["2027-01-15", "2027-01-19"]}""");
        await GoToAsync("01-19 10");

        Assert.That(Runs(), Is.EqualTo("01-15 09, 01-19 09"));
    }

    [TestCase("0 9 * * *", "\"end_at\": \"2027-01-17T10:00:00Z\"", "01-17")]
    [TestCase("0 0 9 15-17 1 ? 2027", "", "01-17")]
    [TestCase("0 9 * * *", "\"max_runs\": 1", "01-16")]
    public async Task A_finished_task_is_removed_when_no_working_day_can_bring_it_back(
        string format, string more, string day)
    {
        await CreateAsync(format, more);
        await GoToAsync($"{day} 08");
        var before = await _world.StateAsync("pay");

        await GoToAsync($"{day} 11");

        Assert.That((before, _world.State.FindByName("pay")), Is.EqualTo(("completed", default(TaskRecord))));
    }

    [Test]
    public async Task A_change_gives_no_run_beyond_max_runs()
    {
        await CreateAsync("0 9 * * *", "\"max_runs\": 1");
        await GoToAsync("01-15 09");

        await SetAsync(on: "01-16");

        Assert.That(await _world.StateAsync("pay"), Is.EqualTo("completed"));
    }

    [Test]
    public async Task An_interval_keeps_its_phase_when_a_day_comes_back()
    {
        await CreateAsync("@every 25h");
        var before = await NextAsync();

        await SetAsync(on: "01-17");

        Assert.That((before, await NextAsync()), Is.EqualTo(("01-18 11", "01-17 10")));
    }

    [TestCase("\"calendar\": \"always\"")]
    [TestCase(Next)]
    [TestCase("\"calendar\": \"always\", \"start_at\": \"1800000000\"")]
    public async Task An_update_does_not_repeat_a_moved_run(string change)
    {
        await _world.DoAsync("setCalendar", """{"name": "always", "on": ["2027-01-16", "2027-01-17"]}""");
        await CreateAsync("0 9 17 * *", Previous);
        await GoToAsync("01-15 12");

        var update = await _world.PostAsync("updateTask", $$"""{"name": "pay", {{change}} }""");

        Assert.That(update.Code, Is.Zero, update.Text);
        Assert.That((Runs(), await NextAsync()), Is.EqualTo(("01-15 09", "02-17 09")));
    }

    [Test]
    public async Task An_earlier_start_at_does_not_make_up_for_the_past()
    {
        await CreateAsync("0 9 * * *", $"\"start_at\": \"{MsOf("01-19 00") / 1000}\"");
        await GoToAsync("01-18 12");

        await _world.DoAsync("updateTask", """{"name": "pay", "start_at": null}""");

        Assert.That((Runs(), await NextAsync()), Is.EqualTo(("", "01-19 09")));
    }

    [Test]
    public async Task An_update_adds_and_removes_a_calendar()
    {
        await _world.CreateAsync("pay", "0 9 16 * *", "\"timezone\": \"UTC\"");
        await GoToAsync("01-16 12");

        await _world.DoAsync("updateTask", $$"""{"name": "pay", "calendar": "cn", {{Next}} }""");
        var added = await NextAsync();
        await SetAsync(off: "02-16");
        var moved = await NextAsync();
        await _world.DoAsync("updateTask", """{"name": "pay", "calendar": null, "day_off": null}""");

        Assert.That((added, moved, await NextAsync()), Is.EqualTo(("02-16 09", "02-17 09", "02-16 09")));
        await _world.DoAsync("deleteCalendar", """{"name": "cn"}""");
    }

    [TestCase("backup")]
    [TestCase("export")]
    public async Task A_restored_task_remembers_its_runs(string call)
    {
        await CreateAsync("0 9 17 * *", Previous);
        await GoToAsync("01-15 12");
        using var restored = new JobWorld();
        await restored.DoAsync("setCalendar", CalendarOf(off: "", on: ""));

        await restored.DoAsync("import?paused=false", await _world.BackupAsync(call));
        await restored.DoAsync("setCalendar", CalendarOf(off: "", on: "01-17"));

        var task = restored.Tasks.FindByName("pay")!;
        Assert.That((task.NextDueMs, restored.Tasks.Calendars.IsOutdated(task)), Is.EqualTo((MsOf("02-17 09"), false)));
    }

    [Test]
    public async Task Many_tasks_follow_one_change_with_few_log_entries()
    {
        var tasks = Enumerable.Range(0, 100).Select(static number =>
            JobWorld.TaskOf($"t{number}", "0 9 * * *", "\"calendar\": \"cn\", \"timezone\": \"UTC\""));
        await _world.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', tasks)}}]}""");
        var entries = _world.LogLength;

        await SetAsync(off: "01-15");
        await _world.PassAsync(2);

        var times = _world.Tasks.Calendars.TasksOf("cn").Select(id => _world.Tasks.Find(id)!.NextDueMs);
        Assert.That(times, Has.Exactly(100).EqualTo(MsOf("01-18 09")));
        Assert.That(_world.LogLength - entries, Is.LessThan(20));
    }

    [Test]
    public async Task Future_runs_are_listed_and_counted_by_the_calendar()
    {
        await SetAsync(off: "01-19");
        await CreateAsync("0 9 * * *");

        var listed = await _world.GetAsync(
            $"listRuns?status=due&since={JobWorld.StartMs / 1000}&until={MsOf("01-21 00") / 1000}");

        Assert.That(
            listed.GetProperty("runs").EnumerateArray()
                .Select(static run => TextOf(run.GetProperty("scheduled_time").GetString()!)),
            Is.EqualTo(["01-15 09", "01-18 09", "01-20 09"]));
        var timeline = await _world.GetAsync(
            $"timeline?from={MsOf("01-15 00") / 1000}&to={MsOf("01-21 00") / 1000}&step=86400");
        Assert.That(
            timeline.GetProperty("steps").EnumerateArray()
                .Select(static day => day.TryGetProperty("due", out var due) ? due.GetInt32() : 0),
            Is.EqualTo([1, 0, 0, 1, 0, 1]));
    }

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 6 })]
    [Category("Slow")]
    public async Task Monthly_tasks_run_once_a_month_whatever_happens(int seed)
    {
        var random = new Random(seed);
        (string Format, string More)[] kinds =
            [("0 9 25 * *", Previous), ("0 9 25 * *", Next), ("0 9 * * *", "\"working_days\": [-1]")];
        foreach (var (format, more) in kinds)
            await CreateAsync(format, $"{more}, \"misfire\": \"fire_all\"", name: $"t{_world.LogLength}");

        for (var day = new DateOnly(2027, 1, 16); day < new DateOnly(2027, 7, 10); day = day.AddDays(1))
        {
            await SetAroundAsync(day, random);
            await (random.Next(10) == 0 ? _world.RestartAsync(downSeconds: 0) : Task.CompletedTask);
            await (random.Next(2) == 0 ? _world.StepAsync() : Task.CompletedTask);
            _world.Clock.Advance(24 * HourMs);
            await _world.StepAsync();
        }

        var runs = _world.Calls.GroupBy(static call => call.Task, static call => call.RunId);
        Assert.That(runs.Select(static ids => (ids.Count(), ids.Distinct().Count())), Has.Exactly(3).EqualTo((6, 6)));
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task Frequent_tasks_run_only_on_working_days_and_repeat_no_id([Range(1, 4)] int seed)
    {
        var random = new Random(seed);
        string[] rules = ["\"day_off\": \"skip\"", Previous, Next, "\"working_days\": [1, 2, 3, -3, -1]"];
        foreach (var rule in rules)
        {
            await CreateAsync("0 3,9,15 * * *", $"{rule}, \"misfire\": \"fire_all\"", $"t{_world.LogLength}");
            await CreateAsync("0 3,9,15 * * *", $"{rule}, \"keep_runs\": 1", $"t{_world.LogLength}");
        }

        for (var step = 0; step < 150; step++)
        {
            var (calls, nowMs) = (_world.Calls.Count, _world.Clock.NowMs);
            if (random.Next(3) == 0)
                await SetAroundAsync(DateOnly.FromDateTime(DateTime.UnixEpoch.AddMilliseconds(nowMs)), random);
            _world.Clock.Advance(random.Next(1, 9) * HourMs);
            await _world.PassAsync(1);

            var days = _world.Tasks.Calendars.Find("cn")!.Days;
            var dates = _world.Calls.Skip(calls)
                .Select(static call => DateOnly.FromDateTime(DateTime.UnixEpoch.AddMilliseconds(IdOf(call))));
            Assert.That(dates.Where(date => !days.IsWorkingDay(date)), Is.Empty, $"step {step}");
        }

        Assert.That(_world.Calls.Select(static call => call.RunId).ToArray(), Is.Unique.And.Length.AtLeast(200));
    }

    [TestCase("", "01-18 09")]
    [TestCase(Next, "01-20 09")]
    public async Task After_a_clock_was_ahead_only_a_task_whose_runs_cannot_move_goes_back(string more, string next)
    {
        await SetAsync(off: "01-15");
        await CreateAsync("0 9 * * *", more);
        await _world.RestartAsync(downSeconds: 100 * 3600);

        await RewindAsync(fromMs: _world.Clock.NowMs, toMs: JobWorld.StartMs);

        Assert.That(await NextAsync(), Is.EqualTo(next));
        Assert.That(_world.Tasks.Calendars.IsOutdated(_world.Tasks.FindByName("pay")!), Is.False);
    }

    [Test]
    public async Task A_corrected_clock_does_not_drop_a_time_that_a_new_calendar_has_just_added()
    {
        await CreateAsync("0 9 * * *");
        await GoToAsync("01-16 08");
        await _world.PostAsync("setCalendar", CalendarOf(off: "", on: "01-16 01-17"));
        _world.Clock.Advance(2 * HourMs);

        await RewindAsync(fromMs: _world.Clock.NowMs + HourMs, toMs: _world.Clock.NowMs);
        await GoToAsync("01-17 12");

        Assert.That(Runs(), Is.EqualTo("01-15 09, 01-16 09, 01-17 09"));
    }

    [Test]
    public async Task A_clock_that_is_seconds_behind_gives_a_new_interval_no_run_at_its_start()
    {
        await _world.CreateAsync("pay", "@every 1h");

        await RewindAsync(fromMs: JobWorld.StartMs + HourMs, toMs: JobWorld.StartMs - 3000);

        Assert.That(await NextAsync(), Is.EqualTo("01-15 09"));
    }

    [Test]
    public async Task A_snapshot_has_the_calendars_and_knows_their_tasks()
    {
        await SetAsync(off: "01-18", on: "01-16");
        await CreateAsync("0 9 * * *");
        var (state, loaded) = ((SchedulerState)_world.Tasks, new SchedulerState());

        await loaded.RestoreAsync(new MemoryStream(await StateFixture.SnapshotOf(state)), CancellationToken.None);

        Assert.That((loaded.StateHash(), loaded.Calendars.CountTasks("cn")), Is.EqualTo((state.StateHash(), 1)));
        Assert.That(loaded.Calendars.IsOutdated(loaded.FindByName("pay")!), Is.False);
    }

    private static long IdOf(JobWorld.Call call) => long.Parse(call.RunId.Split('-')[^1], CultureInfo.InvariantCulture);

    private static long MsOf(string time) => DateTimeOffset
        .ParseExact($"2027-{time}", "yyyy-MM-dd HH", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal)
        .ToUnixTimeMilliseconds();

    private static string TextOf(string seconds) => DateTimeOffset
        .FromUnixTimeSeconds((long)decimal.Parse(seconds, CultureInfo.InvariantCulture))
        .ToString("MM-dd HH", CultureInfo.InvariantCulture);

    private static string CalendarOf(string off, string on)
    {
        return $$"""{"name": "cn", "off": [{{DatesOf(off)}}], "on": [{{DatesOf(on)}}]}""";

        static string DatesOf(string days) =>
            string.Join(',', days.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(day => $"\"2027-{day}\""));
    }

    private async Task SetAsync(string off = "", string on = "") =>
        await _world.DoAsync("setCalendar", CalendarOf(off, on));

    /// <summary>Changes random days before and after a day. The node does not get to act on it yet.</summary>
    private async Task SetAroundAsync(DateOnly day, Random random)
    {
        var near = Enumerable.Range(-4, 9).Select(day.AddDays).Where(_ => random.Next(3) == 0)
            .ToLookup(_ => random.Next(2), static date => date.ToString("MM-dd", CultureInfo.InvariantCulture));
        await _world.PostAsync("setCalendar", CalendarOf(string.Join(' ', near[0]), string.Join(' ', near[1])));
    }

    private async Task CreateAsync(string format, string more = "", string name = "pay") => await _world.CreateAsync(
        name, format, $"\"calendar\": \"cn\", \"timezone\": \"UTC\" {(more.Length == 0 ? "" : ",")} {more}");

    private async Task GoToAsync(string time)
    {
        while (_world.Clock.NowMs < MsOf(time))
        {
            _world.Clock.Advance(HourMs - (_world.Clock.NowMs % HourMs));
            await _world.StepAsync();
        }
    }

    /// <summary>Moves due times back, as the owner does when its clock is corrected.</summary>
    private async Task RewindAsync(long fromMs, long toMs)
    {
        var rewind = new DueRewind(
            _world.Tasks, _world.Replica, static () => true, _world.Self, new ManualClock(toMs), NullLogger.Instance);
        rewind.ClockSetBack(fromMs);
        await rewind.RunOnceAsync(CancellationToken.None);
    }

    private string Runs() => string.Join(", ", _world.Calls.Select(static call => TextOf(call.Time)));

    private async Task<string> NextAsync() =>
        TextOf((await _world.GetAsync("queryTask?name=pay")).GetProperty("next_run_time").GetString()!);
}
