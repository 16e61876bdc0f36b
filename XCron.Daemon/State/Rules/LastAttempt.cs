using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// A run with retry.for gets a last attempt near the end of its time, so that a shorter outage loses no run. It never
/// begins while the service may still work on the previous attempt. The time follows from the record, so every owner
/// computes the same. Pure functions.
/// </summary>
internal static class LastAttempt
{
    public const long None = long.MaxValue;

    /// <summary>An attempt is planned at least this long before the end, so that it begins in time.</summary>
    private const long LeadMs = 250;

    private const long MinWaitMs = RetryTime.UsualMinBackoffMs / 2;

    /// <summary>No attempt follows a last one that loses contact, so that one comes closer to the end.</summary>
    private const long MaxSpanAfterLostContactMs = 30 * 60_000;

    /// <summary>Returns the wanted time of a retry, or an earlier one for the last attempt. 0 if none fits.</summary>
    public static long Limit(TaskRecord task, OpenRun run, RetryTime.Attempt failed, long wantedMs)
    {
        if (task.Definition.RetryForMs == 0 || task.Ordering.RetriesUntilDone(run))
            return wantedMs;
        return task.Definition.Type == TaskType.Periodic
            ? OfPeriodic(task, run, failed, wantedMs)
            : OfOneTime(task, run, failed, wantedMs);
    }

    /// <summary>
    /// When the next run ends the retries of this one, or long.MaxValue. It does not in a paused task, where it never
    /// starts, or with in_order, where it waits for this run. Nor does it end those of a backfill.
    /// </summary>
    public static long NextRunMs(TaskRecord task, OpenRun run)
    {
        var goesOn = task.Phase == TaskPhase.Paused || task.Ordering.RetriesPastNextTime || run.IsOfBackfill;
        return goesOn || task.NextRunMs == 0 ? long.MaxValue : task.NextRunMs;
    }

    /// <summary>When the last attempt of a retrying one-time run is due. <see cref="None"/> if it has had it.</summary>
    public static long DueMs(TaskRecord task, OpenRun run) =>
        DueMs(task, run, run.RetrySinceMs, run.LastAttempt?.StartMs ?? 0, maxSpanMs: long.MaxValue);

    /// <summary>The last attempt is at the very end of retry.for.</summary>
    private static long OfPeriodic(TaskRecord task, OpenRun run, RetryTime.Attempt failed, long wantedMs)
    {
        var earliestMs = Math.Max(failed.OverMs(task), failed.EndMs + failed.RetryAfterMs + 1);
        var lastMs = RetryWindow.EndOfRetryForMs(task, failed.SinceMs(run));

        // One attempt can take most of the hour of the default, or more than that, and must still be retried.
        var hasDefault = task.Definition.RetryForMs == RetryTime.UsualPeriodicForMs;
        if (hasDefault && failed.HasLostContact && failed.StartMs < lastMs)
            lastMs = Math.Max(lastMs, earliestMs);
        else if (hasDefault && !failed.HasLostContact && run.Failures + 1 < RetryTime.UsualAttempts)
            lastMs = long.MaxValue;

        // The long waits after a lost contact would otherwise leave most of the time until the next run unused.
        if (failed.HasLostContact)
            lastMs = Math.Min(lastMs, Math.Max(earliestMs, NextRunMs(task, run) - task.Definition.TimeoutMs));

        lastMs = Math.Min(lastMs, RetryWindow.PeriodicDeadlineOf(task, run) - LeadMs);
        return earliestMs <= lastMs ? Math.Min(wantedMs, lastMs) : 0;
    }

    /// <summary>
    /// The last attempt is in the final tenth of the time, whatever the budget or Retry-After say. If a run may be
    /// retried from 0:00 to 10:00, that attempt is due between 9:00 and 9:30. Ordinary retries go on after it.
    /// </summary>
    private static long OfOneTime(TaskRecord task, OpenRun run, RetryTime.Attempt failed, long wantedMs)
    {
        var endMs = RetryWindow.LastStartMs(task, run, failed.SinceMs(run));
        var latestMs = endMs - LeadMs;
        var earliestMs =
            failed.HasLostContact ? wantedMs : failed.EndMs + Math.Max(failed.RetryAfterMs, MinWaitMs);
        var ordinaryMs = earliestMs <= latestMs ? Math.Min(wantedMs, latestMs) : None;

        var maxSpanMs = failed.HasLostContact ? MaxSpanAfterLostContactMs : long.MaxValue;
        var dueMs = failed.IsOfWorker ? None : DueMs(task, run, failed.SinceMs(run), failed.StartMs, maxSpanMs);
        var lastMs = Math.Max(dueMs, failed.OverMs(task) + 1);
        var retryAtMs = Math.Min(ordinaryMs, lastMs);
        return retryAtMs <= endMs ? retryAtMs : 0;
    }

    private static long DueMs(TaskRecord task, OpenRun run, long sinceMs, long latestStartMs, long maxSpanMs)
    {
        var definition = task.Definition;
        var endMs = RetryWindow.LastStartMs(task, run, sinceMs);
        if (endMs == long.MaxValue)
            return None;

        var endsAtDeadline = endMs < RetryWindow.EndOfRetryForMs(task, sinceMs);
        var spanMs = Math.Min(maxSpanMs, (endsAtDeadline ? definition.DeadlineMs : definition.RetryForMs) / 10);

        // An attempt that has begun within the final span was the last one.
        if (latestStartMs >= endMs - spanMs)
            return None;

        // Last attempts are spread over the first half of the span. The second half leaves time to wait for a turn.
        return endMs - spanMs + Jitter.DelayMs(task.Id.Value, endMs, spanMs / 2);
    }
}
