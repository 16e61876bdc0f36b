using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>Finds dates and ranges in a text, in the forms that have only one meaning. 01/02/2026 has two.</summary>
internal static partial class WrittenDates
{
    public const RegexOptions AnyCase =
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    public const string RangeSign = @"(\.\.+|[-~〜至到→…]+|(?<![a-z])(to|through|thru|until|till|bis)(?![a-z]))";

    private const string MonthName = "(?<![a-z])(?<name>jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)"
        + @"(uary|ruary|ch|il|e|y|ust|t|tember|ober|ember)?(?![a-z])\.?";

    private const string Year = "(?<year>[0-9]{4})";
    private const string Month = "(?<month>[0-9]{1,2})";
    private const string Day = "(?<day>[0-9]{1,2})";
    private const string Weekday = @"( *\(?((mon|tue|wed|thu|fri|sat|sun)[a-z]*|(周|週|星期).)[),]?)?";

    /// <summary>
    /// Matches 2026-10-01, 2026年10月1日, 20261001, 1.10.2026, 1st Oct 2026 and Oct 1, 2026, in this order. The time of
    /// midnight may follow, such as "T00:00:00Z" or " 12:00 AM", or the last minute of the day.
    /// </summary>
    private const string FullDate =
        $"(?<![0-9])({Year}[-/.]{Month}[-/.]{Day}|{Year} ?年 ?{Month} ?月 ?{Day}( ?[日号])?"
        + $@"|(?<year>(19|2[0-9])[0-9][0-9])(?<month>[0-9][0-9])(?<day>[0-9][0-9])|{Day}\.{Month}\.{Year}"
        + $"|{Day}(st|nd|rd|th)?[ -]{MonthName}(, |[ -]){Year}|{MonthName} {Day}(st|nd|rd|th)?,? {Year})(?![0-9])"
        + @"([ T]((?<midnight>0?0:00(:00(\.0+)?)?|12:00(:00)? AM)|23:59(:59)?)(Z|[+-][0-9][0-9]:?[0-9][0-9])?"
        + "(?![0-9:]))?";

    private static readonly string[] MonthNames =
        ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"];

    /// <summary>Replaces the signs of input methods and word processors with those of ASCII.</summary>
    public static string Plain(string text) => string.Concat(
        from sign in text
        where char.GetUnicodeCategory(sign) != UnicodeCategory.Format
        select sign switch
        {
            >= '\uFF01' and <= '\uFF5E' => (char)(sign - '\uFF01' + '!'),
            (>= '\u2010' and <= '\u2015') or '\u2212' => '-',
            '“' or '”' => '"',
            '‘' or '’' => '\'',
            _ => char.GetUnicodeCategory(sign) == UnicodeCategory.SpaceSeparator ? ' ' : sign,
        });

    public static bool HasDate(string text) => Date().IsMatch(text) || DateOrder.IsNeededFor(text);

    public static bool BeginsWithDate(string text) =>
        Date().Match(text) is { Success: true, Index: 0 } || Undecided().Match(text) is { Success: true, Index: 0 };

    public static bool HasMidnight(string text) => Date().Match(text).Groups["midnight"].Success;

    /// <summary>For a text that is only the name of a weekday, in English or Chinese. Null for any other.</summary>
    public static DayOfWeek? WeekdayOf(string text)
    {
        if (text is ['周' or '週', _] or ['星', '期', _] && "日一二三四五六".IndexOf(text[^1]) is >= 0 and var index)
            return (DayOfWeek)index;
        var name = text.TrimEnd('.');
        return name.Length < 3 ? null : Enum.GetValues<DayOfWeek>().Cast<DayOfWeek?>()
            .FirstOrDefault(day => $"{day}".StartsWith(name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>The days of a text that has one date or range, and no other number.</summary>
    public static DaySpan? Only(string text) =>
        Find(text, out var found) is null && found is [var one]
        && Padding().IsMatch(text[..one.Start].Trim(' ', '\'')) && Padding().IsMatch(text[one.End..].Trim(' ', '\''))
            ? one.Days
            : null;

    /// <summary>Returns why a date does not exist, or null.</summary>
    /// <param name="text">After <see cref="Plain"/>.</param>
    /// <param name="found">Each date or range, and where it stands in the text.</param>
    public static string? Find(string text, out List<(DaySpan Days, int Start, int End)> found)
    {
        found = [];
        for (var date = Date().Match(text); date.Success; date = Date().Match(text, found[^1].End))
        {
            if (DateOf(date, default) is not { } first)
                return NoDate(date.Value);
            var end = date.Index + date.Length;
            var range = RangeEnd().Match(text, end);
            if ((range.Success ? DateOf(range, first) : first) is not { } last)
                return $"{Shown.Text(date.Value + range.Value)} ends with a date that does not exist";
            if (last > first && range.Groups["midnight"].Success)
                return $"{Shown.Text(range.Value.Trim())} can be the last day or the day after; write it without 00:00";
            found.Add((new(first, last), date.Index, end + range.Length));
        }

        return null;
    }

    public static string NoDate(string text) => Undecided().Match(text) is { Success: true } date
        ? $"{Shown.Text(date.Value)} is not a date such as 2026-10-01"
            + (DateOrder.IsNeededFor(text) ? ", and the other dates do not settle which number is the month" : "")
            + "; write the year first, with four digits"
        : $"{Shown.Text(text.Trim())} is not a date such as 2026-10-01";

    /// <summary>For a line that may be no date at all.</summary>
    public static string NoDateOrRemark(string text) =>
        Undecided().IsMatch(text) ? NoDate(text) : $"{NoDate(text)}; begin a remark with #";

    /// <summary>The end of a range can leave out the year and the month of its beginning.</summary>
    private static DateOnly? DateOf(Match date, DateOnly beginning)
    {
        var month = date.Groups["name"] is { Success: true } name
            ? Array.IndexOf(MonthNames, name.Value.ToUpperInvariant()) + 1
            : Number("month") ?? beginning.Month;
        var year = Number("year") ?? beginning.Year;
        var day = Number("day");
        return year > 0 && month is >= 1 and <= 12 && day >= 1 && day <= DateTime.DaysInMonth(year, month)
            ? new DateOnly(year, month, day.Value)
            : null;

        int? Number(string part) =>
            date.Groups[part].Success ? int.Parse(date.Groups[part].Value, CultureInfo.InvariantCulture) : null;
    }

    [GeneratedRegex(FullDate, AnyCase)]
    private static partial Regex Date();

    /// <summary>What makes a range of the date before it, such as "..2026-10-07", " to 10/7" or "至7日".</summary>
    [GeneratedRegex(
        $@"\G{Weekday}\s*{RangeSign}{Weekday}\s*({FullDate}|({Month}月)?{Day}[日号]|{Month}[-/]{Day}(?![-/:0-9]))",
        AnyCase)]
    private static partial Regex RangeEnd();

    /// <summary>What may stand before or after a single date, besides spaces and single quotes.</summary>
    [GeneratedRegex($"^{Weekday}$", AnyCase)]
    private static partial Regex Padding();

    /// <summary>A date such as 01/02/26, in which it is not clear which number is the month.</summary>
    [GeneratedRegex("(?<![0-9])[0-9]{1,2}[-/.][0-9]{1,2}[-/.][0-9]{2,4}")]
    private static partial Regex Undecided();
}
