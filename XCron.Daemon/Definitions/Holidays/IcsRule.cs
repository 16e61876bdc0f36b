using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>The dates of an RRULE (RFC 5545 §3.3.10), for the parts that holidays need.</summary>
internal sealed partial class IcsRule
{
    /// <summary>How long a rule is followed after its first date.</summary>
    public const int MaxYears = 200;

    public const string Expected = "must have FREQ=YEARLY, MONTHLY, WEEKLY or DAILY, and otherwise only INTERVAL, "
        + "COUNT, UNTIL, BYMONTH, BYMONTHDAY, BYDAY, BYSETPOS and WKST";

    private const string Weekday = "(SU|MO|TU|WE|TH|FR|SA)";
    private const string Position = "[-+]?0{0,2}[1-9][0-9]{0,2}";

    private static readonly string[] Weekdays = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];

    private readonly Dictionary<string, string> _parts;
    private readonly DateOnly _first;
    private readonly string _frequency;
    private readonly int _weekStart;
    private readonly HashSet<int> _months;
    private readonly HashSet<int> _monthDays;
    private readonly HashSet<int> _positions;
    private readonly HashSet<(int Position, int Weekday)> _weekdays;

    private IcsRule(Dictionary<string, string> parts, DateOnly first)
    {
        _parts = parts;
        _first = first;
        _frequency = parts["FREQ"];
        _weekStart = Array.IndexOf(Weekdays, parts.GetValueOrDefault("WKST", "MO"));
        _months = [.. Numbers("BYMONTH")];
        _monthDays = [.. Numbers("BYMONTHDAY")];
        _positions = [.. Numbers("BYSETPOS")];
        _weekdays = [.. Values("BYDAY").Select(static day =>
            (day.Length == 2 ? 0 : Number(day[..^2]), Array.IndexOf(Weekdays, day[^2..])))];

        // What the rule does not say is as in the first date. By the RFC, YEARLY with only BYMONTHDAY=7 is the 7th of
        // every month, but Google writes it for one day a year.
        if (LacksMonth && _weekdays.Count == 0)
            _months.Add(first.Month);
        if (_frequency is "YEARLY" or "MONTHLY" && _monthDays.Count == 0 && _weekdays.Count == 0)
            _monthDays.Add(first.Day);
        if (_frequency == "WEEKLY" && _weekdays.Count == 0)
            _weekdays.Add((0, (int)first.DayOfWeek));
    }

    public int? Count => Numbers("COUNT") is [var count] ? count : null;

    /// <summary>As it is written. It can be a time in UTC.</summary>
    public string? Until => _parts.GetValueOrDefault("UNTIL");

    public bool LacksMonth => _frequency == "YEARLY" && !_parts.ContainsKey("BYMONTH");

    public bool HasFirst => DatesIn(PeriodOf(_first)).Contains(_first);

    /// <summary>Null if the rule is not as <see cref="Expected"/> says.</summary>
    public static IcsRule? Parse(string text, DateOnly first)
    {
        Dictionary<string, string> parts = [];
        foreach (var part in text.ToUpperInvariant().Split(';', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!Part().IsMatch(part) || part.Split('=') is not [var name, var value] || !parts.TryAdd(name, value))
                return null;
        }

        var rule = parts.ContainsKey("FREQ") ? new IcsRule(parts, first) : null;
        return rule is { _frequency: "WEEKLY" or "DAILY" } && rule._weekdays.Any(static day => day.Position != 0)
            ? null
            : rule;
    }

    /// <summary>In order, beginning with the first date, which counts even if the rule does not have it.</summary>
    /// <param name="last">No later date is returned.</param>
    /// <param name="mayTry">Gets the number of days that are tried next. False ends the rule early.</param>
    public IEnumerable<DateOnly> Dates(DateOnly last, Func<int, bool> mayTry) =>
        Matches(last, mayTry).Where(date => date > _first && date <= last).Prepend(_first).Take(Count ?? int.MaxValue);

    private static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        "^(FREQ=(YEARLY|MONTHLY|WEEKLY|DAILY)|(INTERVAL|COUNT)=[1-9][0-9]{0,3}|UNTIL=[0-9TZ]+"
        + $"|BYMONTH=(0?[1-9]|1[0-2])(,(0?[1-9]|1[0-2]))*|(BYMONTHDAY|BYSETPOS)={Position}(,{Position})*"
        + $"|BYDAY=({Position})?{Weekday}(,({Position})?{Weekday})*|WKST={Weekday})$")]
    private static partial Regex Part();

    private string[] Values(string name) => _parts.GetValueOrDefault(name)?.Split(',') ?? [];

    private int[] Numbers(string name) => Array.ConvertAll(Values(name), Number);

    private IEnumerable<DateOnly> Matches(DateOnly last, Func<int, bool> mayTry)
    {
        var interval = Numbers("INTERVAL").FirstOrDefault(1);
        var period = PeriodOf(_first);
        for (var number = 0; period.First <= last && mayTry(period.Count); number++)
        {
            if (number % interval == 0)
            {
                foreach (var date in DatesIn(period))
                    yield return date;
            }

            period = PeriodOf(period.Last.AddDays(1));
        }
    }

    private DaySpan PeriodOf(DateOnly date)
    {
        var week = date.AddDays(-(((int)date.DayOfWeek - _weekStart + 7) % 7));
        return _frequency switch
        {
            "YEARLY" => new(new(date.Year, 1, 1), new(date.Year, 12, 31)),
            "MONTHLY" => new(date.AddDays(1 - date.Day), date.AddDays(1 - date.Day).AddMonths(1).AddDays(-1)),
            "WEEKLY" => new(week, week.AddDays(6)),
            _ => new(date),
        };
    }

    /// <summary>In BYSETPOS, BYMONTHDAY and BYDAY, position 1 is the first, and -1 is the last.</summary>
    private List<DateOnly> DatesIn(DaySpan period)
    {
        List<DateOnly> dates = [];
        for (var date = period.First; date <= period.Last; date = date.AddDays(1))
        {
            if (Has(date))
                dates.Add(date);
        }

        if (_positions.Count == 0)
            return dates;
        return [.. dates.Where((_, at) => _positions.Contains(at + 1) || _positions.Contains(at - dates.Count))];
    }

    private bool Has(DateOnly date)
    {
        if (_months.Count > 0 && !_months.Contains(date.Month))
            return false;
        var monthDays = DateTime.DaysInMonth(date.Year, date.Month);
        if (_monthDays.Count > 0 && !_monthDays.Contains(date.Day) && !_monthDays.Contains(date.Day - 1 - monthDays))
            return false;

        // BYDAY=-1MO is the last Monday of the month. In a yearly rule without BYMONTH, it is the last of the year.
        var countsInYear = _frequency == "YEARLY" && _months.Count == 0;
        var daysBefore = countsInYear ? date.DayOfYear - 1 : date.Day - 1;
        var daysAfter = (countsInYear ? new DateOnly(date.Year, 12, 31).DayOfYear : monthDays) - daysBefore - 1;
        var weekday = (int)date.DayOfWeek;
        return _weekdays.Count == 0 || _weekdays.Contains((0, weekday))
            || _weekdays.Contains((1 + (daysBefore / 7), weekday))
            || _weekdays.Contains((-1 - (daysAfter / 7), weekday));
    }
}
