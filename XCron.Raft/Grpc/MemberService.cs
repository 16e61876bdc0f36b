using Grpc.Core;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Grpc;

/// <summary>Answers the calls by which nodes find each other and change the members.</summary>
/// <param name="secrets">Callers must have one of them.</param>
/// <param name="gate">Checks callers while there is no secret.</param>
/// <param name="host">Returns null while the node has not begun to start, and after it has stopped.</param>
internal sealed class MemberService(SharedSecrets secrets, PeerGate gate, Func<MembershipHost?> host)
    : ClusterPeer.ClusterPeerBase
{
    public override async Task<IdentifyReply> Identify(IdentifyRequest request, ServerCallContext context)
    {
        var answering = HostFor(request.SharedSecret);
        var namesThisCluster = !request.ClusterId.IsEmpty && request.ClusterId == answering.Identity.Reply().ClusterId;
        await gate.CheckAsync(context, namesThisCluster).ConfigureAwait(false);
        return answering.Answer(request);
    }

    public override async Task<MemberReply> ChangeMembers(MemberRequest request, ServerCallContext context)
    {
        var answering = HostFor(request.SharedSecret);
        await gate.CheckAsync(context).ConfigureAwait(false);
        return await answering.AnswerAsync(request, context.CancellationToken).ConfigureAwait(false);
    }

    private MembershipHost HostFor(string presented) => secrets.Match(presented) is not null
        ? host() ?? throw new RpcException(new Status(StatusCode.Unavailable, "the node is not running"))
        : throw new RpcException(new Status(StatusCode.PermissionDenied, "the shared secret is different"));
}
