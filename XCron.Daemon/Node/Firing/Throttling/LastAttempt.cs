using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Computes when a run with retry.for gets its last attempt: in the final tenth of its time, whatever its budget or
/// Retry-After say. If a run may be retried from 0:00 to 10:00, that attempt is due between 9:00 and 9:30. The time
/// follows from the record, so every owner computes the same.
/// </summary>
internal static class LastAttempt
{
    public const long None = long.MaxValue;

    /// <summary>When the last attempt of a retrying run is due. <see cref="None"/> if it has had it.</summary>
    public static long DueMs(TaskRecord task, OpenRun run) =>
        DueMs(task, run, run.RetrySinceMs, run.LastAttempt?.StartMs ?? 0);

    /// <summary>The same, right after a failed attempt that is not recorded yet.</summary>
    public static long DueAfterMs(TaskRecord task, OpenRun run, RetryTime.Attempt failed)
    {
        var sinceMs = run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs;
        var hasTimeLeft = failed.EndMs < RetryWindow.LastStartMs(task, run, sinceMs);
        return hasTimeLeft ? Math.Max(DueMs(task, run, sinceMs, failed.StartMs), failed.EndMs + 1) : None;
    }

    private static long DueMs(TaskRecord task, OpenRun run, long sinceMs, long latestStartMs)
    {
        var definition = task.Definition;
        var endMs = RetryWindow.LastStartMs(task, run, sinceMs);
        var endsAtDeadline = endMs < sinceMs + definition.RetryForMs;
        var tenthMs = (endsAtDeadline ? definition.DeadlineMs : definition.RetryForMs) / 10;

        // An attempt that has begun within the final tenth was the last one.
        if (latestStartMs >= endMs - tenthMs)
            return None;

        // Last attempts are spread over the first half of the tenth. The second half leaves time to wait for a turn.
        return endMs - tenthMs + Jitter.DelayMs(task.Id.Value, endMs, tenthMs / 2);
    }
}
