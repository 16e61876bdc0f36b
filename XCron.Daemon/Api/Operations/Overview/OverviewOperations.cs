using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Overview;

/// <summary>GET /xcron/stats: returns counts and rates.</summary>
internal sealed class StatsOperation(
    StateAccess state, ApiSettings settings, IRecentRuns recentRuns, IClusterView clusterView,
    Func<RateStats?> readRates) : IQueryOperation<ReadConsistency, StatsResponse>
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
    private static RatesResponse RatesOf(RateStats rates) => new()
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

/// <summary>GET /xcron/timeline: counts past runs by outcome, and future runs, for each step of time.</summary>
internal sealed class TimelineOperation(StateAccess state, IRecentRuns recentRuns, UpcomingRuns upcomingRuns)
    : IQueryOperation<TimeSteps, TimelineResponse>
{
    public static readonly FieldTable Parameters = new("", [.. TimeSteps.Fields]);

    public ApiError? Read(QueryValues query, out TimeSteps request) => TimeSteps.Read(query, state.NowMs, out request);

    public async ValueTask<ApiResult<TimelineResponse>> RunAsync(TimeSteps request, ICaller caller)
    {
        var timeline = new Timeline(request.FromMs, request.StepMs, request.Count);
        recentRuns.AddOutcomes(timeline.FromMs, timeline.StepMs, timeline.Ended);
        foreach (var run in recentRuns.ReadOpen())
        {
            var step = (run.ScheduledMs - timeline.FromMs) / timeline.StepMs;
            if (run.ScheduledMs < timeline.FromMs || step >= timeline.Running.Length)
                continue;

            timeline.Running[step]++;
            timeline.Retrying[step] += run.Open!.IsFailing ? 1 : 0;
        }

        timeline.IsComplete = await upcomingRuns.AddToAsync(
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
            Retrying = timeline.Retrying[step],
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

        public int[] Retrying { get; } = new int[steps];

        /// <summary>Runs that are due and have not started.</summary>
        public int[] Overdue { get; } = new int[steps];

        public int[] Due { get; } = new int[steps];

        /// <summary>Whether the future runs of all tasks are counted.</summary>
        public bool IsComplete { get; set; }
    }
}
