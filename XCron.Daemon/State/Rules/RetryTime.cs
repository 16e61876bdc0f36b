using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Computes when a failed run gets its next attempt, by the rule in docs/guides/retries.md. The sender of a request
/// calls these pure functions. The applier calls them when the worker of a long job has failed, so another result for
/// that case needs a new cluster version.
/// </summary>
internal static class RetryTime
{
    // The defaults. A task with retry.for uses them without storing them, so old logs depend on their values.
    public const int UsualAttempts = 5;
    public const long UsualMinBackoffMs = 1000;
    public const long UsualMaxBackoffMs = 300_000;
    public const long UsualPeriodicForMs = 3_600_000;

    /// <summary>With retry.for, a longer Retry-After is cut. It may be a mistake, such as a Unix time.</summary>
    public const long MaxRetryAfterMs = 3_600_000;

    /// <summary>An attempt is planned at least this long before a hard limit, so that it begins in time.</summary>
    public const long LeadMs = 250;

    /// <summary>Even the last attempt does not follow the previous one sooner.</summary>
    private const long MinWaitMs = 500;

    private const long MaxAfterLostContactMs = 3_600_000;
    private const double Growth = 1.5;
    private const double GrowthOfCounted = 2;
    private const double Jitter = 0.2;
    private const long Never = long.MaxValue;

    /// <summary>The time of the next attempt, or 0 if there is none.</summary>
    /// <param name="chance">From 0 to 1. It selects the jitter.</param>
    public static long Of(
        TaskDefinition definition, TaskRecord task, OpenRun run, Attempt failed, double chance, ClusterVersion version)
    {
        if (run.Flags.HasFlag(RunFlags.Dismissed) || !HasAttemptLeft(definition, task, run, failed))
            return 0;

        var earliestMs = EarliestMs(definition, run, failed, chance);
        var wantedMs = Math.Max(earliestMs, WantedMs(definition, run, failed, chance));
        var retryAtMs = task.Ordering.RetriesUntilDone(run)
            ? wantedMs
            : WithinLimits(task, run, failed, earliestMs, wantedMs, NextRunMs(task, run, version));
        return retryAtMs == Never ? 0 : retryAtMs;
    }

    /// <summary>
    /// When the next run is due, or 0 if it has come already. long.MaxValue if no next run ends the retries of this
    /// one: in a paused task it never starts, with in_order it waits, and a backfill goes on beside the schedule.
    /// </summary>
    public static long NextRunMs(TaskRecord task, OpenRun run, ClusterVersion version)
    {
        if (RunEnding.HasNextCome(task, run, version))
            return 0;
        var goesOn = task.Phase == TaskPhase.Paused || task.Ordering.RetriesPastNextTime || run.IsOfBackfill;
        return goesOn || task.NextRunMs == 0 ? Never : task.NextRunMs;
    }

    /// <summary>With in_order: after how many failures the task counts as failing, although its run goes on.</summary>
    public static int AttemptsUntilFailing(TaskRecord task) =>
        task.Definition.RetryForMs != 0 ? UsualAttempts : task.Definition.MaxAttempts;

    public static bool HasAttemptLeft(TaskDefinition definition, TaskRecord task, OpenRun run, Attempt failed)
    {
        // With in_order, a run goes on for as long as its time is owed. But max_attempts 1 promises a single request.
        if (task.Ordering.RetriesUntilDone(run))
            return definition is not { RetryForMs: 0, MaxAttempts: 1 };
        if (definition.RetryForMs == 0)
            return run.Failures + 1 < definition.MaxAttempts;

        // Each such attempt of a long job may have left a worker behind.
        var countsWorkers = failed.MayHaveLeftWorker && definition.Type == TaskType.Periodic;
        return !countsWorkers || run.UnknownAttempts + 1 < UsualAttempts;
    }

    /// <summary>The wait that no limit shortens: the timeout, Retry-After, and the task's own backoff.</summary>
    private static long EarliestMs(TaskDefinition definition, OpenRun run, Attempt failed, double chance)
    {
        if (definition.RetryForMs != 0)
            return Math.Max(failed.EarliestMs(MaxRetryAfterMs), failed.EndMs + MinWaitMs);

        var maxMs = definition.MaxBackoffMs;
        var backoffMs = Vary(Grow(definition.MinBackoffMs, GrowthOfCounted, run.Failures, maxMs), 1, maxMs, chance);
        return Math.Max(failed.EarliestMs(maxMs), failed.EndMs + backoffMs);
    }

