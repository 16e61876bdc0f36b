using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class DialectTests
{
    [TestCase("quartz(0 0 9 ? * 2-6)", "0 9 * * mon-fri")]
    [TestCase("Quartz( 0 0 22-2 ? * FRI-MON * )", "0 22,23,0-2 * * fri-sun,mon")]
    [TestCase("quartz(0 /20 9 ? * 6#3)", "*/20 9 * * fri#3")]
    [TestCase("quartz(0 0 9 ? JAN/3 L)", "0 9 * jan sat")]
    [TestCase("spring(0 0 12 1-7 * MON)", "0 12 * * mon#1")]
    [TestCase("spring(0 0 12 ? * 2-6)", "0 12 * * tue-sat")]
    [TestCase("spring(0 0 12 * * */2)", "0 12 * * mon,wed,fri,sun")]
    [TestCase("spring(0 0 12 * * 3/2)", "0 12 * * wed,fri,sun")]
    [TestCase("spring(0 0 12 * * 7-2)", "0 12 * * sun-tue")]
    [TestCase("spring(0 0 12 * * SAT-SUN)", "0 12 * * 6,0")]
    [TestCase("spring(0 0 12 ? * 5L)", "0 12 * * friL")]
    [TestCase("spring(@weekly)", "0 0 * * 0")]
    [TestCase("cron(0 10 * * ? *)", "0 10 * * *")]
    [TestCase("cron(30 8 ? * MON-SUN *)", "30 8 * * *")]
    [TestCase("TZ=Asia/Tokyo cron(0 19 ? * 3#2 2027)", "TZ=Asia/Tokyo 0 0 19 ? * tue#2 2027")]
    [TestCase("rate(5 minutes)", "@every 5m")]
    [TestCase("rate(1 day)", "@every 24h")]
    public void A_wrapper_has_the_meaning_of_its_scheduler(string wrapped, string plain) => Assert.That(
        Crontab.Schedule(wrapped).Next("2026-12-20", 40), Is.EqualTo(Crontab.Schedule(plain).Next("2026-12-20", 40)));

    [TestCase("quartz(0 0 9 1 * MON)", "exactly one of them must be ?")]
    [TestCase("cron(0 9 * * * *)", "exactly one of them must be ?")]
    [TestCase("quartz(0 0 9 ? * 0)", "must be 1 to 7")]
    [TestCase("quartz(0 0 ? * * ?)", "? only as a whole day field")]
    [TestCase("quartz(0 0 9 ? * 2 2030-2027)", "write 2027-2030")]
    [TestCase("spring(0 0 9 * * * 2027)", "7 fields in spring(); must be six")]
    [TestCase("spring(0 0 22-2 * * *)", "write 22-23,0-2")]
    [TestCase("cron(0 9 * * *)", "without a wrapper")]
    [TestCase("quartz()", "0 fields")]
    [TestCase("quartz(0 0 9 * * ?", "closing parenthesis")]
    [TestCase("xxl-job(0 0 9 * * ?)", "quartz() for Quartz and xxl-job")]
    [TestCase("rate(5 seconds)", "@every")]
    [TestCase("rate(0 minutes)", "out of range")]
    [TestCase("at(2030-01-01T00:00:00)", "type 2")]
    [TestCase("0 18 ? * MON-FRI *", "write cron(0 18 ? * MON-FRI *)")]
    [TestCase("0 10 * * ? 2027", "write cron(0 10 * * ? 2027)")]
    [TestCase("0 0 22-2 * * ?", "write quartz(0 0 22-2 * * ?)")]
    [TestCase("0 0 9 ? * 6L", "last Saturday of every month', as in Spring, write spring(0 0 9 ? * 6L)")]
    [TestCase("0 0 9 ? * 6L", "last Friday of every month', as in Quartz, write quartz(0 0 9 ? * 6L)")]
    [TestCase("0 0 9 ? * 2-6 *", "write 0 0 9 ? * tue-sat *.")]
    [TestCase("0 0 9 * * 2 2027", "write quartz(0 0 9 ? * 2 2027)")]
    public void A_refusal_has_the_way_out(string expression, string wayOut) => Assert.That(
        (ScheduleParser.Parse(expression, "UTC", 0) as ScheduleParse.Refusal)?.Message, Does.Contain(wayOut));

    [TestCase("0 0 9 ? * 2-6", "RefusedIfNew: spring(0 0 9 ? * 2-6) | quartz(0 0 9 ? * 2-6)")]
    [TestCase("TZ=UTC 0 0 9 ? * 1", "RefusedIfNew: TZ=UTC spring(0 0 9 ? * 1) | TZ=UTC quartz(0 0 9 ? * 1)")]
    [TestCase("0 0 12 1-7 * MON", "Warning: 0 12 1-7 * MON | spring(0 0 12 1-7 * MON)")]
    [TestCase("0 0 12 L * MON", "Warning: 0 12 L * MON | spring(0 0 12 L * MON)")]
    [TestCase("0 0 12 * * */2", "Warning: 0 0 12 * * sun,tue,thu,sat | spring(0 0 12 * * */2)")]
    [TestCase("0 10 * * ? *", "RefusedIfNew: 0 10 * * * * | cron(0 10 * * ? *)")]
    [TestCase("30 8 ? * 2 *", "RefusedIfNew: 30 8 * * 2 * | cron(30 8 ? * 2 *)")]
    [TestCase("0 0 9 L ? *", "Refused: 0 0 9 L * *")]
    [TestCase("0 9 ? * 2-6", null)]
    [TestCase("0 0 9 * * 2-6", null)]
    [TestCase("0 0 9 ? * 1-7", null)]
    [TestCase("0 0 9 ? * MON-FRI", null)]
    [TestCase("0 0 0 * * ? *", null)]
    [TestCase("0 50 23 L * ?", null)]
    [TestCase("quartz(0 0 9 ? * 2-6)", null)]
    [TestCase("@every 1h", null)]
    public void Other_readings_are_found_only_where_the_times_differ(string expression, string? expected)
    {
        var found = ScheduleParser.FindAmbiguity(expression);

        Assert.That(
            found is null ? null : $"{found.Verdict}: {string.Join(" | ", found.Readings.Select(one => one.Format))}",
            Is.EqualTo(expected));
    }

    [Test]
    public void No_expression_silently_runs_at_other_times_than_at_home_and_all_advice_is_right([Range(1, 4)] int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < 400; i++)
        {
            var expression = $"0 {random.Next(24)} {Pick("?", "5", "7", "*")} "
                + $"{Pick("?", "*", random.Field(1, 28), random.MonthSign(28))} {Pick("*", "*", "?", "2/3", "FEB/3")} "
                + Pick("?", "*", random.Field(0, 7, mayWrap: true), random.WeekSign(0), "MON-FRI", "SUN/2")
                + Pick("", "", "", " *");
            var (own, ambiguity) = (TimesOf(expression), ScheduleParser.FindAmbiguity(expression));

            var offered = ambiguity?.Readings.Select(reading => TimesOf(reading.Format)).ToList() ?? [own];
            foreach (var wrapper in (string[])["quartz", "spring", "cron"])
            {
                if (TimesOf($"{wrapper}({expression})") is { } atHome && (own is not null || ambiguity is not null))
                    Assert.That(offered, Does.Contain(atHome), $"{wrapper}({expression}), seed {seed}");
            }

            foreach (var reading in ambiguity?.Readings ?? [])
            {
                Assert.That(
                    TimesOf(reading.Format), Is.EqualTo(TimesOf(new CrontabSchedule(new([reading.Fields]), Zone.Utc))),
                    $"{reading.Format} for {expression}, seed {seed}");
            }
        }

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];
    }

    private static string? TimesOf(string expression) =>
        ScheduleParser.Parse(expression, "UTC", 0) is ScheduleParse.Parsed parsed ? TimesOf(parsed.Schedule) : null;

    private static string TimesOf(ISchedule schedule) => string.Join(' ', Enumerable.Range(0, 40)
        .Select(step => schedule.NextAfter(Crontab.Ms("2027-01-01") + step * 11 * 86_400_000L)));
}
