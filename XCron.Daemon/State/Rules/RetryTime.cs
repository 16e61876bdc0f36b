using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Computes when a failed run gets its next attempt. The owner's <c>RetryPolicy</c> calls these pure functions for
/// requests. <see cref="JobRules"/> calls them in the applier for long jobs, so old logs depend on those results.
/// </summary>
internal static class RetryTime
{
    // The defaults. A periodic task with retry.for uses them without storing them, so old logs depend on their values.
    public const int UsualAttempts = 5;
    public const long UsualMinBackoffMs = 1000;
    public const long UsualMaxBackoffMs = 300_000;
    public const long UsualPeriodicForMs = 3_600_000;

    private const long MaxAfterLostContactMs = 4 * 3_600_000;
    private const double Jitter = 0.2;

    /// <summary>With retry.for, a one-time run that has been failing for 100 s waits about 10 s.</summary>
    private const double ShareOfAge = 0.1;

    /// <summary>
    /// That wait is also at most this value times the square of the failures. This matters for a run that has had few
    /// attempts in a long time, because it waited for the node's budget for retries. One more failure would otherwise
    /// delay it by minutes.
    /// </summary>
    private const double MsPerSquaredFailure = 100;

    /// <summary>
    /// The time of the next attempt, or 0 if there is none. <paramref name="chance"/> is from 0 to 1, and selects the
    /// jitter.
    /// </summary>
    public static long Of(TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed, double chance)
    {
        if (WasLast(definition, record, run, failed))
            return 0;

        var retryAtMs = failed.EndMs + BackoffMs(definition, run, failed, chance);
        if (failed.HasLostContact)
            retryAtMs = Math.Max(retryAtMs, AfterLostContactMs(record, run, failed));
        return WithinLimits(record, run, failed, retryAtMs);
    }

    /// <summary>
    /// Moves a retry forward to the run's last attempt if it would come later. Returns 0 if no attempt fits before the
    /// end of retry.for, the deadline or the next run.
    /// </summary>
    public static long WithinLimits(TaskRecord record, OpenRun run, Attempt failed, long retryAtMs)
    {
        retryAtMs = LastAttempt.Limit(record, run, failed, retryAtMs);
        return retryAtMs < LastAttempt.NextRunMs(record, run) ? retryAtMs : 0;
    }

    /// <summary>
    /// Whether the attempt that has just failed is the last one, if a follower waits for the failure of the run. Such a
    /// follower is a fallback or an alarm, which the default must not delay for an hour.
    /// </summary>
    public static bool IsLastBeforeFallback(TaskRecord record, OpenRun run, bool hasLostContact)
    {
        var hasDefault =
            record.Definition.RetryForMs == UsualPeriodicForMs && record.Definition.Type == TaskType.Periodic;
        var hasTriedEnough = run.Failures + 1 >= UsualAttempts || (hasLostContact && run.UnknownAttempts > 0);
        return hasDefault && hasTriedEnough && !record.Ordering.RetriesUntilDone(run);
    }

    /// <summary>With in_order: after how many failures the task counts as failing, although its run goes on.</summary>
    public static int AttemptsUntilFailing(TaskRecord record) =>
        record.Definition.RetryForMs != 0 ? UsualAttempts : record.Definition.MaxAttempts;

    /// <summary>Whether the number of attempts ends the run.</summary>
    private static bool WasLast(TaskDefinition definition, TaskRecord record, OpenRun run, Attempt failed)
    {
        // With in_order, a run goes on for as long as its time is owed. But max_attempts 1 promises a single request.
        if (record.Ordering.RetriesUntilDone(run))
            return definition is { RetryForMs: 0, MaxAttempts: 1 };
        if (definition.RetryForMs == 0)
            return run.Failures + 1 >= definition.MaxAttempts;

        var countsWorkers = failed.MayHaveLeftWorker && definition.Type == TaskType.Periodic;
        return countsWorkers && run.UnknownAttempts + 1 >= UsualAttempts;
    }

