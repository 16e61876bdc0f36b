namespace XCron.Daemon.Definitions;

/// <summary>The callback.timeout of a task that has none: how long its service may work on an attempt.</summary>
internal static class DefaultTimeout
{
    /// <summary>The service only has to accept the run.</summary>
    public const long LongJobMs = 30_000;

    public const long OneTimeMs = 120_000;
    public const long PeriodicMs = 600_000;

    public static long Of(bool isLongJob, bool isPeriodic) =>
        isLongJob ? LongJobMs : isPeriodic ? PeriodicMs : OneTimeMs;
}
