using XCron.Daemon.Cli.Files;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>Reads days from a table, such as a trading calendar. Its header says what the columns mean.</summary>
internal sealed class DayTable
{
    /// <summary>Titles can stand above the header.</summary>
    private const int MaxHeaderLine = 20;

    /// <summary>More days in a row than any holiday has, so the table shows the usual week.</summary>
    private const int MinDaysForPattern = 14;

    /// <summary>
    /// A table with only days off, and more than this many in a row, is a list of all days that lacks its column of
    /// flags.
    /// </summary>
    private const int MaxDaysOffInRow = 27;

    private readonly DaysFile _file;
    private readonly DayColumn[] _columns;
    private readonly List<(TableRow Row, DaySpan Days)> _rows = [];

    private DayTable(DayColumn[] columns, DaysFile file)
    {
        _columns = columns;
        _file = file;
    }

    /// <summary>Returns false, and adds nothing, if the lines have no header.</summary>
    /// <param name="lines">After <see cref="WrittenDates.Plain"/>.</param>
    /// <param name="file">Gets the days and the problems.</param>
    public static bool TryRead(string[] lines, DaysFile file)
    {
        foreach (var (index, line) in lines.Take(MaxHeaderLine).Index())
        {
            var separator = TableRow.SeparatorOf(line);
            if (TableRow.Read([line], 0, separator).FirstOrDefault() is not { } header)
                continue;

            // A line that begins with a date is a row, and no header comes after a row.
            if (WrittenDates.Only(header[0]) is not null)
                break;
            var columns = DayColumn.Of(header);
            if (WrittenDates.HasDate(line) || !columns.Any(static column => column.IsDate))
                continue;

            // "Public holidays" is a title, although its second word could name a column.
            if (separator == ' ' && columns.Length > 1 && !columns[0].IsDate && !columns.Any(static one => one.IsFlag))
                continue;

            // A header of one word does not show the separator.
            if (columns.Length == 1 && lines.Skip(index + 1).FirstOrDefault(WrittenDates.HasDate) is { } first)
                separator = TableRow.SeparatorOf(first.Trim().Split(' ')[0]);
            var table = new DayTable(columns, file);
            table.SkipTitles(lines[..index]);

            // A row that repeats the header is left out.
            table.Read(index + 1, [.. TableRow.Read(lines, index + 1, separator).Where(row =>
                !row.Cells.SequenceEqual(header.Cells))]);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Reads a table without a header that has a date and one flag for every day. The flag 1 can mean open or closed.
    /// The weekends show which: if they mostly have 0 and the weekdays 1, it means open. Returns false for other lines.
    /// </summary>
    public static bool TryReadWithoutHeader(string[] lines, DaysFile file)
    {
        var separator = TableRow.SeparatorOf(Array.Find(lines, WrittenDates.HasDate) ?? "");
        TableRow[] rows = [.. TableRow.Read(lines, 0, separator)];
        if (rows.Length < MinDaysForPattern)
            return false;
        var date = Array.FindIndex(rows[0].Cells, static cell => WrittenDates.Only(cell) is not null);
        DaySpan[] days = [.. rows.Select(row => WrittenDates.Only(row[date])).OfType<DaySpan>()];
        int[] flags = [.. Enumerable.Range(0, rows[0].Cells.Length)
            .Where(column => Array.TrueForAll(rows, row => DayColumn.FlagOf(row[column]) is not null))];
        if (days.Length < rows.Length || flags is not [var flag])
            return false;
        var all = new DaySpan(days.Min(day => day.First), days.Max(day => day.Last));
        if (days.Distinct().Count() != all.Count)
            return false;

        // The share of rows whose flag is set: first among the weekends, and second among the weekdays.
        var setShare = rows.Zip(days).GroupBy(static row => row.Second.IsWeekend).ToDictionary(
            static kind => kind.Key, kind => kind.Average(row => DayColumn.FlagOf(row.First[flag]) is true ? 1 : 0));
        ColumnRole? flagRole = (setShare.GetValueOrDefault(true), setShare.GetValueOrDefault(false)) switch
        {
            ( <= 0.25, > 0.5) => ColumnRole.IsOpen,
            ( >= 0.75, < 0.5) => ColumnRole.IsClosed,
            _ => null,
        };
        if (flagRole is not { } role)
            return false;
        var meaning = role == ColumnRole.IsOpen ? "a working day" : "a day off";
        file.Warn(0, $"has no header; its weekends show that 1 or true in column {flag + 1} is {meaning}");
        var columns = rows[0].Cells.Select((_, index) => new DayColumn(
            index, $"column {index + 1}", index == date ? ColumnRole.Date : index == flag ? role : ColumnRole.Ignored));
        new DayTable([.. columns], file).Read(0, rows);
        return true;
    }

    private DayColumn[] With(ColumnRole role) => Array.FindAll(_columns, column => column.Role == role);

    /// <summary>
    /// Warns of the lines above the header. If no column says which days are working days, the rows count as days off.
    /// A title such as "Working days" may mean the opposite, so it is then refused.
    /// </summary>
    private void SkipTitles(string[] titles)
    {
        foreach (var (index, line) in titles.Index())
        {
            var title = line.Split('#')[0].Trim(' ', '\t', ',', ';', '"');
            if (!title.Any(char.IsLetterOrDigit) || title.StartsWith("sep=", StringComparison.Ordinal))
                continue;
            var showsWorkingDays = _columns.Any(static one => one.IsFlag || one.Role == ColumnRole.TradingDate);
            if (!showsWorkingDays && DayWords.MarkOf(title, default) is not (DayMark.None or DayMark.Off))
                _file.Refuse(index + 1, $"{Shown.Text(title)} may speak of working days; mark each, and remove it");
            else
                _file.Warn(index + 1, $"{Shown.Text(title)} stands above the header, and is skipped");
        }
    }

    private void Read(int headerLine, TableRow[] rows)
    {
        if (Array.FindAll(_columns, static one => one.IsDate) is not [var date] || With(ColumnRole.End).Length > 1)
        {
            _file.Refuse(headerLine, "has several columns of dates; must have one, or a start and an end");
            return;
        }

        var order = new DateOrder(
            from one in With(ColumnRole.End).Append(date) from row in rows select row[one.Index]);
        foreach (var row in rows)
        {
            if (ReadDays(row, date, order) is { } error)
                _file.Refuse(row.Line, error);
        }

        // A column "holiday" with names is no flag.
        foreach (var column in With(ColumnRole.IsHoliday))
        {
            if (!_rows.Exists(row => DayColumn.FlagOf(row.Row[column.Index]) is not null))
                _columns[column.Index] = column with { Role = ColumnRole.Words };
        }

        // Flags say what each day is, if the table has any. Otherwise the words in its row do.
        var flags = Array.FindAll(_columns, static column => column.IsFlag);
        var onlyHolidays = Array.FindAll(flags, NamesOnlyHolidays);
        foreach (var (row, days) in _rows)
        {
            var error = flags.Length > 0 ? AddByFlags(row, days, flags, onlyHolidays) : AddByWords(row, days, date);
            if (error is not null && _file.Wants(days))
                _file.Refuse(row.Line, error);
        }

        // A table with flags or trading dates also lists ordinary days. Any other lists only exceptions.
        _file.HasUsualDays = flags.Length > 0 || date.Role == ColumnRole.TradingDate;
        if (!_file.HasUsualDays && IsOneLongRunOfDaysOff())
            _file.Refuse(headerLine, "has a row for every day, but no column such as is_open or is_holiday");
        if (_file.HasUsualDays && onlyHolidays.Length == 0)
            CloseGaps();
        if (_file.HasUsualDays)
            NoteCoveredDays();
        else
            WarnOfKinds();
        if (_file.Errors.Count == 0)
            WarnOfIgnoredColumns();
    }

    private void WarnOfIgnoredColumns()
    {
        var ignored = new IgnoredColumns();
        foreach (var (row, days) in _rows)
        {
            // In a table of all days, the weekends have no names, and are off whatever a column says.
            var isUsualWeekend = _file.HasUsualDays && days.IsWeekend;
            if (isUsualWeekend || !_file.IsWantedDayOff(days))
                continue;
            var cells =
                from cell in row.Cells.Index()
                let column = _columns.ElementAtOrDefault(cell.Index)
                where column is null or { Role: ColumnRole.Words or ColumnRole.Region }
                where !DayWords.IsOffMark(cell.Item)
                select (column?.Name is [_, ..] name ? name : $"{cell.Index + 1}", cell.Item);
            ignored.Add(days.First, days.Last, cells);
        }

        _file.WarnOfFile(ignored.Warnings("column"));
    }

    // In Days, false is a working day.
    private bool IsOneLongRunOfDaysOff() =>
        _rows.Count > MaxDaysOffInRow && !_file.Days.ContainsValue(false) && SpanOfRows().Count == _rows.Count;

    private DaySpan SpanOfRows() =>
        new(_rows.Min(static row => row.Days.First), _rows.Max(static row => row.Days.Last));

    /// <summary>
    /// The table covers its span if that is long enough, and if at least half of its days have a row.
    /// </summary>
    private void NoteCoveredDays()
    {
        if (_rows.Count == 0)
            return;
        var all = SpanOfRows();
        if (all.Count >= MinDaysForPattern && _rows.Count * 2 >= all.Count)
            _file.Covered = all;
    }

    /// <summary>
    /// Warns of rows with a label such as "Observance". They still count as days off, because a table often has only
    /// the rows that its owner has chosen.
    /// </summary>
    private void WarnOfKinds()
    {
        var doubtful =
            from row in _rows
            where _file.Wants(row.Days)
            from cell in row.Row.Cells
            where DayKinds.Of(cell) is not (DayKind.Unknown or DayKind.Public or DayKind.Working)
            select (row.Row.Line, Label: cell);
        foreach (var (line, label) in doubtful.DistinctBy(static row => row.Label))
            _file.Warn(line, $"rows with {Shown.Text(label)} count as days off; remove those on which you work");
    }

    /// <summary>Adds the row with its days to <see cref="_rows"/>. Returns the error, or null.</summary>
    private string? ReadDays(TableRow row, DayColumn date, DateOrder order)
    {
        if (row.IsOpen)
            return "has a quote that is not closed in its row";
        if (row.Cells.Skip(_columns.Length).Any(WrittenDates.HasDate))
            return "has a date in a column that the header lacks";
        var start = order.Rewrite(row[date.Index]);
        if (WrittenDates.Only(start) is not { } days)
            return WrittenDates.NoDateOrRemark(start);
        if (With(ColumnRole.End) is [var end] && order.Rewrite(row[end.Index]) is not "" and var text)
        {
            if (WrittenDates.Only(text) is not { } last)
                return WrittenDates.NoDate(text);
            days = days with { Last = last.Last };
        }

        _rows.Add((row, days));
        return null;
    }

    /// <summary>
    /// Whether "no" in this column means only "no holiday", and not "working day". That shows when most weekends have
    /// "no", like the ordinary weekdays.
    /// </summary>
    private bool NamesOnlyHolidays(DayColumn column)
    {
        var rowsWithNo = _rows.FindAll(row => column.IsOff(row.Row[column.Index], row.Days) is false);
        return column.Role == ColumnRole.IsHoliday && rowsWithNo.Exists(static row => !row.Days.IsWeekend)
            && rowsWithNo.Count(static row => row.Days.IsWeekend) * 2 > _rows.Count(static row => row.Days.IsWeekend);
    }

    private string? AddByFlags(TableRow row, DaySpan days, DayColumn[] flags, DayColumn[] onlyHolidays)
    {
        // Null until a column says something about the day. Without any such column, the day stays as it is.
        bool? isOff = null;
        foreach (var flag in flags)
        {
            if (flag.IsOff(row[flag.Index], days) is not { } saysOff)
                return $"{flag.Name} is {Shown.Text(row[flag.Index])}; must be 1 or 0, true or false, yes or no";
            if (!saysOff && onlyHolidays.Contains(flag))
                continue;
            if (isOff is { } earlierSaysOff && earlierSaysOff != saysOff)
                return $"{string.Join(" and ", flags.Select(static one => one.Name))} disagree; keep only one of them";
            isOff = saysOff;
        }

        var marks = With(ColumnRole.Words).Select(column => DayWords.MarkOf(row[column.Index], days));
        if (isOff is null && marks.Contains(DayMark.Working))
            isOff = false;
        if (isOff is not null)
            _file.Add(row.Line, days, isOff.Value ? DayMark.Off : DayMark.Working);
        return null;
    }

    private string? AddByWords(TableRow row, DaySpan days, DayColumn date)
    {
        if (Array.Find(With(ColumnRole.Region), one => row[one.Index] != _rows[0].Row[one.Index]) is { } region)
        {
            return $"{region.Name} is {Shown.Text(row[region.Index])}, unlike in line {_rows[0].Row.Line}; keep the "
                + "rows that apply to you, and remove the column";
        }

        HashSet<DayMark> marks = [];
        foreach (var (index, cell) in row.Cells.Index())
        {
            var column = _columns.ElementAtOrDefault(index);
            if (column is { Role: not ColumnRole.Words } && !DayWords.IsWorkingMark(cell))
                continue;
            if (WrittenDates.HasDate(cell) || DayColumn.FlagOf(cell) is not null || cell is [>= '0' and <= '9'])
            {
                return $"{(column?.Name is [_, ..] name ? name : $"column {index + 1}")} is {Shown.Text(cell)}, which "
                    + "xcron cannot interpret; name the column is_open, is_holiday or end, or remove it";
            }

            if (DayWords.Refusal(cell, days) is { } refusal)
                return refusal;
            marks.Add(DayWords.MarkOf(cell, days));
        }

        if (marks.Contains(DayMark.Off) && marks.Contains(DayMark.Working))
            return "is marked as a day off and as a working day; must be one of them";
        var works = marks.Contains(DayMark.Working) || date.Role == ColumnRole.TradingDate;
        _file.Add(row.Line, days, marks.Contains(DayMark.Off) ? DayMark.Off : works ? DayMark.Working : DayMark.None);
        return null;
    }

    /// <summary>Some trading calendars list only the open days. This adds the days between them as days off.</summary>
    private void CloseGaps()
    {
        // In Days, true is a day off. A table that has one does not list only open days.
        if (_file.Days.Count == 0 || _file.Days.ContainsValue(true))
            return;
        var all = new DaySpan(_file.Days.Keys.Min(), _file.Days.Keys.Max());
        if (_file.Days.Count == all.Count)
            return;
        if (all.Count < MinDaysForPattern || _file.Days.Count * 2 < all.Count)
        {
            _file.Warn(0, "has only working days; the days between them stay as they are");
            return;
        }

        foreach (var date in all.Dates)
            _file.Days.TryAdd(date, true);
        _file.Warn(0, $"has only working days, so all other days from {all.First:O} to {all.Last:O} are days off");
    }
}
