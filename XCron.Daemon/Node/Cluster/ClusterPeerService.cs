using Grpc.Core;
using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Node.Cluster;

/// <summary>Answers calls of other daemons, even before this node has a log.</summary>
internal sealed class ClusterPeerService(PeerOptions options, Func<StatusRequest, StatusReply> status)
    : ClusterPeer.ClusterPeerBase
{
    public required Func<ProbeRequest, CancellationToken, Task<ProbeReply>> Probe { get; init; }

    public required Func<TestRequest, CancellationToken, Task<TestReply>> Test { get; init; }

    /// <summary>Null if this node has no history.</summary>
    public Func<CopyRequest, CancellationToken, Task<CopyReply>>? Copy { get; init; }

    public override Task<StatusReply> Status(StatusRequest request, ServerCallContext context)
    {
        RequireSecret(request.SharedSecret);
        return Task.FromResult(status(request));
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

    public override Task<CopyReply> CopyHistory(CopyRequest request, ServerCallContext context)
    {
        RequireSecret(request.SharedSecret);
        return Copy?.Invoke(request, context.CancellationToken) ?? Task.FromResult(new CopyReply());
    }

    private void RequireSecret(string said)
    {
        if (options.Secrets.Match(said) is null)
            throw new RpcException(new Status(StatusCode.PermissionDenied, "the shared secret is different"));
    }
}
