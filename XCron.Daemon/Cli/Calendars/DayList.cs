using System.Text.RegularExpressions;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>
/// Reads lines without a header. Each has dates or ranges, which are days off unless their words say otherwise.
/// </summary>
internal static partial class DayList
{
    /// <summary>Two dates that are closer than this can be the ends of one holiday.</summary>
    private const int MaxHolidayDays = 31;

    /// <param name="lines">The first lines of a file, after <see cref="WrittenDates.Plain"/>.</param>
    /// <param name="file">Gets the days and the problems.</param>
    public static void Read(string[] lines, DaysFile file)
    {
        // In some files, each line is like "New Year 2026-01-01". But if any line begins with its date, one such as
        // "Version 2026-09-01" is no holiday.
        var namesComeFirst = !lines.Any(BeginsWithDate);
        var ignored = new IgnoredColumns();
        foreach (var (index, line) in lines.Index())
        {
            var parts = line.Split('#', 2);
            if (ReadLine(parts[0], namesComeFirst, out var entries) is { } error)
            {
                if (!IsUnclearButUnwanted(parts[0], file))
                    file.Refuse(index + 1, error);
                continue;
            }

            foreach (var entry in entries)
                file.Add(index + 1, entry.Days, entry.Mark);
            if (entries is [{ Days: var days }] && file.IsWantedDayOff(days) && CellsOf(parts[0]) is { } cells)
                ignored.Add(days.First, days.Last, cells);

            // Dates in quotes, as in ["2026-10-01", "2026-10-07"], are taken as a list of single days.
            if (MayBeRange(entries) && !entries[0].Words.Contains('"'))
                file.Warn(index + 1, "is read as two days; for the days between them too, write .. between the dates");
            if (parts is [_, var remark] && entries is [{ Mark: DayMark.None }] && DayWords.IsWorkingMark(remark))
                file.Warn(index + 1, "is a day off, because # begins a remark; for a working day, remove the #");
        }

        if (file.Errors.Count == 0)
            file.WarnOfFile(ignored.Warnings("column"));
    }

    /// <summary>The cells beside the date, if the line is a row of a table without a header. Otherwise null.</summary>
    private static IEnumerable<(string Column, string Value)>? CellsOf(string line)
    {
        var separator = TableRow.SeparatorOf(line);
        var cells = TableRow.Read([line], 0, separator).FirstOrDefault()?.Cells ?? [];
        var date = Array.FindIndex(cells, static cell => WrittenDates.Only(cell) is not null);
        if (separator == ' ' || date < 0)
            return null;
        return cells.Index().Where(cell => cell.Index != date && !DayWords.IsOffMark(cell.Item))
            .Select(static cell => ($"{cell.Index + 1}", cell.Item));
    }

    private static bool HasWords(string text) => text.Any(char.IsLetterOrDigit);

    private static bool BeginsWithDate(string line) =>
        WrittenDates.Find(line.Split('#')[0], out var found) is null && found is [var first, ..]
        && !HasWords(line[..first.Start]);

    /// <summary>Whether the line's days are outside --from and --through, and only their mark is unclear.</summary>
    private static bool IsUnclearButUnwanted(string line, DaysFile file) =>
        WrittenDates.Find(line, out var found) is null && found is [var only] && !file.Wants(only.Days)
        && DayWords.MarkOf(line[only.End..], only.Days) is DayMark.PartOfDay or DayMark.Unclear;

    /// <summary>
    /// Whether the line has two single dates that could be the ends of one holiday, as in "2026-10-01, 2026-10-07".
    /// </summary>
    private static bool MayBeRange(List<Entry> entries) =>
        entries is [{ Days.Count: 1 } first, { Days.Count: 1 } last] && !HasWords(first.Words)
        && new DaySpan(first.Days.First, last.Days.First).Count is > 2 and <= MaxHolidayDays;

    private static string? ReadLine(string line, bool namesComeFirst, out List<Entry> entries)
    {
        entries = [];
        if (line.AsSpan().ContainsAny("{}<>"))
            return "looks like JSON or XML; must be a list of dates, a table, ICS, or a file of holiday-cn";
        if (WrittenDates.Find(line, out var found) is { } error)
            return error;
        if (found.Count == 0)
            return HasWords(line) ? WrittenDates.NoDateOrRemark(line) : null;

        foreach (var (index, (days, _, end)) in found.Index())
        {
            var words = line[end..(index + 1 < found.Count ? found[index + 1].Start : line.Length)];
            if (index + 1 < found.Count && Connection().IsMatch(words))
                return $"{Shown.Text(words.Trim())} connects two dates; write a range with .., or a line for each day";
            if (DayWords.Refusal(words, days) is { } refusal)
                return refusal;
            entries.Add(new(days, words, DayWords.MarkOf(words, days)));
        }

        var lead = line[..found[0].Start];
        return RefuseSharedWords(lead, entries) ?? ReadLead(lead, namesComeFirst, entries);
    }

