using System.Net.Sockets;
using Grpc.Core;
using XCron.Raft.Grpc;

namespace XCron.Raft.Tests.Grpc;

/// <summary>What shows that a peer's process has ended, and what does not.</summary>
internal sealed class PeerProcessesTests
{
    private static readonly NodeId Peer = new(7);

    // As the HTTP client tells it through gRPC.
    private static readonly RpcException Refusal = Failure(SocketError.ConnectionRefused);

    private readonly List<NodeId> _exited = [];
    private PeerProcesses _processes = null!;

    [SetUp]
    public void SetUp()
    {
        _exited.Clear();
        _processes = new PeerProcesses(_exited.Add);
    }

    [Test]
    public void A_failure_to_connect_counts_until_the_peer_opens_a_stream()
    {
        _processes.Failed(Peer, Refusal);
        Assert.That(_processes.HasFailed(Peer));

        _processes.TryAdmit(Peer, 1);

        Assert.That(_processes.HasFailed(Peer), Is.False);
    }

    [Test]
    public void A_process_has_ended_when_all_its_streams_have_and_a_connection_is_refused([Values] bool refusedFirst)
    {
        _processes.Reached(Peer, 1);
        _processes.Reached(Peer, 1);
        _processes.Closed(Peer, 1, isOutgoing: true);
        if (refusedFirst)
            _processes.Failed(Peer, Refusal);
        Assert.That(_exited, Is.Empty, "a stream is open");

        _processes.Closed(Peer, 1, isOutgoing: true);
        _processes.Failed(Peer, Refusal);
        _processes.Failed(Peer, Refusal);

        Assert.That(_exited, Is.EqualTo(new[] { Peer }), "once");
    }

    [TestCase(SocketError.TimedOut)]
    [TestCase(SocketError.ConnectionReset)]
    [TestCase(SocketError.HostUnreachable)]
    public void Other_failures_prove_nothing(SocketError error)
    {
        _processes.Reached(Peer, 1);
        _processes.Closed(Peer, 1, isOutgoing: true);

        _processes.Failed(Peer, Failure(error));
        _processes.Failed(Peer, new IOException("the stream ended before the handshake"));

        Assert.That(_exited, Is.Empty);
    }

    [Test]
    public void Another_process_that_answers_shows_that_the_one_before_has_ended()
    {
        _processes.Reached(Peer, 1);
        _processes.Reached(Peer, 2);
        _processes.Closed(Peer, 1, isOutgoing: true);
        Assert.That(_exited, Is.EqualTo(new[] { Peer }));

        _processes.Failed(Peer, Refusal);
        Assert.That(_exited, Has.Count.EqualTo(1), "a stream to the new one is open");
        _processes.Closed(Peer, 2, isOutgoing: true);

        Assert.That(_exited, Has.Count.EqualTo(2));
    }

    [Test]
    public void A_refusal_from_before_the_last_stream_says_nothing()
    {
        _processes.Failed(Peer, Refusal);
        _processes.Reached(Peer, 1);
        _processes.Failed(Peer, Refusal);
        _processes.Reached(Peer, 1);
        _processes.Closed(Peer, 1, isOutgoing: true);
        _processes.Closed(Peer, 1, isOutgoing: true);

        Assert.That(_exited, Is.Empty);
    }

    [Test]
    public void A_copy_of_a_node_is_refused_while_the_node_responds_at_its_address()
    {
        Assert.That(_processes.TryAdmit(Peer, 1), Is.True);
        _processes.Reached(Peer, 1);

        Assert.That(_processes.TryAdmit(Peer, 2), Is.False, "the copy");
        Assert.That(_processes.TryAdmit(Peer, 1), Is.True, "the node itself");
        Assert.That(_exited, Is.Empty);

        _processes.Closed(Peer, 1, isOutgoing: true);
        Assert.That(_processes.TryAdmit(Peer, 2), Is.True, "the node has restarted");
        Assert.That(_exited, Is.EqualTo(new[] { Peer }));
    }

    private static RpcException Failure(SocketError error) => new(new Status(
        StatusCode.Unavailable,
        "Error starting gRPC call.",
        new HttpRequestException("Connection failed", new SocketException((int)error))));
}
