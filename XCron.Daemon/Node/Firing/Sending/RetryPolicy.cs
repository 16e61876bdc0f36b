using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Decides whether and when a failed run is retried. A run is no longer retried when the next due time of its task
/// comes. Two rules of the log also ensure this, because the next due time can come after this decision:
/// <see cref="FinishRules"/> refuses a retry if the next due time came before the result was recorded, and
/// <see cref="DueRules"/> ends the runs that are waiting for their retry when the next run starts. Thread-safe.
/// </summary>
internal sealed class RetryPolicy(Random random)
{
    /// <summary>With retry.for, a longer Retry-After is cut. It may be a mistake, such as a Unix time.</summary>
    private const long MaxRetryAfterMs = 3_600_000;

    private readonly Lock _gate = new();

    /// <summary>The record is the current one, with the open run.</summary>
    /// <param name="hasFallback">Whether a follower runs when a run of the task fails.</param>
    /// <returns>The time of the next attempt, or 0 if there is none.</returns>
    public long RetryAtMs(
        TaskDefinition definition, TaskRecord record, RetryTime.Attempt failed, ClusterVersion version,
        bool hasFallback)
    {
        var run = record.Run!;
        if (!RunEnding.MayRetry(record, run, version, hasFallback))
            return 0;
        if (definition.RetryForMs != 0)
            failed = failed with { RetryAfterMs = Math.Min(failed.RetryAfterMs, MaxRetryAfterMs) };
        if (definition.RetryForMs == 0 || definition.Type == TaskType.Periodic)
            return RetryTime.Of(definition, record, run, failed, Chance());

        var usualMs = RetryTime.Of(definition, record, run, failed, Chance());

        // With retry.for, a run gets a last attempt in the final tenth of that time. None means that it has had that
        // attempt, or that its time is over.
        var lastAttemptMs = LastAttempt.DueAfterMs(record, run, failed);
        if (lastAttemptMs == LastAttempt.None)
            return usualMs;

        // No retry is planned later than the last attempt.
        return usualMs == 0 ? lastAttemptMs : Math.Min(usualMs, lastAttemptMs);
    }

    private double Chance()
    {
        lock (_gate)
            return random.NextDouble();
    }
}
