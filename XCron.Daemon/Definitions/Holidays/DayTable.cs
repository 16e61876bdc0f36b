using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>Reads days from a table, such as a trading calendar. Its header says what the columns mean.</summary>
internal sealed class DayTable(DayColumn[] columns, DaysFile file)
{
    /// <summary>Titles can stand above the header.</summary>
    private const int MaxHeaderLine = 20;

    /// <summary>More days in a row than any holiday has, so the table shows the usual week.</summary>
    private const int MinDaysForPattern = 14;

    private readonly List<(TableRow Row, DaySpan Days)> _rows = [];

    /// <summary>Returns false, and adds nothing, if the lines have no header.</summary>
    /// <param name="lines">As they were written.</param>
    /// <param name="file">Gets the days and the problems.</param>
    public static bool TryRead(string[] lines, DaysFile file)
    {
        foreach (var (index, line) in lines.Take(MaxHeaderLine).Index())
        {
            var separator = TableRow.SeparatorOf(line);
            if (TableRow.Read([line], 0, separator) is not [{ Cells: [_, ..] } header])
                continue;

            // A line that begins with a date is a row, and no header comes after a row.
            if (WrittenDates.Only(header[0]) is not null)
                break;
            var columns = DayColumn.Of(header.Cells);
            if (HasDate(line) || !columns.Any(static column => column.IsDate))
                continue;

            // "Public holidays" is a title, although its second word could name a column.
            if (separator == ' ' && !columns[0].IsDate && !columns.Any(static column => column.IsFlag))
                continue;

            // A header of one word does not show the separator.
            if (columns.Length == 1 && lines.Skip(index + 1).FirstOrDefault(HasDate) is { } first)
                separator = TableRow.SeparatorOf(first);
            var rows = TableRow.Read(lines, index + 1, separator == ' ' && columns.Length == 1 ? '\t' : separator);
            rows.RemoveAll(row => row.Cells.SequenceEqual(header.Cells, StringComparer.OrdinalIgnoreCase));
            if (columns.SkipWhile(static one => !one.IsShown).Any(static one => one.IsFlag))
                rows = rows.ConvertAll(row => RefuseIfWider(row, columns.Length));
            var table = new DayTable([.. columns, .. UnnamedColumns(rows).Skip(columns.Length)], file);
            table.SkipTitles(lines[..index]);
            table.Read(index + 1, rows);
            return true;
        }

        return false;
    }

    /// <summary>Returns false unless all rows have a date in one column, and another column has no dates.</summary>
    public static bool TryReadWithoutHeader(string[] lines, DaysFile file)
    {
        var line = Array.Find(lines, static line => HasDate(line.Split('#')[0])) ?? "";
        var separator = TableRow.SeparatorOf(line);
        var rows = TableRow.Read(lines, 0, separator);
        var columns = UnnamedColumns(rows);
        var date = Array.Find(columns, one => rows.TrueForAll(row => WrittenDates.Only(row[one.Index]) is not null));
        if (date is null)
            return false;
        var flag = FindFlag(rows, date, columns);
        var hasWords = columns.Any(one =>
            rows.Exists(row => row[one.Index] != "") && !rows.Exists(row => WrittenDates.HasDate(row[one.Index])));
        if (flag is null && (separator == ' ' || !hasWords))
            return false;
        columns[date.Index] = date with { Role = ColumnRole.Date };
        if (flag is not null)
        {
            columns[flag.Index] = flag;
            var meaning = flag.Role == ColumnRole.IsOpen ? "a working day" : "a day off";
            file.Warn(0, $"has no header; its weekends show that 1 or true in {flag.Name} is {meaning}");
        }

        new DayTable(columns, file).Read(0, rows);
        return true;
    }

    private static bool HasDate(string line) => WrittenDates.HasDate(WrittenDates.Plain(line));

    /// <summary>A separator in a text moves the later cells, and some of the text would be read as the flag.</summary>
    private static TableRow RefuseIfWider(TableRow row, int count) =>
        row.Error is null && row.Cells.Skip(count).Any(static cell => cell != "")
            ? row with { Error = "has more cells than the header; put quotes around a text that has a separator" }
            : row;

    private static DayColumn[] UnnamedColumns(List<TableRow> rows) =>
        [.. Enumerable.Range(0, rows.Max(static row => (int?)row.Cells.Length) ?? 0).Select(DayColumn.Unnamed)];