    /// <summary>Words before the first date are about all dates of the line.</summary>
    private static string? ReadLead(string lead, bool namesComeFirst, List<Entry> entries)
    {
        if (!HasWords(lead))
            return null;
        if (DayWords.Refusal(lead, entries[0].Days) is { } refusal)
            return refusal;
        var mark = DayWords.MarkOf(lead, entries[0].Days);
        var shown = Shown.Text(lead.Trim());
        if (AboutTheFile().IsMatch(lead) || (mark == DayMark.None && !namesComeFirst))
            return $"{shown} stands before the date; put the date first, or begin a remark with #";

        // Marks before and after the dates must agree. In "off 2026-10-01 on 2026-10-10", the "on" would be read for
        // the date before it, but is meant for the one after it. That can also happen if the lead is only a name, as
        // in "National Day 2026-10-01 on 2026-10-10", where the last date is left without a mark.
        var isUnclear = mark == DayMark.None
            ? entries[^1].Mark == DayMark.None && entries.Exists(static entry => entry.Mark == DayMark.Working)
            : entries.Exists(entry => entry.Mark != DayMark.None && entry.Mark != mark);
        if (isUnclear)
            return "has words before and after its dates; write days off and working days in separate lines";
        for (var index = 0; mark != DayMark.None && index < entries.Count; index++)
            entries[index] = entries[index] with { Mark = mark };
        return null;
    }

    /// <summary>
    /// Words belong to the date before them, but their author may have meant several dates. For example,
    /// "2026-10-01,2026-10-07,National Day" may be a row of start, end and name. Returns the error, or null.
    /// </summary>
    private static string? RefuseSharedWords(string lead, List<Entry> entries)
    {
        if (MayBeRange(entries) && entries is [var first, var last] && first.Words.AsSpan().ContainsAny(",;|\t")
            && (NameInCell().IsMatch(last.Words) || (HasWords(lead) && lead.AsSpan().ContainsAny(",;|\t"))))
        {
            return $"{first.Days.First:O} and {last.Days.First:O} can be two days or the ends of a range; write a "
                + "range with .., a line for each day, or a header such as start,end,name";
        }

        // Bare dates have no words of their own. In "2026-10-10 and 2026-10-11 on", the mark may be meant for both.
        // A date in quotes is never bare, because a mark inside the next quotes is not meant for it.
        var bare = new List<Entry>();
        foreach (var entry in entries)
        {
            if (entry.Mark == DayMark.Working && bare.Count > 0
                && (bare.TrueForAll(static one => one.Days.IsWeekend) || And().IsMatch(bare[^1].Words)))
                return $"it is not clear whether {bare[^1].Days.First:O} is a working day too; mark it with on or off";
            if (And().IsMatch(entry.Words) || (!HasWords(entry.Words) && !entry.Words.Contains('"')))
                bare.Add(entry);
            else
                bare.Clear();
        }

        return null;
    }

    /// <summary>
    /// Matches the words between two dates if they tie the dates together. They end in a sign or a word such as "from",
    /// or open a bracket, as in "2026-07-03 (observed 2026-07-04)".
    /// </summary>
    [GeneratedRegex(
        $@"(({WrittenDates.RangeSign}|[/:=]|(?<![a-z])(from|for|of|was|since|observed))\s*|\([^()]*)$",
        WrittenDates.AnyCase)]
    private static partial Regex Connection();

    [GeneratedRegex(@"^\s*(、|和|及|与|&|and)\s*$", WrittenDates.AnyCase)]
    private static partial Regex And();

    /// <summary>A separator of cells with letters after it, such as ",National Day".</summary>
    [GeneratedRegex(@"^[ ""]*[,;|\t].*\p{L}")]
    private static partial Regex NameInCell();

    [GeneratedRegex(
        "updated|generated|exported|published|printed|created|version|as of|valid|since|until|before|after"
        + "|更新|发布|导出|生成|截至|有效",
        WrittenDates.AnyCase)]
    private static partial Regex AboutTheFile();

    /// <summary>A date or range, with the words up to the next one.</summary>
    private sealed record Entry(DaySpan Days, string Words, DayMark Mark);
}
