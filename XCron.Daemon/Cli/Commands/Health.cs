using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Commands;

/// <summary>What status shows. A part is null if the key may not see it, or if it needs a leader.</summary>
internal sealed record Health
{
    private const string MaxListed = "100";

    public ClusterResponse? Cluster { get; init; }

    public StatsResponse? Stats { get; init; }

    public QueueListResponse? Queues { get; init; }

    /// <summary>The tasks whose last run failed, the latest failure first.</summary>
    public TaskListResponse? Failing { get; init; }

    /// <summary>The oldest outstanding times.</summary>
    public RunListResponse? Outstanding { get; init; }

    /// <summary>The queues can be read only with a leader, and every key may read them.</summary>
    public bool HasLeader => Queues is not null;

    public static async Task<Health> ReadAsync(ApiClient api)
    {
        // This call needs a majority, so it moves on from a node that is cut off and finds the working part.
        QueueListResponse queues;
        try
        {
            queues = (await api.SendAsync<QueueListResponse>(ApiRequest.Get("listQueues"))).Data;
        }
        catch (ApiException error) when (error.Code == ApiCode.NoLeader)
        {
            return new Health { Cluster = await api.TryReadAsync<ClusterResponse>("cluster") };
        }

        var failing =
            ApiRequest.Get("listTasks", ("last_run", "failed"), ("order", "last_failure"), ("limit", MaxListed));
        return new Health
        {
            Queues = queues,
            Failing = (await api.SendAsync<TaskListResponse>(failing)).Data,
            Outstanding =
                await api.TryReadAsync<RunListResponse>("listRuns", ("status", "outstanding"), ("limit", MaxListed)),
            Cluster = await api.TryReadAsync<ClusterResponse>("cluster"),
            Stats = await api.TryReadAsync<StatsResponse>("stats"),
        };
    }

    /// <summary>If no leader has answered, the node need not wait for one again.</summary>
    public async Task<StatusResponse> ReadVerdictAsync(ApiClient api) =>
        await api.TryReadAsync<StatusResponse>("status", ("consistency", HasLeader ? "linearizable" : "stale"))
        ?? await JudgeOlderServerAsync(api);

    /// <summary>A node before 0.5 has no verdict.</summary>
    private async Task<StatusResponse> JudgeOlderServerAsync(ApiClient api)
    {
        var nodes = Findings.OfNodes(Cluster);
        if (Queues is null)
        {
            Finding[] found = [new() { Kind = FindingKinds.NoLeader }, .. nodes];
            return new() { Ok = false, Problems = Worded(found), Notices = [] };
        }

        var alerts = await api.TryReadAsync<AlertListResponse>("listAlerts");
        var unlinked = await api.TryReadAsync<TaskListResponse>("listTasks", ("predecessor", "missing"));

        // Type 1 selects the periodic tasks.
        var paused = await api.TryReadAsync<TaskListResponse>(
            "listTasks", ("state", "paused"), ("type", "1"), ("partial", "true"));
        var problems = Findings.Join(
            nodes,
            from one in alerts?.Incidents ?? []
            select new Finding { Kind = one.Kind, Name = one.Name, Detail = one.Detail, Since = one.Since },
            [
                .. Findings.Of(
                    FindingKinds.RunsOutstanding, Stats?.Outstanding?.Runs ?? Outstanding?.Runs.Count() ?? 0,
                    hasMore: Stats is null && Outstanding?.NextCursor is not null),
                .. Findings.OfQueues(Queues.Queues),
                .. Findings.Of(
                    FindingKinds.PredecessorMissing,
                    [.. unlinked?.Tasks.Select(task => FoundOf(task) with { Detail = task.Format }) ?? []],
                    hasMore: unlinked?.NextCursor is not null),
                .. Findings.Of(
                    FindingKinds.TasksFailing, Math.Max(Failing!.Tasks.Count(), Stats?.Failing.Tasks ?? 0),
                    hasMore: Stats is null && Failing.NextCursor is not null),
            ]);
        FoundTask[] unwatched = [.. paused?.Tasks.Where(static task => !task.Watched).Select(FoundOf) ?? []];
        var notices = Findings.Of(FindingKinds.TasksPaused, unwatched, hasMore: paused?.NextCursor is not null)
            .Concat(Findings.OfHeld(alerts?.HeldBack ?? []));
        return new() { Ok = problems.Length == 0, Problems = Worded(problems), Notices = Worded(notices) };

        static IEnumerable<Finding> Worded(IEnumerable<Finding> all) =>
            all.Select(static found => found.WithWords(Language.English, Zone.Utc));

        static FoundTask FoundOf(TaskResponse task) => new() { TaskId = task.TaskId, Name = task.Text("name") };
    }
}
