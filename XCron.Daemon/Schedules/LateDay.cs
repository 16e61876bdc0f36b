using System.Numerics;
using System.Text.RegularExpressions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Finds a day from the 29th on that was probably meant for every month. "0 9 31 * *" leaves out five months, and
/// "0 9 30,L * *" runs twice in seven.
/// </summary>
internal static partial class LateDay
{
    private const int February = 2;
    private const int CommonYear = 2001;

    /// <summary>Returns the warning, with the format that runs in each month, or null.</summary>
    public static Wording? FindWarning(string format)
    {
        // Several expressions are the way to treat short months, so their author has thought of these.
        if (!MayHaveLateDay().IsMatch(format) || format.Contains(ExpressionList.Separator))
            return null;
        if (ScheduleParser.Parse(format, "UTC", 0) is not ScheduleParse.Parsed { Schedule: CrontabSchedule schedule })
            return null;

        // With a weekday, with more than two days or with a single month, the author has picked these dates.
        var line = schedule.Lines[0];
        var hasAnyWeekday = line is { DayMatchesBoth: true, DaysOfWeek: CrontabFields.AllDaysOfWeek };
        var days = Sets.Members(line.DaysOfMonth).ToArray();
        if (!hasAnyWeekday || days is not ([> 28] or [< 28, > 28]) || BitOperations.IsPow2(line.Months))
            return null;

        var day = days[^1];
        var lengths = Sets.Members(line.Months).Select(static month => DateTime.DaysInMonth(CommonYear, month));
        if (line.Signs.AreNone && lengths.Any(length => length < day))
            return ChangeWarnings.MonthsLackDay(day, ForEachMonth(format, line, days));
        var hasLastDayToo = line.Signs == new DaySigns { BeforeLast = 1 };
        return hasLastDayToo && lengths.Any(length => length > day)
            ? ChangeWarnings.DayAndLastDay(day, ForEachMonth(format, line, days))
            : null;
    }

    /// <summary>The same format, but it takes the last day in a month that lacks the latest of the days.</summary>
    private static string ForEachMonth(string format, CrontabFields line, int[] days)
    {
        var (words, zoneWords, hasSeconds) = WrittenFields.Of(format);
        var dayIndex = zoneWords + (hasSeconds ? 3 : 2);
        if (days[^1] == 31)
        {
            words[dayIndex] = string.Join(',', days[..^1].Select(static day => $"{day}").Append("L"));
            return string.Join(' ', words);
        }

        words[dayIndex] = string.Join(',', days);
        var usual = string.Join(' ', words);
        if ((line.Months & (1 << February)) == 0)
            return usual;
        words[dayIndex] = "L";
        words[dayIndex + 1] = $"{February}";
        return $"{usual}; {string.Join(' ', words[zoneWords..])}";
    }

    /// <summary>Matches 29, 30 or 31 as an item of a field after the second.</summary>
    [GeneratedRegex(@"^\s*\S+\s+\S+(\s+\S+){0,2}?\s+(\S+,)?(29|30|31)[\s,]")]
    private static partial Regex MayHaveLateDay();
}
