using Grpc.Core;
using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// The gRPC service that other daemons call, even before this node has a log. It checks the caller, and passes the
/// request to <see cref="IPeerRequests"/>.
/// </summary>
/// <param name="checkAddress">Throws for a caller whose address is not trusted, unless there is a secret.</param>
internal sealed class ClusterPeerService(
    PeerOptions options, Func<ServerCallContext, ValueTask> checkAddress, IPeerRequests requests)
    : ClusterPeer.ClusterPeerBase
{
    public override async Task<StatusReply> Status(StatusRequest request, ServerCallContext context)
    {
        await RequireNodeAsync(request.SharedSecret, context);
        return requests.ReadStatus(request);
    }

    public override async Task<ProbeReply> ProbeService(ProbeRequest request, ServerCallContext context)
    {
        await RequireMemberAsync(request.SharedSecret, context);
        return await requests.ProbeServiceAsync(request, context.CancellationToken);
    }

    public override async Task<TestReply> TestCallback(TestRequest request, ServerCallContext context)
    {
        await RequireMemberAsync(request.SharedSecret, context);
        return await requests.TestCallbackAsync(request, context.CancellationToken);
    }

    public override async Task<CopyReply> CopyHistory(CopyRequest request, ServerCallContext context)
    {
        await RequireMemberAsync(request.SharedSecret, context);
        return await requests.CopyHistoryAsync(request, context.CancellationToken);
    }

    private async ValueTask RequireMemberAsync(string secret, ServerCallContext context)
    {
        await RequireNodeAsync(secret, context);
        if (requests.IsPortClosed)
            throw new RpcException(new Status(StatusCode.FailedPrecondition, "this node is no member beside others"));
    }

    private ValueTask RequireNodeAsync(string secret, ServerCallContext context) =>
        options.Secrets.Match(secret) is null
            ? throw new RpcException(new Status(StatusCode.PermissionDenied, "the shared secret is different"))
            : checkAddress(context);
}
