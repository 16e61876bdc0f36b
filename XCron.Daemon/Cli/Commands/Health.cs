using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>What status shows. A part is null if the key may not see it, or if it needs a leader.</summary>
internal sealed record Health
{
    private const string MaxListed = "100";

    public ClusterResponse? Cluster { get; init; }

    public StatsResponse? Stats { get; init; }

    /// <summary>The tasks whose last run failed, the latest failure first.</summary>
    public TaskListResponse? Failing { get; init; }

    /// <summary>The oldest outstanding times.</summary>
    public RunListResponse? Outstanding { get; init; }

    public bool HasLeader { get; init; }

    public static async Task<Health> ReadAsync(ApiClient api)
    {
        // This call needs a majority, so it moves on from a node that is cut off and finds the working part. Every
        // key may make it.
        try
        {
            await api.SendAsync<QueueListResponse>(ApiRequest.Get("listQueues"));
        }
        catch (ApiException error) when (error.Code == ApiCode.NoLeader)
        {
            return new Health { Cluster = await api.TryReadAsync<ClusterResponse>("cluster") };
        }

        var failing =
            ApiRequest.Get("listTasks", ("last_run", "failed"), ("order", "last_failure"), ("limit", MaxListed));
        var outstanding = ApiRequest.Get("listRuns", ("status", "outstanding"), ("limit", MaxListed));
        return new Health
        {
            HasLeader = true,
            Failing = (await api.SendAsync<TaskListResponse>(failing)).Data,
            Outstanding = (await api.SendAsync<RunListResponse>(outstanding)).Data,
            Cluster = await api.TryReadAsync<ClusterResponse>("cluster"),
            Stats = await api.TryReadAsync<StatsResponse>("stats"),
        };
    }

    /// <summary>If no leader has answered, the node need not wait for one again.</summary>
    public async Task<StatusResponse> ReadVerdictAsync(ApiClient api)
    {
        var request = ApiRequest.Get("status", ("consistency", HasLeader ? "linearizable" : "stale"));
        return (await api.SendAsync<StatusResponse>(request)).Data;
    }
}
