using System.Text;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Definitions.Holidays;

namespace XCron.Daemon.Tests.Cli.Calendars;

/// <summary>In the cases, | ends a line and || an event. The first event's properties begin in line 4.</summary>
internal sealed class IcsFileTests
{
    private const string Christmas = "DTSTART;VALUE=DATE:20301225";

    [TestCase($"{Christmas}|DTEND;VALUE=DATE:20301227", "12-25 12-26")]
    [TestCase(Christmas, "12-25")]
    [TestCase($"{Christmas}|DTEND;VALUE=DATE:20301225", "12-25")]
    [TestCase($"{Christmas}|DURATION:P2D", "12-25 12-26")]
    [TestCase("dtstart:20301225|duration:PT48H", "12-25 12-26")]
    [TestCase("DTSTART;TZID=\"(UTC+08:00) Beijing\":20301225T000000|DTEND:20301226T235959", "12-25 12-26")]
    [TestCase("DTSTART:20301224T160000Z|DTEND:20301225T160000Z", "12-25")]
    [TestCase("DTSTART:20301225T000000Z|DTEND:20301226T000000Z", "12-25")]
    [TestCase("DTSTART:20301224T230000|DTEND:20301225T230000|X-MICROSOFT-CDO-ALLDAYEVENT:TRUE", "12-25")]
    [TestCase("DTSTART;VALUE=DA| TE:2030|\t1225", "12-25")]
    [TestCase($"BEGIN:VALARM|DURATION:P3D|SUMMARY:补班|END:VALARM|{Christmas}", "12-25")]
    [TestCase($"{Christmas}||DTSTART:20301226|STATUS:CANCELLED", "12-25")]
    [TestCase($"UID:a|{Christmas}|SEQUENCE:1||UID:a|DTSTART:20301226", "12-25")]
    [TestCase($"{Christmas}|RDATE;VALUE=DATE:20301227,20301230|EXDATE:20301227", "12-25 12-30")]
    [TestCase($"UID:a|{Christmas}|RDATE:20301226||UID:a|RECURRENCE-ID:20301226|DTSTART:20301230", "12-25 12-30")]
    [TestCase($"{Christmas}|SUMMARY:节日（休）||DTSTART:20301222|SUMMARY:冬至", "12-25")]
    [TestCase($"{Christmas}|X-APPLE-SPECIAL-DAY:ALTERNATE-WORKDAY||DTSTART:20301222", "12-25+")]
    [TestCase($"{Christmas}|SUMMARY:假期|DESCRIPTION:28日上班||DTSTART:20301228|SUMMARY:上班(补假期)", "12-25 12-28+")]
    [TestCase("DTSTART:20301228T090000|DTEND:20301228T180000|SUMMARY:元旦 补班 第1天/共1天", "12-28+")]
    [TestCase($"{Christmas}|SUMMARY:Bridge day\\, working day moved to Saturday", "12-25")]
    [TestCase($"{Christmas}||DTSTART:20301222|SUMMARY:冬至|CATEGORIES:节气", "12-25")]
    [TestCase($"{Christmas}|DESCRIPTION:Holiday||DTSTART:20301228|DESCRIPTION:补班", "12-25 12-28+")]
    [TestCase("DTSTART:20301224T130000|DTEND:20301224T180000", "12-24?")]
    [TestCase("DTSTART:20301228|SUMMARY:元旦调休", "12-28?")]
    public void An_event_gives_its_days(string events, string days) =>
        Assert.That(DaysFileTests.Describe(new DaysFile(Calendar(events))), Is.EqualTo(days));

