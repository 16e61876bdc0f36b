using System.Globalization;
using System.Runtime.InteropServices;

namespace bench.Raft;

/// <summary>The result of one measurement.</summary>
/// <param name="PerSecond">Proposals or entries per second.</param>
/// <param name="Median">The median time from a proposal to its outcome.</param>
/// <param name="Percentile99">The 99th percentile of this time.</param>
/// <param name="Cost">What the process used for each proposal.</param>
internal sealed record Measurement(double PerSecond, TimeSpan Median, TimeSpan Percentile99, Cost Cost)
{
    /// <summary>The header for the lines of <see cref="ToString"/>.</summary>
    public static string Columns =>
        $"{"per second",12} | {"p50 ms",8} | {"p99 ms",8} | {"cpu µs",8} | {"bytes",8} | {"paused",8} | wake-ups";

    /// <param name="elapsed">The duration of the measurement.</param>
    /// <param name="used">What the process used in this time.</param>
    /// <param name="ticks">The time of each proposal in ticks of TimeProvider. This method sorts the array.</param>
    public static Measurement Of(TimeSpan elapsed, Cost used, long[] ticks)
    {
        Array.Sort(ticks);
        return new Measurement(ticks.Length / elapsed.TotalSeconds, At(0.5), At(0.99), used / ticks.Length);

        TimeSpan At(double share) =>
            TimeProvider.System.GetElapsedTime(0, ticks[(int)Math.Min(ticks.Length - 1, ticks.Length * share)]);
    }

    /// <summary>Returns the measurement with the median rate.</summary>
    public static Measurement MedianOf(IEnumerable<Measurement> runs)
    {
        var sorted = runs.OrderBy(run => run.PerSecond).ToArray();
        return sorted[sorted.Length / 2];
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{PerSecond,12:N0} | {Median.TotalMilliseconds,8:N3} | {Percentile99.TotalMilliseconds,8:N2} | "
        + $"{Cost.Processor.TotalMicroseconds,8:N2} | {Cost.AllocatedBytes,8:N0} | "
        + $"{Cost.Paused.TotalSeconds * PerSecond,8:P1} | {Cost.WakeUps,8:N2}");
}

/// <summary>The resources that a process has used. On a busy machine, they are more meaningful than a rate.</summary>
/// <param name="Processor">Processor time.</param>
/// <param name="AllocatedBytes">Allocated managed memory.</param>
/// <param name="Paused">How long the garbage collector stopped all threads.</param>
/// <param name="WakeUps">How often a thread went to sleep, also for the disk. Known only on Linux.</param>
internal readonly record struct Cost(TimeSpan Processor, double AllocatedBytes, TimeSpan Paused, double WakeUps)
{
    /// <summary>The cost since the process started.</summary>
    public static Cost SoFar => new(
        Environment.CpuUsage.TotalTime, GC.GetTotalAllocatedBytes(), GC.GetTotalPauseDuration(), CountWakeUps());

    public static Cost operator -(Cost later, Cost before) => new(
        later.Processor - before.Processor,
        later.AllocatedBytes - before.AllocatedBytes,
        later.Paused - before.Paused,
        later.WakeUps - before.WakeUps);

    public static Cost operator /(Cost cost, long count) =>
        new(cost.Processor / count, cost.AllocatedBytes / count, cost.Paused / count, cost.WakeUps / count);

    private static long CountWakeUps()
    {
        // A struct rusage has 18 numbers. ru_nvcsw is the last but one.
        var usage = new long[18];
        return OperatingSystem.IsLinux() && Environment.Is64BitProcess && GetUsage(0, usage) == 0 ? usage[^2] : 0;
    }

    [DllImport("libc", EntryPoint = "getrusage")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetUsage(int who, [Out] long[] usage);
}
