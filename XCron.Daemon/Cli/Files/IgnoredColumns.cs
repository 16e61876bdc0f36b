using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Files;

/// <summary>
/// Finds the columns of a holiday file that xcron does not read, and that may still say who has a day off, such as
/// "optional" or a region. It knows no such words, and looks only at how the values are spread over the days off.
/// </summary>
internal sealed class IgnoredColumns
{
    private const int MaxShownValues = 5;
    private const int MaxShownDates = 3;

    /// <summary>Beside the names, a column with so few values is a kind of day, even in a short file.</summary>
    private const int FewValues = 3;

    // A name repeats within one holiday, and again about a year later. A kind of day also repeats in between.
    private const int MaxHolidayDays = 45;
    private const int MinDaysToNextYear = 300;

    /// <summary>A holiday goes on after a weekend that the file does not list.</summary>
    private const int MaxStepDays = 3;

    private readonly List<Row> _rows = [];

    // People type one value in several ways, such as "Mon", "MON" and "Mon.". The first spelling stands for all.
    private readonly Dictionary<string, string> _spellings = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>For a yearly file of holiday-cn, in which the fields of a day are the columns.</summary>
    public static IEnumerable<string> WarningsOfYear(FileValue file)
    {
        var columns = new IgnoredColumns();
        var days = ((file as FileValue.Table)?["days"] as FileValue.Array)?.Items ?? [];
        foreach (var day in days.OfType<FileValue.Table>().Where(static day => TextOf(day["isOffDay"]) == "true"))
        {
            var others = day.Fields.Where(static field => field.Key is not ("date" or "isOffDay"));
            if (DateOnly.TryParseExact(TextOf(day["date"]), "O", out var date))
                columns.Add(date, date, others.Select(static field => (field.Key, TextOf(field.Value))));
        }

        return columns.Warnings("field");
    }

    /// <summary>Adds a row that counts as days off, with the cells that xcron does not read.</summary>
    public void Add(DateOnly first, DateOnly last, IEnumerable<(string Column, string Value)> cells)
    {
        var filled = cells.Where(static cell => cell.Value.Length > 0)
            .GroupBy(static cell => cell.Column, static cell => cell.Value)
            .ToDictionary(static column => column.Key, values => FirstSpellingOf(string.Join(", ", values)));
        _rows.Add(new Row(first, last, filled));
    }

    /// <param name="noun">What the format calls a column.</param>
    /// <param name="namesColumn">The column with the names of the holidays, if the format says which that is.</param>
    public IEnumerable<string> Warnings(string noun, string? namesColumn = null)
    {
        _rows.Sort(static (one, other) => one.First.CompareTo(other.First));
        string[] columns =
            [.. _rows.SelectMany(static row => row.Cells.Keys).Distinct().Where(column => !RepeatsDate(column))];
        var names = namesColumn ?? columns.Where(column => !RecursInYear(column)).MaxBy(CountValues);
        return columns.Where(column => column != namesColumn && MayBeKind(column, names))
            .Select(column => Describe(noun, column));
    }

    private static string TextOf(FileValue? value) => value switch
    {
        FileValue.Text text => text.Value,
        FileValue.Literal { Json: not "null" } literal => literal.Json,
        FileValue.Array array => string.Join(", ", array.Items.Select(TextOf)),
        FileValue.Table table => string.Join(", ", table.Fields.Values.Select(TextOf)),
        _ => "",
    };

    private static string Describe(IGrouping<string, Row> rows)
    {
        var dates = string.Join(", ", rows.Take(MaxShownDates).Select(static row => $"{row.First:O}"));
        var more = rows.Count() > MaxShownDates ? ", …" : "";
        var value = rows.Key.Length == 0 ? "nothing" : Shown.Text(rows.Key);
        return $"{value} in {Words.Count(rows.Count(), "row")} ({dates}{more})";
    }

    private string FirstSpellingOf(string value)
    {
        var key = value.TrimEnd('.');
        _spellings.TryAdd(key, value);
        return _spellings[key];
    }

    private bool MayBeKind(string column, string? names)
    {
        // Some tables name only the first day of a holiday.
        if (column == names)
            return _rows.Index().Any(row => !row.Item.Has(column) && !ContinuesHoliday(row.Index));
        if (_rows.Exists(row => !row.Has(column)))
            return true;
        var values = CountValues(column);
        var hasFewerThanNames = names is not null && values <= FewValues && values < CountValues(names);
        return values > 1 && (hasFewerThanNames || RecursInYear(column));
    }

    private bool ContinuesHoliday(int index) =>
        index > 0 && _rows[index].First.DayNumber - _rows[index - 1].Last.DayNumber <= MaxStepDays;

    private int CountValues(string column) =>
        _rows.Where(row => row.Has(column)).DistinctBy(row => row[column]).Count();

    /// <summary>
    /// Whether more than a third of the rows have a value that comes back in another season. A few names do so too,
    /// such as "Substitute day".
    /// </summary>
    private bool RecursInYear(string column)
    {
        var values = _rows.Where(row => row.Has(column)).GroupBy(row => row[column], row => row.First.DayNumber);
        return values.Where(Recurs).Sum(Enumerable.Count) * 3 > _rows.Count;

        static bool Recurs(IEnumerable<int> dayNumbers)
        {
            SortedSet<int> days = [.. dayNumbers];
            return days.Any(day => days.GetViewBetween(day + MaxHolidayDays, day + MinDaysToNextYear).Count > 0);
        }
    }

    /// <summary>Whether the column has the weekday, the month or the year, in any language.</summary>
    private bool RepeatsDate(string column)
    {
        var values = CountValues(column);
        if (_rows.Exists(row => !row.Has(column)))
            return false;

        // In a short file, a few kinds can fall into different months by chance.
        return StandsFor(static row => (row.First.DayOfWeek, row.Last.DayOfWeek))
            || StandsFor(static row => row.First.Year)
            || (values > FewValues && StandsFor(static row => row.First.Month));

        bool StandsFor<TPart>(Func<Row, TPart> partOf) => values < _rows.Count
            && _rows.DistinctBy(partOf).Count() == values
            && _rows.DistinctBy(row => (partOf(row), row[column])).Count() == values;
    }

    private string Describe(string noun, string column)
    {
        var values = _rows.GroupBy(row => row[column]).OrderByDescending(Enumerable.Count).ToArray();
        var shown = string.Join(", ", values.Take(MaxShownValues).Select(Describe));
        var others = values.Length - MaxShownValues;
        var more = others > 0 ? $", and {Words.Count(others, "more value")}" : "";
        return $"has the {noun} {Shown.Text(column)}, which xcron ignores: {shown}{more}. All of them count as days "
            + "off; remove those on which you work";
    }

    private sealed record Row(DateOnly First, DateOnly Last, Dictionary<string, string> Cells)
    {
        public string this[string column] => Cells.GetValueOrDefault(column, "");

        public bool Has(string column) => Cells.ContainsKey(column);
    }
}
