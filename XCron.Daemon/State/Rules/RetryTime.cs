using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>The time of the next attempt, with jitter. A pure function.</summary>
internal static class RetryTime
{
    private const double Jitter = 0.2;

    // With retry.for, a run waits this share of its age, within these limits.
    private const double ShareOfAge = 0.1;
    private const long MinWaitMs = 1000;
    private const long MaxWaitMs = 300_000;

    /// <summary>
    /// The wait is at most this times the square of the failures. That limits only a run that has grown old while it
    /// waited for its budget. Its backlog would otherwise end minutes later, because of one refusal.
    /// </summary>
    private const double MsPerSquaredFailure = 100;

    /// <summary>An attempt within retry.for is planned at least this long before its end, so that it can begin.
    /// </summary>
    private const long LastAttemptLeadMs = 250;

    /// <param name="definition">The task's.</param>
    /// <param name="record">The current record of the task.</param>
    /// <param name="run">The run whose attempt has failed.</param>
    /// <param name="failed">That attempt.</param>
    /// <param name="chance">From 0 to 1: selects the jitter.</param>
    /// <returns>0 if no attempt is left, or if the next due time comes first.</returns>
    public static long Of(TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        var retryAtMs = definition.RetryForMs != 0
            ? WithinWindow(record, run, failed, chance)
            : ByBackoff(definition, record, run, failed, chance);

        // The next due time of a paused task starts no run, and that of a task in order waits. A backfill goes on
        // beside the schedule.
        var nextRunMs = record.Phase == TaskPhase.Paused || record.Ordering.RetriesPastNextTime || run.IsOfBackfill
            ? 0
            : record.NextRunMs;
        return nextRunMs != 0 && retryAtMs >= nextRunMs ? 0 : retryAtMs;
    }

    private static long ByBackoff(
        TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        var failures = run.Failures + 1;
        if (failures >= definition.MaxAttempts
            && (definition.MaxAttempts == 1 || !record.Ordering.RetriesUntilDone(run)))
            return 0;

        var maxMs = definition.MaxBackoffMs;
        var waitMs = (double)Math.Max(1, definition.MinBackoffMs);
        for (var i = 1; i < failures && waitMs < maxMs; i++)
            waitMs *= 2;
        waitMs = Math.Max(Vary(waitMs, maxMs, chance), Math.Min(failed.RetryAfterMs, maxMs));
        return failed.EndMs + Math.Max(1, (long)waitMs);
    }

    private static long WithinWindow(TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        var sinceMs = run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs;
        var failures = run.Failures + 1.0;
        var usualMs = Math.Min(ShareOfAge * (failed.EndMs - sinceMs), MsPerSquaredFailure * failures * failures);
        var waitMs = Vary(Math.Max(MinWaitMs, usualMs), MaxWaitMs, chance);
        var leftMs = RetryWindow.LastStartMs(record, run, sinceMs) - LastAttemptLeadMs - failed.EndMs;
        return leftMs < Math.Max(failed.RetryAfterMs, MinWaitMs / 2)
            ? 0
            : failed.EndMs + Math.Clamp((long)waitMs, failed.RetryAfterMs, leftMs);
    }

    /// <summary>Even the longest wait varies, so that runs that failed together are not retried together.</summary>
    private static double Vary(double waitMs, long maxMs, double chance)
    {
        waitMs = Math.Min(waitMs, maxMs);
        var leastMs = waitMs * (1 - Jitter);
        var mostMs = Math.Min(waitMs * (1 + Jitter), maxMs);
        return leastMs + ((mostMs - leastMs) * chance);
    }

    /// <summary>When an attempt began and ended, and the shortest wait that the service has asked for.</summary>
    public readonly record struct Attempt(long StartMs, long EndMs, long RetryAfterMs = 0);
}
