using Google.Protobuf;
using Grpc.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Grpc;

/// <summary>"wrong cluster id, wrong node id refused at handshake"; and what versions may meet.</summary>
internal sealed class HandshakeTests
{
    private const string Secret = "the secret of the tests";

    private readonly NodeAssembly _host = new ExecutorCluster(1).Nodes[0].Process!;

    [Test]
    public void Who_belongs_to_the_cluster_may_speak() =>
        Assert.That(() => Handshake.Check(Hello(), _host.Self, _host, new(Secret)), Throws.Nothing);

    [Test]
    public void A_stranger_is_refused_for_good_and_told_why()
    {
        var foreign = Hello();
        foreign.ClusterId = ByteString.CopyFrom(Guid.NewGuid().ToByteArray());
        var nameless = Hello();
        nameless.ClusterId = ByteString.Empty;
        var spy = Hello();
        spy.SharedSecret = "another";
        var future = Hello();
        (future.ProtocolMin, future.ProtocolMax) = (3, 4);

        using (Assert.EnterMultipleScope())
        {
            AssertRefused(foreign, _host.Self, "cluster id differs");
            AssertRefused(nameless, _host.Self, "cluster id differs");
            AssertRefused(spy, _host.Self, "secret is wrong");
            AssertRefused(Hello(), new NodeId(99), "this node is");
            AssertRefused(future, _host.Self, "protocol 3-4; this node supports 2-2");
            AssertRefused(null, _host.Self, "did not start with a handshake");
        }
    }

    [Test]
    public void A_newer_peer_that_still_speaks_this_protocol_may_speak()
    {
        var newer = Hello();
        newer.ProtocolMax = 5;

        Assert.That(() => Handshake.Check(newer, _host.Self, _host, new(Secret)), Throws.Nothing);
    }

    [Test]
    public void The_caller_checks_the_secret_and_the_node_of_an_answer()
    {
        var peer = new Member(new NodeId(2), "b:1");

        Assert.That(() => Check(peer.Id, Secret), Throws.Nothing);
        Assert.That(() => Check(peer.Id, "another"), Throws.TypeOf<RpcException>());
        Assert.That(() => Check(new NodeId(3), Secret), Throws.TypeOf<RpcException>());

        void Check(NodeId from, string secret) => Handshake.CheckAnswer(
            new() { From = from.Value, To = _host.Self.Value, Hello = Handshake.HelloOf(_host, secret) },
            peer, peer.Address, _host, new(Secret));
    }

    // Such a call can make a node that is alone refuse all writes.
    [TestCase(Secret, ExpectedResult = true)]
    [TestCase("another", ExpectedResult = false)]
    public bool A_call_of_another_cluster_is_believed_only_with_the_secret(string secret)
    {
        var hello = Handshake.HelloOf(_host, secret);
        (hello.ClusterId, hello.Seat) = (ByteString.CopyFrom(Guid.NewGuid().ToByteArray()), "node1:1");

        return Handshake.ForeignCallOf(hello, _host.ClusterId, new(Secret)) is not null;
    }

    [Test]
    public void A_call_of_another_cluster_that_names_no_seat_is_not_reported()
    {
        var hello = Hello();
        (hello.ClusterId, hello.Address) = (ByteString.CopyFrom(Guid.NewGuid().ToByteArray()), "");

        Assert.That(Handshake.ForeignCallOf(hello, _host.ClusterId, new(Secret)), Is.Null);
    }

    private Hello Hello() => Handshake.HelloOf(_host, Secret);

    private void AssertRefused(Hello? hello, NodeId to, string why)
    {
        var refusal = Assert.Throws<RpcException>(() => Handshake.Check(hello, to, _host, new(Secret)));
        Assert.That(refusal!.Status.Detail, Does.Contain(why));
        Assert.That(Handshake.IsRefusal(refusal), "the caller closes its connection");
    }
}
