using System.Text;
using XCron.Daemon.Cli.Calendars;
using XCron.Daemon.Definitions.Holidays;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>Files of holidays. A file that is read has only wanted dates.</summary>
internal sealed class HolidayFuzzer(string[] samples) : Fuzzer
{
    public static readonly string[] Lists =
    [
        "# Ours\n2026-12-25 Christmas Day\n2026-10-01..2026-10-07\n2026-10-10 on\n补班：２０２６年９月２０日",
        "[\"2026-10-01\", \"2026-10-02\", \"2026-10-10 on\"]\n12/24/2026 - 12/25/2026\n1 Oct 2027 to 10/7",
        "0001-01-01\n9999-12-31\n2026年10月1日（周四）至2日（周五）放假调休",
    ];

    public static readonly string[] Tables =
    [
        "sep=;\nOurs;;\n\nName;Date;Is Holiday\n\"a;\n\"\"b\"\"\";2026-10-01;Y\n;2026-10-02;Y\n;2026-10-10;N",
        "start,end,type\n2028-04-12 00:00:00,2028-04-13 00:00:00,a\n2028-05-01 00:00,2028-05-04 00:00,b",
        "| 名称 | 开始 | 结束 |\n|---|---|---|\n| 国庆节 | 2026-10-01 | 2026-10-02 |\n| 补班 | 2026-10-10 | |",
        "date  year  day  is_open\n2026-10-01  2026  Thu  0 # a remark\n9999-12-31 9999 31 1",
        $"trade_date\n{string.Join('\n', Enumerable.Range(10, 20).Except([13, 14]).Select(day => $"202606{day}"))}",
        string.Join('\n', Enumerable.Range(1, 15).Select(day => $"SSE,2026/6/{day},{(day % 7 is 6 or 0 ? 0 : 1)}")),
    ];

    public static readonly string[] Feeds = Array.ConvertAll(
        [
            "UID:a|DTSTART;VALUE=DATE:20301225|DTEND;VALUE=DATE:20301227|SUMMARY:A\\, b|CATEGORIES:a,b|SEQUENCE:1",
            "DTSTART:20300902|RRULE:FREQ=YEARLY;BYDAY=1MO,-1FR;BYMONTH=9;BYSETPOS=1;UNTIL=20310901T160000Z",
            "DTSTART;TZID=Asia/Tokyo:20300131T000000|DURATION:P1DT24H|RRULE:FREQ=MONTHLY;BYMONTHDAY=-1;COUNT=3",
            "DTSTART:20300104|RRULE:FREQ=WEEKLY;INTERVAL=2;WKST=SU;COUNT=9|EXDATE:20300118|RDATE:29991231,20300301",
            "UID:a|RECURRENCE-ID:20301226|DTSTART:20301227T160000Z|SUMMARY:补班|DESCRIPTION:a - b\\nc| d",
        ],
        static lines => "BEGIN:VCALENDAR\nX-WR-TIMEZONE:Asia/Shanghai\nBEGIN:VEVENT\nDTSTART:20300101\nEND:VEVENT\n"
            + $"BEGIN:VEVENT\n{lines.Replace('|', '\n')}\nEND:VEVENT\nEND:VCALENDAR\n");

    public static readonly string[] Years =
    [
        """
        {"year": 2026, "papers": [], "days": [{"name": "国庆节", "date": "2026-10-01", "isOffDay": true},
          {"date": "2026-10-10", "isOffDay": false}]}
        """,
    ];

    public override string[] Reaches => ["read", "refused"];

    protected override Task<string[]> SamplesAsync() => Task.FromResult(samples);

    protected override Task<string> TryAsync(int sample, byte[] input)
    {
        var text = Encoding.UTF8.GetString(input);
        var wanted = new DaySpan(new(2026, 1, 1), new(2035, 12, 31));
        var whole = new DaysFile(text);
        var cut = new DaysFile(text, wanted.First, wanted.Last);
        DayPatterns.Apply([("*", DayMeaning.Off)], cut.Groups);
        whole.Settle();
        cut.Settle();
        Assert.That(cut.Days.Keys, Is.All.InRange(wanted.First, wanted.Last));
        return Task.FromResult(cut.Errors.Count == 0 ? "read" : "refused");
    }
}
