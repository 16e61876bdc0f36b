using System.Numerics;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Finds the times that match a crontab line in the calendar, without time zones. Times are seconds since 1970 in local
/// time ("wall seconds"), and days count from 1970 too. It searches by fields and not minute by minute. The private
/// searches return -1 if they find nothing.
/// </summary>
internal sealed class CrontabCalendar(CrontabFields fields, WorkRule? rule = null)
{
    public const long None = long.MinValue;

    private const int SecondsPerDay = 86_400;

    // The DayNumber of 1 January 1970.
    private const int EpochDay = 719_162;

    // The calendar, including weekdays, repeats after 400 years. A time that is not found by then does not exist.
    private const int MonthsToSearch = 400 * 12;

    private readonly bool _isPlain = fields.Signs.AreNone && fields.Years is null && rule is null;

    // A rule can move a run into any month.
    private readonly ushort _months = rule is null ? fields.Months : CrontabFields.AllMonths;

    // Moving the runs of a month is slow, and searches keep asking for the same months. An entry has the number of the
    // month in its upper half and the days in its lower half, so threads can share it without a lock.
    private readonly ulong[] _knownMonths = rule is null ? [] : new ulong[4];

    // The first and the last matching second of a day.
    private readonly int _firstOfDay = (BitOperations.TrailingZeroCount(fields.Hours) * 60
        + BitOperations.TrailingZeroCount(fields.Minutes)) * 60 + BitOperations.TrailingZeroCount(fields.Seconds);

    private readonly int _lastOfDay = (BitOperations.Log2(fields.Hours) * 60
        + BitOperations.Log2(fields.Minutes)) * 60 + BitOperations.Log2(fields.Seconds);

    // No day from this day on matches. A schedule can have several lines, of which one is only for past years. Without
    // this field, that line would search 400 years for every run. Any thread can write the field, because every value
    // written is correct.
    private int _endDay = int.MaxValue;

    public CrontabFields Fields => fields;

    /// <summary>
    /// Returns the first matching time since 1970 at or after the given one; None if there is none within 400 years.
    /// </summary>
    public long AtOrAfter(long wallSeconds)
    {
        var day = (int)Math.DivRem(Math.Max(0, wallSeconds), SecondsPerDay, out var secondOfDay);
        if (IsMatch(day))
        {
            var found = TimeAtOrAfter((int)secondOfDay);
            if (found >= 0)
                return (long)day * SecondsPerDay + found;
        }

        var next = DayAtOrAfter(day + 1);
        return next < 0 ? None : (long)next * SecondsPerDay + _firstOfDay;
    }

    /// <summary>Returns the last matching time at or before the given one; None if there is none since 1970.</summary>
    public long AtOrBefore(long wallSeconds)
    {
        if (wallSeconds < 0)
            return None;
        var day = (int)Math.DivRem(wallSeconds, SecondsPerDay, out var secondOfDay);
        if (IsMatch(day))
        {
            var found = TimeAtOrBefore((int)secondOfDay);
            if (found >= 0)
                return (long)day * SecondsPerDay + found;
        }

        var previous = DayAtOrBefore(day - 1);
        return previous < 0 ? None : (long)previous * SecondsPerDay + _lastOfDay;
    }

    /// <summary>
    /// Returns how many times match from <paramref name="from"/> (inclusive) to <paramref name="end"/> (exclusive).
    /// </summary>
    public long Count(long from, long end)
    {
        if (end <= from)
            return 0;
        var firstDay = (int)Math.DivRem(from, SecondsPerDay, out var firstSecond);
        var lastDay = (int)Math.DivRem(end, SecondsPerDay, out var endSecond);
        var count = (long)CountDays(firstDay, lastDay) * TimesBefore(SecondsPerDay);
        if (IsMatch(firstDay))
            count -= TimesBefore((int)firstSecond);
        return IsMatch(lastDay) ? count + TimesBefore((int)endSecond) : count;
    }

    /// <summary>Returns the days of a month that the fields name, before a rule skips or moves them.</summary>
    public ulong DueDaysOf(int year, int month) => IsIn(fields.Months, month) && fields.Years?.Contains(year) != false
        ? fields.DaysOf(new DateOnly(year, month, 1).DayOfWeek, DateTime.DaysInMonth(year, month))
        : 0;

    /// <summary>Returns all matching days of a month, with day n as bit n.</summary>
    public ulong DaysOf(int year, int month)
    {
        if (rule is null)
            return DueDaysOf(year, month);

        var number = (uint)(year * 12 + month);
        ref var entry = ref _knownMonths[month % _knownMonths.Length];
        var known = Volatile.Read(ref entry);
        if (known >> 32 != number)
        {
            known = (ulong)number << 32 | rule.RunDays(year, month, DueDaysOf);
            Volatile.Write(ref entry, known);
        }

        return (uint)known;
    }

    /// <summary>
    /// Returns how many days match from <paramref name="from"/> (inclusive) to <paramref name="end"/> (exclusive).
    /// </summary>
    private int CountDays(int from, int end)
    {
        var count = 0;
        for (var day = from; day < end;)
        {
            var (year, month, dayOfMonth) = DateOnly.FromDayNumber(day + EpochDay);
            var next = Math.Min(end, day - dayOfMonth + 1 + DateTime.DaysInMonth(year, month));

            // Counts the bits of the days from day to before next, which are all in one month.
            count += BitOperations.PopCount(DaysOf(year, month) >> dayOfMonth & ((1UL << (next - day)) - 1));
            day = next;
        }

        return count;
    }

