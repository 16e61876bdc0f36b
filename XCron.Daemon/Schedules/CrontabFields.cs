using System.Numerics;
using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>The fields of a crontab line as sets. Value n is in a set if bit n is 1.</summary>
internal sealed class CrontabFields
{
    public const ulong AllSixty = (1UL << 60) - 1;
    public const uint AllHours = (1U << 24) - 1;
    public const uint AllDaysOfMonth = uint.MaxValue - 1;
    public const ushort AllMonths = (1 << 13) - 2;
    public const byte AllDaysOfWeek = (1 << 7) - 1;

    public required ulong Seconds { get; init; }

    public required ulong Minutes { get; init; }

    public required uint Hours { get; init; }

    public required uint DaysOfMonth { get; init; }

    public required ushort Months { get; init; }

    /// <summary>0 is Sunday. 7 does not occur.</summary>
    public required byte DaysOfWeek { get; init; }

    /// <summary>The days that are written with L, W or #, such as "L" for the last day of the month.</summary>
    public DaySigns Signs { get; init; }

    /// <summary>Null for every year.</summary>
    public SortedSet<int>? Years { get; init; }

    /// <summary>
    /// According to crontab(5), a day must match both day fields if one of them begins with a star. Otherwise, it is
    /// enough to match one of them.
    /// </summary>
    public required bool DayMatchesBoth { get; init; }

    /// <summary>
    /// According to cron(8), a job follows the clock through a change of daylight saving time if its minute or hour
    /// field begins with a star. Any other job runs once for each of its times of day.
    /// </summary>
    public required bool FollowsClock { get; init; }

    /// <summary>Whether no hour and no day is left out. A month of 31 days shows each weekday and each date.</summary>
    public bool HasEveryHour => Years is null && BitOperations.PopCount(Hours) == 24
        && BitOperations.PopCount(Months) == 12 && BitOperations.PopCount(DaysOf(DayOfWeek.Monday, 31)) == 31;

    /// <summary>Whether it names only days from the 29th on, so that some months have none of them.</summary>
    public bool SkipsShortMonths => Signs.AreNone && (DaysOfMonth & ((1U << 29) - 1)) == 0;

    /// <summary>False for days that do not exist, such as February 30.</summary>
    public bool EverMatch => new CrontabCalendar(this).AtOrAfter(0) != CrontabCalendar.None;

    /// <summary>Returns the days that the day fields name in a month of this shape, with day n as bit n.</summary>
    public ulong DaysOf(DayOfWeek firstWeekday, int length)
    {
        var ofMonth = (ulong)DaysOfMonth;
        var ofWeek = OnWeekdays(DaysOfWeek, firstWeekday);
        if (!Signs.AreNone)
        {
            ofMonth |= Signs.OfMonth(firstWeekday, length);
            ofWeek |= Signs.OfWeek(firstWeekday, length);
        }

        // The mask has the bits from 1 to length, which are the days that the month has.
        return (DayMatchesBoth ? ofMonth & ofWeek : ofMonth | ofWeek) & ((2UL << length) - 2);
    }

    /// <summary>Returns the days from 1 to 35 that are one of the weekdays, with day n as bit n.</summary>
    public static ulong OnWeekdays(ulong weekdays, DayOfWeek firstWeekday)
    {
        const ulong FiveWeeks = 1 | 1UL << 7 | 1UL << 14 | 1UL << 21 | 1UL << 28;

        // Rotate the weekdays so that bit 0 is the first day of the month. The product repeats that week five times.
        var week = (weekdays >> (int)firstWeekday | weekdays << (7 - (int)firstWeekday)) & AllDaysOfWeek;
        return (week * FiveWeeks) << 1;
    }

    /// <summary>Returns whether both have the same local times, however they are written.</summary>
    public bool HasTimesOf(CrontabFields other) =>
        (Seconds, Minutes, Hours) == (other.Seconds, other.Minutes, other.Hours) && HasDatesOf(other);

