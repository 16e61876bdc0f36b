namespace XCron.Daemon.Cli.Calendars;

/// <summary>A row of a table, a date or range of a list, or one occurrence of an event.</summary>
/// <param name="Line">From 1, or 0 if it has no line of its own.</param>
/// <param name="Mark">What the format says about the days. Null if it only lists them.</param>
/// <param name="Cells">In the order of <see cref="DaysFile.Columns"/>. The last ones can be missing.</param>
internal sealed record DayRow(int Line, DaySpan Days, DayMeaning? Mark, string[] Cells)
{
    public string this[DayColumn column] => Cells.ElementAtOrDefault(column.Index) ?? "";
}

/// <summary>The rows of a file that have the same text and mark. A person sees and decides them together.</summary>
/// <param name="Kinds">Such as "type=optional", for each column that sorts the days into kinds.</param>
/// <param name="Text">The other words of the rows.</param>
internal sealed record DayGroup(string[] Kinds, string Text, DayMeaning? Mark, DayRow[] Rows)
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
        DayColumn[] words = [.. unread.Except(kinds).Where(static column => column.IsShown)];
        return
        [
            .. from row in rows
            let text = string.Join(", ", words.Select(column => row[column]).Where(static cell => cell != ""))
            group (Row: row, Text: text) by (string.Join('\n', KindsOf(row)), text, row.Mark) into same
            let first = same.First()
            select new DayGroup(KindsOf(first.Row), first.Text, first.Row.Mark, [.. same.Select(one => one.Row)]),
        ];

        // An empty cell is a kind too, unless the row has a mark.
        string[] KindsOf(DayRow row) =>
            [.. from one in kinds where row[one] != "" || row.Mark is null select $"{one.Name}={row[one]}"];
    }
}
