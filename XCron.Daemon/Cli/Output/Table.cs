namespace XCron.Daemon.Cli.Output;

/// <summary>
/// Aligned columns. On a terminal they are cut to fit; in a pipe they are whole. Widths count the cells of a terminal:
/// a letter takes one, and a Chinese character two.
/// </summary>
internal sealed class Table(params Column[] columns)
{
    private const int Gap = 2;

    private readonly List<Styled[]> _rows = [];

    /// <summary>False if it continues another table.</summary>
    public bool HasHeadings { get; set; } = true;

    /// <summary>
    /// The zone of its times, or null. A terminal gets a line above the table, to keep the columns narrow. A pipe gets
    /// it in the heading of the column, so that the rows still begin in the second line.
    /// </summary>
    public string? Zone { get; init; }

    public bool IsEmpty => _rows.Count == 0;

    public void Add(params Styled[] row) => _rows.Add(row);

    /// <summary>A column in which no row has text is left out, and a table without rows writes nothing.</summary>
    public void WriteTo(Terminal terminal)
    {
        if (IsEmpty)
            return;

        var isPipe = terminal.Width is null;
        if (Zone is not null && HasHeadings && !isPipe)
            terminal.Line(Styled.Dim($"Times are in {Zone}."));
        Styled[] headings = [.. columns.Select(column => Styled.Dim(
            column.HasTimes && Zone is not null && isPipe ? $"{column.Heading} ({Zone})" : column.Heading))];
        var widths = Widths(headings, terminal.Width ?? int.MaxValue);
        foreach (var row in HasHeadings ? _rows.Prepend(headings) : _rows)
        {
            var pieces = new List<Styled>();
            var padding = 0;
            foreach (var (value, width) in row.Zip(widths).Where(pair => pair.Second > 0))
            {
                var text = Cells.Fit(value.Text, width);
                if (text.Length > 0)
                {
                    pieces.AddRange(new string(' ', padding), value.With(text));
                    padding = 0;
                }

                padding += width - Cells.Count(text) + Gap;
            }

            terminal.Line([.. pieces]);
        }
    }

    /// <summary>The width of each column; 0 if it is left out.</summary>
    private int[] Widths(Styled[] headings, int available)
    {
        var widths = new int[columns.Length];
        for (var index = 0; index < columns.Length; index++)
        {
            var widest = _rows.Select(row => Cells.Count(row[index].Text)).DefaultIfEmpty().Max();
            widths[index] = widest == 0 ? 0 : Math.Max(widest, headings[index].Text.Length);
        }

        // To fit, first drop optional columns, then cut columns down to their MinCells, and at last down to two cells.
        int[] least = [.. widths.Select((width, index) => Math.Min(width, columns[index].MinCells))];
        for (var index = columns.Length - 1; index >= 0 && Total(least) > available; index--)
        {
            if (columns[index].IsOptional)
                widths[index] = least[index] = 0;
            if (columns[index].IsPartOfPrevious)
                widths[index - 1] = least[index - 1] = 0;
        }

        Shrink(widths, least, available);
        Shrink(widths, [.. widths.Select(width => Math.Min(width, 2))], available);
        return widths;
    }

    /// <summary>Takes cells from the widest columns until the table fits, or all have their least width.</summary>
    private static void Shrink(int[] widths, int[] least, int available)
    {
        for (var index = 0; index < widths.Length; index++)
            widths[index] = Math.Max(least[index], Math.Min(widths[index], available));
        while (Total(widths) > available && !widths.SequenceEqual(least))
        {
            var widest = widths.Index().Where(each => each.Item > least[each.Index]).MaxBy(each => each.Item).Index;
            widths[widest]--;
        }
    }

    private static int Total(int[] widths) => widths.Where(width => width > 0).Sum(width => width + Gap) - Gap;
}

/// <param name="Heading">In capitals.</param>
/// <param name="MinCells">How far its text may be cut. By default, only if nothing else helps.</param>
/// <param name="IsOptional">Whether to leave it out if the table does not fit. The last one goes first.</param>
internal sealed record Column(string Heading, int MinCells = int.MaxValue, bool IsOptional = false)
{
    /// <summary>Whether an optional column takes the one before it along when it is left out.</summary>
    public bool IsPartOfPrevious { get; init; }

    public bool HasTimes { get; init; }

    public static Column OfTimes(string heading) => new(heading) { HasTimes = true };

    public static implicit operator Column(string heading) => new(heading);
}
