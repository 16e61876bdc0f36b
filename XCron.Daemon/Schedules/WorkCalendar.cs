using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>Which days are working days. Immutable and thread-safe.</summary>
internal sealed class WorkCalendar
{
    public const int MaxYears = 20;

    public const int FirstYear = 1970;

    /// <summary>The last year in off and on. Searches go on for years after a date, and must not overflow.</summary>
    public const int LastYear = 2999;

    /// <summary>The default weekdays, with Sunday as bit 0.</summary>
    public const byte MondayToFriday = 0b011_1110;

    private readonly byte _weekdays;

    // The working days of the months that have a listed date.
    private readonly Dictionary<(int Year, int Month), ulong> _listed = [];

    /// <param name="weekdays">The usual working days, with Sunday as bit 0.</param>
    /// <param name="off">Dates that are days off.</param>
    /// <param name="on">Dates that are working days.</param>
    /// <param name="through">After this date, only the weekdays count. Null for no such date.</param>
    public WorkCalendar(byte weekdays, IEnumerable<DateOnly> off, IEnumerable<DateOnly> on, DateOnly? through)
    {
        _weekdays = weekdays;
        foreach (var (year, month, day) in off.Where(date => through is null || date <= through))
            _listed[(year, month)] = DaysOf(year, month) & ~(1UL << day);
        foreach (var (year, month, day) in on.Where(date => through is null || date <= through))
            _listed[(year, month)] = DaysOf(year, month) | 1UL << day;
    }

    /// <summary>Returns what is wrong with the arguments of the constructor, or null.</summary>
    public static Wording? Check(
        byte weekdays, IReadOnlyCollection<DateOnly> off, IReadOnlyCollection<DateOnly> on, DateOnly? through)
    {
        if (off.Intersect(on).Order().ToList() is [var both, ..])
            return ScheduleRefusals.OffAndOn(both);

        // A date after through does not count. If through is null, the comparison is false, so every date counts.
        if (weekdays == 0 && on.All(date => date > through))
            return ScheduleRefusals.NoWorkingDay;
        if (off.Concat(on).Order().ToList() is [var first, .., var last] && last.Year - first.Year >= MaxYears)
            return ScheduleRefusals.TooManyYears(first, last, MaxYears);

        return null;
    }

    public bool IsWorkingDay(DateOnly date) => (DaysOf(date.Year, date.Month) >> date.Day & 1) != 0;

    /// <summary>Returns the working days of a month, with day n as bit n.</summary>
    public ulong DaysOf(int year, int month) => _listed.TryGetValue((year, month), out var days)
        ? days
        : CrontabFields.OnWeekdays(_weekdays, new DateOnly(year, month, 1).DayOfWeek)
            & BitsFromOneTo(DateTime.DaysInMonth(year, month));

    /// <summary>
    /// Returns the date if it is a working day, and otherwise the nearest one after (1) or before (-1) it. Returns null
    /// if there is none within the years that a calendar can list.
    /// </summary>
    public DateOnly? Nearest(DateOnly date, int direction)
    {
        for (var searched = 0; searched <= (MaxYears + 1) * 366; searched++, date = date.AddDays(direction))
        {
            if (IsWorkingDay(date))
                return date;
        }

        return null;
    }

    /// <summary>For example, 3 gives 0b1110.</summary>
    private static ulong BitsFromOneTo(int last) => (2UL << last) - 2;
}