    /// <summary>
    /// The only column of flags in a table of every day. The flag 1 can mean open or closed. The weekends show which:
    /// if they mostly have 0 and the weekdays 1, it means open.
    /// </summary>
    private static DayColumn? FindFlag(List<TableRow> rows, DayColumn date, DayColumn[] columns)
    {
        var days = rows.ConvertAll(row => WrittenDates.Only(row[date.Index])!.Value);
        var flags = Array.FindAll(columns, one => rows.TrueForAll(row => DayColumn.FlagOf(row[one.Index]) is not null));
        if (days.Count < MinDaysForPattern || flags is not [var flag] || days.Distinct().Count() != SpanOf(days).Count)
            return null;
        var isSet = rows.Zip(days).ToLookup(
            static row => row.Second.IsWeekend, row => DayColumn.FlagOf(row.First[flag.Index]) is true ? 1 : 0);
        return (Weekends: isSet[true].DefaultIfEmpty().Average(), isSet[false].DefaultIfEmpty().Average()) switch
        {
            ( <= 0.25, > 0.5) => flag with { Role = ColumnRole.IsOpen },
            ( >= 0.75, < 0.5) => flag with { Role = ColumnRole.IsClosed },
            _ => null,
        };
    }

    private static DaySpan SpanOf(List<DaySpan> days) =>
        new(days.Min(static day => day.First), days.Max(static day => day.Last));

    private DayColumn[] With(ColumnRole role) => Array.FindAll(columns, column => column.Role == role);

    private void SkipTitles(string[] lines)
    {
        foreach (var (index, line) in lines.Index())
        {
            var title = WrittenDates.Plain(line).Split('#')[0].Trim(' ', '\t', ',', ';', '"');
            if (!title.Any(char.IsLetterOrDigit) || title.StartsWith("sep=", StringComparison.Ordinal))
                continue;
            var showsWorkingDays = columns.Any(static one => one.IsFlag || one.Role == ColumnRole.TradingDate);
            if (!showsWorkingDays && DayMarks.Of([title], default) is DayMeaning.On or DayMeaning.Undecided)
                file.Refuse(index + 1, $"{Shown.Text(title)} may speak of working days; mark each, and remove it");
            else
                file.Warn(index + 1, $"{Shown.Text(title)} stands above the header, and is skipped");
        }
    }

    private void Read(int headerLine, List<TableRow> rows)
    {
        if (Array.FindAll(columns, static one => one.IsDate) is not [var date] || With(ColumnRole.End).Length > 1)
        {
            file.Refuse(headerLine, "has several columns of dates; must have one, or a start and an end");
            return;
        }

        ReadDates(headerLine, rows, date);
        if (_rows.Count == 0)
            return;

        // A column "holiday" with names is no flag.
        foreach (var column in With(ColumnRole.IsHoliday))
        {
            if (!_rows.Exists(row => DayColumn.FlagOf(row.Row[column.Index]) is not null))
                columns[column.Index] = column with { Role = ColumnRole.Title };
        }

        // A table with flags or trading dates also lists ordinary days. Any other lists only exceptions.
        var all = SpanOf(_rows.ConvertAll(static row => row.Days));
        file.HasUsualDays = columns.Any(static one => one.IsFlag) || date.Role == ColumnRole.TradingDate;
        if (file.HasUsualDays && all.Count >= MinDaysForPattern && _rows.Count * 2 >= all.Count)
            file.Covered = all;
        CheckUnusedDates();
        AddRows(date.Role == ColumnRole.TradingDate ? DayMeaning.On : null);
        file.Columns = columns;
    }

    private void ReadDates(int headerLine, List<TableRow> rows, DayColumn date)
    {
        var end = With(ColumnRole.End).FirstOrDefault() ?? date;
        var time = With(ColumnRole.EndTime).FirstOrDefault();
        var order = new DateOrder(rows.SelectMany(row => new[] { row[date.Index], row[end.Index] }));
        List<int> endsAtMidnight = [];
        foreach (var row in rows)
        {
            var start = order.Rewrite(row[date.Index]);
            var ending = end == date || row[end.Index] == "" ? null
                : order.Rewrite($"{row[end.Index]} {(time is null ? "" : row[time.Index])}");
            if (row.Error is not null)
            {
                file.Refuse(row.Line, row.Error);
            }
            else if (WrittenDates.Only(start) is not { } first)
            {
                file.Refuse(row.Line, WrittenDates.NoDateOrRemark(start));
            }
            else if (WrittenDates.Only(ending ?? start) is not { } last)
            {
                file.Refuse(row.Line, WrittenDates.NoDate(ending!));
            }
            else
            {
                if (ending is not null && WrittenDates.HasMidnight(ending))
                    endsAtMidnight.Add(_rows.Count);
                _rows.Add((row, new(first.First, last.Last)));
            }
        }

        // An end at 00:00 is the moment after the last day. But spreadsheets also add that time to a plain date, which
        // shows in a row that ends at its start.
        if (endsAtMidnight.Count == 0 || endsAtMidnight.Exists(index => _rows[index].Days.Count <= 1))
            return;
        if (!endsAtMidnight.Exists(index => _rows[index].Days.Count == 2))
            file.Refuse(headerLine, $"{end.Name} can be the last day or the day after; write the last, without 00:00");
        else
            file.Warn(headerLine, $"{end.Name} is at 00:00, so the day before it is the last");
        foreach (var index in endsAtMidnight)
            _rows[index] = (_rows[index].Row, _rows[index].Days with { Last = _rows[index].Days.Last.AddDays(-1) });
    }

