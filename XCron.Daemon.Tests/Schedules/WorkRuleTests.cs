using System.Globalization;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class WorkRuleTests
{
    private static readonly DateOnly First = new(2026, 1, 1);

    /// <summary>A week off from Friday, October 1, 2027, and work on the Saturday after it.</summary>
    private static readonly WorkCalendar October = Calendar("10-01 10-04 10-05 10-06 10-07", "10-09");

    [TestCase("0 9 * * *", DayOff.Skip, "", "09-30 10-08 10-09", "At 09:00, every working day.", "每个工作日 09:00")]
    [TestCase("0 9 * * *", DayOff.Skip, "3", "10-11 11-03 12-03",
        "At 09:00, on the 3rd working day of every month.", "每月第 3 个工作日 09:00")]
    [TestCase("0 9 * * *", DayOff.Skip, "-1 1", "09-30 10-08 10-29",
        "At 09:00, on the first and the last working day of every month.", "每月第 1 个和最后一个工作日 09:00")]
    [TestCase("0 9 1 * *; 0 9 1 * *;0 9 1 * ?", DayOff.Next, "", "10-08 11-01 12-01",
        "At 09:00, on the 1st of every month. A run on a day off moves to the next working day.",
        "每月 1 日 09:00；以上各项遇休息日顺延至下一个工作日")]
    [TestCase("0 9 1,2 * *", DayOff.Next, "", "10-08 11-01 11-02",
        "At 09:00, on the 1st and 2nd of every month. A run on a day off moves to the next working day.",
        "每月 1 日和 2 日 09:00，遇休息日顺延至下一个工作日")]
    [TestCase("0 9 5 10 *", DayOff.Previous, "", "09-30 10-05 10-05",
        "At 09:00, on the 5th of October. A run on a day off moves to the working day before.",
        "每年 10 月 5 日 09:00，遇休息日提前至上一个工作日")]
    [TestCase("@every 1d", DayOff.Skip, "", "10-08 10-09 10-11",
        "Every 24 hours from the task's start. Days off are skipped.", "每 24 小时，从任务开始时算起，休息日不执行")]
    public void Examples(string format, DayOff dayOff, string positions, string days, string english, string chinese)
    {
        var schedule = ScheduleOf(format, October, dayOff, positions);

        Assert.That(
            (string.Join(' ', schedule.Next("2027-09-30", 3).Select(time => time[5..10])),
                schedule.Describe(Language.English), schedule.Describe(Language.Chinese)),
            Is.EqualTo((days, english, chinese)));
    }

    [TestCase("0 9 * * *", DayOff.Skip, "-1", "10-29", "", "10-30", "11-30", Description = "is not repeated")]
    [TestCase("0 9 30 * *", DayOff.Previous, "", "10-29", "", "10-30", "11-30", Description = "is not repeated")]
    [TestCase("0 9 * * *", DayOff.Skip, "-1", "09-30", "10-28 10-29", "", "10-27", Description = "comes earlier")]
    [TestCase("0 9 28,29 * *", DayOff.Previous, "", "10-28", "10-29", "", "11-26", Description = "meets the last run")]
    [TestCase("0 9 2 * *", DayOff.Next, "", "09-02", "", "10-02", "10-02", Description = "moves back")]
    public void After_a_change_of_the_calendar_the_task_goes_on_with_its_first_unused_run(
        string format, DayOff dayOff, string positions, string ran, string off, string on, string next)
    {
        var ranMs = Crontab.Ms($"2027-{ran} 09:00");
        var mark = ScheduleOf(format, October, dayOff, positions).MarkOf(ranMs);

        var nextMs = ScheduleOf(format, Calendar(off, on), dayOff, positions).FirstUnused(mark, ranMs);

        Assert.That(Crontab.Show(nextMs), Is.EqualTo($"2027-{next} 09:00:00"));
    }

    [Test]
    [Category("Slow")]
    public void Random_calendars_agree_with_a_look_at_every_day([Range(1, 4)] int seed)
    {
        const string OtherDays = "0 9 * * sat; 0 8,9 1-9 * *; 0 7 * * sun";
        string[] formats =
        [
            "0 9 * * *", "30 9 * * *; 0 15 * * *; 30 9,8 * * *", "0 9,17 25,L * *", "15 23 1 */3 *", "0 0 * * sat",
            "@every 7h", "@every 9d", "0 9 25,L * *; 30 8 L,25 * *", OtherDays,
        ];
        var random = new Random(seed);
        for (var i = 0; i < 40; i++)
        {
            var weekdays = (byte)(i % 2 == 0 ? WorkCalendar.MondayToFriday : random.Next(1, 128));
            var on = Enumerable.Range(0, 30).Select(_ => First.AddDays(random.Next(900))).ToHashSet();
            var off = Enumerable.Range(0, 12).SelectMany(_ => Enumerable.Range(random.Next(900), random.Next(40)))
                .Select(First.AddDays).Except(on).ToHashSet();
            var through = First.AddDays(random.Next(500, 900));
            var format = formats[random.Next(formats.Length)];
            var dayOff = format[0] == '@' || format == OtherDays ? DayOff.Skip : (DayOff)random.Next(3);
            int[] positions = formats.AsSpan(..2).Contains(format) && dayOff == DayOff.Skip
                ? [.. random.GetItems<int>([1, 3, 15, 22, -1, -2, -10, -22], random.Next(4))]
                : [];
            var parsed = Parse(format, i % 3 == 0 ? "America/New_York" : "Asia/Shanghai");
            var schedule = new WorkRule(new WorkCalendar(weekdays, off, on, through), dayOff, positions).Apply(parsed);

            var expected = NaiveRuns(parsed, dayOff, positions, date => date <= through && on.Contains(date)
                || ((weekdays >> (int)date.DayOfWeek & 1) != 0 && !(date <= through && off.Contains(date))));

            for (var k = 1; k < expected.Count; k++)
            {
                var (last, next) = (expected[k - 1], expected[k]);
                var found = (schedule.NextAfter(last), schedule.LatestAtOrBefore(next - 1, 0),
                    k % 50 == 1 ? schedule.Count(expected[0], next) : k,
                    schedule.FirstUnused(schedule.MarkOf(last), 0));
                if (found != (next, last, k, next))
                    Assert.Fail($"{format} {dayOff} after {Crontab.Show(last)}: {found}; seed {seed}, case {i}");
            }
        }
    }

    [TestCase("0 9 * * sun", DayOff.Skip, "")]
    [TestCase("0 9 * * *", DayOff.Skip, "25")]
    [TestCase("@every 1w", DayOff.Skip, "")]
    public void The_search_ends_if_there_is_no_run(string format, DayOff dayOff, string positions)
    {
        // The interval counts from a Thursday.
        var calendar = new WorkCalendar(0b10, [], [], through: null);

        Assert.That(ScheduleOf(format, calendar, dayOff, positions).NextAfter(Crontab.Ms("2027-01-01")), Is.Zero);
    }

    [TestCase("0 9 * * *", DayOff.Skip, "0", "must have 1 to 31")]
    [TestCase("0 9 * * *", DayOff.Next, "1", "leave one of them out")]
    [TestCase("0 9 * * mon", DayOff.Skip, "1", "write *")]
    [TestCase("0 9 * * *; 0 9 * * mon", DayOff.Skip, "1", "write *")]
    [TestCase("0 15 * * sat; 0 8 * * sun", DayOff.Previous, "", "have different days")]
    [TestCase("@every 2w", DayOff.Previous, "", "use a cron expression")]
    public void A_rule_that_does_not_fit_is_refused(string format, DayOff dayOff, string positions, string message) =>
        Assert.That(
            new WorkRule(October, dayOff, Numbers(positions)).Check(Parse(format).Schedule)?.English,
            Does.Contain(message));

    [Test]
    public void A_bad_calendar_is_refused()
    {
        const byte Usual = WorkCalendar.MondayToFriday;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                WorkCalendar.Check(Usual, [First], [First], null)?.English, Does.StartWith("2026-01-01 is in both"));
            Assert.That(
                WorkCalendar.Check(0, [], [], null)?.English, Does.Contain("no working day"));
            Assert.That(
                WorkCalendar.Check(0, [], [First], First.AddDays(-1))?.English, Does.Contain("no working day"));
            Assert.That(
                WorkCalendar.Check(Usual, [First], [First.AddYears(20)], null)?.English, Does.Contain("within 20"));
            Assert.That(WorkCalendar.Check(0, [First], [First.AddYears(20).AddDays(-1)], null), Is.Null);
        }
    }

    /// <summary>Takes each due time of the expression, and walks from its day to a working day.</summary>
    private static List<long> NaiveRuns(
        ScheduleParse.Parsed parsed, DayOff dayOff, int[] positions, Func<DateOnly, bool> isWorking)
    {
        var zone = DotnetZones.Find(parsed.Timezone);
        SortedSet<long> runs = [];
        var (dueMs, endMs) = (Crontab.Ms("2025-09-01"), Crontab.Ms("2029-03-01"));
        while ((dueMs = parsed.Schedule.NextAfter(dueMs)) < endMs)
        {
            var local = TimeZoneInfo.ConvertTimeFromUtc(DateTime.UnixEpoch.AddMilliseconds(dueMs), zone);
            var date = DateOnly.FromDateTime(local);
            var moved = 0;
            while (dayOff != DayOff.Skip && !isWorking(date.AddDays(moved)))
                moved += dayOff == DayOff.Next ? 1 : -1;
            var month = Enumerable.Range(1 - date.Day, positions is [] ? 0 : 31).Select(date.AddDays)
                .Where(day => day.Month == date.Month && isWorking(day)).ToList();
            var isChosen = positions is []
                || positions.Any(at => month.ElementAtOrDefault(at > 0 ? at - 1 : month.Count + at) == date);
            if (isChosen && isWorking(date.AddDays(moved)))
            {
                var shift = zone.GetUtcOffset(local) - zone.GetUtcOffset(local.AddDays(moved));
                runs.Add(dueMs + (long)(TimeSpan.FromDays(moved) + shift).TotalMilliseconds);
            }
        }

        return [.. runs.GetViewBetween(Crontab.Ms("2026-01-01"), Crontab.Ms("2028-09-01"))];
    }

    private static WorkCalendar Calendar(string off, string on)
    {
        return new WorkCalendar(WorkCalendar.MondayToFriday, Dates(off), Dates(on), through: null);

        static IEnumerable<DateOnly> Dates(string days) => days.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(day => DateOnly.Parse($"2027-{day}", CultureInfo.InvariantCulture));
    }

    private static int[] Numbers(string text) =>
    [
        .. text.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(number => int.Parse(number, CultureInfo.InvariantCulture)),
    ];

    private static ScheduleParse.Parsed Parse(string format, string timezone = "UTC") =>
        (ScheduleParse.Parsed)ScheduleParser.Parse(format, timezone, Crontab.Ms("2026-01-01"));

    private static IWorkSchedule ScheduleOf(string format, WorkCalendar calendar, DayOff dayOff, string positions) =>
        new WorkRule(calendar, dayOff, Numbers(positions)).Apply(Parse(format));
}
