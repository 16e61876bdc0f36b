using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Api.Operations.Overview;

/// <summary>GET /xcron/targets: shows how the recently called services respond, by host and by endpoint.</summary>
internal sealed class TargetsOperation(StateAccess state, IRecentRuns recentRuns)
    : IQueryOperation<NoParameters, TargetListResponse>
{
    private const int MaxTargets = 50;

    public ApiError? Read(QueryValues query, out NoParameters request) => NoParameters.Read(out request);

    public ValueTask<ApiResult<TargetListResponse>> RunAsync(NoParameters request, ICaller caller)
    {
        var runs = recentRuns.Read();
        return new(new TargetListResponse
        {
            Targets = SlowestTargetsOf(runs).Select(ResponseOf),
            Endpoints = new EndpointStats(state, recentRuns).Of(runs),
        });
    }

    private static TargetResponse ResponseOf(Target target) => new()
    {
        Target = target.Name,
        Runs = target.DurationsMs.Count,
        Failed = target.Failed,
        P50 = ResponseValue.Seconds(target.Percentile(50)),
        P99 = ResponseValue.Seconds(target.Percentile(99)),
        LastError = ResponseValue.OrNull(target.LastFailure?.Error ?? ""),
        FailingSince = Moment.OrNull(target.FailingSinceMs),
    };

    /// <summary>The part of a URL before the path, such as "http://shop:9001".</summary>
    private static string TargetOf(string url)
    {
        const string SchemeEnd = "://";
        var host = url.IndexOf(SchemeEnd, StringComparison.Ordinal) + SchemeEnd.Length;
        var end = url.AsSpan(host).IndexOfAny('/', '?', '#');
        return end < 0 ? url : url[..(host + end)];
    }

    private static IEnumerable<Target> SlowestTargetsOf(List<TaskRun> runs)
    {
        var targets = new Dictionary<string, Target>(StringComparer.OrdinalIgnoreCase);
        foreach (var run in runs)
        {
            // Skipped runs have not called the service, so they have no start. Runs that are waiting for a retry have
            // called it and failed.
            var attempt = run.Ended ?? run.Open!.LastAttempt;
            if (attempt is not { StartMs: > 0, Status: not RunStatus.Cancelled } || run.Url.Length == 0)
                continue;
            var name = TargetOf(run.Url);
            if (!targets.TryGetValue(name, out var target))
            {
                target = new Target(name);
                targets.Add(name, target);
            }

            target.Add(attempt);
        }

        return targets.Values
            .OrderByDescending(static target => target.Percentile(99))
            .ThenBy(static target => target.Name, StringComparer.Ordinal)
            .Take(MaxTargets);
    }

    private sealed class Target(string name)
    {
        private long _lastOkMs;
        private bool _isSorted;
        private readonly List<long> _failedMs = [];

        public string Name => name;

        public List<long> DurationsMs { get; } = [];

        public int Failed => _failedMs.Count;

        public FinishedRun? LastFailure { get; private set; }

        /// <summary>The time of the first failure after the last success. 0 if the last call succeeded.</summary>
        public long FailingSinceMs => _failedMs.Where(ms => ms > _lastOkMs).DefaultIfEmpty(0).Min();

        public void Add(FinishedRun attempt)
        {
            DurationsMs.Add(attempt.TookMs);
            _isSorted = false;
            if (attempt.Status != RunStatus.Failed)
            {
                _lastOkMs = Math.Max(_lastOkMs, attempt.AttemptEndMs);
                return;
            }

            _failedMs.Add(attempt.AttemptEndMs);
            if (LastFailure is null || attempt.AttemptEndMs >= LastFailure.AttemptEndMs)
                LastFailure = attempt;
        }

        /// <summary>The shortest duration that at least this percentage of the calls do not exceed.</summary>
        public long Percentile(int percent)
        {
            if (!_isSorted)
                DurationsMs.Sort();
            _isSorted = true;
            return DurationsMs[((DurationsMs.Count * percent) + 99) / 100 - 1];
        }
    }
}
