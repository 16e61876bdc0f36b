using XCron.Daemon.Cli;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Cli.Calendars;
using XCron.Daemon.Definitions.Holidays;

namespace XCron.Daemon.Tests.Cli.Calendars;

/// <summary>Which columns sort days into kinds, and how patterns decide them.</summary>
internal sealed class DayKindsTests
{
    private const string Feed = """
        date,name,type
        2027-01-01,New Year,Public holiday
        2027-02-20,春节补班,Public holiday
        2027-03-17,Holiday of a saint,Not a public holiday
        2027-12-24,Eve,Public holiday
        """;

    private static readonly string[] Formats = ["csv", "tsv", "no header", "X-KIND", "CATEGORIES", "DESCRIPTION"];

    private static readonly string[] Holidays =
    [
        "2027-01-01,New Year", "2027-02-08,Spring", "2027-02-09,Spring", "2027-02-10,Spring", "2027-05-03,May Day",
        "2027-10-01,Autumn", "2027-10-04,Autumn", "2027-12-24,Eve", "2027-12-31,New Year", "2028-01-26,Spring",
    ];

    [Test]
    public void A_few_repeating_values_must_be_decided([ValueSource(nameof(Formats))] string format) => Assert.That(
        UndecidedOf(Write(format, static date => date.Month == 12 ? "voluntary" : "statutory")),
        Is.EquivalentTo(["voluntary", "statutory"]));

    [Test]
    public void An_empty_cell_is_a_kind_too([ValueSource(nameof(Formats))] string format) => Assert.That(
        UndecidedOf(Write(format, static date => date.Day == 24 ? "Bavaria" : "")), Is.EquivalentTo(["Bavaria", ""]));

    [Test]
    public void Parts_of_the_date_and_constants_are_no_kinds(
        [Values("csv", "no header")] string format,
        [Values("dddd", "MMMM", "MM", "dd", "yyyy", "'DE'")] string value) =>
        Assert.That(UndecidedOf(Write(format, date => date.ToString(value))), Is.Empty);

    [TestCase("date,x\n2027-01-01,full\n2027-05-03,full\n2027-12-24,short day", 2)]
    [TestCase("date,name,x\n2027-12-24,Eve,optional\n2027-12-25,Christmas,all\n2027-12-26,Boxing Day,all", 2)]
    [TestCase("date,state\n2026-10-01,VIC\n2026-10-02,NSW", 2)]
    [TestCase("日期,地区,类型\n2027-01-01,全国,休\n2027-04-09,广西,休", 2)]
    [TestCase("date,type\n2026-10-01,2", 1)]
    [TestCase("2030-01-02,1", 1)]
    [TestCase("SSE,20300101,1", 1)]
    [TestCase("date,name,days\n2027-01-01,元旦,3\n2027-02-08,春节,7", 2)]
    [TestCase("date,name\n2027-01-01,New Year\n2027-02-08,Spring\n2027-02-09,\n2027-02-10,", 0)]
    [TestCase("date,name,kind\n2027-01-01,元旦,休\n2027-02-07,春节,班\n2027-02-08,春节,休\n2027-05-03,五一,", 0)]
    [TestCase("日期,类型\n2027-01-01,法定节假日\n2027-01-02,周末\n2027-01-04,工作日\n2027-02-12,调休", 0)]
    [TestCase("date,type,is_open\n2027-01-01,holiday,0\n2027-01-02,weekend,0", 0)]
    public void Small_files_are_judged_too(string text, int kinds) =>
        Assert.That(UndecidedOf(text), Has.Length.EqualTo(kinds));

    [TestCase("off public holiday", "01-01 02-20+ 03-17? 12-24")]
    [TestCase("off holiday", "01-01 02-20+ 03-17 12-24")]
    [TestCase("off holiday|skip not a*holiday", "01-01 02-20+ 12-24")]
    [TestCase("off type=Public holiday|on Eve|skip *", "01-01 02-20+ 12-24+")]
    [TestCase("off *|skip 补班", "01-01 03-17 12-24")]
    public void The_most_exact_pattern_decides(string patterns, string days)
    {
        var file = new DaysFile(Feed);

        DayPatterns.Apply(Parse(patterns), file.Groups);

        Assert.That(DaysFileTests.Describe(file), Is.EqualTo(days));
    }

    [TestCase("skip Halloween", "no kind or text in the files matches")]
    [TestCase("off New|skip Yea", "both match")]
    public void A_pattern_that_decides_nothing_is_refused(string patterns, string error) => Assert.That(
        () => DayPatterns.Apply(Parse(patterns), new DaysFile(Feed).Groups),
        Throws.TypeOf<CommandException>().With.Message.Contains(error));

    [Test]
    public void A_field_that_was_added_to_holiday_cn_is_named()
    {
        const string Year = """{"year": 2027, "days": [{"date": "2027-01-01", "isOffDay": true, "x": 1}]}""";
        const string Tasks = $$"""{"set": "a", "calendars": [{"name": "cn", "holiday_cn": [{{Year}}]}]}""";

        var warnings = new DaysFile(Year).Warnings.Concat(new ApplyFile("f.json", Tasks, static _ => null).Warnings);

        Assert.That(warnings.Select(static one => one.Message), Has.Exactly(2).Contains("the field \"x\""));
    }

    private static IEnumerable<(string, DayMeaning)> Parse(string patterns) =>
        from one in patterns.Split('|')
        let parts = one.Split(' ', 2)
        select (parts[1], Enum.Parse<DayMeaning>(parts[0], ignoreCase: true));

    private static string[] UndecidedOf(string text)
    {
        var file = new DaysFile(text);
        Assert.That(file.Errors, Is.Empty);
        return [.. file.Groups.Where(static group => group.Meaning == DayMeaning.Undecided)
            .Select(static group => group.Kinds.Single().Split('=')[1]).Distinct()];
    }

    private static string Write(string format, Func<DateOnly, string> valueOf)
    {
        var rows = Array.ConvertAll(Holidays, static line => (Date: DateOnly.Parse(line[..10]), Name: line[11..]));
        var csv = string.Join('\n', rows.Select(row => $"{row.Date:O},{row.Name},{valueOf(row.Date)}"));
        var events = rows.Select(row =>
            $"BEGIN:VEVENT\nDTSTART:{row.Date:yyyyMMdd}\nSUMMARY:{row.Name}\n"
            + $"{format}:{valueOf(row.Date)}\nEND:VEVENT\n");
        return format switch
        {
            "csv" => $"date,name,x\n{csv}",
            "tsv" => $"date,name,x\n{csv}".Replace(',', '\t'),
            "no header" => csv,
            _ => $"BEGIN:VCALENDAR\n{string.Concat(events)}END:VCALENDAR",
        };
    }
}
