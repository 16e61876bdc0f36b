using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Computes when a failed run gets its next attempt. Usually the wait doubles with each failure, up to a maximum. In a
/// one-time task with retry.for, it is a share of how long the run has been failing. Each wait varies by up to 20
/// percent. The owner's <c>RetryPolicy</c> calls these pure functions for requests, and <see cref="JobRules"/> for long
/// jobs.
/// </summary>
internal static class RetryTime
{
    // The defaults. A periodic task with retry.for uses them without storing them, so old logs depend on their values.
    public const int UsualAttempts = 5;
    public const long UsualMinBackoffMs = 1000;
    public const long UsualMaxBackoffMs = 300_000;
    public const long UsualPeriodicForMs = 3_600_000;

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
        var retryAtMs = definition switch
        {
            { RetryForMs: 0 } => ByCount(definition, record, run, failed, chance),
            { Type: TaskType.Periodic } => OfPeriodic(definition, record, run, failed, chance),
            _ => WithinWindow(record, run, failed, chance),
        };

        // Usually the next due time ends the retries. It does not in a paused task, where it starts no run, or with
        // in_order, where it waits for this run. Nor does it end those of a backfill.
        if (record.Phase == TaskPhase.Paused || record.Ordering.RetriesPastNextTime || run.IsOfBackfill)
            return retryAtMs;

        var isAfterNextRun = record.NextRunMs != 0 && retryAtMs >= record.NextRunMs;
        return isAfterNextRun ? 0 : retryAtMs;
    }

    /// <summary>
    /// Whether the attempt that has just failed is the last one, if a follower waits for the failure of the run. Such a
    /// follower is a fallback or an alarm, which the default must not delay for an hour.
    /// </summary>
    public static bool IsLastBeforeFallback(TaskRecord record, OpenRun run) =>
        record.Definition.RetryForMs == UsualPeriodicForMs && record.Definition.Type == TaskType.Periodic
        && run.Failures + 1 >= UsualAttempts && !record.Ordering.RetriesUntilDone(run);

    /// <summary>With in_order: after how many failures the task counts as failing, although its run goes on.</summary>
    public static int AttemptsUntilFailing(TaskRecord record) =>
        record.Definition.RetryForMs != 0 ? UsualAttempts : record.Definition.MaxAttempts;

    private static long ByCount(
        TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        if (run.Failures + 1 >= definition.MaxAttempts && !IsRetriedWithoutLimit(definition, record, run))
            return 0;

        var maxMs = definition.MaxBackoffMs;
        var waitMs = Backoff(run, definition.MinBackoffMs, maxMs, chance);
        return failed.EndMs + Math.Max(1, Math.Max(waitMs, Math.Min(failed.RetryAfterMs, maxMs)));
    }

    /// <summary>The last attempt is at the end of retry.for, so that a shorter outage loses no run.</summary>
    private static long OfPeriodic(
        TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        var waitMs = Math.Max(Backoff(run, UsualMinBackoffMs, UsualMaxBackoffMs, chance), failed.RetryAfterMs);
        var retryAtMs = failed.EndMs + waitMs;
        if (record.Ordering.RetriesUntilDone(run))
            return retryAtMs;

        // Each such attempt may have done the work, or may still be doing it.
        if (failed.Work >= Work.Unknown && run.UnknownAttempts + 1 >= UsualAttempts)
            return 0;

        var deadlineMs = RetryWindow.PeriodicDeadlineOf(record, run) - LastAttemptLeadMs;
        var endMs = (run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs) + definition.RetryForMs;

        // One attempt of a long job can take more than the hour of the default, and must still be retried.
        var isOwedAttempt = definition.RetryForMs == UsualPeriodicForMs && run.Failures + 1 < UsualAttempts;
        var lastMs = isOwedAttempt ? deadlineMs : Math.Min(endMs, deadlineMs);
        return failed.EndMs + failed.RetryAfterMs < lastMs ? Math.Min(retryAtMs, lastMs) : 0;
    }

    private static long Backoff(OpenRun run, long minMs, long maxMs, double chance)
    {
        var waitMs = (double)Math.Max(1, minMs);
        for (var i = 0; i < run.Failures && waitMs < maxMs; i++)
            waitMs *= 2;
        return (long)Vary(waitMs, maxMs, chance);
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
    public readonly record struct Attempt(long StartMs, long EndMs, long RetryAfterMs = 0, Work Work = Work.None);
}
