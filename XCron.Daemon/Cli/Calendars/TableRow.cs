using System.Text;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>A row of CSV, without the quotes and spaces around its cells.</summary>
/// <param name="Line">The line in which it begins, from 1.</param>
/// <param name="IsOpen">Whether its quotes are still open where the next row or the end of the file comes.</param>
internal sealed record TableRow(int Line, string[] Cells, bool IsOpen)
{
    public string this[int column] => Cells.ElementAtOrDefault(column) ?? "";

    public static char SeparatorOf(string line) =>
        "\t;,|".Where(line.Contains).DefaultIfEmpty(' ').MaxBy(sign => line.AsSpan().Count(sign));

    /// <summary>Reads from an index of the lines. Remarks and rows without a letter or digit are skipped.</summary>
    public static IEnumerable<TableRow> Read(string[] lines, int index, char separator)
    {
        for (; index < lines.Length; index++)
        {
            var line = index + 1;
            var cells = new List<string>();
            var cell = new StringBuilder();
            var isOpen = Split(lines[index], separator, isQuoted: false, cells, cell);

            // A cell can have several lines, but a forgotten quote must not swallow the next date.
            var hasDate = WrittenDates.HasDate(lines[index]);
            while (isOpen && index + 1 < lines.Length && !(hasDate && WrittenDates.HasDate(lines[index + 1])))
                isOpen = Split(lines[++index], separator, isQuoted: true, cells, cell.Append(' '));
            cells.Add(cell.ToString().Trim());
            if (cells.Exists(static text => text.Any(char.IsLetterOrDigit)))
                yield return new(line, [.. cells], isOpen);
        }
    }

    /// <summary>Returns whether the last cell goes on in the next line.</summary>
    private static bool Split(string line, char separator, bool isQuoted, List<string> cells, StringBuilder cell)
    {
        for (var index = 0; index < line.Length; index++)
        {
            var sign = line[index];
            if (isQuoted && line.AsSpan(index).StartsWith("\"\""))
            {
                cell.Append(line[++index]);
            }
            else if (sign == '"' && (isQuoted || cell.Length == 0))
            {
                isQuoted = !isQuoted;
            }
            else if (!isQuoted && sign == '#' && (index == 0 || line[index - 1] == ' '))
            {
                break;
            }
            else if (!isQuoted && sign == separator && (sign != ' ' || cell.Length > 0))
            {
                cells.Add(cell.ToString().Trim());
                cell.Clear();
            }
            else if (cell.Length > 0 || !char.IsWhiteSpace(sign))
            {
                cell.Append(sign);
            }
        }

        return isQuoted;
    }
}
