using Grpc.Core;
using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// The gRPC service that other daemons call, even before this node has a log. It checks that the caller knows the
/// shared secret, and passes the request to <see cref="IPeerRequests"/>.
/// </summary>
internal sealed class ClusterPeerService(PeerOptions options, IPeerRequests requests) : ClusterPeer.ClusterPeerBase
{
    public override Task<StatusReply> Status(StatusRequest request, ServerCallContext context)
    {
        RequireSecret(request.SharedSecret);
        return Task.FromResult(requests.ReadStatus(request));
    }

    public override Task<ProbeReply> ProbeService(ProbeRequest request, ServerCallContext context)
    {
        RequireMember(request.SharedSecret);
        return requests.ProbeServiceAsync(request, context.CancellationToken);
    }

    public override Task<TestReply> TestCallback(TestRequest request, ServerCallContext context)
    {
        RequireMember(request.SharedSecret);
        return requests.TestCallbackAsync(request, context.CancellationToken);
    }

    public override Task<CopyReply> CopyHistory(CopyRequest request, ServerCallContext context)
    {
        RequireMember(request.SharedSecret);
        return requests.CopyHistoryAsync(request, context.CancellationToken);
    }

    private void RequireMember(string secret)
    {
        RequireSecret(secret);
        if (requests.IsPortClosed)
            throw new RpcException(new Status(StatusCode.FailedPrecondition, "this node is no member beside others"));
    }

    private void RequireSecret(string secret)
    {
        if (options.Secrets.Match(secret) is null)
            throw new RpcException(new Status(StatusCode.PermissionDenied, "the shared secret is different"));
    }
}
