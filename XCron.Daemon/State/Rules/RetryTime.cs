using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>The time of the next attempt: exponential backoff with jitter. A pure function.</summary>
internal static class RetryTime
{
    private const double Jitter = 0.2;

    /// <param name="definition">The task's.</param>
    /// <param name="record">The current record of the task.</param>
    /// <param name="run">The run whose attempt has failed.</param>
    /// <param name="endMs">When it ended.</param>
    /// <param name="chance">From 0 to 1: selects the jitter.</param>
    /// <param name="leastWaitMs">The shortest wait that the service has asked for.</param>
    /// <returns>0 if no attempt is left, or if the next due time comes first.</returns>
    public static long Of(
        TaskDefinition definition, TaskRecord record, OpenRun run, long endMs, double chance, long leastWaitMs = 0)
    {
        var failures = run.Failures + 1;
        if (failures >= definition.MaxAttempts
            && (definition.MaxAttempts == 1 || !record.Ordering.RetriesUntilDone(run)))
            return 0;

        var maxMs = definition.MaxBackoffMs;
        var waitMs = (double)Math.Max(1, definition.MinBackoffMs);
        for (var i = 1; i < failures && waitMs < maxMs; i++)
            waitMs *= 2;

        // Even the longest wait varies, so that runs that failed together are not retried together.
        waitMs = Math.Min(waitMs, maxMs);
        var (leastMs, mostMs) = (waitMs * (1 - Jitter), Math.Min(waitMs * (1 + Jitter), maxMs));
        waitMs = Math.Max(leastMs + ((mostMs - leastMs) * chance), Math.Min(leastWaitMs, maxMs));
        var retryAtMs = endMs + Math.Max(1, (long)waitMs);

        // The next due time of a paused task starts no run, and that of a task in order waits. A backfill goes on
        // beside the schedule.
        var nextRunMs = record.Phase == TaskPhase.Paused || record.Ordering.RetriesPastNextTime || run.IsOfBackfill
            ? 0
            : record.NextRunMs;
        return nextRunMs != 0 && retryAtMs >= nextRunMs ? 0 : retryAtMs;
    }
}
