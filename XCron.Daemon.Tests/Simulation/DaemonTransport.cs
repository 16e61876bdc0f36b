using XCron.Raft;
using XCron.Raft.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Runtime;
using XCron.Raft.Testing;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Carries the log's messages and snapshots for one process, and nothing more once that is gone.</summary>
internal sealed class DaemonTransport(
    NodeId self, string address, DaemonNetwork network, Func<NodeId, TransportDouble?> find)
    : TransportDouble(address, () => network.NowMs)
{
    private const int PieceBytes = 4096;
    private const int EntryHeaderBytes = 24;

    private readonly NodeId _self = self;
    private readonly DaemonNetwork _network = network;

    protected override TransportDouble? Find(NodeId id) => find(id);

    protected override void Carry(Message message)
    {
        if (Route.LaneOf(message) == Lane.Replicate && !Route.IsAnswer(message)
            && !_network.PassesLane(_self, message.To, BytesOf(message)))
            return;

        if (message is Message.AppendRequest or Message.SnapshotOffer)
            _network.TryCarryLog(_self, message.To, () => ReceiverOf(message)?.Deliver(message));
        else
            _network.TryCarry(_self, message.To, () => ReceiverOf(message)?.Deliver(message));
    }

    protected override void CarrySnapshot(
        NodeId from, byte[] content, long offset, ISnapshotSink sink, CancellationToken cancellation) =>
        new Pull(this, from, content, sink, cancellation).GoOn(offset);

    private static int BytesOf(Message message) => message switch
    {
        Message.AppendRequest append => append.Entries.Sum(static entry => EntryHeaderBytes + entry.Payload.Length),
        Message.ProposeRequest propose => propose.Proposals.Sum(static one => EntryHeaderBytes + one.Payload.Length),
        _ => 0,
    };

    /// <summary>A snapshot that comes piece by piece; the first that is lost breaks the stream.</summary>
    private sealed class Pull(
        DaemonTransport transport, NodeId from, byte[] bytes, ISnapshotSink sink, CancellationToken cancellation)
    {
        public void GoOn(long offset)
        {
            var left = bytes.Length - offset;
            if (left <= 0 || cancellation.IsCancellationRequested
                || transport._network.LosesLarge(from, transport._self, (int)Math.Min(PieceBytes, left))
                || !transport._network.TryCarry(from, transport._self, () => Arrive(offset)))
                transport._network.Notice(End);
        }

        private void Arrive(long offset)
        {
            if (!transport.IsRunning)
                return;

            var piece = bytes.AsSpan((int)offset, (int)Math.Min(PieceBytes, bytes.Length - offset));
            if (sink.Chunk(offset, bytes.Length, piece))
                GoOn(offset + piece.Length);
            else
                transport._network.Notice(End);
        }

        private void End()
        {
            if (transport.IsRunning)
                sink.Ended();
        }
    }
}
