using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class LateDayTests
{
    [TestCase("0 9 31 * *", "0 9 L * *", 31)]
    [TestCase("30 9 30 * *", "30 9 30 * *; 30 9 L 2 *", 30)]
    [TestCase("0 9 29 * *", "0 9 29 * *; 0 9 L 2 *", 29)]
    [TestCase("0 9 30,L * *", "0 9 30 * *; 0 9 L 2 *", 30)]
    [TestCase("0 9 L,29 * *", "0 9 29 * *; 0 9 L 2 *", 29)]
    [TestCase("0 31 9 31 * *", "0 31 9 L * *", 31)]
    [TestCase("0 9 15,31 * *", "0 9 15,L * *", 15, 31)]
    [TestCase("cron(0 9 30 * ? *)", "cron(0 9 30 * ? *); cron(0 9 L 2 ? *)", 30)]
    [TestCase("spring(0 0 9 31 * *)", "spring(0 0 9 L * *)", 31)]
    [TestCase("TZ=UTC  quartz(0 0 9 15,30 * ?)", "TZ=UTC quartz(0 0 9 15,30 * ?); quartz(0 0 9 L 2 ?)", 15, 30)]
    public void The_advised_format_runs_on_each_day_or_else_on_the_last(
        string format, string advised, params int[] days)
    {
        var start = new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
        var expected = (
            from month in Enumerable.Range(0, 24).Select(start.AddMonths)
            from day in days
            select month.AddDays(Math.Min(day, DateTime.DaysInMonth(month.Year, month.Month)) - 1).Date).ToList();
        var schedule = ((ScheduleParse.Parsed)ScheduleParser.Parse(advised, "UTC", 0)).Schedule;

        var timeMs = start.ToUnixTimeMilliseconds();
        var runs = expected.ConvertAll(
            _ => DateTimeOffset.FromUnixTimeMilliseconds(timeMs = schedule.NextAfter(timeMs)).Date);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(LateDay.FindWarning(format)?.English, Does.EndWith($"write \"{advised}\"."));
        Assert.That(runs, Is.EqualTo(expected));
        Assert.That(LateDay.FindWarning(advised), Is.Null);
    }

    [Test]
    public void A_quarter_that_ends_on_the_30th_is_not_left_out() =>
        Assert.That(LateDay.FindWarning("0 9 31 3,6,9,12 *")?.English, Does.Contain("\"0 9 L 3,6,9,12 *\""));

    [TestCase("30 2 * * *")]
    [TestCase("0 30 2 * * *")]
    [TestCase("0 9 28 * *")]
    [TestCase("0 9 28-31 * *")]
    [TestCase("0 9 30,31 * *")]
    [TestCase("0 9 31,L * *")]
    [TestCase("0 9 29 2 *")]
    [TestCase("0 9 31 1,3,5 *")]
    [TestCase("0 9 30 3,6,9,12 *")]
    [TestCase("0 9 31 * mon")]
    [TestCase("@after night 30 ")]
    public void Days_that_are_meant_as_they_stand_get_no_warning(string format) =>
        Assert.That(LateDay.FindWarning(format), Is.Null);
}
