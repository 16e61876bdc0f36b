using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Computes when a failed run gets its next attempt. Usually the wait doubles with each failure, up to a maximum. With
/// retry.for, the wait is a share of how long the run has been failing. Each wait varies by up to 20 percent. The
/// owner's <c>RetryPolicy</c> calls this pure function for requests, and <see cref="JobRules"/> for long jobs.
/// </summary>
internal static class RetryTime
{
    private const double Jitter = 0.2;

    // With retry.for, a run that has been failing for 100 s waits up to about 10 s, within these limits.
    private const double ShareOfAge = 0.1;
    private const long MinWaitMs = 1000;
    private const long MaxWaitMs = 300_000;

    /// <summary>
    /// With retry.for, the wait is also at most this value times the square of the failures. This matters for a run
    /// that has had few attempts in a long time, because it waited for the node's budget for retries. One more failure
    /// would otherwise delay it by minutes.
    /// </summary>
    private const double MsPerSquaredFailure = 100;

    /// <summary>
    /// The last attempt is planned at least this long before retry.for ends, so that it begins in time.
    /// </summary>
    private const long LastAttemptLeadMs = 250;

    /// <summary>
    /// The time of the next attempt. It is 0 if no attempt is left, or if the next due time comes first.
    /// <paramref name="chance"/> is from 0 to 1, and selects the jitter.
    /// </summary>
    public static long Of(TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        var retryAtMs = definition.RetryForMs != 0
            ? WithinWindow(record, run, failed, chance)
            : ByBackoff(definition, record, run, failed, chance);

        // Usually the next due time ends the retries. It does not in a paused task, where it starts no run, or with
        // in_order, where it waits for this run. Nor does it end those of a backfill.
        if (record.Phase == TaskPhase.Paused || record.Ordering.RetriesPastNextTime || run.IsOfBackfill)
            return retryAtMs;

        var isAfterNextRun = record.NextRunMs != 0 && retryAtMs >= record.NextRunMs;
        return isAfterNextRun ? 0 : retryAtMs;
    }

    private static long ByBackoff(
        TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        var failures = run.Failures + 1;
        if (failures >= definition.MaxAttempts && !IsRetriedWithoutLimit(definition, record, run))
            return 0;

        var maxMs = definition.MaxBackoffMs;
        var waitMs = (double)Math.Max(1, definition.MinBackoffMs);
        for (var i = 1; i < failures && waitMs < maxMs; i++)
            waitMs *= 2;
        waitMs = Math.Max(Vary(waitMs, maxMs, chance), Math.Min(failed.RetryAfterMs, maxMs));
        return failed.EndMs + Math.Max(1, (long)waitMs);
    }

    /// <summary>
    /// With in_order, a run whose time is still owed goes on after max_attempts. The exception is max_attempts 1, which
    /// promises that a run is never sent twice.
    /// </summary>
    private static bool IsRetriedWithoutLimit(TaskDefinition definition, TaskRecord record, OpenRun run) =>
        definition.MaxAttempts != 1 && record.Ordering.RetriesUntilDone(run);

    private static long WithinWindow(TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        var sinceMs = run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs;
        var failures = run.Failures + 1.0;
        var usualMs = Math.Min(ShareOfAge * (failed.EndMs - sinceMs), MsPerSquaredFailure * failures * failures);
        var waitMs = Vary(Math.Max(MinWaitMs, usualMs), MaxWaitMs, chance);

        // Near the end of retry.for, the wait is cut to the time that is left. There is no further attempt if that is
        // less than the service has asked for, or less than half of the usual minimum.
        var leftMs = RetryWindow.LastStartMs(record, run, sinceMs) - LastAttemptLeadMs - failed.EndMs;
        var shortestWaitMs = Math.Max(failed.RetryAfterMs, MinWaitMs / 2);
        if (leftMs < shortestWaitMs)
            return 0;
        return failed.EndMs + Math.Clamp((long)waitMs, failed.RetryAfterMs, leftMs);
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
