using System.Globalization;
using XCron.Daemon.Definitions.Holidays;

namespace XCron.Daemon.Tests.Cli.Calendars;

/// <summary>2026-10-01 is a Thursday, and 2026-10-10 a Saturday.</summary>
internal sealed class DaysFileTests
{
    [TestCase("2026-10-01\n2026-10-02\n2026-10-10 on\n")]
    [TestCase("# National Day\n2026-10-01, 2026-10-02;2026-10-10 ON # a Saturday, not 2026-10-11")]
    [TestCase("\"2026-10-01\",\"国庆节\"\n\"2026-10-02\",\"\"\n\"2026-10-10\",\"班\"\n,\n")]
    [TestCase("2026/10/1\t休\n2026/10/2 - 2nd day\n2026/10/10\t补班")]
    [TestCase("[\"2026-10-01\", \"2026-10-02\", \"2026-10-02\", \"2026-10-10 on\"]")]
    [TestCase("2026-10-01 - 2026-10-02\n2026-10-10,国庆节,补班")]
    [TestCase("2026-10-01至10-02 国庆节放假2天\n2026-10-10 国庆节调休上班")]
    [TestCase("2026年10月1日（周四）至2日（周五）放假调休\n补班：２０２６年１０月１０日")]
    [TestCase("National Day,1 Oct 2026 to October 2, 2026\non,10.10.2026")]
    [TestCase("20261001..20261002\n20261010 国庆节（班）")]
    [TestCase("2026-10-01 00:00:00,off\n2026-10-02T00:00:00+08:00,closed\n2026.10.10,on")]
    [TestCase("exchange,cal_date,is_open,pretrade_date\nSSE,20261010,1,20261009\nSSE,20261002,0,\nSSE,20261001,0,")]
    [TestCase(",calendar_date,is_trading_day\n0,2026-10-01,0.0\n1,2026-10-02,False\n2,2026-10-10,True")]
    [TestCase("sep=;\nOurs;;\n\nName;Date;Is Holiday\n\"a;\n\"\"b\"\"\";2026-10-01;Y\n;2026-10-02;Y\n;2026-10-10;N")]
    [TestCase("西元日期,星期,是否放假,備註\n20261001,四,2,\n20261002,五,2,\n20261010,六,0,補行上班")]
    [TestCase("Date\tDay\tHoliday\n2026-10-01\tThu\tOur\u00A0day\n2026-10-02\tFri\t\n2026-10-10\tSat\ton")]
    [TestCase("| 名称 | 开始 | 结束 |\n|---|---|---|\n| 国庆节 | 2026-10-01 | 2026-10-02 |\n| 补班 | 2026-10-10 | |")]
    [TestCase("date  is_open\n2026-10-01  0\n2026-10-02  0 # a remark\ndate  is_open\n2026-10-10  1")]
    [TestCase("""
        {"year": 2026, "papers": [], "days": [{"name": "国庆节", "date": "2026-10-01", "isOffDay": true},
          {"date": "2026-10-02", "isOffDay": true}, {"date": "2026-10-10", "isOffDay": false}]}
        """)]
    public void Each_form_gives_the_same_days(string text) =>
        Assert.That(Describe(new DaysFile(text)), Is.EqualTo("10-01 10-02 10-10+"));

    [Test]
    public void A_name_or_a_mark_of_rest_gives_a_day_off(
        [Values(
            "New Year's Day", "International Workers' Day", "Martin Luther King, Jr. Day", "Independence Day, July 4",
            "Day 2", "New Year 2027", "1. Weihnachtstag", "Christmas (observed on Monday)", "Regular Holiday",
            "non-working day", "not a trading day", "国庆节 假期 第1天/共7天", "调休", "不上班", "非交易日", "休市",
            "放假1天，不调休", "10月1日", "off, half a day", "1 de Octubre",
            "l'Épiphanie", "The first weekday after Christmas Day")]
        string words) =>
        Assert.That(Describe(new DaysFile($"2026-10-01 {words}")), Is.EqualTo("10-01"));

    [TestCase("date,name\n2026-10-10,\"Bridge day, working day moved to Saturday\"", "10-10")]
    [TestCase("date,name\n2026-10-10,Áthelyezett munkanap\n2026-12-24,Short day", "10-10 12-24")]
    [TestCase("2026-10-10 working day", "10-10")]
    [TestCase("2026-10-01 国庆节 7天", "10-01")]
    [TestCase("2026-10-01 moved from 2026-10-02", "10-01 10-02")]
    public void Words_decide_nothing_and_a_person_confirms_them(string text, string days)
    {
        var file = new DaysFile(text);

        Assert.That((Describe(file), file.NeedsConfirmation), Is.EqualTo((days, true)));
    }

