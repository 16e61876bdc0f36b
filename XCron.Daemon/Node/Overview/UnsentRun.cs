using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Overview;

/// <summary>The run of a task that has yet to be sent, or sent again, and the time that it has.</summary>
/// <param name="Run">Null if the task has no open run yet.</param>
/// <param name="SinceMs">When the run is due, or when its first failed attempt began.</param>
/// <param name="RetryTime">Its retry.for.</param>
internal readonly record struct UnsentRun(OpenRun? Run, long SinceMs, TimeLimit RetryTime, TimeLimit Deadline)
{
    /// <summary>Returns null if the task has no run to come, if that run is dismissed, or if a worker has it.</summary>
    public static UnsentRun? Find(in TaskFrame task)
    {
        var runs = task.IsRunning ? task.ToRecord(queue: null).Runs : default;
        var run = task.IsRunning ? runs.FindFailing() ?? runs[0] : null;
        long? since = run switch
        {
            null => task.NextDueMs == 0 ? null : Math.Max(task.NextRunMs, task.CreateTimeMs),
            _ when run.Flags.HasFlag(RunFlags.Dismissed) => null,

            // If the request of a long job got no response, a worker may have the run, but nothing shows that.
            { IsFailing: true, IsConfirmedByWorker: false } => FailingSinceMs(run),
            { IsWithWorker: true } => null,
            _ => run.ScheduledMs + run.DelayMs,
        };
        if (since is not { } sinceMs)
            return null;

        var retriesSinceMs = run is { RetrySinceMs: not 0 } ? run.RetrySinceMs : sinceMs;
        return new(
            run,
            sinceMs,
            RetryTime: new(retriesSinceMs, task.Definition.RetryForMs),
            Deadline: new(run?.ScheduledMs ?? task.NextRunMs, task.Definition.DeadlineMs));
    }

    /// <summary>A run that began before the cluster had 0.7 has not stored when it failed.</summary>
    public static long FailingSinceMs(OpenRun run) => run.FailingSinceMs != 0 ? run.FailingSinceMs : run.ScheduledMs;
}

/// <summary>A time that a run has. A length of 0 means that there is no limit.</summary>
internal readonly record struct TimeLimit(long FromMs, long LengthMs)
{
    public bool IsOverAt(long timeMs) => LengthMs != 0 && timeMs - FromMs >= LengthMs;

    /// <summary>For example, a deadline of two days from Monday at noon is half over on Tuesday at noon.</summary>
    public bool IsHalfOverAt(long timeMs) => LengthMs != 0 && timeMs - FromMs >= LengthMs / 2;
}