    /// <summary>
    /// After attempts that have ended, the waits are 1 s, 1.5 s, 2.25 s and so on. After lost contacts, the distance
    /// between the starts grows in the same way, from the timeout.
    /// </summary>
    private static long WantedMs(TaskDefinition definition, OpenRun run, Attempt failed, double chance)
    {
        if (failed.HasLostContact)
        {
            var timeoutMs = failed.BusyUntilMs - failed.StartMs;
            var distanceMs = Grow(timeoutMs, Growth, run.UnknownAttempts, MaxAfterLostContactMs);
            return failed.StartMs + Vary(distanceMs, timeoutMs, MaxAfterLostContactMs, chance);
        }

        if (definition.RetryForMs == 0)
            return 0;
        var waitMs = Grow(UsualMinBackoffMs, Growth, run.Failures, UsualMaxBackoffMs);
        return failed.EndMs + Vary(waitMs, 1, UsualMaxBackoffMs, chance);
    }

    /// <summary>
    /// An attempt that would come after the end of retry.for or the deadline is moved forward to that limit, so that a
    /// shorter outage loses no run.
    /// </summary>
    private static long WithinLimits(
        TaskRecord task, OpenRun run, Attempt failed, long earliestMs, long wantedMs, long nextRunMs)
    {
        var sinceMs = run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs;
        var lastMs = task.Definition.RetryForMs == 0 ? Never : RetryWindow.EndOfRetryForMs(task, sinceMs);
        if (failed.HasLostContact)
        {
            // One attempt that has waited for a timeout may come after retry.for and after the next run's time.
            var hasWaited = AttemptFailure.MayWorkUntilMs(task, run.LastAttempt) != 0;
            if (run.IsLastTry || (hasWaited && failed.StartMs >= lastMs))
                return Never;
            lastMs = Math.Max(earliestMs, Math.Min(lastMs, nextRunMs));
        }
        else if (task.RetriesForTime)
        {
            lastMs -= LeadMs;
        }
        else if (failed.IsOfWorker && failed.StartMs < lastMs)
        {
            // A worker can take longer than retry.for, and its failure is still worth one retry.
            lastMs = Math.Max(lastMs, earliestMs);
        }

        lastMs = Math.Min(lastMs, RetryWindow.RetryDeadlineOf(task, run) - LeadMs);
        var retryAtMs = earliestMs <= lastMs ? Math.Min(wantedMs, lastMs) : Never;
        if (task.RetriesForTime)
        {
            // The last attempt of a one-time run comes whatever Retry-After says.
            var dueMs = Math.Max(LastAttempt.DueMs(task, run, sinceMs, failed.StartMs), failed.EarliestMs(0) + 1);
            retryAtMs = dueMs <= lastMs ? Math.Min(retryAtMs, dueMs) : retryAtMs;
        }

        var nextRunWaits = failed.HasLostContact && LostContact.HoldsOtherRuns(task);
        return retryAtMs < nextRunMs || nextRunWaits ? retryAtMs : Never;
    }

    /// <summary>Math.Pow can differ between machines in its last digit, which the applier must not.</summary>
    private static double Grow(long firstMs, double growth, int times, long maxMs)
    {
        double waitMs = Math.Max(1, firstMs);
        for (var i = 0; i < times && waitMs < maxMs; i++)
            waitMs *= growth;
        return Math.Min(waitMs, maxMs);
    }

    /// <summary>Even the shortest and the longest wait vary, so that runs are not retried together.</summary>
    private static long Vary(double waitMs, long minMs, long maxMs, double chance)
    {
        var leastMs = Math.Max(waitMs * (1 - Jitter), minMs);
        var mostMs = Math.Min(waitMs * (1 + Jitter), maxMs);
        return (long)(leastMs + ((mostMs - leastMs) * chance));
    }

    /// <summary>When an attempt began and ended, and the shortest wait that the service has asked for.</summary>
    public readonly record struct Attempt(long StartMs, long EndMs, long RetryAfterMs = 0)
    {
        /// <summary>
        /// After a lost contact: the end of the timeout. 0 otherwise, and for a long job, whose worker reports by
        /// itself.
        /// </summary>
        public long BusyUntilMs { get; init; }

        /// <summary>For a long job: whether a worker may go on with this attempt.</summary>
        public bool MayHaveLeftWorker { get; init; }

        /// <summary>Whether the worker of a long job has failed, and not a request.</summary>
        public bool IsOfWorker { get; init; }

        public bool HasLostContact => BusyUntilMs != 0;

        /// <summary>When the timeout and Retry-After are over.</summary>
        public long EarliestMs(long maxRetryAfterMs) =>
            Math.Max(BusyUntilMs, EndMs + Math.Min(RetryAfterMs, maxRetryAfterMs));
    }
}
