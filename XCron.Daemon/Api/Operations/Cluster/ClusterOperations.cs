using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Cluster;

/// <summary>GET /xcron/cluster: the cluster as this node sees it.</summary>
internal sealed class ClusterOperation(IClusterView clusterView) : IQueryOperation<NoParameters, ClusterResponse>
{
    public ApiError? Read(QueryValues query, out NoParameters request) => NoParameters.Read(out request);

    public async ValueTask<ApiResult<ClusterResponse>> RunAsync(NoParameters request, ICaller caller) =>
        ResponseOf(await clusterView.AskAsync(caller.Aborted));

    /// <summary>
    /// Returns the leader's address, its id if the address is unknown, or null if there is no leader.
    /// </summary>
    public static string? LeaderName(ClusterStats cluster)
    {
        if (cluster.Leader == NodeId.None)
            return null;
        foreach (var member in cluster.Members)
        {
            if (member.Id == cluster.Leader)
                return member.Host;
        }

        return cluster.Leader.ToString();
    }

    public static ClusterResponse ResponseOf(ClusterStats cluster) => new()
    {
        ClusterId = cluster.ClusterId?.ToString(),
        Leader = LeaderName(cluster),
        Term = cluster.Term,
        Self = cluster.Self.ToString(),
        ClusterVersion = cluster.Version.Name(),
        Members = cluster.Members.Select(static member => member.Shown),
        CanLose = cluster.CanLose,
        BrokenLinks = cluster.BrokenLinks,
    };
}
