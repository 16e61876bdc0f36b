using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class CrontabWordsTests
{
    [TestCase("* * * * *", "Every minute.", "每分钟")]
    [TestCase("*/5 * * * *", "Every 5 minutes.", "每 5 分钟")]
    [TestCase("*/7 * * * *", "Every 7 minutes from 0 to 56 minutes past every hour.", "每小时第 0、7、14……56 分")]
    [TestCase("1/2 * * * *", "Every 2 minutes, starting at 00:01.", "从 00:01 起，每 2 分钟一次")]
    [TestCase("0 1 * * *", "At 01:00, every day.", "每天 01:00")]
    [TestCase("@hourly", "Every hour, on the hour.", "每小时整点")]
    [TestCase("5 * * * *", "At 5 minutes past every hour.", "每小时第 5 分")]
    [TestCase("5,35 * * * 1-5", "At 5 and 35 minutes past every hour, Monday to Friday.", "每周一至周五，每小时第 5 和 35 分")]
    [TestCase("30 9,17 * * mon-fri", "At 09:30 and 17:30, Monday to Friday.", "每周一至周五 09:30 和 17:30")]
    [TestCase("0 9,12,18 * * 6,0",
        "At 09:00, 12:00 and 18:00, on Saturdays and Sundays.",
        "每周六和周日 09:00、12:00 和 18:00")]
    [TestCase("*/10 7-19 * * *", "Every 10 minutes from 07:00 to 19:50, every day.", "每天 07:00 至 19:50，每 10 分钟一次")]
    [TestCase("*/10 9-11,14-17 * * 1-5",
        "Every 10 minutes from 09:00 to 11:50 and from 14:00 to 17:50, Monday to Friday.",
        "每周一至周五 09:00 至 11:50 和 14:00 至 17:50，每 10 分钟一次")]
    [TestCase("0 */2 * * *", "Every 2 hours, starting at 00:00.", "从 00:00 起，每 2 小时一次")]
    [TestCase("0 */5 * * *", "Every 5 hours from 00:00 to 20:00, every day.", "每天 00:00 至 20:00，每 5 小时一次")]
    [TestCase("24 7-19 * * 0-4", "Every hour from 07:24 to 19:24, Sunday to Thursday.", "每周日至周四 07:24 至 19:24，每小时一次")]
    [TestCase("* 3 * * *", "Every minute from 03:00 to 03:59, every day.", "每天 03:00 至 03:59，每分钟一次")]
    [TestCase("0-5 14 * * *", "Every minute from 14:00 to 14:05, every day.", "每天 14:00 至 14:05，每分钟一次")]
    [TestCase("*/10 */2 * * *", "Every 10 minutes, in even hours, every day.", "每天的偶数小时内，每 10 分钟")]
    [TestCase("*/7 9-17 * * *",
        "Every 7 minutes from 0 to 56 minutes past the hour, from 09:00 to 17:59, every day.",
        "每天 09:00 至 17:59，每小时第 0、7、14……56 分")]
    [TestCase("10,44 9-17 * * *",
        "At 10 and 44 minutes past the hour, from 09:00 to 17:59, every day.",
        "每天 09:00 至 17:59，每小时第 10 和 44 分")]
    [TestCase("0 0 13 * 5", "At 00:00, on the 13th of every month and also on Fridays.", "每月 13 日以及每周五 00:00")]
    [TestCase("0 0 */2 * 1",
        "At 00:00, every 2 days from the 1st to the 31st of every month, but only on Mondays.",
        "每月 1、3、5……31 日（仅限周一）00:00")]
    [TestCase("0 0 1-31 * 1", "At 00:00, every day.", "每天 00:00")]
    [TestCase("0 0 1,15 * *", "At 00:00, on the 1st and 15th of every month.", "每月 1 日和 15 日 00:00")]
    [TestCase("0 0 * * fri-sun", "At 00:00, Friday to Sunday.", "每周五至周日 00:00")]
    [TestCase("0 0 * * 1,3,5", "At 00:00, on Mondays, Wednesdays and Fridays.", "每周一、周三和周五 00:00")]
    [TestCase("0 0 29 2 */7", "At 00:00, on the 29th of February, but only on Sundays.", "每年 2 月 29 日（仅限周日）00:00")]
    [TestCase("0 12 1 jan-mar,6 *",
        "At 12:00, on the 1st of January to March and June.",
        "每年 1 月至 3 月和 6 月的 1 日 12:00")]
    [TestCase("0 0 * 11 *", "At 00:00, every day in November.", "每年 11 月每天 00:00")]
    [TestCase("@yearly", "At 00:00, on the 1st of January.", "每年 1 月 1 日 00:00")]
    [TestCase("* * * * * *", "Every second.", "每秒")]
    [TestCase("*/10 * * * * *", "Every 10 seconds.", "每 10 秒")]
    [TestCase("5 * * * * *", "Every minute at second 5.", "每分钟的第 5 秒")]
    [TestCase("30 */5 * * * *", "Every 5 minutes at second 30.", "每 5 分钟的第 30 秒")]
    [TestCase("15 30 8 * * *", "At 08:30:15, every day.", "每天 08:30:15")]
    [TestCase("0,30 0 * * * *", "Every 30 seconds during minute 0 of every hour.", "每小时第 0 分内每 30 秒")]
    [TestCase("10,30,31 0 * * * *", "At seconds 10, 30 and 31 of minute 0 of every hour.", "每小时第 0 分的第 10、30 和 31 秒")]
    [TestCase("* * 9 * * *", "Every second from 09:00:00 to 09:59:59, every day.", "每天 09:00:00 至 09:59:59，每秒一次")]
    [TestCase("*/20 5-10 * * * *", "Every 20 seconds during minutes 5 to 10 of every hour.", "每小时第 5 至 10 分内每 20 秒")]
    [TestCase("0 9 31 * *", "At 09:00, on the 31st, only in months that have such a day.",
        "每月 31 日（没有这一天的月份不执行）09:00")]
    [TestCase("50 23 L * *", "At 23:50, on the last day of every month.", "每月最后一天 23:50")]
    [TestCase("0 9 L-3 * *", "At 09:00, 3 days before the last day of every month.", "每月倒数第 4 天 09:00")]
    [TestCase("0 9 15,L 2 *", "At 09:00, on the 15th and on the last day of February.", "每年 2 月 15 日和最后一天 09:00")]
    [TestCase("0 9 LW * *", "At 09:00, on the last weekday of every month.", "每月最后一个工作日（周一至周五）09:00")]
    [TestCase("0 9 15W * *", "At 09:00, on the weekday nearest the 15th of every month.", "每月离 15 日最近的工作日（周一至周五）09:00")]
    [TestCase("0 9 * * friL", "At 09:00, on the last Friday of every month.", "每月最后一个周五 09:00")]
    [TestCase("0 9 * 3 mon#1,mon#3",
        "At 09:00, on the first Monday and the third Monday of March.",
        "每年 3 月第一个周一和第三个周一 09:00")]
    [TestCase("spring(0 0 12 1-7 * MON)", "At 12:00, on the first Monday of every month.", "每月第一个周一 12:00")]
    [TestCase("0 0 9 1 1 ? 2027", "At 09:00, on the 1st of January, in 2027.", "2027 年 1 月 1 日 09:00")]
    [TestCase("0 0 9 * * ? 2027-2030", "At 09:00, every day, from 2027 to 2030.", "2027 至 2030 年每天 09:00")]
    [TestCase("0 0 9 L * ? 2027/2",
        "At 09:00, on the last day of every month, in 2027, 2029, 2031 and so on up to 2199.",
        "2027、2029、2031……2199 年每月最后一天 09:00")]
    [TestCase("@every 1h30m", "Every 1 hour and 30 minutes from the task's start.", "每 1 小时 30 分钟，从任务开始时算起")]
    [TestCase("@every 2w", "Every 2 weeks from the task's start.", "每 2 周，从任务开始时算起")]
    public void Says_it_as_a_person_would(string expression, string english, string chinese)
    {
        var schedule = Crontab.Schedule(expression);

        Assert.That(
            (schedule.Describe(Language.English), schedule.Describe(Language.Chinese)), Is.EqualTo((english, chinese)));
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public void Lines_described_alike_fire_alike([Range(1, 4)] int seed, [Values] bool isChinese)
    {
        var language = isChinese ? Language.Chinese : Language.English;
        var random = new Random(seed);
        Dictionary<string, (string Expression, string Times)> described = [];
        var met = 0;
        for (var i = 0; i < 4000; i++)
        {
            var expression = string.Join(' ', Seconds(random), Field(random, 0, 59), Field(random, 0, 23),
                random.Next(6) == 0 ? random.MonthSign(highest: 4) : Field(random, 1, 31), Field(random, 1, 12),
                random.Next(6) == 0 ? random.WeekSign(sunday: 0) : Field(random, 0, 7));
            if (ScheduleParser.Parse(expression, "UTC", 0) is not ScheduleParse.Parsed { Schedule: var schedule })
                continue;
            var times = string.Join(
                ' ', schedule.Next("2027-12-01", 12).Concat(schedule.Next("2028-06-29 11:37:20", 12)));
            var words = schedule.Describe(language);
            if (described.TryAdd(words, (expression, times)))
                continue;
            met++;
            Assert.That(times, Is.EqualTo(described[words].Times),
                $"'{expression}' and '{described[words].Expression}' are both '{words}'; seed {seed}");
        }

        Assert.That(met, Is.AtLeast(10), "some are described alike");
    }

    private static string Seconds(Random random) => random.Next(3) == 0 ? Field(random, 0, 59) : "0";

    /// <summary>Few forms, so that some lines are met again in another spelling; no day that is nowhere.</summary>
    private static string Field(Random random, int low, int high)
    {
        var first = random.Next(low, low + 4);
        return random.Next(8) switch
        {
            0 => $"{first}",
            1 => $"{first}-{high - 1}",
            2 => $"{low}-{high}",
            3 => $"{first}/2",
            4 => $"*/{random.Next(1, 4)}",
            5 => $"{first},{first + 2}",
            _ => "*",
        };
    }
}