    [TestCase("Date,Name,Information,More Information\n20301224,Eve,Part-day holiday after 7pm,https://a.test/")]
    [TestCase(
        "BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:20301224\nSUMMARY:Eve\nTRANSP:TRANSPARENT\n"
        + "COMMENT:Part-day holiday after 7pm\nEND:VEVENT\nEND:VCALENDAR")]
    public void A_phrase_in_any_column_is_shown(string text) =>
        Assert.That(new DaysFile(text).Groups.Single().Text, Is.EqualTo("Eve, Part-day holiday after 7pm"));

    [Test]
    public void A_plain_list_needs_no_confirmation() => Assert.That(
        new DaysFile("2026-12-25 Christmas Day\n2026-10-01..2026-10-07\n2026-10-10 on").NeedsConfirmation, Is.False);

    [Test]
    public void Unclear_marks_leave_the_day_to_a_person(
        [Values(
            "2026-10-10 调休", "2026-10-10 放假 补班", "2026-10-10,休,补班", "2026-10-10 不放假", "2026-10-10 补10月7日",
            "2026-10-01 on leave", "2026-10-01 放假半天", "2026-10-01,国庆节,10月10日补班",
            "date,is_open,is_workday\n2026-10-10,0,1")]
        string text) =>
        Assert.That(Describe(new DaysFile(text)), Does.Match(@"^10-..\?$"));

    [TestCase("start,end\n2028-04-12 00:00:00,2028-04-13 00:00:00", "04-12")]
    [TestCase("Start Date,End Date,End Time\n2028-04-12,2028-04-13,12:00:00 AM", "04-12")]
    [TestCase("start,end\n2028-04-12 00:00:00,2028-04-13 23:59:59", "04-12 04-13")]
    [TestCase("start,end\n2028-04-12 0:00,2028-04-13 0:00\n2028-05-01 0:00,2028-05-01 0:00", "04-12 04-13 05-01")]
    [TestCase("date,year,month,day\n2026-10-01,2026,10,1", "10-01")]
    [TestCase("date,year,month,day\n2026-10-01,2026,10,1\n2026-12-25,2026,12,25", "10-01 12-25")]
    [TestCase("#,date\n1,2026-10-01", "10-01")]
    [TestCase("日期,备注,是否交易日\n2027-10-09,周六，调休上班,0", "10-09")]
    [TestCase("日期;备注;是否交易日\n2027-10-09;周六；调休上班;0", "10-09")]
    [TestCase("日期,备注,是否交易日\n２０２７－１０－０９,＂调休上班,０\n2027-10-10，，0", "10-09 10-10")]
    [TestCase("日期，备注，是否交易日\n2027-10-09，调休上班，0", "10-09")]
    [TestCase("“date”,“name”\n“2026-10-01”,“National Day”", "10-01")]
    public void A_table_gives_its_days(string text, string days) =>
        Assert.That(Describe(new DaysFile(text)), Is.EqualTo(days));

    [TestCase("\nx", DaysFile.MaxLines, "f: has too many lines")]
    [TestCase("\n2026-01-01..2026-12-31", 1000, "f: has too many days")]
    [TestCase(",x", DayColumn.MaxCount, "f:2: has too many columns")]
    [TestCase("\nx", 1000, "f: has more than 50 errors")]
    public void A_file_past_a_limit_is_refused(string part, int count, string error) => Assert.That(
        new DaysFile($"date\n2026-10-01{string.Concat(Enumerable.Repeat(part, count))}").Errors[^1].In("f"),
        Does.StartWith(error));

