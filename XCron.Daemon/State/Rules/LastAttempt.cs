using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// A one-time run with retry.for gets an attempt in the final tenth of its time, whatever the throttling says. If it
/// may be retried from 0:00 to 10:00, that attempt is due between 9:00 and 9:30. Ordinary retries go on after it. The
/// time follows from the record, so every owner computes the same. Pure functions.
/// </summary>
internal static class LastAttempt
{
    public const long None = long.MaxValue;

    /// <summary>When that attempt of a retrying run is due. <see cref="None"/> if it has had it.</summary>
    public static long DueMs(TaskRecord task, OpenRun run) =>
        DueMs(task, run, run.RetrySinceMs, run.LastAttempt?.StartMs ?? 0);

    /// <param name="sinceMs">From when retry.for counts.</param>
    /// <param name="latestStartMs">When the latest attempt began.</param>
    public static long DueMs(TaskRecord task, OpenRun run, long sinceMs, long latestStartMs)
    {
        var definition = task.Definition;
        var endMs = RetryWindow.LastStartMs(task, run, sinceMs);
        if (endMs == long.MaxValue)
            return None;

        var endsAtDeadline = endMs < RetryWindow.EndOfRetryForMs(task, sinceMs);
        var spanMs = (endsAtDeadline ? definition.DeadlineMs : definition.RetryForMs) / 10;

        // An attempt that has begun within the final span was the last one.
        if (latestStartMs >= endMs - spanMs)
            return None;

        // Last attempts are spread over the first half of the span. The second half leaves time to wait for a turn.
        return endMs - spanMs + Jitter.DelayMs(task.Id.Value, endMs, spanMs / 2);
    }
}
