using System.Diagnostics;
using System.Globalization;
using XCron.Daemon.Api.Responses;
using XCron.Daemon.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Endpoints;

/// <summary>GET /xcron/cluster: the cluster as this node sees it.</summary>
internal sealed class ClusterEndpoint(ApiServices services) : IApiEndpoint
{
    public string Method => HttpMethods.Get;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var aborted = context.RequestAborted;
        var error = QueryParameters.Read(context.Request.QueryString, FieldTable.Empty, out _);
        await (error is not null
            ? Answer.ErrorAsync(context, requestId, error)
            : Answer.DataAsync(context, requestId, ResponseOf(await services.Cluster.AskAsync(aborted))));
    }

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
internal sealed class MemberEndpoint(ApiServices services, MemberAction action) : IApiEndpoint
{
    private const string ExpectedHost = "host:port at which the other nodes reach the node, such as \"10.0.0.1:8899\"";

    public static readonly FieldTable Fields =
        new("", [new("host", FieldType.Text, ExpectedHost) { IsRequired = true, Doc = "The node's address." }]);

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

    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var host = "";
        ApiError? error;
        using (var body = await RequestBody.ReadAsync(context.Request, services.MaxRequestBytes))
        {
            error = body.Error ?? QueryParameters.ReadNone(context.Request.QueryString) ??
                Read(body.Json, out host);
        }

        error ??= ErrorOf(await services.ChangeMembers(action, host, context.RequestAborted));
        await (error is not null
            ? Answer.ErrorAsync(context, requestId, error)
            : Answer.DataAsync(context, requestId, new MemberChangeResponse { Host = host }));
    }

    private static ApiError? Read(ReadOnlyMemory<byte> body, out string host)
    {
        host = "";
        var json = new StrictJson(body);
        json.OpenDocument();
        var seen = 0u;
        while (json.NextField(Fields, ref seen) != StrictJson.End && json.String(Fields, 0, out var text))
        {
            host = text.ToLowerInvariant();
            if (!IsHost(host))
                return ApiError.BadRequest($"host is {Shown.Text(host)}; must be {ExpectedHost}");
        }

        return json.Finish(Fields, seen);
    }

    private static bool IsHost(string text)
    {
        var colon = text.LastIndexOf(':');
        var hasPort = colon > 0
            && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= 65535;
        return hasPort && Uri.CheckHostName(text[..colon]) != UriHostNameType.Unknown;
    }

    private static ApiError? ErrorOf(MemberAnswer answer) => answer switch
    {
        MemberAnswer.Done => null,
        MemberAnswer.Refused refused => new ApiError(ApiCode.Conflict, refused.Why),
        MemberAnswer.NoLeader => NoLeader,
        MemberAnswer.Unknown => Unknown,
        _ => throw new UnreachableException($"No answer: {answer}."),
    };
}
