using System.Globalization;
using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Formats.Json;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Overview;

/// <summary>GET /xcron/stats: returns counts and rates.</summary>
internal sealed class StatsOperation(
    StateAccess state, ApiSettings settings, IRecentRuns recentRuns, IClusterView clusterView,
    Func<RateFigures?> readRates) : IQueryOperation<ReadConsistency, StatsResponse>
{
    private const int RateDecimals = 3;

    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    private readonly long _startedAt = state.Time.GetTimestamp();

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<StatsResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        if (await request.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        return Current();
    }

    public StatsResponse Current()
    {
        var cluster = clusterView.Read();
        var counters = state.Tasks.Counters;
        var failing = recentRuns.ReadFailing();
        var outstanding = state.Tasks.Debts.Outstanding;
        return new StatsResponse
        {
            Tasks = TasksOf(counters),
            Runs = RunsOf(counters),
            Failing = new FailingCount { Tasks = failing.Tasks, Since = Moment.OrNull(failing.SinceMs) },
            Outstanding = new OutstandingCount { Runs = outstanding.Runs, Tasks = outstanding.Tasks },
            PredecessorMissing = state.Tasks.Unlinked.Count,
            Rates = readRates() is { } rates ? RatesOf(rates) : null,
            Node = clusterView.HostOf(cluster.Self) ?? cluster.Self.ToString(),
            Leader = ClusterOperation.LeaderName(cluster),
            Term = cluster.Term,
            Members = cluster.Members.Count,
            Uptime = (long)state.Time.GetElapsedTime(_startedAt).TotalSeconds,
            Version = settings.Version,
        };
    }

    private static TaskCounts TasksOf(StateCounters counters) => new()
    {
        Scheduled = counters.Scheduled,
        Running = counters.Running,
        Paused = counters.Paused,
        Completed = counters.Completed,
        Failed = counters.Failed,
        Expired = counters.Expired,
        Created = counters.Created,
        Deleted = counters.Deleted,
    };

    private static RunCounts RunsOf(StateCounters counters) => new()
    {
        Ok = counters.RunsOk,
        Failed = counters.RunsFailed,
        Skipped = counters.RunsSkipped,
        Cancelled = counters.RunsCancelled,
        Retries = counters.Retries,
        Reclaims = counters.Reclaims,
    };

    /// <summary>Rates per second over the last minute, or over a shorter time after the start.</summary>
    private static RatesResponse RatesOf(RateFigures rates) => new()
    {
        Seconds = Math.Round(rates.Seconds, RateDecimals),
        Created = Math.Round(rates.Created, RateDecimals),
        Deleted = Math.Round(rates.Deleted, RateDecimals),
        Ok = Math.Round(rates.RunsOk, RateDecimals),
        Failed = Math.Round(rates.RunsFailed, RateDecimals),
        Skipped = Math.Round(rates.RunsSkipped, RateDecimals),
        Retries = Math.Round(rates.Retries, RateDecimals),
    };
}

/// <summary>GET /xcron/targets: shows how the recently called services respond, by host and port.</summary>
internal sealed class TargetsOperation(IRecentRuns recentRuns) : IQueryOperation<NoParameters, TargetListResponse>
{
    private const int Most = 50;

    public ApiError? Read(QueryValues query, out NoParameters request) => NoParameters.Read(out request);

    public ValueTask<ApiResult<TargetListResponse>> RunAsync(NoParameters request, ICaller caller) =>
        new(new TargetListResponse { Targets = Figures().Select(ResponseOf) });

