using System.Text.RegularExpressions;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>Reads lines with dates or ranges. Words belong to the date before them, or else to the line.</summary>
internal static partial class DayList
{
    /// <summary>Two dates that are closer than this can be the ends of one holiday.</summary>
    private const int MaxHolidayDays = 31;

    /// <summary>The words before the first date are repeated for each date of the line.</summary>
    private const int MaxLeadChars = 200;

    private static readonly char[] Separators = [.. " \t,;|、:\"'[]"];

    /// <param name="lines">After <see cref="WrittenDates.Plain"/>.</param>
    /// <param name="file">Gets the days and the problems.</param>
    public static void Read(string[] lines, DaysFile file)
    {
        // In some files, each line is like "New Year 2026-01-01". But if any line begins with its date, one such as
        // "Version 2026-09-01" is no holiday.
        var namesComeFirst = !lines.Any(static line => WrittenDates.BeginsWithDate(line.TrimStart(Separators)));
        file.Columns = [new(0, "text", ColumnRole.Title)];
        foreach (var (index, line) in lines.Index())
        {
            var parts = line.Split('#', 2);
            List<DayRow> rows = [];
            if (ReadLine(index + 1, parts[0], namesComeFirst, rows) is { } error)
            {
                file.Refuse(index + 1, error);
                continue;
            }

            foreach (var row in rows)
                file.Add(row);

            // Dates in quotes, as in ["2026-10-01", "2026-10-07"], are a list of single days.
            if (rows is [{ Days.Count: 1, Cells: [""] } first, { Days.Count: 1 } last] && !line.Contains('"')
                && new DaySpan(first.Days.First, last.Days.First).Count is > 2 and <= MaxHolidayDays)
                file.Warn(index + 1, "is read as two days; for the days between them too, write .. between the dates");
            if (parts is [_, var remark] && rows is [{ Mark: null }] && DayMarks.Only(remark.Trim()) == DayMeaning.On)
                file.Warn(index + 1, "is a day off, because # begins a remark; for a working day, remove the #");
        }
    }

    /// <summary>Returns the error, or null.</summary>
    private static string? ReadLine(int number, string line, bool namesComeFirst, List<DayRow> rows)
    {
        if (line.AsSpan().ContainsAny("{}<>"))
            return "looks like JSON or XML; must be a list of dates, a table, ICS, or a file of holiday-cn";
        if (WrittenDates.Find(line, out var found) is { } error)
            return error;
        if (found.Count == 0)
            return line.Any(char.IsLetterOrDigit) ? WrittenDates.NoDateOrRemark(line) : null;

        var lead = WordsOf(line[..found[0].Start]);
        var leadMark = MarkOf(lead, found[0].Days);
        if (lead.Length > MaxLeadChars || (lead != "" && leadMark is null && !namesComeFirst))
            return $"{Shown.Text(lead)} stands before the date; put the date first, or begin a remark with #";
        foreach (var (index, (days, _, end)) in found.Index())
        {
            var isLast = index + 1 == found.Count;
            var after = line[end..(isLast ? line.Length : found[index + 1].Start)];
            var words = WordsOf(after);
            if (!isLast && Connection().IsMatch(after.TrimEnd()))
                return $"{Shown.Text(after.Trim())} connects two dates; write a range with .., or a line for each day";
            if (lead != "" && words != "" && found.Count > 1)
                return "has words before and after its dates; write a line for each day or range";
            if (DayColumn.FlagOf(words) is not null || MoreDays().IsMatch(words))
            {
                return $"{Shown.Text(words)} can be a flag, a time or more days; write whole dates with on or off, or "
                    + "begin the file with a header such as date,is_open. Begin a remark with #";
            }

            // In "2026-10-10 2026-10-11 on", the mark may be meant for both.
            var mark = DayMarks.Combine([leadMark, MarkOf(words, days)]);
            if (mark == DayMeaning.On && rows is [.., { Mark: null, Days.IsWeekend: true } before])
                return $"it is not clear whether {before.Days.First:O} is a working day too; mark it with on or off";
            rows.Add(new(number, days, mark, [found.Count > 1 && lead != "" ? lead : $"{lead} {words}".Trim()]));
        }

        return null;
    }

    private static string WordsOf(string text) =>
        text.Any(char.IsLetterOrDigit) || DayColumn.FlagOf(text.Trim(Separators)) is not null || text.Contains("..")
            ? text.Trim(Separators).TrimStart('-', ' ')
            : "";

    /// <summary>In a list, a mark can also be the first or the last of several words.</summary>
    private static DayMeaning? MarkOf(string text, DaySpan days)
    {
        if (text.Split(Separators, StringSplitOptions.RemoveEmptyEntries) is not [var first, .., var last])
            return DayMarks.Of([text], days);
        var mark = DayMarks.Combine([DayMarks.Only(first), DayMarks.Only(last)]);
        return mark == DayMeaning.On ? DayMarks.WorkAmongWords(days) : mark ?? DayMarks.Of([text], days);
    }

    /// <summary>Words between two dates that end in a sign, or open a bracket, as in "(observed 2026-07-04)".</summary>
    [GeneratedRegex($@"({WrittenDates.RangeSign}|[/:=]|\([^()]*)$", WrittenDates.AnyCase | RegexOptions.RightToLeft)]
    private static partial Regex Connection();

    /// <summary>Numbers without a letter, as in "2026-10-01, 02, 03", and a range whose end is no date.</summary>
    [GeneratedRegex($@"^(\P{{L}}+$|起|{WrittenDates.RangeSign})", WrittenDates.AnyCase)]
    private static partial Regex MoreDays();
}
