using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using XCron.Proto.Tasks;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Grpc.Wire;
using Change = XCron.Raft.Cluster.Wire.MemberRequest.Types.Action;
using DaemonPeer = XCron.Proto.Cluster.ClusterPeer;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Calls the peer port of a single node that has only API keys, as a program without a key could.</summary>
[Category("EndToEnd")]
internal sealed class LockedPeerPortTests : KeyedDaemons
{
    private const ulong CallerId = 77;

    private DaemonProcess _node = null!;
    private GrpcChannel _channel = null!;
    private IdentifyReply _identity = null!;

    [SetUp]
    public async Task ConnectAsync()
    {
        _node = await StartAsync(WithKey(Daemons.Add()));
        await _node.CreateOneShotAsync(InAnHour, Receiver.Url);
        _channel = GrpcChannel.ForAddress($"http://{_node.Address}");
        _identity = await new ClusterPeer.ClusterPeerClient(_channel).IdentifyAsync(new IdentifyRequest());
    }

    [TearDown]
    public void Disconnect() => _channel.Dispose();

    [Test]
    public async Task The_port_says_who_and_how_the_node_is_and_does_nothing_else()
    {
        var daemon = new DaemonPeer.ClusterPeerClient(_channel);
        var definition = new TaskDefinition { Url = Receiver.Url }.ToByteString();
        var snapshot = new FetchSnapshotRequest { Hello = HelloOf(epoch: 0), From = CallerId, To = _identity.NodeId };
        using var fetch = new RaftPeer.RaftPeerClient(_channel).FetchSnapshot(snapshot);
        Func<Task>[] refused =
        [
            () => daemon.TestCallbackAsync(new() { Definition = definition }).ResponseAsync,
            () => daemon.ProbeServiceAsync(new() { Origin = Receiver.Url }).ResponseAsync,
            () => daemon.CopyHistoryAsync(new()).ResponseAsync,
            () => fetch.ResponseStream.MoveNext(),
            () => SendAsync(HelloOf(epoch: 5)),
        ];

        using var _ = Assert.EnterMultipleScope();
        foreach (var call in refused)
        {
            var refusal = Assert.ThrowsAsync<RpcException>(() => call());
            Assert.That(refusal?.StatusCode, Is.EqualTo(StatusCode.FailedPrecondition));
        }

        foreach (var action in (Change[])[Change.Add, Change.TakeIn, Change.Remove, Change.TransferLeader])
            Assert.That((await AskAsync(action)).Status, Is.EqualTo(MemberReply.Types.Status.Refused), $"{action}");
        Assert.That((await daemon.StatusAsync(new())).Condition.FollowsLog);
        Assert.That(await ListAsync(_node, "status", "problems"), Is.Empty);

        // A caller that claims to lead does not replace the leader, but a person is told.
        var (_, term) = await Daemons.LeaderAsync(_node);
        await SendAsync(HelloOf(epoch: 0), new Envelope { Term = term + 100, Heartbeat = new Heartbeat() });
        await _node.CreateOneShotAsync(InAnHour, Receiver.Url);
        Assert.That((await Daemons.LeaderAsync(_node)).Term, Is.EqualTo(term));
        var problems = await ListAsync(_node, "status", "problems");
        Assert.That(problems.Select(static one => $"{one.GetProperty("kind")}"), Is.EqualTo(["second_cluster"]));
    }

    private Hello HelloOf(long epoch) => new()
    {
        ClusterId = _identity.ClusterId, ProtocolMin = 2, ProtocolMax = 2, Epoch = epoch, Process = 1,
        Address = "127.0.0.1:1", Seat = _node.Address, Dialled = _node.Address,
    };

    private async Task<MemberReply> AskAsync(Change action) =>
        await new ClusterPeer.ClusterPeerClient(_channel).ChangeMembersAsync(new MemberRequest
        {
            Action = action, Host = _node.Address, NodeId = CallerId, ClusterId = _identity.ClusterId, Forwarded = true,
        });

    /// <summary>Opens a stream, and returns when the node has read all of it.</summary>
    private async Task SendAsync(Hello hello, params Envelope[] messages)
    {
        using var stream = new RaftPeer.RaftPeerClient(_channel).Control();
        await stream.RequestStream.WriteAsync(new Envelope { From = CallerId, To = _identity.NodeId, Hello = hello });
        await stream.ResponseStream.MoveNext();
        foreach (var message in messages)
            await stream.RequestStream.WriteAsync(new Envelope(message) { From = CallerId, To = _identity.NodeId });
        await stream.RequestStream.CompleteAsync();
        Assert.That(await stream.ResponseStream.MoveNext(), Is.False, "the node answers nothing");
    }
}
