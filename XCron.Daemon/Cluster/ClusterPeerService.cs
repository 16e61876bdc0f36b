using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using XCron.Daemon.Tasks;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>
/// Answers calls of other daemons. It exists as long as the process, because it says who this node is even before the
/// node has a log.
/// </summary>
internal sealed class ClusterPeerService(
    PeerOptions options, PeerIdentity identity, Func<StatusRequest, StatusReply> status)
    : ClusterPeer.ClusterPeerBase
{
    private readonly SharedSecret _secret = new(options.SharedSecret);

    // Set once, when the node has its log. Before that, this node cannot change the members.
    private volatile MemberChanges? _changes;

    public required Func<ProbeRequest, CancellationToken, Task<ProbeReply>> Probe { get; init; }

    public required Func<TestRequest, CancellationToken, Task<TestReply>> Test { get; init; }

    public void Attach(MemberChanges changes) => _changes = changes;

    public override Task<IdentifyReply> Identify(IdentifyRequest request, ServerCallContext context)
    {
        RequireSecret(request.SharedSecret);
        return Task.FromResult(identity.Reply());
    }

    public override Task<StatusReply> Status(StatusRequest request, ServerCallContext context)
    {
        RequireSecret(request.SharedSecret);
        return Task.FromResult(status(request));
    }

    public override Task<MemberReply> ChangeMembers(MemberRequest request, ServerCallContext context) =>
        ChangeMembersAsync(request, context.CancellationToken);

    public async Task<MemberReply> ChangeMembersAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        RequireSecret(request.SharedSecret);
        return _changes is { } changes
            ? await changes.AnswerAsync(request, cancellationToken)
            : MemberReplies.NotLeader;
    }

    public override Task<ProbeReply> ProbeService(ProbeRequest request, ServerCallContext context)
    {
        RequireSecret(request.SharedSecret);
        return Probe(request, context.CancellationToken);
    }

    public override Task<TestReply> TestCallback(TestRequest request, ServerCallContext context)
    {
        RequireSecret(request.SharedSecret);
        return Test(request, context.CancellationToken);
    }

    private void RequireSecret(string said)
    {
        if (!_secret.Matches(said))
            throw new RpcException(new Status(StatusCode.PermissionDenied, "the shared secret is different"));
    }
}

/// <summary>The replies to changes of the cluster, as they are sent over the network.</summary>
internal static class MemberReplies
{
    public static MemberReply Done => new() { Status = MemberReply.Types.Status.Done };

    /// <summary>Nothing was changed. Ask again: another node leads, or this one will.</summary>
    public static MemberReply NotLeader => new() { Status = MemberReply.Types.Status.NotLeader };

    public static MemberReply Refused(string why) =>
        new() { Status = MemberReply.Types.Status.Refused, Message = why };

    public static MemberReply OldCopy(string host, NodeId id) =>
        Refused($"{host} lacks entries that node {id} has acknowledged, so its raft_dir is an old copy");

    /// <summary>The leader vouches for the data of the cluster. A majority has just confirmed that it leads.</summary>
    public static MemberReply Vouched(Membership membership, long epoch) => new()
    {
        Status = MemberReply.Types.Status.Done,
        Membership = UnsafeByteOperations.UnsafeWrap(membership.WithEpoch(epoch).Encode()),
    };

    public static MemberReply Of(ChangeOutcome outcome) => outcome switch
    {
        ChangeOutcome.Changed => Done,
        ChangeOutcome.Unknown => new MemberReply { Status = MemberReply.Types.Status.Unknown },
        ChangeOutcome.Refused refused => Of(refused.Reason),
        _ => throw new UnreachableException($"No outcome: {outcome}."),
    };

    /// <summary>Returns null if the request must be sent again.</summary>
    public static MemberOutcome? Read(MemberReply reply) => reply.Status switch
    {
        MemberReply.Types.Status.Done => new MemberOutcome.Done(),
        MemberReply.Types.Status.NotLeader => null,
        MemberReply.Types.Status.Refused => new MemberOutcome.Refused(reply.Message),
        _ => new MemberOutcome.Unknown(), // includes values of newer versions
    };

    private static MemberReply Of(ChangeRefusal reason) => reason switch
    {
        ChangeRefusal.Unchanged => Done,
        ChangeRefusal.NoVoters => Refused("the cluster would have no voter left"),
        ChangeRefusal.NoMajority => Refused(
            "the cluster would stop, because too many of the remaining voters are down or cannot write to their disks, "
            + "or cannot reach each other; repair or remove those first"),
        ChangeRefusal.NotCaughtUp => Refused("it has not caught up yet"),
        ChangeRefusal.UnknownMember => Refused("it is not a member"),
        ChangeRefusal.TooManyMembers => Refused("the cluster already has the highest number of members"),
        ChangeRefusal.DiskFull => Refused("the leader's disk is full"),
        ChangeRefusal.NotLeader or ChangeRefusal.NotReady or ChangeRefusal.InProgress or
            ChangeRefusal.WrongConfiguration or ChangeRefusal.Transferring or ChangeRefusal.Stopping => NotLeader,
        _ => throw new UnreachableException($"No reason: {reason}."),
    };
}