    /// <summary>Such a column may have the days that are really free, unless the table covers every day.</summary>
    private void CheckUnusedDates()
    {
        foreach (var column in columns.Where(static one => one.IsShown || one.Role == ColumnRole.Ignored).ToArray())
        {
            var found = _rows.Find(row => WrittenDates.BeginsWithDate(row.Row[column.Index])
                && WrittenDates.Only(row.Row[column.Index]) != row.Days && file.Wants(row.Days)).Row;
            if (found is null)
                continue;
            var problem = $"{column.Name} has dates that xcron does not use, such as {Shown.Text(found[column.Index])}";
            if (column.Role == ColumnRole.Ignored || file.Covered is not null)
                file.Warn(found.Line, problem);
            else
                file.Refuse(found.Line, $"{problem}; name it date or end in the header, or remove it");
            columns[column.Index] = column with { Role = ColumnRole.Ignored };
        }
    }

    /// <param name="unmarked">What a row means that has no flag and no mark.</param>
    private void AddRows(DayMeaning? unmarked)
    {
        var flags = Array.FindAll(columns, static column => column.IsFlag);
        var onlyHolidays = Array.FindAll(flags, NamesOnlyHolidays);
        var hasRegions = With(ColumnRole.Region).Any(one => _rows.DistinctBy(row => row.Row[one.Index]).Count() > 1);
        foreach (var (row, days) in _rows)
        {
            if (file.Wants(days) && RefusalOf(row, days, flags) is { } refusal)
                file.Refuse(row.Line, refusal);

            // A weekday only repeats the date, and so would split the groups.
            var cells = Array.ConvertAll(row.Cells, static cell => WrittenDates.WeekdayOf(cell) is null ? cell : "");
            var mark = DayMarks.Of(
                cells.Where((cell, index) => columns[index].IsShown || DayMarks.Only(cell) == DayMeaning.On), days);
            var flagged = DayMarks.Combine(
                from flag in flags
                let meaning = flag.MeaningOf(row[flag.Index], days)
                where meaning != DayMeaning.On || !onlyHolidays.Contains(flag)
                select meaning);

            // Flags win over marks. A day of rest in one of several regions need not be free for the user.
            if (flags.Length == 0)
                file.Add(new(row.Line, days, hasRegions && mark == DayMeaning.Off ? null : mark ?? unmarked, cells));
            else if (flagged is not null || mark == DayMeaning.On)
                file.Add(new(row.Line, days, flagged ?? mark, cells));
        }

        if (file.HasUsualDays && onlyHolidays.Length == 0)
            CloseGaps();
    }

    private static string? RefusalOf(TableRow row, DaySpan days, DayColumn[] flags)
    {
        if (Array.Find(flags, flag => flag.MeaningOf(row[flag.Index], days) is null) is { } wrong)
            return $"{wrong.ShortName} is {Shown.Text(row[wrong.Index])}; must be 1 or 0, true or false, yes or no";
        var weekday = Array.Find(row.Cells, cell => WrittenDates.WeekdayOf(cell) is { } day
            && day != days.First.DayOfWeek && day != days.Last.DayOfWeek);
        return weekday is null ? null
            : $"{days.First:O} is a {days.First.DayOfWeek}, but its row says {Shown.Text(weekday)}";
    }

    /// <summary>
    /// Whether "no" in this column means only "no holiday", and not "working day". That shows when most weekends have
    /// "no", like the ordinary weekdays.
    /// </summary>
    private bool NamesOnlyHolidays(DayColumn column)
    {
        var rowsWithNo = _rows.FindAll(row => column.MeaningOf(row.Row[column.Index], row.Days) == DayMeaning.On);
        return column.Role == ColumnRole.IsHoliday && rowsWithNo.Exists(static row => !row.Days.IsWeekend)
            && rowsWithNo.Count(static row => row.Days.IsWeekend) * 2 > _rows.Count(static row => row.Days.IsWeekend);
    }

    /// <summary>Some trading calendars list only the open days. This adds the days between them as days off.</summary>
    private void CloseGaps()
    {
        if (file.Errors.Count > 0 || file.Rows.Exists(static row => row.Mark != DayMeaning.On))
            return;
        if (file.Covered is not { } all)
        {
            file.Warn(0, "has only working days; the days between them stay as they are");
            return;
        }

        foreach (var date in all.Dates.Except(file.Rows.SelectMany(static row => row.Days.Dates)).ToArray())
            file.Add(new(0, new(date), DayMeaning.Off, []));
        file.Warn(0, $"has only working days, so all other days from {all.First:O} to {all.Last:O} are days off");
    }
}
