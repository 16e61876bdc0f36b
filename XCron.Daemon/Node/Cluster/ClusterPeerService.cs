using Grpc.Core;
using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Node.Cluster;

/// <summary>Answers calls of other daemons, even before this node has a log.</summary>
/// <param name="options">Has the secrets that callers need.</param>
/// <param name="isClosed">See <see cref="PeerPortLock.IsClosed"/>. A closed port still tells its status.</param>
/// <param name="status">Makes that status.</param>
internal sealed class ClusterPeerService(
    PeerOptions options, Func<bool> isClosed, Func<StatusRequest, StatusReply> status) : ClusterPeer.ClusterPeerBase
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
        RequireMember(request.SharedSecret);
        return Probe(request, context.CancellationToken);
    }

    public override Task<TestReply> TestCallback(TestRequest request, ServerCallContext context)
    {
        RequireMember(request.SharedSecret);
        return Test(request, context.CancellationToken);
    }

    public override Task<CopyReply> CopyHistory(CopyRequest request, ServerCallContext context)
    {
        RequireMember(request.SharedSecret);
        return Copy?.Invoke(request, context.CancellationToken) ?? Task.FromResult(new CopyReply());
    }

    private void RequireMember(string secret)
    {
        RequireSecret(secret);
        if (isClosed())
            throw new RpcException(new Status(StatusCode.FailedPrecondition, "this node is no member beside others"));
    }

    private void RequireSecret(string said)
    {
        if (options.Secrets.Match(said) is null)
            throw new RpcException(new Status(StatusCode.PermissionDenied, "the shared secret is different"));
    }
}
