using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Node.Overview;

/// <summary>The latest success of a task took clearly longer than those before it.</summary>
internal readonly record struct Slowdown(long DurationMs, long UsualMs)
{
    private const int FewestEarlier = 3;
    private const long LeastMoreMs = 1000;

    /// <summary>The duration in percent of the usual one.</summary>
    public long Percent => DurationMs * 100 / Math.Max(1, UsualMs);

    /// <summary>Null if the task is not slower, or has too few successes to tell.</summary>
    /// <param name="recent">Its latest runs, newest first.</param>
    public static Slowdown? Of(List<FinishedRun> recent)
    {
        long[] durations =
        [
            .. from run in recent
               where run is { Status: RunStatus.Ok, StartMs: > 0, HasOwnBody: false }
               select Math.Max(0, run.EndMs - run.StartMs),
        ];
        if (durations.Length <= FewestEarlier)
            return null;
        var found = new Slowdown(durations[0], durations.Skip(1).Order().ElementAt((durations.Length - 1) / 2));
        return found.Percent >= 150 && found.DurationMs - found.UsualMs >= LeastMoreMs ? found : null;
    }
}
