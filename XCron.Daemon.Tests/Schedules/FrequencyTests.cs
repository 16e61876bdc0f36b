using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class FrequencyTests
{
    [TestCase("* * * * *", ExpectedResult = "more often")]
    [TestCase("0,30 9 * * *", ExpectedResult = "more often")]
    [TestCase("*/5 0 9 * * *", ExpectedResult = "more often")]
    [TestCase("30 23 * * *; 0 0 * * *", ExpectedResult = "more often")]
    [TestCase("@every 59m", ExpectedResult = "more often")]
    [TestCase("@after job", ExpectedResult = "hourly")]
    [TestCase("@manual", ExpectedResult = "hourly")]
    [TestCase("@hourly", ExpectedResult = "hourly")]
    [TestCase("0 9,10 1 1 *", ExpectedResult = "hourly")]
    [TestCase("0 9 * * 1; 0 18 1 * *", ExpectedResult = "hourly")]
    [TestCase("@delay 23h", ExpectedResult = "hourly")]
    [TestCase("CRON_TZ=Europe/Berlin 30 2 * * *", ExpectedResult = "daily")]
    [TestCase("0 9 * * 1-5; 30 9 * * 0,6", ExpectedResult = "daily")]
    [TestCase("0 9 L * *", ExpectedResult = "daily")]
    [TestCase("@every 24h", ExpectedResult = "daily")]
    [TestCase("@delay 24h", ExpectedResult = "daily")]
    public string A_schedule_is_judged_by_its_closest_times(string expression)
    {
        var schedule = ((ScheduleParse.Parsed)ScheduleParser.Parse(expression, "UTC", 1_800_000_000_000)).Schedule;

        Assert.That(ScheduleParser.IsAtMostDaily(expression), Is.EqualTo(Frequency.IsAtMostDaily(schedule)));
        if (Frequency.IsAtMostDaily(schedule))
            return "daily";
        return Frequency.ShortestGapMs(schedule) >= 3_600_000 ? "hourly" : "more often";
    }

    [Test]
    public void The_shortest_gap_is_that_between_the_due_times_of_two_days([Range(1, 20)] int seed)
    {
        const long StartMs = 1_800_000_000_000;
        var random = new Random(seed);
        var lines = Enumerable.Range(0, random.Next(1, 3)).Select(_ => $"{Some(60)} {Some(60)} 0,{Some(24)},23 * * *");
        var schedule = ((ScheduleParse.Parsed)ScheduleParser.Parse(string.Join("; ", lines), "UTC", StartMs)).Schedule;
        List<long> times = [schedule.NextAfter(StartMs)];
        while (times[^1] < StartMs + (2 * 86_400_000))
            times.Add(schedule.NextAfter(times[^1]));

        var expectedMs = times.Zip(times.Skip(1), static (first, next) => next - first).Min();

        Assert.That(Frequency.ShortestGapMs(schedule), Is.EqualTo(Math.Min(expectedMs, 3_600_000)));

        string Some(int count) =>
            string.Join(',', Enumerable.Range(0, random.Next(1, 4)).Select(_ => random.Next(count)).Distinct());
    }
}
