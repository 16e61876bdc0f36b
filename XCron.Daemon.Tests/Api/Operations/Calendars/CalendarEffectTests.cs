using System.Globalization;
using System.Net;
using System.Text.Json;
using XCron.Daemon.Api.Operations.Calendars;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Tests.Jobs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api.Operations.Calendars;

/// <summary>The runs that a new calendar changes. The clock starts on Friday, 2027-01-15, at 08:00 UTC.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CalendarEffectTests : IDisposable
{
    private const string Previous = "\"day_off\": \"previous\"";
    private const string Next = "\"day_off\": \"next\"";
    private const long HourMs = 3_600_000;
    private const long DayMs = 24 * HourMs;

    private readonly JobWorld _world = NewWorld();

    [SetUp]
    public Task SetUpAsync() => _world.DoAsync("setCalendar", CalendarOf());

    public void Dispose() => _world.Dispose();

    [TestCase("0 9 * * *", "", "03-25", "03-27", "03-25 09>, >03-27 09")]
    [TestCase("* * * * * *", "", "03-25", "", "03-25 00> 86400")]
    [TestCase("@every 6h", "", "01-15", "", "01-15 14> 2")]
    [TestCase("0 9 25 * *", Previous, "03-24 03-25", "", "03-25 09>03-23 09")]
    [TestCase("0 9,15 25 * *", Next, "03-25 03-26", "", "03-25 09>03-29 09 2")]
    [TestCase("0 9 * * *", "\"working_days\": [10]", "03-01", "", "03-12 09>03-15 09")]
    [TestCase("0 9 * * *", "\"max_runs\": 3", "01-18 03-25", "", "01-18 09>, >01-20 09")]
    [TestCase("0 9 * * *", "\"paused\": true", "03-25", "", "03-25 09>")]
    [TestCase("0 9 * * *", "\"end_at\": \"2027-03-01T00:00:00Z\"", "03-25", "", null)]
    [TestCase("0 9 1 * *", "\"day_off\": \"skip\"", "03-25", "03-27", null)]
    public async Task A_dry_run_names_the_runs_that_change_however_far_off(
        string format, string more, string off, string on, string? changes)
    {
        await CreateAsync(_world, "pay", format, more);
        var entries = _world.LogLength;

        var effect = await SetAsync(CalendarOf(off, on, ", \"dry_run\": true"));

        Assert.That(effect.Tasks.Select(TextOf).SingleOrDefault(), Is.EqualTo(changes));
        Assert.That((effect.Affected, _world.LogLength), Is.EqualTo((changes is null ? 0 : 1, entries)));
    }

    [Test]
    public async Task Days_are_those_of_the_tasks_zone_and_other_weekdays_change_later_runs_too()
    {
        await _world.CreateAsync("pay", "0 1 * * *", "\"calendar\": \"cn\", \"timezone\": \"Pacific/Auckland\"");

        var task = (await SetAsync("""{"name": "cn", "weekdays": ["tue", "wed", "thu", "fri"]}""")).Tasks.Single();

        Assert.That(TextOf(task), Is.EqualTo("01-17 12>, 01-24 12>, 01-31 12>, 02-07 12>, 02-14 12>"));
        Assert.That(task.More);
    }

    [TestCase("\"misfire\": \"fire_once\"", 1)]
    [TestCase("\"misfire\": \"skip\"", 0)]
    [TestCase("\"paused\": true", 0)]
    public async Task A_run_that_starts_at_once_is_named_before_older_tasks(string more, int starts)
    {
        for (var task = 0; task < 21; task++)
            await CreateAsync(_world, $"daily{task}", "0 9 * * *");
        await CreateAsync(_world, "pay", "0 7 18 * *", $"{Previous}, {more}");

        var effect = await SetAsync(CalendarOf(off: "01-18"));
        await _world.PassAsync(1);

        using (Assert.EnterMultipleScope())
        {
            Assert.That((effect.Affected, effect.Tasks.Count, effect.RunsNow), Is.EqualTo((22, 20, starts)));
            Assert.That(effect.Tasks[0].Name, Is.EqualTo(starts > 0 ? "pay" : "daily0"));
            Assert.That(_world.Calls.Select(DueOf), Is.EqualTo(Enumerable.Repeat(effect.Tasks[0].RunsNow, starts)));
        }
    }

    [Test]
    public async Task A_day_that_was_partly_merged_into_today_adds_only_the_runs_that_are_left()
    {
        await CreateAsync(_world, "pay", "0 9,15 15,16 * *", Previous);
        await RunUntilAsync(_world, JobWorld.StartMs + (4 * HourMs));

        var effect = await SetAsync(CalendarOf(on: "01-16"));

        Assert.That(TextOf(effect.Tasks.Single()), Is.EqualTo(">01-16 15"));
    }

    [Test]
    public async Task A_time_that_waits_for_an_earlier_run_moves_too()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await CreateAsync(_world, "pay", "0 9,15 15 * *", $$"""{{Next}}, "async": {"timeout": "2d"}""");
        await RunUntilAsync(_world, JobWorld.StartMs + (8 * HourMs));

        var effect = await SetAsync(CalendarOf(off: "01-15"));

        Assert.That(TextOf(effect.Tasks.Single()), Is.EqualTo("01-15 15>01-18 15"));
    }

    [Test]
    [Category("Slow")]
    public async Task The_effect_is_the_difference_between_the_runs_with_and_without_the_change([Range(1, 8)] int seed)
    {
        using var unchanged = NewWorld();
        await PrepareAsync(unchanged, new Random(seed));
        var calendar = await PrepareAsync(_world, new Random(seed));
        var earlierCalls = _world.Calls.Count;

        var effect = await SetAsync(calendar);
        await _world.PassAsync(5);
        var atOnce = _world.Calls.Skip(earlierCalls).GroupBy(static call => call.Task)
            .ToDictionary(static calls => calls.Key, static calls => DueOf(calls.First()));
        await RunUntilAsync(_world, JobWorld.StartMs + (25 * DayMs));
        await RunUntilAsync(unchanged, JobWorld.StartMs + (25 * DayMs));

        foreach (var name in unchanged.Calls.Concat(_world.Calls).Select(static call => call.Task).Distinct())
        {
            var (before, after) = (unchanged.CallsOf(name).Select(DueOf), _world.CallsOf(name).Select(DueOf));
            string[] happened = [.. ByDay("-", before.Except(after)), .. ByDay("+", after.Except(before))];
            var task = effect.Tasks.SingleOrDefault(one => one.Name == name);
            string[] said = [.. (task?.Changes ?? []).SelectMany(Halves)];
            Assert.That(said, task is { More: true } ? Is.SubsetOf(happened) : Is.EquivalentTo(happened), name);
            Assert.That(task?.RunsNow, Is.EqualTo(atOnce.GetValueOrDefault(name)), name);
        }

        Assert.That(effect.Affected, Is.EqualTo(effect.Tasks.Count).And.Positive);

        static IEnumerable<string> ByDay(string sign, IEnumerable<Moment?> times) =>
            times.GroupBy(static time => time!.Value.UnixMs / DayMs)
                .Select(day => $"{sign}{TextOf(day.First())} {day.Count()}");

        static IEnumerable<string> Halves(RunChange change) =>
            from half in ((string Sign, Moment? Time)[])[("-", change.Before), ("+", change.After)]
            where half.Time is not null
            select $"{half.Sign}{TextOf(half.Time)} {change.Runs}";
    }

    [Test]
    public async Task Apply_leaves_out_the_tasks_that_it_deletes_or_gives_another_schedule()
    {
        await ApplyAsync("", ("kept", 9), ("edited", 9), ("pruned", 9));

        var changes = await ApplyAsync("03-25", ("kept", 9), ("edited", 10));

        var task = changes[0].Effect!.Tasks.Single();
        Assert.That((task.Name, TextOf(task)), Is.EqualTo(("kept", "03-25 09>")));

        async Task<IReadOnlyList<ApplyChange>> ApplyAsync(string off, params (string Name, int Hour)[] tasks)
        {
            var items = tasks.Select(static task =>
                JobWorld.TaskOf(task.Name, $"0 {task.Hour} * * *", "\"calendar\": \"cn\", \"timezone\": \"UTC\""));
            var data = await _world.DoAsync("apply", $$"""
                {"set": "all", "prune": true, "calendars": [{{CalendarOf(off)}}],
                 "tasks": [{{string.Join(',', items)}}]}
                """);
            return data.Deserialize(ResponseJson.TypeOf<ApplyResponse>())!.Changes;
        }
    }

    [Test]
    public async Task Tasks_for_which_no_time_is_left_are_counted()
    {
        for (var task = 0; task < 10; task++)
            await CreateAsync(_world, $"daily{task}", "0 9 * * *");
        var (parts, before) = (new ApiHost().Parts, _world.Tasks.Calendars.Find("cn")!);
        var state = parts.State with { Tasks = _world.Tasks, Time = new SlowMachine() };
        var after = new StoredCalendar(new CalendarMessage(before.Message) { Weekdays = 1 });

        var effect = new CalendarForecast(state, parts.Settings).Of(before, after, [], out _);

        Assert.That((effect.Affected, effect.NotChecked), Is.EqualTo((3, 7)));
    }

    private static JobWorld NewWorld() => new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    /// <summary>Gives tasks of every kind a random past. Returns the next calendar.</summary>
    private static async Task<string> PrepareAsync(JobWorld world, Random random)
    {
        await world.DoAsync("setCalendar", RandomCalendar());
        (string Format, string Rule)[] schedules =
        [
            ("0 3,9,15 * * *", ""), ("0 3,9,15 * * *", Next), ("0 3,9,15 * * *", Previous), ("0 9,15 * * sat", Next),
            ("0 9,15 * * sun", Previous), ("0 3,15 17,18,22 * *", Previous), ("0 9 16,19,20 * *", Next),
            ("0 3,15 * * *", "\"working_days\": [12, 14, -6]"), ("0 9 * * *", "\"working_days\": [-1]"),
            ("0 3,9,15 * * *", "\"max_runs\": 14"), ("0 9 * * *", $"{Next}, \"max_runs\": 4"), ("@every 18h", ""),
        ];
        foreach (var (index, (format, rule)) in schedules.Index())
            await CreateAsync(world, $"t{index}", format, $"\"misfire\": \"fire_all\"{(rule == "" ? "" : ",")}{rule}");
        for (var step = 0; step < 2; step++)
        {
            await world.DoAsync("setCalendar", RandomCalendar());
            await RunUntilAsync(world, world.Clock.NowMs + (random.Next(1, 14) * 6 * HourMs));
        }

        return RandomCalendar();

        string RandomCalendar()
        {
            var days = Enumerable.Range(14, 14).ToLookup(_ => random.Next(6), static day => $"01-{day}");
            return CalendarOf(string.Join(' ', days[0]), string.Join(' ', days[1]));
        }
    }

    /// <summary>Stops at each run of the test's schedules, at the latest a few hours after it.</summary>
    private static async Task RunUntilAsync(JobWorld world, long untilMs)
    {
        while (world.Clock.NowMs < untilMs)
        {
            world.Clock.Advance(Math.Min(6 * HourMs, untilMs - world.Clock.NowMs));
            for (var entries = -1; entries != world.LogLength;)
            {
                entries = world.LogLength;
                await world.StepAsync();
            }
        }
    }

    private static async Task CreateAsync(JobWorld world, string name, string format, string more = "") =>
        await world.CreateAsync(
            name, format, $"\"calendar\": \"cn\", \"timezone\": \"UTC\" {(more.Length == 0 ? "" : ",")} {more}");

    private static string CalendarOf(string off = "", string on = "", string more = "")
    {
        return $$"""{"name": "cn", "off": [{{DatesOf(off)}}], "on": [{{DatesOf(on)}}]{{more}}}""";

        static string DatesOf(string days) =>
            string.Join(',', days.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(day => $"\"2027-{day}\""));
    }

    private static Moment? DueOf(JobWorld.Call call) =>
        new Moment((long)(decimal.Parse(call.Time, CultureInfo.InvariantCulture) * 1000));

    private static string TextOf(AffectedTask task) => string.Join(", ", task.Changes.Select(static change =>
        $"{TextOf(change.Before)}>{TextOf(change.After)}{(change.Runs > 1 ? $" {change.Runs}" : "")}"));

    private static string TextOf(Moment? time) => time is { UnixMs: var unixMs }
        ? DateTimeOffset.FromUnixTimeMilliseconds(unixMs).ToString("MM-dd HH", CultureInfo.InvariantCulture)
        : "";

    private async Task<CalendarEffect> SetAsync(string calendar) =>
        (await _world.DoAsync("setCalendar", calendar)).Deserialize(ResponseJson.TypeOf<CalendarResponse>())!.Effect!;

    /// <summary>Half a second passes between two looks at its clock.</summary>
    private sealed class SlowMachine : TimeProvider
    {
        private long _timestamp;

        public override long TimestampFrequency => 2;

        public override long GetTimestamp() => _timestamp++;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(JobWorld.StartMs);
    }
}
