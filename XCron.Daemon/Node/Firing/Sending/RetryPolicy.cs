using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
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

    /// <summary>The record is the current one, with the open run. The times are those of the failed attempt.</summary>
    /// <returns>The time of the next attempt, or 0 if there is none.</returns>
    public long RetryAtMs(
        TaskDefinition definition, TaskRecord record, CallbackAnswer answer, long startMs, long endMs,
        ClusterVersion version)
    {
        var run = record.Run!;

        // Monday's run is not retried once Tuesday's time has come.
        if (answer.IsFinal || IsLastUnreported(definition, run, answer) || RunEnding.HasNextCome(record, run, version))
            return 0;
        if (definition.RetryForMs == 0)
            return RetryTime.Of(definition, record, run, new(startMs, endMs, answer.RetryAfterMs), Chance());

        var failed = new RetryTime.Attempt(startMs, endMs, Math.Min(answer.RetryAfterMs, MaxRetryAfterMs));
        var usualMs = RetryTime.Of(definition, record, run, failed, Chance());

        // With retry.for, a run gets a last attempt in the final tenth of that time. None means that it has had that
        // attempt, or that its time is over.
        var lastAttemptMs = LastAttempt.DueAfterMs(record, run, failed);
        if (lastAttemptMs == LastAttempt.None)
            return usualMs;

        // No retry is planned later than the last attempt.
        return usualMs == 0 ? lastAttemptMs : Math.Min(usualMs, lastAttemptMs);
    }

    /// <summary>
    /// With must_report, an attempt fails as unreported if it gets a 2xx other than 202 and no report. Each such
    /// attempt may have done the work. So their number is limited, even with in_order, which otherwise retries for
    /// ever.
    /// </summary>
    private static bool IsLastUnreported(TaskDefinition definition, OpenRun run, CallbackAnswer answer)
    {
        if (!answer.IsUnreported)
            return false;
        return definition.RetryForMs != 0
            ? run.Unreported + 1 >= RetryWindow.MaxUnreported
            : run.Failures + 1 >= definition.MaxAttempts;
    }

    private double Chance()
    {
        lock (_gate)
            return random.NextDouble();
    }
}
