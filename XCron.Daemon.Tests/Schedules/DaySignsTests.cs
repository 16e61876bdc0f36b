using System.Globalization;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class DaySignsTests
{
    [TestCase("0 0 L * *", "2028-01-31 2028-02-29 2028-03-31")]
    [TestCase("0 0 l-30 * *", "2028-03-01 2028-05-01 2028-07-01")]
    [TestCase("0 0 15,L * *", "2028-01-15 2028-01-31 2028-02-15")]
    [TestCase("0 0 LW 4,9 *", "2028-04-28 2028-09-29 2029-04-30")]
    [TestCase("0 0 1W 4,10 *", "2028-04-03 2028-10-02 2029-04-02")]
    [TestCase("0 0 31W 11,12 *", "2028-12-29 2029-12-31 2030-12-31")]
    [TestCase("0 0 * * 5#3", "2028-01-21 2028-02-18 2028-03-17")]
    [TestCase("0 0 * * tue#5,7L", "2028-01-30 2028-02-27 2028-02-29")]
    [TestCase("0 0 0 ? * friL", "2028-01-28 2028-02-25 2028-03-31")]
    [TestCase("0 0 0 1 1 ? 2029,2031", "2029-01-01 2031-01-01 never")]
    public void Examples(string expression, string days) => Assert.That(
        string.Join(' ', Crontab.Schedule(expression).Next("2028-01-01", 3)).Replace(" 00:00:00", ""),
        Is.EqualTo(days));

    [Test]
    public void A_schedule_with_years_can_be_read_at_its_last_time_and_after_it()
    {
        var parse = ScheduleParser.Parse("0 0 0 1 1 ? 2029", "UTC", Crontab.Ms("2029-01-01"));

        Assert.That(((ScheduleParse.Parsed)parse).Schedule.NextAfter(Crontab.Ms("2029-01-01")), Is.Zero);
    }

    [Test]
    public void Next_latest_and_count_agree_with_a_look_at_every_day([Range(1, 4)] int seed)
    {
        var random = new Random(seed);
        var first = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        var all = Enumerable.Range(0, 6 * 366).Select(day => first.AddDays(day)).ToList();
        for (var i = 0; i < 40; i++)
        {
            string[] ofMonth = [random.MonthSign(highest: 31), random.MonthSign(highest: 31)];
            var (weekday, nth) = (random.Next(7), random.Next(6));
            var ofWeek = RandomFields.WeekdayNames[weekday] + (nth == 0 ? "L" : $"#{nth}");
            var expression = $"0 0 0 {string.Join(',', ofMonth)} * {ofWeek} 2027,2028,2030";
            List<long> expected =
            [
                .. from day in all
                where day.Year is 2027 or 2028 or 2030
                where ofMonth.Any(sign => DayOf(sign, day) == day.Day) || IsNth(day, weekday, nth)
                select new DateTimeOffset(day).ToUnixTimeMilliseconds(),
            ];

            var schedule = Crontab.Schedule(expression);
            for (var k = 0; k <= expected.Count; k++)
            {
                var (before, next) = (expected.ElementAtOrDefault(k - 1), expected.ElementAtOrDefault(k));
                var justBefore = next == 0 ? Crontab.Ms("2040-01-01") : next - 1;
                Assert.That(
                    (schedule.NextAfter(before), schedule.LatestAtOrBefore(justBefore, 0),
                        schedule.Count(Crontab.Ms("2026-06-01"), justBefore)),
                    Is.EqualTo((next, before, (long)k)),
                    $"{expression}, seed {seed}");
            }
        }
    }

    private static bool IsNth(DateTime day, int weekday, int nth) => (int)day.DayOfWeek == weekday
        && (nth == 0 ? day.AddDays(7).Month != day.Month : (day.Day + 6) / 7 == nth);

    /// <summary>Returns the day that a sign names in the month of a date; 0 for none.</summary>
    private static int DayOf(string sign, DateTime date)
    {
        var length = DateTime.DaysInMonth(date.Year, date.Month);
        var number = int.Parse("0" + sign.Trim('L', '-', 'W'), CultureInfo.InvariantCulture);
        var day = sign[0] == 'L' ? length - number : number;
        if (day < 1 || day > length)
            return 0;
        return sign[^1] != 'W' ? day : Enumerable.Range(1, length)
            .Where(other => date.AddDays(other - date.Day).DayOfWeek is not (DayOfWeek.Saturday or DayOfWeek.Sunday))
            .MinBy(other => Math.Abs(other - day));
    }
}
