using Grpc.Core;
using XCron.Raft.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Grpc;

internal sealed class EpochHandshakeTests
{
    private static readonly Guid Cluster = new(1, 2, 3, new byte[8]);
    private static readonly Node Host = new(new NodeId(1), Cluster, Epoch: 1);

    [SetUp]
    public void SetUp() => Host.SupersededBy.Clear();

    [Test]
    public void Nodes_of_one_cluster_and_epoch_are_let_in() =>
        Assert.That(() => Check(new Node(new NodeId(2), Cluster, Epoch: 1)), Throws.Nothing);

    [TestCase(0, "this cluster was recovered and now has epoch 1, but the caller's data has epoch 0")]
    [TestCase(2, "the cluster was recovered without this node and now has epoch 2")]
    public void Another_epoch_is_refused_for_good_whichever_is_older(int epoch, string why)
    {
        var refusal = Assert.Throws<RpcException>(() => Check(new Node(new NodeId(2), Cluster, epoch)));

        Assert.That(refusal!.Status.Detail, Does.Contain(why));
        Assert.That(Handshake.IsRefusal(refusal), Is.True);
        long? told = epoch == 0 ? 1 : null;
        Assert.That(Handshake.NewerEpochOf(refusal), Is.EqualTo(told), "told to the older side");
        Assert.That(string.Join(",", Host.SupersededBy), Is.EqualTo(epoch == 2 ? "2" : ""), "the older side knows it");
    }

    [Test]
    public void A_version_that_knows_no_epochs_is_of_the_first()
    {
        var hello = Handshake.HelloOf(Host with { Epoch = 0 }, "");
        var older = Hello.Parser.ParseFrom(Google.Protobuf.MessageExtensions.ToByteArray(hello));

        Assert.That(() => Handshake.Check(older, Host.Self, Host with { Epoch = 0 }, new()), Throws.Nothing);
        Assert.That(() => Handshake.Check(older, Host.Self, Host, new()), Throws.InstanceOf<RpcException>());
    }

    [TestCase("old:1", false, ExpectedResult = false, Description = "A stale name has led to the original.")]
    [TestCase("new:1", false, ExpectedResult = true)]
    [TestCase("next:1", true, ExpectedResult = true)]
    public bool A_lane_is_kept_only_to_a_process_that_has_the_seat_or_asks_for_it(string address, bool isMoving)
    {
        var answering = new Node(new NodeId(2), Cluster, Epoch: 1) { Origin = new(address) { IsMoving = isMoving } };
        var answer = new Envelope { From = 2, To = 1, Hello = Handshake.HelloOf(answering, "") };
        var host = Host with { Origin = new("own:1") };
        try
        {
            return Handshake.CheckAnswer(answer, new Member(answering.Self, "new:1"), "new:1", host, new()) is not null;
        }
        catch (RpcException refusal) when (Handshake.IsRefusal(refusal))
        {
            return false;
        }
    }

    // A node that learns of a newer epoch stops.
    [Test]
    public void A_newer_epoch_is_not_believed_without_the_secret_or_from_another_cluster()
    {
        var newer = new Node(new NodeId(2), Cluster, Epoch: 2);

        Assert.Throws<RpcException>(() => Handshake.Check(Handshake.HelloOf(newer, "a"), Host.Self, Host, new("b")));
        Assert.Throws<RpcException>(() => Check(newer with { ClusterId = Guid.NewGuid() }));

        Assert.That(Host.SupersededBy, Is.Empty);
    }

    private static void Check(Node caller) => Handshake.Check(Handshake.HelloOf(caller, ""), Host.Self, Host, new());

    private sealed record Node(NodeId Self, Guid ClusterId, long Epoch) : IRaftTransportHost
    {
        public long ProcessTag => 1;

        public Origin? Origin { get; init; }

        public List<long> SupersededBy { get; } = [];

        public void Superseded(long epoch) => SupersededBy.Add(epoch);

        public void Deliver(Message message) => throw new NotSupportedException();

        public void PeerDisconnected(NodeId peer) => throw new NotSupportedException();

        public void PeerExited(NodeId peer) => throw new NotSupportedException();

        public SnapshotSource? OpenSnapshot(LogIndex index, Term entryTerm) => throw new NotSupportedException();
    }
}
