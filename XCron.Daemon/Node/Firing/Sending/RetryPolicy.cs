using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Gives <see cref="RetryTime"/> what only the sender knows. A run is no longer retried when the next due time of its
/// task comes. Two rules of the log also ensure this, because the next due time can come after this decision:
/// <see cref="FinishRules"/> refuses a retry if the next due time came before the result was recorded, and
/// <see cref="DueRules"/> ends the runs that are waiting for their retry when the next run starts. Thread-safe.
/// </summary>
internal sealed class RetryPolicy(Outages outages, Random random)
{
    /// <summary>With retry.for, a longer Retry-After is cut. It may be a mistake, such as a Unix time.</summary>
    public const long MaxRetryAfterMs = 3_600_000;

    private readonly Lock _gate = new();

    /// <summary>The record is the current one, with the open run.</summary>
    /// <param name="hasFallback">Whether a follower runs when a run of the task fails.</param>
    /// <returns>The time of the next attempt, or 0 if there is none.</returns>
    public long RetryAtMs(
        TaskDefinition definition, TaskRecord record, RetryTime.Attempt failed, ClusterVersion version,
        bool hasFallback)
    {
        var run = record.Run!;
        if (!RunEnding.MayRetry(record, run, version, hasFallback, failed.HasLostContact))
            return 0;
        if (definition.RetryForMs != 0)
        {
            failed = failed with
            {
                RetryAfterMs = Math.Min(failed.RetryAfterMs, MaxRetryAfterMs),
                BadRunWaitMs = run.Job is null ? outages.BadRunWaitMs(record, run, failed.EndMs) : 0,
            };
        }

        return RetryTime.Of(definition, record, run, failed, Chance());
    }

    private double Chance()
    {
        lock (_gate)
            return random.NextDouble();
    }
}