    /// <summary>Returns whether both have the same dates, however they are written.</summary>
    public bool HasDatesOf(CrontabFields other) =>
        Months == other.Months && HasYearsOf(other) && (HasDayFieldsOf(other) || HasDaysOf(other));

    public string Describe(Language language) => new CrontabUnion([this]).Describe(language);

    private bool HasYearsOf(CrontabFields other) => Years == other.Years || (Years ?? []).SetEquals(other.Years ?? []);

    private bool HasDayFieldsOf(CrontabFields other) => (DaysOfMonth, DaysOfWeek, Signs, DayMatchesBoth)
        == (other.DaysOfMonth, other.DaysOfWeek, other.Signs, other.DayMatchesBoth);

    /// <summary>Compares the days in every shape of a month: each first weekday, with 28 to 31 days.</summary>
    private bool HasDaysOf(CrontabFields other) => Enum.GetValues<DayOfWeek>().All(first =>
        Enumerable.Range(28, 4).All(length => DaysOf(first, length) == other.DaysOf(first, length)));
}

/// <summary>The days that L, W and # name. Which days these are depends on the month.</summary>
internal readonly record struct DaySigns
{
    /// <summary>"L-n" is bit n, and "L" is bit 0.</summary>
    public ulong BeforeLast { get; init; }

    /// <summary>"nW" is bit n.</summary>
    public ulong Nearest { get; init; }

    /// <summary>"L-nW" is bit n, and "LW" is bit 0.</summary>
    public ulong NearestBeforeLast { get; init; }

    /// <summary>"dL" is bit d, where 0 is Sunday.</summary>
    public ulong Last { get; init; }

    /// <summary>"d#n" is bit 7 * (n - 1) + d.</summary>
    public ulong Nth { get; init; }

    public bool AreNone => (BeforeLast | Nearest | NearestBeforeLast | Last | Nth) == 0;

    /// <summary>Returns the days that the signs of the day-of-month field name, with day n as bit n.</summary>
    public ulong OfMonth(DayOfWeek firstWeekday, int length)
    {
        var days = FromEnd(BeforeLast, length);
        var targets = (Nearest | FromEnd(NearestBeforeLast, length)) & ((2UL << length) - 2);
        for (; targets != 0; targets &= targets - 1)
        {
            // W moves a Saturday to Friday, and a Sunday to Monday. It never leaves the month, so Saturday the 1st
            // becomes Monday the 3rd, and a Sunday that ends the month becomes the Friday before it.
            var day = BitOperations.TrailingZeroCount(targets);
            var weekday = (DayOfWeek)(((int)firstWeekday + day - 1) % 7);
            days |= 1UL << weekday switch
            {
                DayOfWeek.Saturday => day == 1 ? 3 : day - 1,
                DayOfWeek.Sunday => day == length ? day - 2 : day + 1,
                _ => day,
            };
        }

        return days;
    }

    /// <summary>Returns the days that the signs of the day-of-week field name, with day n as bit n.</summary>
    public ulong OfWeek(DayOfWeek firstWeekday, int length)
    {
        const ulong Week = CrontabFields.AllDaysOfWeek;

        // "dL" is weekday d among the last seven days of the month, and "d#n" is d among the nth seven days.
        var lastSevenDays = Week << (length - 6);
        var days = CrontabFields.OnWeekdays(Last, firstWeekday) & lastSevenDays;
        for (var week = 0; week < 5; week++)
        {
            var weekdays = (Nth >> (7 * week)) & Week;
            var sevenDays = Week << (7 * week + 1);
            days |= CrontabFields.OnWeekdays(weekdays, firstWeekday) & sevenDays;
        }

        return days;
    }

    private static ulong FromEnd(ulong distances, int length)
    {
        var days = 0UL;
        for (var rest = distances & ((1UL << length) - 1); rest != 0; rest &= rest - 1)
            days |= 1UL << (length - BitOperations.TrailingZeroCount(rest));
        return days;
    }
}
