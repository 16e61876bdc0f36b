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
    public static string? LeaderName(ClusterFigures cluster)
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

    public static ClusterResponse ResponseOf(ClusterFigures cluster) => new()
    {
        ClusterId = cluster.ClusterId?.ToString(),
        Leader = LeaderName(cluster),
        Term = cluster.Term,
        Self = cluster.Self.ToString(),
        ClusterVersion = cluster.Version.Name(),
        Members = cluster.Members.Select(MemberOf),
        CanLose = cluster.CanLose,
        BrokenLinks = cluster.BrokenLinks,
    };

    private static MemberResponse MemberOf(MemberFigures member) => new()
    {
        Host = member.Host,
        HttpHost = member.HttpHost,
        Id = member.Id.ToString(),
        Role = member.Role,
        Voter = member.IsVoter,
        Term = member.Term,
        CommitIndex = member.CommitIndex,
        AppliedIndex = member.AppliedIndex,
        Lag = member.Lag,
        Shards = member.Shards,
        Up = member.IsUp,
        Since = Moment.OrNull(member.SinceMs ?? 0),
        Version = member.Version,
        ClockOffset = SecondsOf(member.ClockOffset),
        ClockOffsetError = SecondsOf(member.ClockOffsetError),
        Machine = member.Machine is { } machine ? MachineOf(machine) : null,
        Drained = member.IsDrained,
        NotReady = member.NotReady,
        Stranger = member.Stranger,
        SecondCluster = member.SecondCluster,
        SettingsDiffer = member.OddSettings is [] ? null : member.OddSettings,
        Backups = member.Backups,
    };

    private static MachineResponse MachineOf(MachineLoad machine) => new()
    {
        Cpu = machine.CpuShare,
        MemoryTotal = machine.MemoryTotalBytes,
        MemoryAvailable = machine.MemoryAvailableBytes,
        DiskTotal = machine.DiskTotalBytes,
        DiskFree = machine.DiskFreeBytes,
        Load = machine.Load,
        ProcessMemory = machine.ProcessResidentBytes,
    };

    private static decimal? SecondsOf(TimeSpan? value) =>
        value is { } span ? decimal.Round((decimal)span.Ticks / TimeSpan.TicksPerSecond, 4) : null;
}
