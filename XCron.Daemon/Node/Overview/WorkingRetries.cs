using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Recognizes the retries that are late only because they wait for their turn in a queue, so that status does not
/// report their service as failing. A deployment during a sale leaves thousands of such retries, although the service
/// works again. Create a new instance for each search.
/// </summary>
/// <param name="lastSuccessMs">Returns when a retry in a queue last succeeded, or 0.</param>
/// <param name="lateAfterMs">The setting late_after.</param>
internal sealed class WorkingRetries(
    ITaskReader tasks, Func<TaskQueue, long> lastSuccessMs, long nowMs, long lateAfterMs)
{
    // If an endpoint has an open alert already, its waiting retries still count as failing. Otherwise the alert would
    // end, and people would get the all-clear, before these retries are done.
    private readonly HashSet<string?> _endpointsWithAlert =
        [.. tasks.OpenIncidents.FindingsOf(FindingKinds.RunsRetrying).Select(static found => found.Endpoint)];

    /// <summary>
    /// Whether the retry is due in a queue with limits, and other retries in that queue have succeeded recently, after
    /// this run last failed.
    /// </summary>
    public bool OnlyWaitsForItsTurn(in TaskFrame task, OpenRun run)
    {
        if (tasks.Queues.Of(task.Definition) is not { Limits.AreNone: false } queue)
            return false;
        if (run is not { FailingSinceMs: not 0, LastAttempt: { } failure })
            return false;

        var hasKeptFailing = failure.EndMs - run.FailingSinceMs >= lateAfterMs;
        var isDue = run.NextAttemptMs <= nowMs;
        var doOthersSucceed = lastSuccessMs(queue) > Math.Max(failure.EndMs, nowMs - lateAfterMs);
        return isDue && doOthersSucceed && !hasKeptFailing
            && !UndoneRuns.IsHalfOver(task, run, run.FailingSinceMs, nowMs)
            && !HasAlert(task);
    }

    private bool HasAlert(in TaskFrame task) =>
        _endpointsWithAlert.Count > 0 && _endpointsWithAlert.Contains(EndpointUrl.Of(task.Definition.Utf8Url));
}
