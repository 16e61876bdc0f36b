using Cronos;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

/// <summary>
/// Against Cronos, where both mean the same: with two day fields in spring(), and around a change of the clock only
/// plain numbers (fixed) or stars (following the clock) as minute and hour.
/// </summary>
internal sealed class CronosTests
{
    [Test]
    [Category("Slow")]
    public void Random_expressions_agree_in_utc([Range(1, 8)] int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < 250; i++)
        {
            var expression = RandomExpression(random);
            var theirs = CronExpression.Parse(expression);
            var start = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddMinutes(random.Next(5_000_000));
            var hasOneDayField = expression.Split(' ') is [_, _, "*", _, _] or [.., "*"];
            var format = hasOneDayField ? expression : $"spring(0 {expression})";
            var parsed = ScheduleParser.Parse(format, "UTC", Ms(start));
            if (theirs.GetNextOccurrence(start) is null)
            {
                Assert.That(parsed, Is.TypeOf<ScheduleParse.NeverFires>(), $"{expression}, seed {seed}");
                continue;
            }

            var ours = ((ScheduleParse.Parsed)parsed).Schedule;
            var at = start;
            for (var k = 0; k < 20 && theirs.GetNextOccurrence(at) is { } next; k++)
            {
                if (ours.NextAfter(Ms(at)) != Ms(next))
                    Assert.Fail($"{expression} after {at:u}: {next:u}, not {ours.NextAfter(Ms(at))}; seed {seed}");
                at = next;
            }
        }
    }

    [Test]
    public void Fixed_and_wildcard_times_agree_through_changes_of_the_clock(
        [Values("America/New_York", "Europe/Berlin", "Australia/Lord_Howe", "Asia/Shanghai")] string timezone,
        [Values("30 2 * * *", "15 1 * * *", "0 2 * * *", "45 1 * * *", "* * * * *")] string expression)
    {
        var zone = DotnetZones.Find(timezone);
        var theirs = CronExpression.Parse(expression);
        var ours = Crontab.Schedule(expression, timezone);
        var at = new DateTime(2025, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        for (var k = 0; k < 2000; k++)
        {
            var next = theirs.GetNextOccurrence(at, zone)!.Value;
            if (ours.NextAfter(Ms(at)) != Ms(next))
                Assert.Fail($"after {at:u}: {next:u}, not {Crontab.Show(ours.NextAfter(Ms(at)))}");

            // The minutely one would stay in January.
            at = expression[0] == '*' ? next.AddMinutes(k * 7 % 1000) : next;
        }
    }

    [TestCase("0 0 13 * 5", "2027-01-08 00:00:00", "2027-08-13 00:00:00", Description = "either day field, or both")]
    [TestCase("0 0 * * 5/2", "2027-01-08 00:00:00", "2027-01-03 00:00:00", Description = "a step ends on day 6, or 7")]
    public void Known_differences(string expression, string ours, string theirs)
    {
        var after = new DateTime(2027, 1, 1, 0, 0, 0, DateTimeKind.Utc);

        Assert.That(
            (Crontab.Show(Crontab.Schedule(expression).NextAfter(Ms(after))),
                Crontab.Show(Ms(CronExpression.Parse(expression).GetNextOccurrence(after)!.Value))),
            Is.EqualTo((ours, theirs)));
    }

    private static long Ms(DateTime utc) => new DateTimeOffset(utc, TimeSpan.Zero).ToUnixTimeMilliseconds();

    private static string RandomExpression(Random random)
    {
        var dayOfMonth = random.Next(3) switch { 0 => "*", 1 => random.Field(1, 31), _ => random.MonthSign(31) };
        var (first, step) = (random.Next(7), random.Next(1, 4));
        var dayOfWeek = random.Next(4) switch
        {
            0 => $"{first}-{random.Next(first, 8)}/{step}",
            1 => random.WeekSign(sunday: 0),
            _ => "*",
        };
        var month = random.Next(2) == 0 ? "*" : random.Field(1, 12);
        return $"{random.Field(0, 59)} {random.Field(0, 23)} {dayOfMonth} {month} {dayOfWeek}";
    }
}
