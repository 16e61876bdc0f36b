using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// When a long job was retried after its worker had failed, before <see cref="Rule.OneBackoff"/>. The applier computes
/// that time, so the logs of 0.12 and earlier need these very results. Never change them.
/// </summary>
internal static class FormerJobRetry
{
    private const int Attempts = 5;
    private const long HourMs = 3_600_000;
    private const long MinBackoffMs = 1000;
    private const long MaxBackoffMs = 300_000;
    private const long LeadMs = 250;
    private const double Jitter = 0.2;

    /// <summary>The time of the next attempt, or 0 if there is none.</summary>
    /// <param name="hasFallback">Whether a follower runs when a run of the task fails.</param>
    public static long Of(
        TaskDefinition definition, TaskRecord task, OpenRun run, RetryTime.Attempt failed, double chance,
        ClusterVersion version, bool hasFallback)
    {
        if (!MayRetry(task, run, version, hasFallback) || !RetryTime.HasAttemptLeft(definition, task, run, failed))
            return 0;

        var sinceMs = run.RetrySinceMs != 0 ? run.RetrySinceMs : failed.StartMs;
        var retryAtMs = failed.EndMs + BackoffMs(definition, run, failed.EndMs - sinceMs, chance);
        if (definition.RetryForMs != 0 && !task.Ordering.RetriesUntilDone(run))
        {
            var isPeriodic = definition.Type == TaskType.Periodic;
            var lastMs = isPeriodic
                ? LastOfPeriodicMs(task, run, sinceMs)
                : RetryWindow.LastStartMs(task, run, sinceMs) - LeadMs;
            var earliestMs = failed.EndMs + (isPeriodic ? 1 : MinBackoffMs / 2);
            retryAtMs = earliestMs <= lastMs ? Math.Min(retryAtMs, lastMs) : 0;
        }

        return retryAtMs < RetryTime.NextRunMs(task, run, version) ? retryAtMs : 0;
    }

    private static bool MayRetry(TaskRecord task, OpenRun run, ClusterVersion version, bool hasFallback)
    {
        var hasDefault = task.Definition is { RetryForMs: HourMs, Type: TaskType.Periodic };
        if (hasFallback && hasDefault && run.Failures + 1 >= Attempts && !task.Ordering.RetriesUntilDone(run))
            return false;
        if (version.Has(Rule.RetriesObeyPeople) && run.Flags.HasFlag(RunFlags.Dismissed))
            return false;

        // Release 0.3 took any later time in the history for the next run.
        return version.Has(Rule.OvertakenRuns) || !run.IsFromSchedule
            || !new RecordRunsView(task).Rows.Exists(ended => ended.ScheduledMs > run.ScheduledMs);
    }

    private static long LastOfPeriodicMs(TaskRecord task, OpenRun run, long sinceMs)
    {
        var outlastsHour = task.Definition.RetryForMs == HourMs && run.Failures + 1 < Attempts;
        var endMs = outlastsHour ? long.MaxValue : RetryWindow.EndOfRetryForMs(task, sinceMs);
        return Math.Min(endMs, RetryWindow.PeriodicDeadlineOf(task, run) - LeadMs);
    }

    private static long BackoffMs(TaskDefinition definition, OpenRun run, long ageMs, double chance)
    {
        if (definition.RetryForMs == 0)
        {
            var maxMs = definition.MaxBackoffMs;
            return Math.Max(1, Vary(Doubled(definition.MinBackoffMs, run.Failures, maxMs), maxMs, chance));
        }

        var failures = run.Failures + 1.0;
        var usualMs = definition.Type == TaskType.Periodic
            ? Doubled(MinBackoffMs, run.Failures, MaxBackoffMs)
            : Math.Max(MinBackoffMs, Math.Min(0.1 * ageMs, 100 * failures * failures));
        return Vary(usualMs, MaxBackoffMs, chance);
    }

    private static long Doubled(long firstMs, int times, long maxMs)
    {
        var waitMs = Math.Max(1, firstMs);
        for (var i = 0; i < times && waitMs < maxMs; i++)
            waitMs *= 2;
        return Math.Min(waitMs, maxMs);
    }

    private static long Vary(double waitMs, long maxMs, double chance)
    {
        waitMs = Math.Min(waitMs, maxMs);
        var leastMs = waitMs * (1 - Jitter);
        var mostMs = Math.Min(waitMs * (1 + Jitter), maxMs);
        return (long)(leastMs + ((mostMs - leastMs) * chance));
    }
}
