using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The yearly rule at the end of a TZif file, such as "IST-2IDT,M3.4.4/26,M10.5.0": the standard offset, the offset in
/// summer, and when summer begins and ends. The format is that of the variable TZ in POSIX, with the extensions of RFC
/// 9636, section 3.3.
/// </summary>
internal sealed partial class ZoneRule
{
    private const int SecondsPerDay = 86_400;
    private const string Name = "(?:[A-Za-z]{3,}|<[A-Za-z0-9+-]{3,}>)";
    private const string Time = "[+-]?[0-9]{1,3}(?::[0-9]{1,2}){0,2}";
    private const string Day = @"M(?:[1-9]|1[0-2])\.[1-5]\.[0-6]|J?[0-9]{1,3}";

    private readonly int _standard;
    private readonly int _summer;
    private readonly Change? _begin;
    private readonly Change? _end;

    private ZoneRule(GroupCollection parts)
    {
        // POSIX counts offsets to the west, so "IST-2" is two hours ahead of UTC. Unless the rule says otherwise,
        // summer is one hour ahead of standard time, and a change happens at 02:00 by the local time before it.
        _standard = -Seconds(parts["standard"], 0);
        _summer = -Seconds(parts["summer"], -_standard - 3600);
        if (!parts["begin"].Success)
            return;
        _begin = new Change(parts["begin"].Value, Seconds(parts["beginTime"], 2 * 3600) - _standard);
        _end = new Change(parts["end"].Value, Seconds(parts["endTime"], 2 * 3600) - _summer);
    }

    /// <summary>Returns null if the text is not a rule.</summary>
    public static ZoneRule? Parse(string text)
    {
        var rule = Syntax().Match(text) is { Success: true } match ? new ZoneRule(match.Groups) : null;
        return rule is not null && ZoneClock.IsOffset(rule._standard) && ZoneClock.IsOffset(rule._summer) ? rule : null;
    }

    /// <summary>Returns how many seconds local time is ahead of UTC.</summary>
    public int OffsetAt(long unixSeconds)
    {
        if (_begin is null || _end is null)
            return _standard;

        // The latest change decides. It can belong to a neighboring year. If summer ends just as the next one begins,
        // it lasts all year.
        var latest = long.MinValue;
        var offset = _standard;
        var thisYear = DateTimeOffset.FromUnixTimeSeconds(unixSeconds).Year;
        for (var year = Math.Max(1, thisYear - 1); year <= Math.Min(9999, thisYear + 1); year++)
        {
            var end = _end.In(year);
            if (end <= unixSeconds && end > latest)
            {
                latest = end;
                offset = _standard;
            }

            var begin = _begin.In(year);
            if (begin <= unixSeconds && begin >= latest)
            {
                latest = begin;
                offset = _summer;
            }
        }

        return offset;
    }

    private static int Seconds(Group time, int otherwise)
    {
        if (!time.Success)
            return otherwise;
        var parts = Numbers(time.Value.TrimStart('+', '-'), ':');
        var seconds = parts[0] * 3600 + parts.ElementAtOrDefault(1) * 60 + parts.ElementAtOrDefault(2);
        return time.Value[0] == '-' ? -seconds : seconds;
    }

    private static int[] Numbers(string text, char separator) =>
        Array.ConvertAll(text.Split(separator), static part => int.Parse(part, CultureInfo.InvariantCulture));

    [GeneratedRegex($"^{Name}(?<standard>{Time})(?:{Name}(?<summer>{Time})?"
        + $",(?<begin>{Day})(?:/(?<beginTime>{Time}))?,(?<end>{Day})(?:/(?<endTime>{Time}))?)?$")]
    private static partial Regex Syntax();

    /// <param name="day">"Mm.w.d" is weekday d in week w of month m, where 5 is the last week. "Jn" is the nth day of
    /// the year without February 29, and "n" counts all days from 0.</param>
    /// <param name="utcSeconds">The time from midnight UTC of that day. It can be negative, or several days.</param>
    private sealed class Change(string day, int utcSeconds)
    {
        private readonly char _form = day[0];
        private readonly int[] _numbers = Numbers(day.TrimStart('M', 'J'), '.');

        /// <summary>Returns the time of the change in Unix seconds.</summary>
        public long In(int year)
        {
            var first = new DateTimeOffset(year, _form == 'M' ? _numbers[0] : 1, 1, 0, 0, 0, TimeSpan.Zero);
            var days = _form switch
            {
                'M' => DaysToWeekday(first, week: _numbers[1], weekday: _numbers[2]),

                // J60 is always March 1. In a leap year, February 29 lies before it.
                'J' => _numbers[0] >= 60 && DateTime.IsLeapYear(year) ? _numbers[0] : _numbers[0] - 1,
                _ => _numbers[0],
            };
            return first.ToUnixTimeSeconds() + (long)days * SecondsPerDay + utcSeconds;
        }

        private static int DaysToWeekday(DateTimeOffset first, int week, int weekday)
        {
            var days = (weekday - (int)first.DayOfWeek + 7) % 7 + (week - 1) * 7;
            return days < DateTime.DaysInMonth(first.Year, first.Month) ? days : days - 7;
        }
    }
}
