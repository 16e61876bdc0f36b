using System.Text.RegularExpressions;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>A row of a table, a date or range of a list, or one occurrence of an event.</summary>
/// <param name="Line">From 1, or 0 if it has no line of its own.</param>
/// <param name="Mark">What the format says about the days. Null if it only lists them.</param>
/// <param name="Cells">In the order of <see cref="DaysFile.Columns"/>. The last ones can be missing.</param>
internal sealed record DayRow(int Line, DaySpan Days, DayMeaning? Mark, string[] Cells)
{
    public string this[DayColumn column] => column.Index < Cells.Length ? Cells[column.Index] : "";
}

/// <summary>The rows of a file that have the same text and mark. A person sees and decides them together.</summary>
/// <param name="Kinds">Such as "type=optional", for each column that sorts the days into kinds.</param>
/// <param name="Text">The other words of the rows.</param>
internal sealed partial record DayGroup(string[] Kinds, string Text, DayMeaning? Mark, DayRow[] Rows)
{
    /// <summary>What a person has said, by an option or an answer. Null if nobody has.</summary>
    public DayMeaning? Choice { get; set; }

    public DayMeaning Meaning => Choice ?? Mark ?? (Kinds.Length > 0 ? DayMeaning.Undecided : DayMeaning.Off);

    public static DayGroup[] Of(List<DayRow> rows, DayColumn[] columns)
    {
        var sample = new DayKinds(rows);
        DayColumn[] unread = [.. columns.Where(one => one.IsShown || one.Role == ColumnRole.Detail)
            .Where(column => !sample.RepeatsDate(column))];
        var kinds = sample.FindIn(unread);
        DayColumn[] words =
            [.. unread.Union(columns.Where(static one => one.Role == ColumnRole.Ignored)).Except(kinds)];

        // The occurrences of an event share their cells, so their text is made only once.
        var groups = rows.GroupBy(static row => (row.Cells, row.Mark))
            .Select(same => new DayGroup(KindsOf(same.First()), TextOf(same.First()), same.Key.Mark, [.. same]));
        return
        [
            .. groups.GroupBy(static one => (string.Join('\n', one.Kinds), one.Text, one.Mark))
                .Select(static same => same.First() with { Rows = [.. same.SelectMany(static one => one.Rows)] }),
        ];

        // Hidden columns mostly have codes and links. Show their phrases, which may say that only half a day is off.
        string TextOf(DayRow row) => string.Join(
            ", ", from one in words where one.IsShown ? row[one] != "" : Phrase().IsMatch(row[one]) select row[one]);

        // An empty cell is a kind too, unless the row has a mark.
        string[] KindsOf(DayRow row) =>
            [.. from one in kinds where row[one] != "" || row.Mark is null select $"{one.ShortName}={row[one]}"];
    }

    /// <summary>Two words, or three characters of a script without spaces.</summary>
    [GeneratedRegex(@"\p{L} \p{L}|\p{Lo}{3}")]
    private static partial Regex Phrase();
}
