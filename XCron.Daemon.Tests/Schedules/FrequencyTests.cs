using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class FrequencyTests
{
    [TestCase("* * * * *", ExpectedResult = "more often")]
    [TestCase("0,30 9 * * *", ExpectedResult = "more often")]
    [TestCase("*/5 0 9 * * *", ExpectedResult = "more often")]
    [TestCase("30 23 * * *; 0 0 * * *", ExpectedResult = "more often")]
    [TestCase("@every 59m", ExpectedResult = "more often")]
    [TestCase("@after job", ExpectedResult = "more often")]
    [TestCase("@manual", ExpectedResult = "more often")]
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
        return Frequency.IsAtMostHourly(schedule) ? "hourly" : "more often";
    }
}
