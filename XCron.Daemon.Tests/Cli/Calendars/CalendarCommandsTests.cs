using System.Text;
using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli.Calendars;

[Category("EndToEnd")]
internal sealed class CalendarCommandsTests : SharedNode
{
    private const string Ends2090 = ", \"through\": \"2090-12-31\"";

    private const string Year2090 = """
        {"year": 2090, "days": [{"date": "2090-10-02", "isOffDay": true}, {"date": "2090-10-03", "isOffDay": true},
          {"date": "2090-10-07", "isOffDay": false}, {"date": "2090-12-30", "isOffDay": true}]}
        """;

    private const string Year2091 = """
        {"year": 2091, "days": [{"date": "2090-12-30", "isOffDay": false}, {"date": "2091-01-01", "isOffDay": true}]}
        """;

    [Test]
    public async Task A_later_year_wins_over_an_earlier_one_and_a_list_over_both()
    {
        string[] files =
        [
            Save("own.txt", "2090-10-07"),
            Save("2092.json", """{"year": 2092, "days": []}"""),
            Save("2091.json", Year2091),
            Save("2090.json", Year2090),
        ];

        var loaded = await SucceedAsync(Shell, ["calendar", "load", "order", .. files]);

        Assert.That(loaded.Errors, Does.Contain("2092.json has no days"));
        Assert.That((await SucceedAsync(Shell, "calendar", "show", "order")).Output, Is.EqualTo("""
            Name        order
            Weekdays    mon, tue, wed, thu, fri
            Through     2091-12-31
            Days off    2090-10-02 Mon to 2090-10-03 Tue (2 days)
                        2090-10-07 Sat
                        2091-01-01 Mon
            Extra days  2090-12-30 Sat
            Tasks       none

            """.ReplaceLineEndings("\n")));
    }

