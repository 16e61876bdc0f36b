using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>The dates of an RRULE (RFC 5545 §3.3.10), for the parts that holidays need.</summary>
internal sealed partial class IcsRule
{
    /// <summary>How long a rule is followed after its first date.</summary>
    public const int MaxYears = 200;

    public const string Expected = "must have FREQ=YEARLY, MONTHLY, WEEKLY or DAILY, and otherwise only INTERVAL, "
        + "COUNT, UNTIL, BYMONTH, BYMONTHDAY, BYDAY, BYSETPOS and WKST";

    private const string Weekday = "(SU|MO|TU|WE|TH|FR|SA)";
    private const string Position = "[-+]?[1-9][0-9]{0,2}";

    private static readonly string[] Weekdays = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];

    private readonly Dictionary<string, string> _parts;
    private readonly int[] _months;
    private readonly int[] _monthDays;
    private readonly (int Position, int Weekday)[] _weekdays;

    private IcsRule(Dictionary<string, string> parts)
    {
        _parts = parts;
        _months = Numbers("BYMONTH");
        _monthDays = Numbers("BYMONTHDAY");
        _weekdays = [.. Values("BYDAY").Select(static day =>
            (day.Length == 2 ? 0 : Number(day[..^2]), Array.IndexOf(Weekdays, day[^2..])))];
    }

    public int? Count => Numbers("COUNT") is [var count] ? count : null;

    /// <summary>As it is written. It can be a time in UTC.</summary>
    public string? Until => _parts.GetValueOrDefault("UNTIL");

    private string Frequency => _parts["FREQ"];

    /// <summary>Null if the rule is not as <see cref="Expected"/> says.</summary>
    public static IcsRule? Parse(string text)
    {
        Dictionary<string, string> parts = [];
        foreach (var part in text.ToUpperInvariant().Split(';', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!Part().IsMatch(part) || part.Split('=') is not [var name, var value] || !parts.TryAdd(name, value))
                return null;
        }

        var rule = parts.ContainsKey("FREQ") ? new IcsRule(parts) : null;
        return rule is { Frequency: "WEEKLY" or "DAILY" } && rule._weekdays.Any(static day => day.Position != 0)
            ? null
            : rule;
    }

    /// <summary>In order, beginning with the first date, which counts even if the rule does not have it.</summary>
    public IEnumerable<DateOnly> Dates(DateOnly first, DateOnly last) =>
        Matches(first, last).Where(date => date > first && date <= last).Prepend(first).Take(Count ?? int.MaxValue);

    private static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    /// <summary>Position 1 is the first of <c>count</c> items, and -1 is the last. The index begins at 0.</summary>
    private static bool IsAt(int position, int index, int count) => position == index + 1 || position == index - count;

    [GeneratedRegex(
        "^(FREQ=(YEARLY|MONTHLY|WEEKLY|DAILY)|(INTERVAL|COUNT)=[1-9][0-9]{0,3}|UNTIL=[0-9TZ]+"
        + $"|BYMONTH=(0?[1-9]|1[0-2])(,(0?[1-9]|1[0-2]))*|(BYMONTHDAY|BYSETPOS)={Position}(,{Position})*"
        + $"|BYDAY=({Position})?{Weekday}(,({Position})?{Weekday})*|WKST={Weekday})$")]
    private static partial Regex Part();

    private string[] Values(string name) => _parts.GetValueOrDefault(name)?.Split(',') ?? [];

    private int[] Numbers(string name) => Array.ConvertAll(Values(name), Number);

    private IEnumerable<DateOnly> Matches(DateOnly first, DateOnly last)
    {
        var interval = Numbers("INTERVAL").FirstOrDefault(1);
        var positions = Numbers("BYSETPOS");
        var period = PeriodOf(first);
        for (var number = 0; period.First <= last; number++, period = PeriodOf(period.Last.AddDays(1)))
        {
            DateOnly[] dates = number % interval == 0 ? [.. period.Dates.Where(date => Has(date, first))] : [];
            foreach (var (index, date) in dates.Index())
            {
                if (positions.Length == 0 || positions.Any(position => IsAt(position, index, dates.Length)))
                    yield return date;
            }
        }
    }

    private DaySpan PeriodOf(DateOnly date)
    {
        var weekStart = Array.IndexOf(Weekdays, _parts.GetValueOrDefault("WKST", "MO"));
        var week = date.AddDays(-(((int)date.DayOfWeek - weekStart + 7) % 7));
        var month = date.AddDays(1 - date.Day);
        return Frequency switch
        {
            "YEARLY" => new(new(date.Year, 1, 1), new(date.Year, 12, 31)),
            "MONTHLY" => new(month, month.AddMonths(1).AddDays(-1)),
            "WEEKLY" => new(week, week.AddDays(6)),
            _ => new(date),
        };
    }

    private bool Has(DateOnly date, DateOnly first)
    {
        if (_months.Length > 0 && !_months.Contains(date.Month))
            return false;

        // What the rule does not say is as in the first date.
        if (_monthDays.Length == 0 && _weekdays.Length == 0)
        {
            return Frequency switch
            {
                "YEARLY" => date.Day == first.Day && (_months.Length > 0 || date.Month == first.Month),
                "MONTHLY" => date.Day == first.Day,
                "WEEKLY" => date.DayOfWeek == first.DayOfWeek,
                _ => true,
            };
        }

        var monthDays = DateTime.DaysInMonth(date.Year, date.Month);
        if (_monthDays.Length > 0 && !_monthDays.Any(day => IsAt(day, date.Day - 1, monthDays)))
            return false;

        // BYDAY=-1MO is the last Monday of the month. In a yearly rule without BYMONTH, it is the last of the year.
        var countsInYear = Frequency == "YEARLY" && _months.Length == 0;
        var daysBefore = countsInYear ? date.DayOfYear - 1 : date.Day - 1;
        var daysAfter = (countsInYear ? new DateOnly(date.Year, 12, 31).DayOfYear : monthDays) - daysBefore - 1;
        var index = daysBefore / 7;
        var count = index + 1 + (daysAfter / 7);
        return _weekdays.Length == 0 || _weekdays.Any(day =>
            day.Weekday == (int)date.DayOfWeek && (day.Position == 0 || IsAt(day.Position, index, count)));
    }
}
