using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Cluster;

/// <summary>
/// POST /xcron/addPeer, /xcron/removePeer and /xcron/transferLeader, each with an instance of its own. It lets Raft
/// make the change, and records the change in the journal with a separate command.
/// </summary>
internal sealed class MemberOperation(
    StateAccess state, IClusterView cluster, ChangeMembers changeMembers, MemberAction action)
    : IBodyOperation<MemberBody, MemberChangeResponse>
{
    private static readonly ObjectReader<MemberBody> Reader = MemberBody.NewReader();

    // Even without a leader, the outcome is unknown. A leader may have made the change before its connection broke, and
    // a removal may already have drained its node.
    private static readonly ApiError NoLeader = new(
        ApiCode.NoLeader,
        NodeRefusals.LeaderSilent,
        ApiReason.OutcomeUnknown);

    private static readonly ApiError Unknown = new(
        ApiCode.NoLeader,
        NodeRefusals.MemberChangeUnconfirmed,
        ApiReason.OutcomeUnknown);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out MemberBody request)
    {
        request = new();
        return Reader.ReadDocument(body, request);
    }

    public async ValueTask<ApiResult<MemberChangeResponse>> RunAsync(MemberBody request, ICaller caller)
    {
        var before = cluster.Read();
        var member = request.FindIn(before)?.Id;

        // Adding a member that exists, or making the leader the leader, changes nothing, and gets no entry.
        var (journalAction, isChange) = action switch
        {
            MemberAction.Add => (ChangeAction.Add, member is null),
            MemberAction.Remove => (ChangeAction.Remove, true),
            _ => (ChangeAction.Lead, member != before.Leader),
        };
        var entry = request.CommandOf(journalAction, state.Tasks.Ownership, cluster);

        // A removed node cannot write. So a node that removes itself writes the entry first, and withdraws the entry if
        // the removal is refused. Every other change gets its entry after it has succeeded.
        var isLeaving = action == MemberAction.Remove && member == before.Self;
        var lacksEntry = isChange;
        if (isLeaving)
            lacksEntry = !await TryRecordAsync(entry);
        var outcome = await changeMembers(action, request.Host, caller.Aborted);
        if (isLeaving && outcome is MemberOutcome.Refused)
            await TryRecordAsync(new ChangeNode(entry) { IsWithdrawn = true });
        if (ErrorOf(outcome) is { } error)
            return error;

        // The entry ends the drain of each node in Gone. The removed node may have been drained.
        if (action == MemberAction.Remove && member is { } removed)
            entry.Gone.Add(removed.Value);
        if (isChange && !isLeaving)
            lacksEntry = !await TryRecordAsync(entry);
        return new MemberChangeResponse
        {
            Host = request.Host,
            Warnings = lacksEntry ? [ChangeWarnings.NotInJournal] : null,
        };
    }

    private static ApiError? ErrorOf(MemberOutcome answer) => answer switch
    {
        MemberOutcome.Done => null,
        MemberOutcome.Refused refused => new ApiError(ApiCode.Conflict, Wording.Same(refused.Why)),
        MemberOutcome.NoLeader => NoLeader,
        MemberOutcome.Unknown => Unknown,
        _ => throw new UnreachableException($"No answer: {answer}."),
    };

    /// <summary>Returns false if the journal lacks the entry.</summary>
    private async Task<bool> TryRecordAsync(ChangeNode entry)
    {
        var command = new TaskCommand { Node = entry }.ToByteArray();
        if (await state.Replica.ProposeAsync(command) is ProposeOutcome.Applied)
            return true;

        // The change may just have ended the term of the leader, so a second try is worth it.
        return await state.Replica.ProposeAsync(command) is ProposeOutcome.Applied;
    }
}

/// <summary>POST /xcron/drainPeer: hands the shards of a node to the other nodes, or ends such a drain.</summary>
internal sealed class DrainOperation(StateAccess state, IClusterView cluster)
    : IBodyOperation<MemberBody, MemberChangeResponse>
{
    private static readonly ObjectReader<MemberBody> Reader = MemberBody.NewReader().Flag(
        "drained", "False resumes the node. The default is true.", static (body, value) => body.IsDrained = value);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out MemberBody request)
    {
        request = new();
        return Reader.ReadDocument(body, request);
    }

    public async ValueTask<ApiResult<MemberChangeResponse>> RunAsync(MemberBody request, ICaller caller)
    {
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        var figures = cluster.Read();
        if (request.FindIn(figures) is not { } member)
        {
            var hosts = string.Join(", ", figures.Members.Select(static one => one.Host));
            return new ApiError(ApiCode.Conflict, NodeRefusals.NotAMember(request.Host, hosts));
        }

        var command = request.CommandOf(
            request.IsDrained ? ChangeAction.Drain : ChangeAction.Resume, state.Tasks.Ownership, cluster);
        command.NodeId = member.Id.Value;
        var outcome = await state.Replica.ProposeAsync(new TaskCommand { Node = command }.ToByteArray());
        if (WriteOutcome.Of(outcome) is { } error)
            return error;

        // A drained node keeps its shards if no other node can take them.
        var stillSends = request.IsDrained && state.Tasks.Ownership.Owners.Any(owner => owner.Node == member.Id);
        return new MemberChangeResponse
        {
            Host = request.Host,
            Warnings = stillSends ? [ChangeWarnings.KeepsSending(request.Host)] : null,
        };
    }
}

/// <summary>The body of a call about one member.</summary>
internal sealed class MemberBody
{
    public string Host { get; private set; } = "";

    public bool IsDrained { get; set; } = true;

    public static ObjectReader<MemberBody> NewReader() => new ObjectReader<MemberBody>().Add(
        new("host", FieldType.Text, FieldRefusals.Host) { IsRequired = true, Doc = "The node's address." }, ReadHost);

    public MemberStats? FindIn(ClusterStats cluster) =>
        cluster.Members.FirstOrDefault(member => member.Host.Equals(Host, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Returns the command for this host. Its field Gone lists the drained nodes that have left without a command, such
    /// as replaced nodes. That ends their drains.
    /// </summary>
    public ChangeNode CommandOf(ChangeAction action, Ownership ownership, IClusterView cluster) => new()
    {
        Action = action,
        Host = Host,
        Gone = { ownership.Drained.Where(node => cluster.HostOf(node) is null).Select(static node => node.Value) },
    };

    private static bool ReadHost(ref StrictJson json, FieldTable table, int field, MemberBody body)
    {
        if (!json.String(table, field, out var text))
            return false;

        body.Host = text.ToLowerInvariant();
        return IsHost(body.Host)
            || json.Fail(ApiError.BadRequest(FieldRefusals.WrongHost(Shown.Text(body.Host), FieldRefusals.Host)));
    }

    private static bool IsHost(string text)
    {
        var colon = text.LastIndexOf(':');
        var hasPort = colon > 0
            && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= 65535;
        return hasPort && Uri.CheckHostName(text[..colon]) != UriHostNameType.Unknown;
    }
}

/// <summary>Changes the members of the cluster. The host is the "host:port" of the member.</summary>
internal delegate Task<MemberOutcome> ChangeMembers(
    MemberAction action, string host, CancellationToken cancellationToken);
