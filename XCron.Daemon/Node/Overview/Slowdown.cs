using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Says that the latest success of a task took clearly longer than usual. The usual duration is the median of the
/// earlier successes. For example, a job that took 10 seconds until Monday and 15 seconds on Tuesday is slower.
/// </summary>
internal readonly record struct Slowdown(long DurationMs, long UsualMs)
{
    private const int MinEarlierRuns = 3;
    private const long MinExtraMs = 1000;
    private const long MinPercent = 150;

    /// <summary>The duration in percent of the usual one.</summary>
    public long Percent => DurationMs * 100 / Math.Max(1, UsualMs);

    /// <summary>Null if the task is not slower, or has too few successes to tell.</summary>
    /// <param name="recent">The latest runs of the task, newest first.</param>
    public static Slowdown? Of(List<FinishedRun> recent)
    {
        long[] durations =
        [
            .. from run in recent
               where run is { Status: RunStatus.Ok, StartMs: > 0, HasOwnBody: false }
               select run.TookMs,
        ];
        if (durations.Length <= MinEarlierRuns)
            return null;
        var medianMs = durations.Skip(1).Order().ElementAt((durations.Length - 1) / 2);
        var found = new Slowdown(durations[0], medianMs);
        return found.Percent >= MinPercent && found.DurationMs - found.UsualMs >= MinExtraMs ? found : null;
    }
}
