using System.Globalization;
using System.Text;
using XCron.Daemon.Definitions.Holidays;

namespace XCron.Daemon.Tests.Cli.Calendars;

/// <summary>Writes a random calendar in a random form, reads it, and compares.</summary>
internal sealed class RandomCalendarTests
{
    private const int Seeds = 300;

    private static readonly string[] DateFormats =
        ["yyyy-MM-dd", "yyyy/M/d", "yyyyMMdd", "yyyy年M月d日", "d.M.yyyy", "d MMM yyyy", "MMMM d, yyyy"];

    /// <summary>Names of days off. Their words must not change that.</summary>
    private static readonly string[] Names =
    [
        "New Year's Day", "Bridge day, working day moved", "King; Jr. Day", "The \"big\" feast", "国庆节", "Not open",
        "Arbeitstag der Engel", "Half day", "Halloween", "Fête | nationale", "Observance of spring", "😀 party",
    ];

    [Test]
    public void A_list_is_read_as_it_was_written() => Check(static (random, days) =>
    {
        var format = Pick(random, DateFormats);
        return string.Concat(days.Select(day =>
            Pick(random, "", "", "\n", "# a remark, 2020-01-01\n") + Text(day.First, format)
            + (day.Last == day.First ? "" : Pick(random, "..", " - ", " to ", "~", "至") + Text(day.Last, format))
            + $" {(day.IsOff ? Pick(random, "", "off", "休", day.Name) : Pick(random, "on", "ON", "班", "补班"))}\n"));
    });

    [Test]
    public void A_table_is_read_as_it_was_written() => Check(static (random, days) =>
    {
        var format = Pick(random, DateFormats);
        var (header, off, on) = Pick(
            random, ("is_open", "0", "1"), ("Is Closed", "TRUE", "false"), ("是否放假", "是", "否"), ("类型", "休", "班"));
        (string Name, Func<Holiday, string> Cell)[] columns =
        [
            (Pick(random, "start", "Date", "开始日期"), day => Text(day.First, format)),
            (Pick(random, "END", "end_date", "结束"), day => Text(day.Last, format)),
            (Pick(random, "name", "Holiday", "名称"), day => day.Name),
            (Pick(random, "day", "weekday"), day => Text(day.First, "ddd")),
            (header, day => day.IsOff ? off : on),
        ];
        random.Shuffle(columns);
        var separator = Pick(random, ",", ";", "\t", "|", ", ");
        var quotesAll = random.Next(2) == 0;
        return Pick(random, "", "Our days\n\n", "# a \"remark\n") + Row(columns.Select(column => column.Name))
            + string.Concat(days.Select(day => Row(columns.Select(column => column.Cell(day)))
                + Pick(random, "", "\n")));

        string Row(IEnumerable<string> cells) => string.Join(separator, cells.Select(cell =>
            quotesAll || cell.Contains(separator[0]) || cell.Contains('"')
                ? $"\"{cell.Replace("\"", "\"\"")}\""
                : cell)) + "\n";
    });

    [Test]
    public void A_feed_is_read_as_it_was_written() => Check(static (random, days) =>
    {
        var text = new StringBuilder("BEGIN:VCALENDAR\n");
        foreach (var day in days)
        {
            var count = day.Last.DayNumber - day.First.DayNumber + 1;
            var start = $"DTSTART;VALUE=DATE:{day.First:yyyyMMdd}";
            var midnight = day.Last.ToDateTime(default).AddHours(-random.Next(-9, 11));
            var dates = Pick(
                random,
                $"{start}\nDTEND;VALUE=DATE:{day.Last.AddDays(1):yyyyMMdd}",
                $"{start}\nDURATION:P{count}D",
                $"DTSTART;TZID=Asia/Tokyo:{day.First:yyyyMMdd}T000000\nDTEND:{day.Last:yyyyMMdd}T235959",
                $"{start}\nRRULE:FREQ=DAILY;COUNT={count}",
                $"{start}\nRRULE:FREQ=DAILY;UNTIL={midnight:yyyyMMdd'T'HHmmss}Z",
                $"{start}\nRRULE:FREQ=DAILY;UNTIL={midnight.AddDays(1).AddSeconds(-1):yyyyMMdd'T'HHmmss}Z",
                $"{start}\nRRULE:FREQ=DAILY;COUNT={count + 1}\nEXDATE:{day.Last.AddDays(1):yyyyMMdd}");
            var title = day.IsOff ? day.Name.Replace(",", @"\,").Replace(";", @"\;") : "补班";
            string[] lines = [.. dates.Split('\n'), $"{Pick(random, "SUMMARY", "summary;LANGUAGE=en")}:{title}"];
            random.Shuffle(lines);
            text.Append("BEGIN:VEVENT\n");
            foreach (var line in lines)
                text.Append(line.Insert(random.Next(1, line.Length), Pick(random, "", "\n ", "\n\t"))).Append('\n');
            text.Append("END:VEVENT\n");
        }

        return text.Append("END:VCALENDAR\n").ToString();
    });

    private static void Check(Func<Random, Holiday[], string> write)
    {
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var random = new Random(seed);
            var days = Draw(random);
            var text = write(random, days);
            var expected = days.SelectMany(static day => Enumerable
                .Range(day.First.DayNumber, day.Last.DayNumber - day.First.DayNumber + 1)
                .Select(number => (Date: DateOnly.FromDayNumber(number), day.IsOff)));

            Assert.That(
                DaysFileTests.Describe(new DaysFile(text), "O"),
                Is.EqualTo(string.Join(' ', expected.Order().Select(day => $"{day.Date:O}{(day.IsOff ? "" : "+")}"))),
                $"Seed {seed}:\n{text}");
        }
    }

    /// <summary>Holidays with different names, and single working days, in any order.</summary>
    private static Holiday[] Draw(Random random)
    {
        string[] names = [.. Names];
        random.Shuffle(names);
        var days = new Holiday[random.Next(1, names.Length + 1)];
        var first = new DateOnly(2026, 1, 1).AddDays(random.Next(3000));
        for (var index = 0; index < days.Length; index++)
        {
            var isOff = random.Next(4) > 0;
            days[index] = new(first, first.AddDays(isOff ? Pick(random, 0, 0, 1, 6) : 0), isOff, names[index]);
            first = days[index].Last.AddDays(random.Next(1, 60));
        }

        random.Shuffle(days);
        return days;
    }

    private static T Pick<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];

    private static string Text(DateOnly date, string format) => date.ToString(format, CultureInfo.InvariantCulture);

    private sealed record Holiday(DateOnly First, DateOnly Last, bool IsOff, string Name);
}
