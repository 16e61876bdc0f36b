using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Api.Operations.Overview;

/// <summary>
/// Computes the endpoints for GET /xcron/targets: how each responds, and whether retries wait for it. An endpoint is a
/// URL without its query and ids. Each node has its own budgets for retries, which the other nodes do not know. So this
/// class judges by what the log has: the results of attempts, and the retries that are overdue. Any node can then
/// answer for the whole cluster.
/// </summary>
internal sealed class EndpointStats(StateAccess state, IRecentRuns recentRuns)
{
    private const int MaxListed = 200;

    // The counts and durations cover at most the last hour, and the rate at most the last minute. The spans are shorter
    // if older attempts are forgotten, but never below a second, because the rate is divided by its span.
    private const long MaxSpanMs = 3_600_000;
    private const long RateSpanMs = 60_000;
    private const long MinSpanMs = 1000;

    /// <summary>An endpoint that catches up refuses a request now and then. It is down if this many fail.</summary>
    private const int FailuresInARow = 10;

    private readonly long _nowMs = state.NowMs;

    /// <summary>The endpoints in trouble come first, and then the busiest endpoints.</summary>
    public IEnumerable<EndpointResponse> Of(List<TaskRun> runs)
    {
        var (failedAttempts, forgottenUntilMs) = recentRuns.ReadAllAttempts();
        var attempts = AttemptsOf(runs, failedAttempts);

        // For each endpoint, the tasks that wait for a retry, if status counts them as a problem.
        var waiting = recentRuns.FindIncomplete(new(IncompleteKind.Retrying) { IsByEndpoint = true })
            .Where(static one => one is { IsProblem: true, Name: not null })
            .ToDictionary(static one => one.Name!, StringComparer.Ordinal);

        // Failures are kept for longer than successes, so only the time for which both are known is counted.
        forgottenUntilMs = Math.Max(forgottenUntilMs, recentRuns.ForgottenUntilMs(onlyFailed: false));
        var spanMs = Math.Clamp(_nowMs - forgottenUntilMs, MinSpanMs, MaxSpanMs);
        return attempts.Select(static one => one.Key).Union(waiting.Keys)
            .Select(name => ResponseOf(name, attempts[name], waiting.GetValueOrDefault(name), spanMs))
            .OrderByDescending(static one => (one.Waiting, one.State != EndpointStates.Healthy, one.Requests))
            .ThenBy(static one => one.Endpoint, StringComparer.Ordinal).Take(MaxListed);
    }

    /// <summary>
    /// The attempts that were sent and have ended, by endpoint. A run has only its last attempt. The earlier ones come
    /// from failedAttempts, which can have the last one too, so that is left out there. So are the attempts that went
    /// to an earlier URL of the task.
    /// </summary>
    private static ILookup<string, FinishedRun> AttemptsOf(List<TaskRun> runs, KeptAttempt[] failedAttempts)
    {
        var earlier =
            failedAttempts.ToLookup(static one => (one.Task, one.Attempt.Sequence, one.Url), static one => one.Attempt);
        var all =
            from run in runs
            where run.Url.Length > 0
            let endpoint = EndpointUrl.Of(Encoding.UTF8.GetBytes(run.Url))
            let last = run.Ended ?? run.Open!.LastAttempt
            from attempt in earlier[(run.Task, run.Cursor.Sequence, run.Url)]
                .Where(one => one.Attempt != last?.Attempt).Append(last)
            where attempt is { StartMs: > 0, Status: RunStatus.Ok or RunStatus.Failed }
            select (Endpoint: endpoint, Attempt: attempt);
        return all.ToLookup(static one => one.Endpoint, static one => one.Attempt!, StringComparer.Ordinal);
    }

    private static bool HasFailed(FinishedRun attempt) => attempt.Status == RunStatus.Failed;

    private string StateOf(List<FinishedRun> latestFirst, IncompleteFamily? waiting)
    {
        // Retries that are overdue show that the nodes hold them back to spare the endpoint.
        var areRetriesHeldBack = waiting?.AreRetriesHeldBack(_nowMs) == true;
        if (areRetriesHeldBack && latestFirst.Take(FailuresInARow).All(HasFailed))
            return EndpointStates.BackingOff;

        // If all recent retries have failed, the endpoint is not catching up, even if first attempts succeed.
        var retries = latestFirst.FindAll(one => one.Attempt > 1 && one.AttemptEndMs > _nowMs - RateSpanMs);
        var haveAllRetriesFailed = retries.Count > 0 && retries.TrueForAll(HasFailed);
        if (areRetriesHeldBack && !haveAllRetriesFailed)
            return EndpointStates.CatchingUp;
        return latestFirst is [{ Status: RunStatus.Ok }, ..] ? EndpointStates.Healthy : EndpointStates.Failing;
    }

    private EndpointResponse ResponseOf(
        string endpoint, IEnumerable<FinishedRun> attempts, IncompleteFamily? waiting, long spanMs)
    {
        var latestFirst = attempts.OrderByDescending(static one => one.AttemptEndMs).ToList();
        var counted = latestFirst.FindAll(one => one.AttemptEndMs > _nowMs - spanMs);
        long[] durationsMs = [.. counted.Select(static one => one.TookMs).Order()];
        var rateSpanMs = Math.Min(spanMs, RateSpanMs);

        // If no attempt is recent enough to be counted, the error can still come from the latest attempt.
        var lastFailure = latestFirst.Take(Math.Max(1, counted.Count)).FirstOrDefault(HasFailed);
        return new EndpointResponse
        {
            Endpoint = endpoint,
            State = StateOf(latestFirst, waiting),
            Rate = Math.Round(1000.0 * counted.Count(one => one.AttemptEndMs > _nowMs - rateSpanMs) / rateSpanMs, 3),
            Requests = counted.Count,
            Failed = counted.Count(HasFailed),
            P50 = Percentile(50),
            P99 = Percentile(99),
            LastTime = Moment.OrNull(latestFirst.FirstOrDefault()?.AttemptEndMs ?? 0),
            Error = (lastFailure ?? (waiting is { IsExampleAtFormerUrl: false } ? waiting.Example.Last : null))?.Error,
            Waiting = waiting?.Count ?? 0,
            WaitingSince = Moment.OrNull(waiting?.SinceMs ?? 0),
        };

        // By nearest rank: the position is rounded up, so P50 of three durations is the second.
        double? Percentile(int percent) => durationsMs is []
            ? null
            : ResponseValue.Seconds(durationsMs[(((durationsMs.Length * percent) + 99) / 100) - 1]);
    }
}