    [TestCase("2026-10-01\n2036-10-02", "f: has no dates between 2026-10-01 and 2036-10-02")]
    [TestCase("date\n1970-01-01\n2026-10-01", "f: has no dates between 1970-01-01 and 2026-10-01")]
    [TestCase("date,day\n2027-10-01,Thu", "f:2: 2027-10-01 is a Friday, but its row says \"Thu\"")]
    [TestCase("start,end\n2028-04-12 0:00,2028-04-15 0:00", "f:1: end can be the last day or the day after")]
    [TestCase("2028-04-12 00:00 - 2028-04-13 00:00", "f:1: \"- 2028-04-13 00:00\" can be the last day")]
    [TestCase("date,is_holiday,observed\n2026-07-04,1,2026-07-03", "f:2: observed has dates that xcron does not use")]
    [TestCase("2026-10-01,2026-10-07,国庆节", "f:1: column 2 has dates that xcron does not use")]
    [TestCase("date,name\n2026-10-01,5\" disk\n2026-10-02,3\" disk", "f:2: has a quote that is not closed")]
    [TestCase("2026-10-01\n2026-02-30", "f:2: \"2026-02-30\" is not a date")]
    [TestCase("01/02/2026", "f:1: \"01/02/2026\" is not a date")]
    [TestCase("2026-10-07 - 2026-10-01", "f:1: 2026-10-07 to 2026-10-01 is no range")]
    [TestCase("2026-10-01..2062-10-07", "f:1: 2026-10-01 to 2062-10-07 is no range")]
    [TestCase("2026-10-01\n2026-10-01 on", "f:2: 2026-10-01 is listed as a day off and as a working day")]
    [TestCase("0226-10-01", "f:1: 0226-10-01 must be from 1970")]
    [TestCase("date,updated\n1/2/2030,12/25/2029", "f:2: \"1/2/2030\" is not a date")]
    [TestCase("1/2/2030 # since 12/25/2029", "f:1: \"1/2/2030\" is not a date")]
    [TestCase("date,name\n12/25/2030,\"a b\n12/26/2030,\"cd\"", "f:2: has a quote that is not closed")]
    [TestCase("日期,备注,是否交易日\n2027-10-09,周六,调休上班,0", "f:2: has more cells than the header")]
    [TestCase("日期，备注，是否交易日\n2027-10-09，周六，调休上班，0", "f:2: has more cells than the header")]
    [TestCase("date,name\n2571-04-13,Songkran", "f: begins in 2571")]
    [TestCase("# nothing", "f: has no dates")]
    [TestCase("date,is_open\n2026-10-01,0\n2026-10-02,", "f:3: is_open is \"\"; must be 1 or 0")]
    [TestCase("date,is_open\n2026-10-01,0,2026-10-02,0", "f:2: column 3 has dates that xcron does not use")]
    [TestCase("date,moved\n2026-10-01,2026-10-02", "f:2: moved has dates that xcron does not use")]
    [TestCase("date,name\n2026-10-01,\"a b\n2026-10-02,\"cd\"", "f:2: has a quote that is not closed")]
    [TestCase("补班\ndate\n2026-10-10", "f:1: \"补班\" may speak of working days")]
    [TestCase("{\"holidays\": []}", "f: is not a yearly file of holiday-cn")]
    [TestCase("{\"year\": 2026,\n\"days\": [", "f:2: is not valid JSON")]
    [TestCase("{\"year\": 2026, \"days\": [\n{\"date\": \"2026-10-01\"}]}", "f:2: is not a yearly file")]
    [TestCase(
        """{"year": 2026, "days": [{"date": "2026-10-01", "isOffDay": true, "date": "2026-10-02"}]}""",
        "f: is not a yearly file of holiday-cn: holiday_cn.days.date is given twice")]
    public void What_could_be_misread_is_refused(string text, string error) =>
        Assert.That(Describe(new DaysFile(text)), Does.StartWith(error));

    [Test]
    public void A_line_with_two_meanings_is_refused_by_its_number(
        [Values(
            "2030-01-02 1", "2030-01-02 Y", "2026-10-01, 02, 03", "2026-10-01 to Oct 7",
            "2026-10-01 国庆节 至 2026-10-07", "2026-10-01/2026-10-07", "2026-10-10 2026-10-11 补班",
            "休 2026-10-01 班 2026-10-10", "2026-12-24 13:00", "2026-10-01 National Day (changed 2026-09-01)",
            "Revision 2026-09-01", "补班:",
            "[{\"date\": \"2026-10-10\", \"isOffDay\": false}]")]
        string line) =>
        Assert.That(new DaysFile($"2026-01-01\n{line}").Errors.Select(error => error.Line), Is.EqualTo([2]));