    [TestCase("DTSTART:20280229|RRULE:FREQ=YEARLY", "280229 320229")]
    [TestCase("DTSTART:20301128|RRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=4TH", "301128 311127 321125")]
    [TestCase("DTSTART:20300527|RRULE:FREQ=YEARLY;COUNT=2;BYMONTH=5;BYDAY=-1MO", "300527 310526")]
    [TestCase("DTSTART:20300902|RRULE:FREQ=YEARLY;BYDAY=MO;BYMONTH=9;BYSETPOS=1;UNTIL=20310901", "300902 310901")]
    [TestCase("DTSTART:20281107|RRULE:FREQ=YEARLY;INTERVAL=4;BYMONTH=11;BYDAY=TU;BYMONTHDAY=2,7", "281107 321102")]
    [TestCase("DTSTART:20300131|RRULE:FREQ=MONTHLY;BYMONTHDAY=-1;COUNT=3|EXDATE:20300228", "300131 300331")]
    [TestCase("DTSTART:20300104|RRULE:FREQ=WEEKLY;INTERVAL=2;COUNT=3;BYDAY=MO,FR", "300104 300114 300118")]
    [TestCase("DTSTART;TZID=Asia/Tokyo:20300101T000000|RRULE:FREQ=DAILY;UNTIL=20300101T150000Z", "300101 300102")]
    [TestCase("DTSTART:19001225|RRULE:FREQ=YEARLY;UNTIL=20290101", "281225")]
    [TestCase("DTSTART:20310501|RRULE:FREQ=YEARLY;BYMONTH=05;BYMONTHDAY=01", "310501 320501")]
    [TestCase("DTSTART:20310707|RRULE:FREQ=YEARLY;BYMONTHDAY=7", "310707 320707")]
    [TestCase("DTSTART;VALUE=DATE:20301005|RRULE:FREQ=DAILY;UNTIL=20301006T160000Z", "301005 301006 301007")]
    [TestCase("DTSTART;VALUE=DATE:20301005|RRULE:FREQ=DAILY;UNTIL=20301006T235959Z", "301005 301006")]
    [TestCase("DTSTART:19700101|RRULE:FREQ=YEARLY;BYMONTH=5;BYDAY=-1MO;UNTIL=20290101", "280529")]
    public void A_rule_is_followed_between_the_wanted_dates(string events, string days) => Assert.That(
        DaysFileTests.Describe(new DaysFile(Calendar(events), new(2028, 1, 1), new(2032, 12, 31)), "yyMMdd"),
        Is.EqualTo(days));

    [TestCase($"{Christmas}|RRULE:FREQ=YEARLY", "f:5: RRULE is \"FREQ=YEARLY\"; it has no end, so give --through")]
    [TestCase($"{Christmas}|RRULE:FREQ=YEARLY;BYWEEKNO=2;COUNT=2", "f:5: RRULE is")]
    [TestCase($"{Christmas}|RRULE:RSCALE=CHINESE;FREQ=YEARLY;COUNT=2", "f:5: RRULE is")]
    [TestCase("DTSTART:16041225|RRULE:FREQ=YEARLY;UNTIL=20301231", "f:5: RRULE is")]
    [TestCase($"{Christmas}|RDATE;VALUE=PERIOD:20301226T000000Z/P1D", "f:5: RDATE is")]
    [TestCase($"{Christmas}|DTEND:20301224", "f:5: DTEND is \"20301224\"; must not be before DTSTART")]
    [TestCase($"{Christmas}|DURATION:-P1D", "f:5: DURATION is")]
    [TestCase($"{Christmas}|DTSTART:20301226", "f:5: DTSTART is given twice")]
    [TestCase($"{Christmas}|DTEND:20401225", "f:4: 2030-12-25 to 2040-12-24 is no range")]
    [TestCase("DTSTART:20300230", "f:4: DTSTART is \"20300230\"; must be a date")]
    [TestCase("SUMMARY:Christmas", "f:3: the event has no DTSTART")]
    [TestCase("DTSTART:20301224T130000|DTEND:20301225T180000", "f:4: DTSTART is \"20301224T130000\"; the event must")]
    [TestCase($"{Christmas}||{Christmas}|SUMMARY:补班", "f:7: 2030-12-25 is listed as a day off and as a working day")]
    [TestCase($"{Christmas}|some words", "f:5: \"some words\" is no line of an ICS file")]
    [TestCase($"{Christmas}|BEGIN:VALARM", "f:6: END is \"VEVENT\"; must be VALARM")]
    [TestCase("DTSTART:20300101|RRULE:FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30;COUNT=2", "f:5: RRULE is")]
    [TestCase("DTSTART:20301128|RRULE:FREQ=YEARLY;BYDAY=4TH;COUNT=2", "f:5: RRULE is")]
    public void What_is_not_understood_is_refused_by_its_line(string events, string error) =>
        Assert.That(DaysFileTests.Describe(new DaysFile(Calendar(events))), Does.StartWith(error));