    /// <summary>The wait after the end of any failed attempt.</summary>
    private static long BackoffMs(TaskDefinition definition, OpenRun run, Attempt failed, double chance)
    {
        if (definition.RetryForMs == 0)
        {
            var maxMs = definition.MaxBackoffMs;
            var countedMs = Vary(Doubled(definition.MinBackoffMs, run.Failures, maxMs), maxMs, chance);
            return Math.Max(1, Math.Max(countedMs, Math.Min(failed.RetryAfterMs, maxMs)));
        }

        var failures = run.Failures + 1.0;
        var ageMs = failed.EndMs - failed.SinceMs(run);
        var usualMs = definition.Type == TaskType.Periodic
            ? Doubled(UsualMinBackoffMs, run.Failures, UsualMaxBackoffMs)
            : Math.Max(UsualMinBackoffMs, Math.Min(ShareOfAge * ageMs, MsPerSquaredFailure * failures * failures));
        return Math.Max(Vary(usualMs, UsualMaxBackoffMs, chance), Math.Max(failed.RetryAfterMs, failed.BadRunWaitMs));
    }

    /// <summary>
    /// The service may work until the timeout, so the next attempt begins no earlier. The distance doubles with each
    /// further loss. With a timeout of ten minutes, the attempts begin after 0, 10 and 30 minutes.
    /// </summary>
    private static long AfterLostContactMs(TaskRecord record, OpenRun run, Attempt failed)
    {
        // If the end of an outage has brought this attempt forward, the later ones keep their times.
        var plannedMs = failed.StartMs;
        if (AttemptFailure.MayWorkUntilMs(record, run.LastAttempt) != 0 && !run.IsAskedFor)
            plannedMs = Math.Max(plannedMs, run.LastAttempt!.StartMs + DistanceMs(run.UnknownAttempts - 1));
        return plannedMs + DistanceMs(run.UnknownAttempts);

        long DistanceMs(int earlierLosses) =>
            Doubled(record.Definition.TimeoutMs, earlierLosses, MaxAfterLostContactMs);
    }

    private static long Doubled(long firstMs, int times, long maxMs)
    {
        var waitMs = Math.Max(1, firstMs);
        for (var i = 0; i < times && waitMs < maxMs; i++)
            waitMs *= 2;
        return Math.Min(waitMs, maxMs);
    }

    /// <summary>Even the longest wait varies, so that runs that failed together are not retried together.</summary>
    private static long Vary(double waitMs, long maxMs, double chance)
    {
        waitMs = Math.Min(waitMs, maxMs);
        var leastMs = waitMs * (1 - Jitter);
        var mostMs = Math.Min(waitMs * (1 + Jitter), maxMs);
        return (long)(leastMs + ((mostMs - leastMs) * chance));
    }

    /// <summary>When an attempt began and ended, and the shortest wait that the service has asked for.</summary>
    public readonly record struct Attempt(long StartMs, long EndMs, long RetryAfterMs = 0)
    {
        /// <summary>Never for a long job, whose worker reports by itself.</summary>
        public bool HasLostContact { get; init; }

        /// <summary>For a long job: whether a worker may go on with this attempt.</summary>
        public bool MayHaveLeftWorker { get; init; }

        /// <summary>Whether the worker of a long job has failed, and not a request.</summary>
        public bool IsOfWorker { get; init; }

        /// <summary>A longer wait for a run that fails while others at its URL succeed, or 0.</summary>
        public long BadRunWaitMs { get; init; }

        /// <summary>From when retry.for counts.</summary>
        public long SinceMs(OpenRun run) => run.RetrySinceMs != 0 ? run.RetrySinceMs : StartMs;

        /// <summary>The end of the attempt at the service, at the latest.</summary>
        public long OverMs(TaskRecord task) =>
            HasLostContact ? Math.Max(EndMs, StartMs + task.Definition.TimeoutMs) : EndMs;
    }
}