    /// <summary>Returns how many times of a matching day are before the given second of the day.</summary>
    private int TimesBefore(int secondOfDay)
    {
        var hour = secondOfDay / 3600;
        var minute = secondOfDay / 60 % 60;
        var second = secondOfDay % 60;
        var perMinute = BitOperations.PopCount(fields.Seconds);
        var count = Below(fields.Hours, hour) * BitOperations.PopCount(fields.Minutes) * perMinute;
        if (!IsIn(fields.Hours, hour))
            return count;
        count += Below(fields.Minutes, minute) * perMinute;
        return IsIn(fields.Minutes, minute) ? count + Below(fields.Seconds, second) : count;
    }

    private int TimeAtOrAfter(int secondOfDay)
    {
        var hour = secondOfDay / 3600;
        var minute = secondOfDay / 60 % 60;
        var second = secondOfDay % 60;
        if (IsIn(fields.Hours, hour))
        {
            if (IsIn(fields.Minutes, minute) && From(fields.Seconds, second) is var laterSecond and >= 0)
                return (hour * 60 + minute) * 60 + laterSecond;
            if (From(fields.Minutes, minute + 1) is var laterMinute and >= 0)
                return (hour * 60 + laterMinute) * 60 + _firstOfDay % 60;
        }

        var laterHour = From(fields.Hours, hour + 1);
        return laterHour < 0 ? -1 : laterHour * 3600 + _firstOfDay % 3600;
    }

    private int TimeAtOrBefore(int secondOfDay)
    {
        var hour = secondOfDay / 3600;
        var minute = secondOfDay / 60 % 60;
        var second = secondOfDay % 60;
        if (IsIn(fields.Hours, hour))
        {
            if (IsIn(fields.Minutes, minute) && UpTo(fields.Seconds, second) is var earlierSecond and >= 0)
                return (hour * 60 + minute) * 60 + earlierSecond;
            if (UpTo(fields.Minutes, minute - 1) is var earlierMinute and >= 0)
                return (hour * 60 + earlierMinute) * 60 + _lastOfDay % 60;
        }

        var earlierHour = UpTo(fields.Hours, hour - 1);
        return earlierHour < 0 ? -1 : earlierHour * 3600 + _lastOfDay % 3600;
    }

    private bool IsMatch(int day)
    {
        var date = DateOnly.FromDayNumber(day + EpochDay);
        var (year, month, dayOfMonth) = date;
        if (!_isPlain)
            return IsIn(DaysOf(year, month), dayOfMonth);
        var ofMonth = IsIn(fields.DaysOfMonth, dayOfMonth);
        var ofWeek = IsIn(fields.DaysOfWeek, (int)date.DayOfWeek);
        return IsIn(fields.Months, month) && (fields.DayMatchesBoth ? ofMonth && ofWeek : ofMonth || ofWeek);
    }

    private int DayAtOrAfter(int day)
    {
        if (day >= _endDay)
            return -1;
        var (year, month, dayOfMonth) = DateOnly.FromDayNumber(day + EpochDay);
        for (var searched = 0; searched <= MonthsToSearch; searched++)
        {
            if (IsIn(_months, month) && From(DaysOf(year, month), dayOfMonth) is var found and >= 0)
                return new DateOnly(year, month, found).DayNumber - EpochDay;
            (year, month) = month == 12 ? (year + 1, 1) : (year, month + 1);
            dayOfMonth = 1;
        }

        _endDay = day;
        return -1;
    }

    private int DayAtOrBefore(int day)
    {
        if (day < 0)
            return -1;
        var (year, month, dayOfMonth) = DateOnly.FromDayNumber(day + EpochDay);
        while (year >= 1970)
        {
            if (IsIn(_months, month) && UpTo(DaysOf(year, month), dayOfMonth) is var found and >= 0)
                return new DateOnly(year, month, found).DayNumber - EpochDay;
            (year, month) = month == 1 ? (year - 1, 12) : (year, month - 1);
            dayOfMonth = 31;
        }

        return -1;
    }

    private static bool IsIn(ulong set, int value) => (set >> value & 1) != 0;

    /// <summary>Returns how many members are less than this value, which is at most 63.</summary>
    private static int Below(ulong set, int value) => BitOperations.PopCount(set & ((1UL << value) - 1));

    /// <summary>
    /// Returns the lowest member that is at least this value; -1 if there is none. The value is at most 63.
    /// </summary>
    private static int From(ulong set, int value)
    {
        var rest = set >> value << value;
        return rest == 0 ? -1 : BitOperations.TrailingZeroCount(rest);
    }

    /// <summary>
    /// Returns the highest member that is at most this value; -1 if there is none. The value is from -1 to 62.
    /// </summary>
    private static int UpTo(ulong set, int value)
    {
        var rest = set & ((1UL << (value + 1)) - 1);
        return rest == 0 ? -1 : BitOperations.Log2(rest);
    }
}