    [TestCase("Observance\\nTo hide observances\\, go to the settings", "Observance")]
    [TestCase("Local Observance - A saint.", "Local Observance")]
    [TestCase("Observance\\, Christian: A saint.", "Observance, Christian")]
    public void The_beginning_of_a_description_is_a_kind(string description, string kind)
    {
        var file = new DaysFile(Calendar(
            $"{Christmas}|SUMMARY:a|DESCRIPTION:Holiday||DTSTART:20301226|SUMMARY:b|DESCRIPTION:Holiday - Boxes."
            + $"||DTSTART:20301228|SUMMARY:c|DESCRIPTION:{description}"));

        Assert.That(
            file.Groups.SelectMany(group => group.Kinds).Distinct(),
            Is.EqualTo(["DESCRIPTION=Holiday", $"DESCRIPTION={kind}"]));
    }

    [Test]
    public void A_long_title_is_not_copied_for_each_occurrence()
    {
        var text = Calendar(
            $"{Christmas}|RRULE:FREQ=WEEKLY;COUNT=1000|DESCRIPTION:x|SUMMARY:{new string('a', 50_000)}");
        var before = GC.GetAllocatedBytesForCurrentThread();

        var file = new DaysFile(text);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(20_000_000));
            Assert.That(file.Groups.Single().Rows, Has.Length.EqualTo(1000));
        }
    }

    [Test]
    public void Rules_share_one_limit()
    {
        var rules = Enumerable.Repeat("DTSTART:19000101|RRULE:FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30;COUNT=2", 1000);

        var file = new DaysFile(Calendar(string.Join("||", rules)), new(2030, 1, 1));

        Assert.That(file.Errors.Single().Message, Does.StartWith("has too many rules"));
    }

    [Test]
    public void Events_outside_the_wanted_dates_are_not_refused()
    {
        var text = Calendar(
            $"DTSTART:20291031|SUMMARY:Halloween||{Christmas}||DTSTART:20310101T090000||DTSTART:20600101");

        Assert.That(DaysFileTests.Describe(new(text, new(2030, 1, 1), new(2030, 12, 31))), Is.EqualTo("12-25"));
    }

    [Test]
    public void Rules_that_outlast_the_listed_holidays_get_a_warning()
    {
        var text = Calendar($"{Christmas}|RRULE:FREQ=YEARLY||DTSTART:20300419||DTSTART:20310411");

        Assert.That(new DaysFile(text, null, new(2032, 12, 31)).Warnings.Single().Message, Does.Contain("after 2031"));
    }

    [Test]
    public void A_file_that_is_cut_off_is_refused() => Assert.That(
        DaysFileTests.Describe(new DaysFile(Calendar(Christmas)[..^"END:VCALENDAR\n".Length])),
        Does.StartWith("f:1: BEGIN:VCALENDAR has no END"));

    [Test]
    public void The_dates_of_a_time_zone_are_no_events()
    {
        const string Zone = "BEGIN:VTIMEZONE\nBEGIN:STANDARD\nDTSTART:19701025T030000\nEND:STANDARD\nEND:VTIMEZONE\n";

        var file = new DaysFile(Calendar(Christmas).Replace("BEGIN:VE", $"{Zone}BEGIN:VE", StringComparison.Ordinal));

        Assert.That(DaysFileTests.Describe(file), Is.EqualTo("12-25"));
    }

    [Test]
    public void A_cancelled_event_is_named() => Assert.That(
        new DaysFile(Calendar($"{Christmas}||DTSTART:20301224|STATUS:CANCELLED")).Warnings.Single().In("f"),
        Does.StartWith("f:6: the event is left out"));

    [Test]
    public void A_line_can_be_folded_at_any_byte([Values("\r\n ", "\n\t")] string fold)
    {
        var text = Calendar("DTSTART:20301228|SUMMARY:😀补班");
        var (whole, title) = (Encoding.UTF8.GetBytes(text), text.IndexOf("😀", StringComparison.Ordinal));

        foreach (var index in Enumerable.Range(title, Encoding.UTF8.GetByteCount("😀补班")))
        {
            byte[] folded = [.. whole[..index], .. Encoding.UTF8.GetBytes(fold), .. whole[index..]];
            IcsComponent.MendFolds(folded);
            Assert.That(DaysFileTests.Describe(new DaysFile(FileText.Decode("f", folded))), Is.EqualTo("12-28+"));
        }
    }

    private static string Calendar(string events) =>
        "BEGIN:VCALENDAR\nX-WR-TIMEZONE:Asia/Shanghai\n"
        + string.Concat(events.Split("||").Select(one => $"BEGIN:VEVENT\n{one.Replace('|', '\n')}\nEND:VEVENT\n"))
        + "END:VCALENDAR\n";
}
