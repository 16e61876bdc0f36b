using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Cli.Calendars;

namespace XCron.Daemon.Tests.Cli.Calendars;

/// <summary>Each case has rows of a date, a name and one more value, and is written in every format.</summary>
internal sealed class IgnoredColumnsTests
{
    private static readonly string[] Formats = ["csv", "tsv", "no header", "flags", "json", "ics", "tasks file"];

    private static readonly string[] Holidays =
    [
        "2027-01-01,New Year", "2027-02-08,Spring", "2027-02-09,Spring", "2027-02-10,Spring", "2027-05-03,May Day",
        "2027-10-01,Autumn", "2027-10-04,Autumn", "2027-12-24,Eve", "2027-12-31,New Year", "2028-01-26,Spring",
    ];

    [Test]
    public void A_few_repeating_values_are_shown([ValueSource(nameof(Formats))] string format) => Assert.That(
        WarningsOf(format, static date => date.Month == 12 ? "voluntary" : "statutory").Single(),
        Does.Contain("\"statutory\" in 8 rows").And.Contain("\"voluntary\" in 2 rows (2027-12-24, 2027-12-31)"));

    [Test]
    public void A_column_that_only_some_rows_fill_is_shown([ValueSource(nameof(Formats))] string format) => Assert.That(
        WarningsOf(format, static date => date.Day == 24 ? "Bavaria" : "").Single(),
        Does.Contain("\"Bavaria\" in 1 row (2027-12-24)").And.Contain("nothing in 9 rows"));

    [Test]
    public void Names_weekdays_and_constants_are_not_shown(
        [ValueSource(nameof(Formats))] string format, [Values("dddd", "MMMM", "'DE'", "'AD'yyyy")] string value) =>
        Assert.That(WarningsOf(format, date => date.ToString(value)), Is.Empty);

    [TestCase("date,kind\n2027-01-01,full\n2027-05-03,full\n2027-12-24,short day", 1)]
    [TestCase("date,name,kind\n2027-12-24,Eve,optional\n2027-12-25,Christmas,all\n2027-12-26,Boxing Day,all", 1)]
    [TestCase("date,note\n2027-01-01,\n2027-05-03,\n2027-12-24,optional", 1)]
    [TestCase("date,name\n2027-01-01,New Year\n2027-02-08,Spring\n2027-02-09,\n2027-02-10,", 0)]
    [TestCase("date,name\n2027-01-01,New Year\n2027-02-08,Spring\n2027-02-09,Spring", 0)]
    [TestCase("date,name,kind\n2027-01-01,元旦,休\n2027-02-07,春节,班\n2027-02-08,春节,休\n2027-05-03,五一,", 0)]
    [TestCase("date,Tag\n2027-01-01,Fr\n2027-03-26,FR\n2027-05-03,Mo\n2027-08-30,Mo.\n2027-12-24,Fr", 0)]
    [TestCase("2027-01-01\n2027-01-18 King, Jr. Day\n2027-12-25 Christmas Day", 0)]
    public void Small_files_are_judged_too(string text, int warnings) =>
        Assert.That(new DaysFile(text).Warnings, Has.Count.EqualTo(warnings));

    private static IEnumerable<string> WarningsOf(string format, Func<DateOnly, string> valueOf)
    {
        var rows = Array.ConvertAll(Holidays, static line => (Date: DateOnly.Parse(line[..10]), Name: line[11..]));
        var csv = string.Join('\n', rows.Select(row => $"{row.Date:O},{row.Name},{valueOf(row.Date)}"));
        var days = rows.Select(row =>
            $$"""{"date": "{{row.Date:O}}", "isOffDay": true, "name": "{{row.Name}}", "x": "{{valueOf(row.Date)}}"}""");
        var json = $$"""{"year": 2027, "days": [{{string.Join(',', days)}}]}""";
        if (format == "tasks file")
        {
            var tasks = $$"""{"set": "a", "calendars": [{"name": "cn", "holiday_cn": [{{json}}]}]}""";
            return new ApplyFile("f.json", tasks, static _ => null).Warnings.Select(static one => one.Message);
        }

        var events = rows.Select(row =>
            $"BEGIN:VEVENT\nDTSTART:{row.Date:yyyyMMdd}\nSUMMARY:{row.Name}\nX-KIND:{valueOf(row.Date)}\nEND:VEVENT\n");
        var file = new DaysFile(format switch
        {
            "csv" => $"date,name,x\n{csv}",
            "tsv" => $"date,name,x\n{csv}".Replace(',', '\t'),
            "no header" => csv,
            "flags" => $"date,name,x,is_open\n{csv.Replace("\n", ",0\n")},0",
            "json" => json,
            _ => $"BEGIN:VCALENDAR\n{string.Concat(events)}END:VCALENDAR",
        });
        Assert.That(file.Errors, Is.Empty);
        return file.Warnings.Select(static one => one.Message);
    }
}