    private static TargetResponse ResponseOf(Target target) => new()
    {
        Target = target.Name,
        Runs = target.DurationsMs.Count,
        Failed = target.Failed,
        P50 = ResponseValue.Seconds(target.Percentile(50)),
        P99 = ResponseValue.Seconds(target.Percentile(99)),
        LastError = ResponseValue.OrNull(target.Last?.Error ?? ""),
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

    private IEnumerable<Target> Figures()
    {
        var targets = new Dictionary<string, Target>(StringComparer.OrdinalIgnoreCase);
        foreach (var run in recentRuns.Read())
        {
            // Skipped runs have not called the service. Runs that are waiting for a retry have called it and failed.
            if ((run.Ended ?? run.Open!.LastAttempt)
                is not { StartMs: > 0, Status: not RunStatus.Cancelled } attempt || run.Url.Length == 0)
                continue;
            var name = TargetOf(run.Url);
            if (!targets.TryGetValue(name, out var target))
                targets.Add(name, target = new Target(name));
            target.Add(attempt);
        }

        return targets.Values
            .OrderByDescending(static target => target.Percentile(99))
            .ThenBy(static target => target.Name, StringComparer.Ordinal)
            .Take(Most);
    }

    private sealed class Target(string name)
    {
        private long _lastOkMs;
        private bool _isSorted;
        private readonly List<long> _failedMs = [];

        public string Name => name;

        public List<long> DurationsMs { get; } = [];

        public int Failed => _failedMs.Count;

        /// <summary>The last one that failed.</summary>
        public FinishedRun? Last { get; private set; }

        /// <summary>The time of the first failure after the last success. 0 if the last call succeeded.</summary>
        public long FailingSinceMs => _failedMs.Where(ms => ms > _lastOkMs).DefaultIfEmpty(0).Min();

        public void Add(FinishedRun attempt)
        {
            DurationsMs.Add(Math.Max(0, attempt.EndMs - attempt.StartMs));
            _isSorted = false;
            if (attempt.Status != RunStatus.Failed)
            {
                _lastOkMs = Math.Max(_lastOkMs, attempt.EndMs);
                return;
            }

            _failedMs.Add(attempt.EndMs);
            if (Last is null || attempt.EndMs >= Last.EndMs)
                Last = attempt;
        }

        public long Percentile(int percent)
        {
            if (!_isSorted)
                DurationsMs.Sort();
            _isSorted = true;
            return DurationsMs[((DurationsMs.Count * percent) + 99) / 100 - 1];
        }
    }
}

/// <summary>GET /xcron/timeline: counts past runs by outcome, and future runs, for each step of time.</summary>
internal sealed class TimelineOperation(StateAccess state, IRecentRuns recentRuns, ComingRuns comingRuns)
    : IQueryOperation<TimelineRequest, TimelineResponse>
{
    private const int MostSteps = 1000;
    private const long MsPerSecond = 1000;

    private const string From = "from";
    private const string To = "to";
    private const string Step = "step";

    public static readonly FieldTable Parameters = new(
        "",
        [
            Field.OfTime(From, "Rounded down to 10 seconds. The past is available for one day.") with
            {
                IsRequired = true,
            },
            new(To, FieldType.Text, $"a time later than from, by at most {MostSteps} steps")
            {
                IsRequired = true,
                Doc = "Future runs are available for 8 days.",
            },
            new(Step, FieldType.Integer, "an integer, a multiple of 10, 10 to 604800")
            {
                IsRequired = true,
                Doc = "The length of a step in seconds.",
            },
        ]);

    public ApiError? Read(QueryValues query, out TimelineRequest request)
    {
        request = default;
        var (fromMs, toMs, nowMs) = (0L, 0L, state.NowMs);
        var badTime = query.ReadTime(From, nowMs, ref fromMs)
            ?? query.ReadTime(To, nowMs, ref toMs);
        if (badTime is not null)
            return badTime;
        if (!int.TryParse(query[Step], NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            || seconds is < 10 or > 604_800 || seconds % 10 != 0)
        {
            return query.Refuse(Step, query[Step]!);
        }

        fromMs -= fromMs % OutcomeCounts.StepMs;
        var stepMs = seconds * MsPerSecond;
        if (toMs <= fromMs || toMs - fromMs > MostSteps * stepMs)
            return query.Refuse(To, query[To]!);
        request = new TimelineRequest(fromMs, stepMs, (int)((toMs - fromMs + stepMs - 1) / stepMs));
        return null;
    }

    public async ValueTask<ApiResult<TimelineResponse>> RunAsync(TimelineRequest request, ICaller caller)
    {
        var timeline = new Timeline(request.FromMs, request.StepMs, request.Steps);
        recentRuns.AddOutcomes(timeline.FromMs, timeline.StepMs, timeline.Ended);
        foreach (var run in recentRuns.ReadOpen())
        {
            var place = (run.ScheduledMs - timeline.FromMs) / timeline.StepMs;
            if (run.ScheduledMs >= timeline.FromMs && place < timeline.Running.Length)
                timeline.Running[place]++;
        }

        timeline.IsComplete = await comingRuns.AddToAsync(
            timeline.FromMs, timeline.StepMs, timeline.Due, timeline.Overdue, caller.Aborted);
        return ResponseOf(timeline);
    }

    private TimelineResponse ResponseOf(Timeline timeline) => new()
    {
        Now = new Moment(state.NowMs),
        Steps = timeline.Ended.Select((ended, step) => new TimelineStep
        {
            Time = new Moment(timeline.FromMs + (step * timeline.StepMs)),
            Ok = ended.Ok,
            Failed = ended.Failed,
            Skipped = ended.Skipped,
            Running = timeline.Running[step],
            Late = ended.Late + timeline.Overdue[step],
            Overdue = timeline.Overdue[step],
            Due = timeline.Due[step],
        }),
        Complete = timeline.IsComplete ? null : false,
    };

    private sealed class Timeline(long fromMs, long stepMs, int steps)
    {
        public long FromMs => fromMs;

        public long StepMs => stepMs;

        public Outcomes[] Ended { get; } = new Outcomes[steps];

        public int[] Running { get; } = new int[steps];

        /// <summary>Runs that are due and have not started.</summary>
        public int[] Overdue { get; } = new int[steps];

        public int[] Due { get; } = new int[steps];

        /// <summary>Whether the future runs of all tasks are counted.</summary>
        public bool IsComplete { get; set; }
    }
}

internal readonly record struct TimelineRequest(long FromMs, long StepMs, int Steps);
