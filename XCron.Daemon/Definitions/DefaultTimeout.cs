using XCron.Daemon.Schedules;

namespace XCron.Daemon.Definitions;

/// <summary>The callback.timeout of a task that has none: how long its service may work on an attempt.</summary>
internal static class DefaultTimeout
{
    /// <summary>Also that of a long job, whose service only has to accept the run.</summary>
    public const long MinMs = 30_000;

    public const long OneTimeMs = 120_000;
    public const long MaxMs = 600_000;

    /// <summary>For a periodic task that is no long job: the shortest time between two of its runs.</summary>
    /// <param name="format">For a follower, that of the first task of its chain, if that is known.</param>
    public static long OfPeriodic(string format) => ScheduleParser.Parse(format, "UTC", 0) switch
    {
        ScheduleParse.Parsed { Schedule: var schedule } => Math.Clamp(Frequency.ShortestGapMs(schedule), MinMs, MaxMs),
        _ => MinMs,
    };
}
