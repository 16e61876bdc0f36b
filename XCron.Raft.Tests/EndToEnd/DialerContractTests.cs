using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Grpc;
using XCron.Raft.Tests.Cluster;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>The same calls through real channels and through their double.</summary>
[CancelAfter(60_000)]
internal sealed class DialerContractTests
{
    [Test]
    public async Task A_call_is_answered_refused_failed_or_cancelled([Values] bool isReal)
    {
        await using var servers = new GrpcServers();
        using var channels = new PeerChannels(
            new() { Address = "a:1", ConnectTimeout = TimeSpan.FromMinutes(1) }, new(), new(), Traces.None);
        using var patience = new CancellationTokenSource();
        var peer = new Peer(patience);
        var address = await servers.StartAsync(server => server.MapGrpcService(ClusterPeer.BindService(peer)));
        IMemberDialer dialer = isReal
            ? channels
            : new InMemoryDialer { ChangeMembers = (_, request) => peer.ChangeMembers(request, null!) };

        Assert.That(await Call("done"), Is.EqualTo(MemberReplies.Done));
        Assert.That(Assert.ThrowsAsync<PeerCallException>(() => Call("refuse"))!.Refused, Is.True);
        Assert.That(Assert.ThrowsAsync<PeerCallException>(() => Call("fail"))!.Refused, Is.False);
        Assert.CatchAsync<OperationCanceledException>(() => Call("hang"));
        Assert.CatchAsync<OperationCanceledException>(() => Call("done"));
        peer.Late.SetResult(MemberReplies.Done);
        await servers.DisposeAsync();
        var unanswered = dialer.IdentifyAsync(address, new IdentifyRequest(), CancellationToken.None);
        Assert.ThrowsAsync<PeerCallException>(() => unanswered);

        Task<MemberReply> Call(string what) => dialer.ChangeMembersAsync(address, new() { Host = what }, patience.Token)
            .WaitAsync(TimeSpan.FromMinutes(1), TimeProvider.System);
    }

    private sealed class Peer(CancellationTokenSource callersPatience) : ClusterPeer.ClusterPeerBase
    {
        public TaskCompletionSource<MemberReply> Late { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async Task<MemberReply> ChangeMembers(MemberRequest request, ServerCallContext context)
        {
            switch (request.Host)
            {
                case "done":
                    return MemberReplies.Done;
                case "hang":
                    await callersPatience.CancelAsync();
                    return await Late.Task;
                default:
                    var code = request.Host == "refuse" ? StatusCode.PermissionDenied : StatusCode.Unavailable;
                    throw new RpcException(new Status(code, "no"));
            }
        }
    }
}
