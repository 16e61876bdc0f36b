using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>Whether 01/02/2030 is in January or in February. Another date, such as 12/25/2030, can show that.</summary>
internal sealed partial class DateOrder
{
    private const int Months = 12;

    private readonly bool _hasDayFirst;
    private readonly bool _hasMonthFirst;

    /// <param name="texts">The cells of a column, or the lines of a list without their remarks.</param>
    public DateOrder(IEnumerable<string> texts)
    {
        foreach (var (first, second) in texts.SelectMany(static text => YearLast().Matches(text)).Select(NumbersOf))
        {
            _hasDayFirst |= first > Months && second <= Months;
            _hasMonthFirst |= second > Months && first <= Months;
        }
    }

    public static bool IsNeededFor(string text) => YearLast().IsMatch(text);

    /// <summary>Puts the year first. If the dates show no order, or both, the text stays as it is.</summary>
    public string Rewrite(string text) => YearLast().Replace(text, date =>
    {
        var (first, second) = NumbersOf(date);
        var (month, day) = _hasDayFirst ? (second, first) : (first, second);
        var isClear = _hasDayFirst != _hasMonthFirst || month == day;
        return isClear ? $"{date.Groups["year"]}-{month:00}-{day:00}" : date.Value;
    });

    private static (int First, int Second) NumbersOf(Match date) => (
        int.Parse(date.Groups["first"].Value, CultureInfo.InvariantCulture),
        int.Parse(date.Groups["second"].Value, CultureInfo.InvariantCulture));

    [GeneratedRegex(
        "((?<![0-9/])(?<first>[0-9]{1,2})/(?<second>[0-9]{1,2})/"
        + "|(?<![0-9-])(?<first>[0-9]{1,2})-(?<second>[0-9]{1,2})-)(?<year>[0-9]{4})(?![0-9])")]
    private static partial Regex YearLast();
}
