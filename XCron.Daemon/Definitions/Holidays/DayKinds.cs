using System.Globalization;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>
/// Finds the columns that sort the days of a file into kinds, such as "optional" or a region. It knows no such words,
/// and looks only at how the values are spread over the days.
/// </summary>
internal sealed class DayKinds(List<DayRow> rows)
{
    /// <summary>Beside the names, a column with so few values is a kind, even in a short file.</summary>
    private const int FewValues = 4;

    // A name repeats within one holiday, and again about a year later. A kind also repeats in between.
    private const int MaxHolidayDays = 45;
    private const int MinDaysToNextYear = 300;

    // The rows that may be days off, with a repeated event only once.
    private readonly DayRow[] _rows =
        [.. rows.Where(static row => row.Mark is null or DayMeaning.Off).DistinctBy(static row => row.Cells)];

    private readonly Dictionary<int, int> _valueCounts = [];

    public DayColumn[] FindIn(DayColumn[] columns)
    {
        var mostValues = columns.Select(CountValues).DefaultIfEmpty().Max();
        return Array.FindAll(columns, column => IsKind(column, mostValues));
    }

    /// <summary>Whether the column has only a part of the date, in any language, or the number of days.</summary>
    public bool RepeatsDate(DayColumn column)
    {
        var values = CountValues(column);
        return IsNumber(static days => days.First.Day) || IsNumber(static days => days.First.Month)
            || IsNumber(static days => days.First.Year) || IsNumber(static days => days.Count)
            || StandsFor(static days => (int)days.First.DayOfWeek) || StandsFor(static days => days.First.Month);

        bool IsNumber(Func<DaySpan, int> partOf) => rows.TrueForAll(row => row[column].Length <= "2026".Length
            && int.TryParse(row[column], CultureInfo.InvariantCulture, out var number) && number == partOf(row.Days))
            && (values > 1 || column.Name.ToUpperInvariant() is "DAY" or "日" || rows[0][column] != "1");

        // A few kinds can fall on different weekdays or into different months by chance.
        bool StandsFor(Func<DaySpan, int> partOf) => column.Role == ColumnRole.Words
            && values > FewValues && values < _rows.Length && Recurs(column)
            && _rows.DistinctBy(row => partOf(row.Days)).Count() == values
            && _rows.DistinctBy(row => (partOf(row.Days), ValueOf(row, column))).Count() == values;
    }

    /// <summary>People type one value in several ways, such as "Mon" and "MON.". A mark is no value.</summary>
    private static string ValueOf(DayRow row, DayColumn column) =>
        row[column] != "" && DayMarks.Only(row[column]) is null ? row[column].TrimEnd('.').ToUpperInvariant() : "";

    private bool IsKind(DayColumn column, int mostValues)
    {
        // A flag or a number under an unknown header may say anything, even if all rows have the same.
        string[] filled = [.. _rows.Select(row => ValueOf(row, column)).Where(static value => value != "")];
        if (column.Role is ColumnRole.Words or ColumnRole.Kind && filled.Length > 0
            && filled.All(static value => DayColumn.FlagOf(value) is not null || value.All(char.IsAsciiDigit)))
            return true;
        var values = CountValues(column);
        if (values < 2)
            return false;
        if (column.Role is ColumnRole.Kind or ColumnRole.Region)
            return true;
        var hasNames = column.Role == ColumnRole.Title || values == mostValues;
        return hasNames ? values <= FewValues && Recurs(column) : values <= FewValues || Recurs(column);
    }

    private int CountValues(DayColumn column) => _valueCounts.TryGetValue(column.Index, out var count)
        ? count
        : _valueCounts[column.Index] = _rows.DistinctBy(row => ValueOf(row, column)).Count();

    /// <summary>
    /// Whether more than a third of the rows have a value that comes back in another season. A few names do so too,
    /// such as "Substitute day".
    /// </summary>
    private bool Recurs(DayColumn column)
    {
        var values = _rows.GroupBy(row => ValueOf(row, column), static row => row.Days.First.DayNumber);
        return values.Where(static days => days.Key != "" && HasTwoSeasons([.. days.Order()])).Sum(Enumerable.Count) * 3
            > _rows.Length;

        static bool HasTwoSeasons(int[] days) => days.Any(day =>
        {
            var index = Array.BinarySearch(days, day + MaxHolidayDays);
            var next = index < 0 ? ~index : index;
            return next < days.Length && days[next] <= day + MinDaysToNextYear;
        });
    }
}
