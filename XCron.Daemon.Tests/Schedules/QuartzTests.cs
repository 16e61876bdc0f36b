using Quartz;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

/// <summary>Compares quartz() and cron() with Quartz.NET, and lists where they differ.</summary>
internal sealed class QuartzTests
{
    [Test]
    public void Random_expressions_agree_in_utc([Range(1, 6)] int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < 300; i++)
        {
            var (ofMonth, ofWeek) = random.Next(5) switch
            {
                0 => (random.Field(1, 31, mayWrap: true), "?"),
                1 => (random.MonthSign(highest: 25), "?"),
                2 => ("?", random.Field(1, 7, mayWrap: true)),
                3 => ("?", string.Join('-', random.GetItems(RandomFields.WeekdayNames, 2))),
                _ => ("?", random.Next(9) == 0 ? "L" : random.WeekSign(sunday: 1)),
            };
            var second = random.Next(2) == 0 ? "0" : random.Field(0, 59, mayWrap: true);
            var year = random.Next(2) == 0 ? "*" : random.Field(2026, 2040);
            var rest = $"{random.Field(0, 59, mayWrap: true)} {random.Field(0, 23, mayWrap: true)} {ofMonth} "
                + $"{random.Field(1, 12, mayWrap: true)} {ofWeek} {year}";
            var theirs = new CronExpression($"{second} {rest}") { TimeZone = TimeZoneInfo.Utc };
            var format = second == "0" && i % 2 == 0 ? $"cron({rest})" : $"quartz({second} {rest})";
            var ours = (ScheduleParser.Parse(format, "UTC", 0) as ScheduleParse.Parsed)?.Schedule;

            var at = Crontab.Ms("2026-01-01");
            for (var k = 0; k < 20; k++)
            {
                at += random.Next(2) * random.NextInt64(60 * 86_400_000L);
                var next = NextOf(theirs, at);
                if (next != Before2100(ours?.NextAfter(at) ?? 0))
                    Assert.Fail($"{format} after {Crontab.Show(at)} must be {Crontab.Show(next)}; seed {seed}");
                at = Math.Max(at, next);
            }
        }
    }

    [TestCase("0 0 0 31W * ?", "UTC", "2027-04-01", "2027-05-31 00:00:00", "2027-04-30 00:00:00",
        Description = "xcron skips a month without that day")]
    [TestCase("0 0 0 ? * MON/2", "UTC", "2027-01-04", "2027-01-11 00:00:00", "2027-01-18 00:00:00",
        Description = "every second week is an extension of Quartz.NET; Quartz for Java ignores the step")]
    [TestCase("0 30 2 * * ?", "Europe/Berlin", "2027-03-28", "2027-03-28 01:00:00", "2027-03-28 01:30:00",
        Description = "xcron runs a skipped time right after the gap")]
    [TestCase("0 0/30 * * * ?", "Europe/Berlin", "2027-10-31 00:30", "2027-10-31 01:00:00", "2027-10-31 02:00:00",
        Description = "xcron follows the clock through the repeated hour")]
    public void Known_differences(string expression, string timezone, string after, string ours, string theirs)
    {
        var quartz = new CronExpression(expression) { TimeZone = DotnetZones.Find(timezone) };

        using (Assert.EnterMultipleScope())
        {
            Assert.That(Crontab.Schedule($"quartz({expression})", timezone).Next(after, 1), Is.EqualTo([ours]));
            Assert.That(Crontab.Show(NextOf(quartz, Crontab.Ms(after))), Is.EqualTo(theirs));
        }
    }

    private static long NextOf(CronExpression expression, long afterMs) => Before2100(
        expression.GetTimeAfter(DateTimeOffset.FromUnixTimeMilliseconds(afterMs))?.ToUnixTimeMilliseconds() ?? 0);

    /// <summary>Quartz.NET looks only a hundred years ahead of today.</summary>
    private static long Before2100(long unixMs) => unixMs < Crontab.Ms("2100-01-01") ? unixMs : 0;
}