    [Test]
    public async Task Next_years_file_is_added_after_a_question()
    {
        var next = Save("2091.json", Year2091);
        await SucceedAsync(Shell, "calendar", "load", "add", Save("2090.json", Year2090), "--weekdays", "sun,mon");

        var refused = await (Shell with { Width = 80, Input = "n\n" }).RunAsync("calendar", "load", "add", next);
        await SucceedAsync(Shell, "calendar", "load", "add", next, "--dry-run", "--yes");
        var added = await SucceedAsync(Shell, "calendar", "load", "add", next, "--yes");
        var again = await SucceedAsync(Shell, "calendar", "load", "add", next);
        var list = await SucceedAsync(Shell, "calendar");
        var replaced = await SucceedAsync(Shell, "calendar", "load", "add", next, "--replace", "--yes", "--json");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(refused.Exit, Is.EqualTo(ExitCode.Failed));
            Assert.That(added.Output, Does.Contain("- off 2090-12-30 Sat").And.Contain("+ on 2090-12-30 Sat"));
            Assert.That(again.Output, Is.EqualTo("No changes.\n"));
            Assert.That(list.Output, Does.Match(@"add +mon,sun +3 +2 +2091-12-31 +0\n"));
            Assert.That(replaced.Json.GetProperty("off").ToString(), Is.EqualTo("""["2091-01-01"]"""));
        }
    }

    [Test]
    public async Task Files_are_read_as_editors_save_them_or_refused_with_their_line()
    {
        var path = Path.Combine(Folder, "days.txt");
        foreach (var encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            await File.WriteAllTextAsync(path, "2090-10-02\r\n2090-10-07 班\r\n", encoding);
            var read = await SucceedAsync(Shell, "calendar", "load", "saved", path, "--dry-run");
            Assert.That(read.Output, Does.Contain("+ off 2090-10-02").And.Contain("+ on 2090-10-07"));
        }

        await File.WriteAllBytesAsync(path, [.. "2090-10-02\n2090-10-07 "u8, 0xB0, 0xE0]);
        var gbk = await Shell.RunAsync("calendar", "load", "saved", path);
        var wrong = await (Shell with { Input = "x" }).RunAsync("calendar", "load", "saved", Save("b", "\ny"), "-");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(gbk.Errors, Does.Contain("days.txt:2: has another encoding"));
            Assert.That(wrong.Errors, Does.Contain("b:2: \"y\"").And.Contain("-:1: \"x\""));
            Assert.That((await Shell.RunAsync("calendar", "show", "saved")).Exit, Is.EqualTo(ExitCode.Failed));
        }
    }

    [Test]
    public async Task A_trading_calendar_wins_over_ICS_and_leaves_only_what_differs_from_the_week()
    {
        var table = Save("t.csv", "date,is_open\n2090-10-02,0\n2090-10-03,1\n2090-10-07,1\n2090-10-08,0");
        var ics = Save("h.ics", """
            BEGIN:VCALENDAR
            BEGIN:VEVENT
            DTSTART:20001003
            RRULE:FREQ=YEARLY
            END:VEVENT
            END:VCALENDAR
            """);

        var loaded = await SucceedAsync(
            Shell, "calendar", "load", "trade", table, ics, "--from=2090-01-01", "--through=2091-12-31",
            "--json", "-y");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(loaded.Json.GetProperty("off").ToString(), Is.EqualTo("""["2090-10-02","2091-10-03"]"""));
            Assert.That(loaded.Json.GetProperty("on").ToString(), Is.EqualTo("""["2090-10-07"]"""));
        }
    }

    [Test]
    public async Task The_days_of_a_table_are_shown_by_their_text_before_the_question()
    {
        var table = Save("t.csv", "date,name\n2090-10-02,Feast\n2090-10-03,Feast\n2090-10-07,Munkanap");
        string[] load = ["calendar", "load", "shown", table, "--on", "munka"];

        var unanswered = await Shell.RunAsync(load);
        var declined = await (Shell with { Width = 80, Input = "n\n" }).RunAsync(load);
        var accepted = await SucceedAsync(Shell with { Width = 80, Input = "y\n" }, load);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(unanswered.Errors, Does.Contain("Add --yes"));
            Assert.That(unanswered.Output, Does.Contain(
                "  on    Munkanap  2090-10-07 Sat\n  off   Feast  2090-10-02 Mon, 2090-10-03 Tue\n"));
            Assert.That(declined.Exit, Is.EqualTo(ExitCode.Failed));
            Assert.That(accepted.Output, Does.Contain("+ on 2090-10-07").And.Contain("Saved."));
        }
    }

    [Test]
    public async Task Each_kind_needs_an_option_or_an_answer()
    {
        var table = Save("t.csv", "date,name,type\n2090-10-02,Feast,public\n2090-10-03,Eve,optional");
        string[] load = ["calendar", "load", "kinds", table, "--off", "public", "--dry-run"];

        var refused = await Shell.RunAsync([.. load, "--yes"]);
        var answered = await SucceedAsync(Shell with { Width = 80, Input = "skip\n" }, load);
        var decided = await SucceedAsync(Shell, [.. load, "--skip", "optional", "--json"]);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(refused.Exit, Is.EqualTo(ExitCode.Usage));
            Assert.That(refused.Errors, Does.Contain("give --off, --on or --skip").And.Contain("type=optional"));
            Assert.That(answered.Output, Does.Contain("+ off 2090-10-02").And.Not.Contain("+ off 2090-10-03"));
            Assert.That(decided.Json.GetProperty("off").ToString(), Is.EqualTo("""["2090-10-02"]"""));
        }
    }

    [Test]
    public async Task A_large_file_is_refused() => Assert.That(
        (await LoadAsync("", new string('\n', (2 << 20) + 1), "")).Errors, Does.Contain("at most 2 MiB"));

    [TestCase("", "2090-12-25", "", "2090-12-31", "ends on 2090-12-31")]
    [TestCase("", "2090-12-25\n2091-01-01", "", "2091-01-01", "ends on 2091-01-01")]
    [TestCase(Ends2090, "2091-01-01", "", "2091-01-01", "ends on 2091-01-01")]
    [TestCase(Ends2090, "2091-04-06\n2091-05-01\n2091-10-01", "", "2091-12-31", "ends on 2091-12-31")]
    [TestCase(Ends2090, "2090-05-01", "", "2090-12-31", null)]
    [TestCase(Ends2090, "2090-05-01", "--replace", "2090-05-01", "ends on 2090-05-01")]
    [TestCase(", \"off\": [\"2091-12-25\"]", "2090-05-01", "", "2091-12-31", null)]
    [TestCase("", "2090-12-25", "--through=2091-12-31", "2091-12-31", "reach only 2090-12-25")]
    [TestCase("", "2090-12-25\n2091-01-01", "--through=2091-12-31", "2091-12-31", "reach only 2091-01-01")]
    [TestCase("", "2090-05-01\n2150-01-01", "--through=2090-12-31", "2090-12-31", null)]
    [TestCase("", """{"year": 2092, "days": []}""", "", null, "has no end")]
    public async Task A_load_says_where_the_calendar_ends(
        string stored, string file, string options, string? through, string? message)
    {
        var loaded = await LoadAsync(stored, file, options);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(loaded.Errors, message is null ? Does.Not.Contain("--through") : Does.Contain(message));
            Assert.That(loaded.Json.GetProperty("through").GetString(), Is.EqualTo(through));
        }
    }

    [Test]
    public async Task Trading_days_cover_only_the_time_from_their_first_row_to_their_last()
    {
        var loaded = await LoadAsync(Ends2090, $"trade_date\n{DaysFileTests.Weekdays(new(2091, 1, 3), 200)}", "");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(loaded.Errors, Does.Contain("no table covers 2091-01-01 to 2091-01-02"));
            Assert.That(loaded.Json.GetProperty("through").GetString(), Is.EqualTo("2091-10-09"));
        }
    }

    [TestCase(Ends2090, "2091-12-24", "", "--through 2091-12-24")]
    [TestCase("", "2060-01-01\n2090-01-01", "", "--from and --through")]
    [TestCase(", \"off\": [\"2060-01-01\"]", "2090-01-01", "", "--replace")]
    [TestCase("", "1955-01-01", "", "--from leaves out")]
    [TestCase("", "2090-01-01", "--through=2089-12-31", "leave no dates")]
    [TestCase("", "2090-01-01", "--from=2090-01-01 --through=2089-12-31", "must not be after --through")]
    [TestCase("", "2090-01-01", "--encoding=ansi", "such as gbk")]
    public async Task A_refusal_names_the_option_that_helps(string stored, string file, string options, string advice)
    {
        var refused = await LoadAsync(stored, file, options);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(refused.Exit, Is.EqualTo(ExitCode.Usage));
            Assert.That(refused.Errors, Does.Contain(advice));
        }
    }

    [TestCase("big5", "日期,備註\r\n2090/10/7,補行上班")]
    [TestCase("gbk", "BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:20901007\nSUMMARY:\n 补班\nEND:VEVENT\nEND:VCALENDAR")]
    public async Task Another_encoding_is_read_only_by_its_right_name(string name, string text)
    {
        var path = Path.Combine(Folder, "days");
        await File.WriteAllBytesAsync(path, CodePagesEncodingProvider.Instance.GetEncoding(name)!.GetBytes(text));
        string[] load = ["calendar", "load", "legacy", path, Save("utf8", "2090-10-14 补班"), "--dry-run"];

        var unnamed = await Shell.RunAsync(load);
        var wrong = await Shell.RunAsync([.. load, "--encoding", "us-ascii"]);
        var read = await SucceedAsync(Shell, [.. load, "--encoding", name]);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(unnamed.Errors, Does.Contain("name it with --encoding"));
            Assert.That(wrong.Errors, Does.Contain("has another encoding than us-ascii"));
            Assert.That(read.Output, Does.Contain("+ on 2090-10-07").And.Contain("+ on 2090-10-14"));
        }
    }

    [Test]
    public async Task A_calendar_is_deleted_only_without_tasks()
    {
        await CallAsync("setCalendar", """{"name": "used"}""");
        await CallAsync("createTask", $$$"""
            {"type": 1, "name": "payroll", "format": "@daily", "calendar": "used", "paused": true,
             "callback": {"url": "{{{Node.HttpAddress}}}/"}}
            """);

        var inUse = await Shell.RunAsync("calendar", "delete", "used", "--yes");
        await CallAsync("deleteTask", """{"name": "payroll"}""");
        await SucceedAsync(Shell, "calendar", "delete", "used", "--yes", "--dry-run");
        await SucceedAsync(Shell, "calendar", "delete", "used", "--yes");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(inUse.Errors, Does.Contain("is in use").And.Contain("payroll"));
            Assert.That((await CallAsync("listCalendars")).ToString(), Does.Not.Contain("\"name\":\"used\""));
        }
    }

    /// <summary>Loads a file into a calendar that has the stored fields.</summary>
    private async Task<CommandOutcome> LoadAsync(string stored, string file, string options)
    {
        await CallAsync("setCalendar", $$"""{"name": "end"{{stored}} }""");
        return await (Shell with { Input = file })
            .RunAsync($"calendar load end - --yes --json {options}".Trim().Split(' '));
    }
}
