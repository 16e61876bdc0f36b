using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using static XCron.Daemon.Tests.Schedules.Crontab;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class ExpressionListTests
{
    [Test]
    public void The_zone_is_for_all_and_a_shared_time_is_one() => Assert.That(
        Schedule("TZ=Asia/Shanghai 30 9 * * *;quartz(0 30 9 ? * 6) ; @daily").Next("2026-01-01 00:00:00", 4),
        Is.EqualTo(["2026-01-01 01:30:00", "2026-01-01 16:00:00", "2026-01-02 01:30:00", "2026-01-02 16:00:00"]));

    [Test]
    public void The_others_go_on_when_one_has_ended()
    {
        var schedule = Schedule("0 0 9 1 1 * 2026; 0 0 2 1 *");

        Assert.That(
            schedule.Next("2025-06-01 00:00:00", 4),
            Is.EqualTo(["2026-01-01 09:00:00", "2026-01-02 00:00:00", "2027-01-02 00:00:00", "2028-01-02 00:00:00"]));
        Assert.That(Show(schedule.NextAfter(Ms("2025-06-01"))), Is.EqualTo("2026-01-01 09:00:00"));
    }

    [Test]
    public void A_century_of_seconds_is_counted()
    {
        var schedule = Schedule("*/2 * * * * *; */3 * * * * *; */5 * * * * *", "America/New_York");
        var (fromMs, toMs) = (Ms("2026-01-01"), Ms("2126-01-01"));

        Assert.That(schedule.Count(fromMs, toMs), Is.EqualTo((toMs - fromMs) / 30_000 * 22));
    }

    [TestCase("30 9 * * *; 0 15 * * fri", "At 09:30, every day. Also at 15:00, on Fridays.", "每天 09:30；每周五 15:00")]
    [TestCase("@daily; 0 0 * * *", "At 00:00, every day.", "每天 00:00")]
    [TestCase("@MANUAL", "Only when it is run by hand.", "仅手动执行")]
    public void It_is_described(string format, string english, string chinese) => Assert.That(
        (Schedule(format).Describe(Language.English), Schedule(format).Describe(Language.Chinese)),
        Is.EqualTo((english, chinese)));

    [TestCase("0 9 * * *;", "part 2 of 2: expression is empty")]
    [TestCase("0 9 * * *; 61 9 * * *", "part 2 of 2: minute")]
    [TestCase("0 9 30 2 *; @daily", "part 1 of 2: expression never fires")]
    [TestCase("@daily; TZ=UTC @hourly", "time zone of its own")]
    [TestCase("@daily; @every 1h", "must be a cron expression")]
    [TestCase("@manual; @daily", "must be a cron expression")]
    [TestCase("@after a;b", "must be a cron expression")]
    [TestCase("@daily;@daily;@daily;@daily;@daily;@daily;@daily;@daily;@daily", "has 9 parts")]
    [TestCase("@manual now", "must be only the macro")]
    [TestCase("spring(@manual)", "without the wrapper")]
    public void A_mistake_is_named(string format, string message) => Assert.That(
        (ScheduleParser.Parse(format, "UTC", Ms("2026-01-01")) as ScheduleParse.Refusal)?.Message,
        Does.Contain(message));

    [Test]
    public void Each_reading_of_an_ambiguous_part_is_a_whole_format()
    {
        var ambiguity = ScheduleParser.FindAmbiguity("TZ=UTC @daily; 0 0 9 ? * 2")!;

        Assert.That(ambiguity.Warning.English, Does.StartWith("format: part 2 of 2: "));
        Assert.That(ambiguity.Readings[^1].Format, Is.EqualTo("TZ=UTC @daily; quartz(0 0 9 ? * 2)"));
        Assert.That(ambiguity.Readings.Select(static one => ScheduleParser.FindAmbiguity(one.Format)), Is.All.Null);
    }

    [Test]
    public void A_warning_does_not_hide_a_refusal() => Assert.That(
        ScheduleParser.RefuseIfNew("0 0 9 1-7 * MON; 0 10 * * ? *")?.Message,
        Does.StartWith("part 2 of 2: ").And.Contains("AWS").And.Contains("Also check part 1."));
}
