using System.Numerics;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Says how often a schedule is due at most. It looks only at the expression, so the answer does not depend on the
/// date, the zone or a calendar. @after and @manual have no due times of their own.
/// </summary>
/// <remarks>The applier asks whether a task is daily, so another answer to that needs a new cluster version.</remarks>
internal static class Frequency
{
    private const int HourSeconds = 3600;
    private const int DaySeconds = 24 * HourSeconds;

    /// <summary>
    /// The shortest time between two due times. It is exact only below an hour, and long.MaxValue for @after and
    /// @manual.
    /// </summary>
    public static long ShortestGapMs(ISchedule schedule) => schedule switch
    {
        IntervalSchedule interval => interval.IntervalMs,
        DelaySchedule delay => delay.DelayMs,
        CrontabSchedule when IsAtMostOnceIn(HourSeconds, schedule) => HourSeconds * 1000L,
        CrontabSchedule { Lines: var lines } => ShortestGapSeconds(lines) * 1000L,
        IDerivedSchedule derived => ShortestGapMs(derived.Source),
        _ => long.MaxValue,
    };

    /// <summary>Whether no day has two due times. A day on which summer time begins counts as a whole day.</summary>
    public static bool IsAtMostDaily(ISchedule schedule) => IsAtMostOnceIn(DaySeconds, schedule);

    private static bool IsAtMostOnceIn(int seconds, ISchedule schedule) => schedule switch
    {
        IntervalSchedule interval => interval.IntervalMs >= seconds * 1000L,
        DelaySchedule delay => delay.DelayMs >= seconds * 1000L,
        CrontabSchedule { Lines: var lines } =>
            lines.All(HasOneTimeInAnHour) && !lines.Any(one => lines.Any(other => AreCloser(seconds, one, other))),
        IDerivedSchedule derived => IsAtMostOnceIn(seconds, derived.Source),
        _ => false,
    };

    /// <summary>Assumes that all lines can be due on the same day.</summary>
    private static int ShortestGapSeconds(IEnumerable<CrontabFields> lines)
    {
        const int MinuteSeconds = 60;
        Span<ulong> secondsOfMinutes = stackalloc ulong[DaySeconds / MinuteSeconds];
        foreach (var line in lines)
        {
            foreach (var hour in Sets.Members(line.Hours))
            {
                for (var minutes = line.Minutes; minutes != 0; minutes &= minutes - 1)
                    secondsOfMinutes[(hour * 60) + BitOperations.TrailingZeroCount(minutes)] |= line.Seconds;
            }
        }

        // The last time of the day before comes first.
        var lastMinute = secondsOfMinutes.LastIndexOfAnyExcept(0UL);
        var previous = (lastMinute * MinuteSeconds) + BitOperations.Log2(secondsOfMinutes[lastMinute]) - DaySeconds;
        var shortest = DaySeconds;
        for (var minute = 0; minute <= lastMinute && shortest > 1; minute++)
        {
            for (var seconds = secondsOfMinutes[minute]; seconds != 0; seconds &= seconds - 1)
            {
                var time = (minute * MinuteSeconds) + BitOperations.TrailingZeroCount(seconds);
                shortest = Math.Min(shortest, time - previous);
                previous = time;
            }
        }

        return shortest;
    }

    private static bool HasOneTimeInAnHour(CrontabFields line) =>
        BitOperations.IsPow2(line.Seconds) && BitOperations.IsPow2(line.Minutes);

    /// <summary>Whether two lines, or one line with itself, have two times of a day that are closer than so.</summary>
    private static bool AreCloser(int seconds, CrontabFields one, CrontabFields other)
    {
        var distances =
            from first in SecondsOfDay(one)
            from second in SecondsOfDay(other)
            where first != second
            select Math.Abs(first - second);

        // 23:30 and 00:00 are half an hour apart.
        return distances.Any(distance => Math.Min(distance, DaySeconds - distance) < seconds) && ShareADay(one, other);
    }

    private static IEnumerable<int> SecondsOfDay(CrontabFields line)
    {
        var secondOfHour = (BitOperations.Log2(line.Minutes) * 60) + BitOperations.Log2(line.Seconds);
        return Sets.Members(line.Hours).Select(hour => (hour * HourSeconds) + secondOfHour);
    }

    /// <summary>Compares the days in every shape of a month: each first weekday, with 28 to 31 days.</summary>
    private static bool ShareADay(CrontabFields one, CrontabFields other)
    {
        var shareAYear = one.Years is null || other.Years is null || one.Years.Overlaps(other.Years);
        return shareAYear && (one.Months & other.Months) != 0 && Enum.GetValues<DayOfWeek>().Any(first =>
            Enumerable.Range(28, 4).Any(length => (one.DaysOf(first, length) & other.DaysOf(first, length)) != 0));
    }
}
