using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Tasks;
using XCron.Daemon.Text;
using XCron.Raft;

namespace XCron.Daemon.Operations.Cluster;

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
        SettingsDiffer = member.OddSettings.Count == 0 ? null : member.OddSettings,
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

/// <summary>POST /xcron/addPeer, /xcron/removePeer and /xcron/transferLeader: one action each.</summary>
internal sealed class MemberOperation(ChangeMembers changeMembers, MemberAction action)
    : IBodyOperation<string, MemberChangeResponse>
{
    private const string ExpectedHost = "host:port at which the other nodes reach the node, such as \"10.0.0.1:8899\"";

    private static readonly ObjectReader<StrongBox<string>> Reader = new ObjectReader<StrongBox<string>>().Add(
        new("host", FieldType.Text, ExpectedHost) { IsRequired = true, Doc = "The node's address." }, ReadHost);

    // A leader may have made the change before its connection broke, and a removal may have drained its node.
    private static readonly ApiError NoLeader = new(
        ApiCode.NoLeader,
        "no leader responded within request_timeout; the outcome is unknown, and you can safely repeat the call",
        ApiReason.OutcomeUnknown);

    private static readonly ApiError Unknown = new(
        ApiCode.NoLeader,
        "the leader has not confirmed the change; the outcome is unknown. GET /xcron/cluster shows the "
        + "result, and you can safely repeat the call",
        ApiReason.OutcomeUnknown);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out string? request)
    {
        var host = new StrongBox<string>();
        var error = Reader.ReadDocument(body, host);
        request = host.Value;
        return error;
    }

    public async ValueTask<ApiResult<MemberChangeResponse>> RunAsync(string request, ICaller caller)
    {
        var error = ErrorOf(await changeMembers(action, request, caller.Aborted));
        return error is null ? new MemberChangeResponse { Host = request } : error;
    }

    private static bool ReadHost(ref StrictJson json, FieldTable table, int field, StrongBox<string> host) =>
        json.String(table, field, out var text) && (IsHost(host.Value = text.ToLowerInvariant())
            || json.Fail(ApiError.BadRequest($"host is {Shown.Text(host.Value)}; must be {ExpectedHost}")));

    private static bool IsHost(string text)
    {
        var colon = text.LastIndexOf(':');
        var hasPort = colon > 0
            && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= 65535;
        return hasPort && Uri.CheckHostName(text[..colon]) != UriHostNameType.Unknown;
    }

    private static ApiError? ErrorOf(MemberOutcome answer) => answer switch
    {
        MemberOutcome.Done => null,
        MemberOutcome.Refused refused => new ApiError(ApiCode.Conflict, refused.Why),
        MemberOutcome.NoLeader => NoLeader,
        MemberOutcome.Unknown => Unknown,
        _ => throw new UnreachableException($"No answer: {answer}."),
    };
}

/// <summary>Changes the members of the cluster. The host is the "host:port" of the member.</summary>
internal delegate Task<MemberOutcome> ChangeMembers(
    MemberAction action, string host, CancellationToken cancellationToken);
