using System.Text.RegularExpressions;
using nietras.SeparatedValues;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>
/// A row of CSV, without the quotes and spaces around its cells. The cells pass <see cref="WrittenDates.Plain"/> after
/// the row is split, so that a Chinese comma in a cell separates nothing.
/// </summary>
/// <param name="Line">The line in which it begins, from 1.</param>
/// <param name="Error">Why its cells cannot be used, or null.</param>
internal sealed partial record TableRow(int Line, string[] Cells, string? Error)
{
    private const string Separators = "\t;,|";

    public string this[int column] => Cells.ElementAtOrDefault(column) ?? "";

    public static char SeparatorOf(string line)
    {
        line = Splittable(line);
        return Separators.Where(line.Contains).DefaultIfEmpty(' ').MaxBy(sign => line.AsSpan().Count(sign));
    }

    /// <summary>Reads from an index of the lines. Remarks and rows without a letter or digit are skipped.</summary>
    public static List<TableRow> Read(string[] lines, int index, char separator)
    {
        var options = new SepReaderOptions(new Sep(separator))
        {
            HasHeader = false,
            DisableColCountCheck = true,
            Unescape = true,
            Trim = SepTrim.All,
        };
        using var reader = options.FromText(
            string.Join('\n', lines.Skip(index).Select(static line => Remark().Replace(Splittable(line), ""))));
        List<TableRow> rows = [];
        foreach (var row in reader)
        {
            // A cell can have several lines, but a forgotten quote must not swallow the next date.
            var rowLines = row.Span.ToString().Split('\n');
            var isOpen = row.Span.Count('"') % 2 == 1 || rowLines.Count(WrittenDates.HasDate) > 1;
            var error = isOpen ? "has a quote that is not closed in its row" : null;
            List<string> cells = [];
            for (var column = 0; column < row.ColCount && cells.Count <= DayColumn.MaxCount; column++)
            {
                // Several spaces in a row are one separator. Spreadsheets can add thousands of empty columns.
                var cell = WrittenDates.Plain(row[column].ToString()).Replace('\n', ' ').Trim();

                // The CSV reader does not remove curly quotes, which word processors write.
                if (cell is ['"', .. var quoted, '"'] && !quoted.Contains('"'))
                    cell = quoted;
                if (cell != "" || (separator != ' ' && cells.Count < DayColumn.MaxCount))
                    cells.Add(cell);
            }

            if (cells.Count > DayColumn.MaxCount)
                error = $"has too many columns; must have at most {DayColumn.MaxCount}";
            if (error is not null || cells.Exists(static cell => cell.Any(char.IsLetterOrDigit)))
                rows.Add(new(index + 1, [.. cells], error));
            index += rowLines.Length;
        }

        return rows;
    }

    /// <summary>If a line has no ASCII separator, its Chinese commas or semicolons separate the cells.</summary>
    private static string Splittable(string line) =>
        line.AsSpan().ContainsAny(Separators) ? line : WrittenDates.Plain(line);

    /// <summary>A line that begins with #, or the end of a last cell. A cell that is only # names a column.</summary>
    [GeneratedRegex(@"^ *#(?![,;|\t]).*| #(?>[^""#,;|\t]*)$")]
    private static partial Regex Remark();
}