    [TestCase(null, "SSE,{0:yyyyMMdd},{1},20260930", "its weekends show that 1 or true in column 3 is a working day")]
    [TestCase(null, "{0:O}\t{2}", "its weekends show that 1 or true in column 2 is a day off")]
    [TestCase("trade_date", "{3:O}", "all other days from 2026-09-21 to 2026-10-16 are days off")]
    public void A_table_of_every_day_shows_what_it_means(string? header, string format, string warning)
    {
        var all = new DaySpan(new(2026, 9, 21), new(2026, 10, 16)).Dates.ToDictionary(
            date => date, date => new DaySpan(date).IsWeekend || date is { Month: 10, Day: 1 or 2 });
        var rows = all.Select(day => string.Format(
            CultureInfo.InvariantCulture, format, day.Key, day.Value ? 0 : 1, day.Value, day.Value ? null : day.Key));

        var file = new DaysFile(string.Join('\n', rows.Prepend(header)));
        file.Settle();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(file.Errors, Is.Empty);
            Assert.That(file.Days, Is.EquivalentTo(all));
            Assert.That(file.Warnings[0].Message, Does.EndWith(warning));
        }
    }

    [Test]
    public void A_weekend_that_is_no_holiday_does_not_become_a_working_day() => Assert.That(
        Describe(new DaysFile("date,is_holiday\n2026-10-01,1\n2026-10-02,0\n2026-10-03,0\n2026-10-04,0")),
        Is.EqualTo("10-01"));

    [Test]
    public void A_table_of_every_day_needs_a_flag()
    {
        var rows = new DaySpan(new(2026, 10, 1), new(2026, 10, 31)).Dates.Select(date => $"{date:O},");

        var file = new DaysFile(string.Join('\n', rows.Prepend("date,holiday")));

        Assert.That(Describe(file), Does.StartWith("f: has a row for every day"));
    }

    [TestCase("date,name\n1/2/2030,Ours\n12/25/2030 0:00,Christmas", "01-02 12-25")]
    [TestCase("01-02-2030\n25-12-2030 on", "02-01 12-25+")]
    [TestCase("start;end\n12/3/2030;13/3/2030", "03-12 03-13")]
    [TestCase("12/24/2030-12/25/2030\n2030-10-01-2030-10-02", "10-01 10-02 12-24 12-25")]
    public void One_date_shows_the_order_of_day_and_month(string text, string days) =>
        Assert.That(Describe(new DaysFile(text)), Is.EqualTo(days));

    [Test]
    public void Dates_in_both_orders_are_refused() =>
        Assert.That(new DaysFile("date\n12/25/2030\n26/12/2030").Errors, Has.Count.EqualTo(2));

    [TestCase("date", 65, "", true)]
    [TestCase("", 20, "", true)]
    [TestCase("date,exchange\n2029-01-02,SSE", 65, ",SSE", true)]
    [TestCase("date", 65, ",off", false)]
    [TestCase("trade_date", 65, "", false)]
    [TestCase("date", 10, "", false)]
    public void Weekdays_in_a_row_must_say_what_they_are(string header, int count, string words, bool isRefused)
    {
        var file = new DaysFile($"{header}\n{Weekdays(new(2030, 1, 2), count, words)}");
        file.Settle();

        Assert.That(file.Errors.SingleOrDefault()?.Message, isRefused ? Does.Contain("header trade_date") : Is.Null);
    }

    [Test]
    public void A_cut_keeps_the_days_off_at_its_edges()
    {
        var text = $"trade_date\n{Weekdays(new(2029, 12, 3), 21)}\n2030-01-02\n2030-01-04";

        Assert.That(Describe(new(text, new(2030, 1, 1), new(2030, 1, 3))), Is.EqualTo("01-01 01-02+ 01-03"));
    }

    [Test]
    public void Lines_outside_the_wanted_dates_are_not_refused([Values("", "date,name")] string header)
    {
        var text = $"{header}\n1955-01-01\n2029-12-24,half day\n2030-12-25\n9999-12-31";

        Assert.That(Describe(new(text, new(2030, 1, 1), new(2030, 12, 31))), Is.EqualTo("12-25"));
    }

    [Test]
    public void A_line_that_may_reach_the_wanted_dates_is_still_refused(
        [Values("2029-12-24 to Jan 7", "Working days since 2020-01-01")] string line) =>
        Assert.That(new DaysFile($"{line}\n2030-12-25", new(2030, 1, 1)).Errors.Single().Line, Is.EqualTo(1));

    [TestCase("2026-10-10 # 补班", "f:1: is a day off")]
    [TestCase("2026-10-01 2026-10-07", "f:1: is read as two days")]
    public void A_line_that_may_be_a_slip_gets_a_warning(string line, string warning) =>
        Assert.That(new DaysFile(line).Warnings.Single().In("f"), Does.StartWith(warning));

    internal static string Weekdays(DateOnly first, int count, string words = "") => string.Join(
        '\n',
        new DaySpan(first, first.AddYears(1)).Dates.Where(date => !new DaySpan(date).IsWeekend).Take(count)
            .Select(date => $"{date:O}{words}"));

    /// <summary>
    /// Settles the file. Gives a text such as "10-01 10-10+ 12-24?", where + is a working day, and ? is undecided.
    /// Errors take the place of the days.
    /// </summary>
    internal static string Describe(DaysFile file, string format = "MM-dd")
    {
        file.Settle();
        var undecided = file.Groups.Where(group => group.Meaning == DayMeaning.Undecided)
            .SelectMany(group => group.Rows).SelectMany(file.WantedDates).Select(date => (Date: date, Sign: "?"));
        var days = file.Days.Select(day => (Date: day.Key, Sign: day.Value ? "" : "+")).Concat(undecided);
        return string.Join(' ', file.Errors.Count > 0
            ? file.Errors.Select(error => error.In("f"))
            : days.OrderBy(day => day.Date)
                .Select(day => day.Date.ToString(format, CultureInfo.InvariantCulture) + day.Sign));
    }
}
