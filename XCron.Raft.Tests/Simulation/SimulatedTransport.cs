using XCron.Raft.Core;
using XCron.Raft.Runtime;
using XCron.Raft.Testing;

namespace XCron.Raft.Tests.Simulation;

/// <summary>One process's end of the simulated network.</summary>
/// <param name="owner">Whose process it is.</param>
/// <param name="network">What carries.</param>
/// <param name="find">The machine with an id, or null.</param>
/// <param name="watch">Sees every message leave and arrive.</param>
internal sealed class SimulatedTransport(
    SimulatedNode owner, SimulatedNetwork network, Func<NodeId, SimulatedNode?> find, IMessageWatch watch)
    : TransportDouble(owner.Address, () => network.NowMs)
{
    private const int ChunkBytes = 256;

    protected override TransportDouble? Find(NodeId id) => find(id)?.Transport;

    protected override bool IsBlocked(NodeId peer) => network.IsBlocked(owner.Id, peer);

    protected override void Carry(Message message)
    {
        watch.Sent(owner, message);
        var isLarge = message is Message.AppendRequest { Entries.Length: > 0 } or Message.ProposeRequest
            or Message.TrialLoad;
        if (!isLarge || !network.IsNarrow(message.From, message.To))
            network.Carry(message.From, message.To, () => Deliver(message), static () => { });
    }

    protected override void CarrySnapshot(
        NodeId from, byte[] content, long offset, ISnapshotSink sink, CancellationToken cancellation)
    {
        watch.Fetches(owner, offset);
        FetchChunk(from, content, offset, sink, cancellation);
    }

    private void Deliver(Message message)
    {
        if (ReceiverOf(message) is not { } receiver)
            return;

        watch.Arrives(find(message.To)!, message);
        receiver.Deliver(message);
    }

    // A stream keeps its order: the next chunk leaves when the last one arrived; the first that is lost ends it.
    private void FetchChunk(
        NodeId from, byte[] content, long offset, ISnapshotSink sink, CancellationToken cancellation)
    {
        if (!IsRunning)
            return;

        var count = (int)Math.Min(ChunkBytes, content.Length - offset);
        if (count <= 0 || cancellation.IsCancellationRequested)
        {
            End(sink);
            return;
        }

        var isOpen = true; // a stream does not double: whatever comes of its next chunk comes once
        network.Carry(
            from,
            owner.Id,
            () => Once(() => owner.Guard(() => Take(from, content, offset, count, sink, cancellation))),
            () => Once(() => End(sink)));

        void Once(Action act)
        {
            if (!isOpen || !IsRunning)
                return;

            isOpen = false;
            act();
        }
    }

    private void Take(
        NodeId from, byte[] content, long offset, int count, ISnapshotSink sink, CancellationToken cancellation)
    {
        if (sink.Chunk(offset, content.Length, content.AsSpan((int)offset, count)))
            FetchChunk(from, content, offset + count, sink, cancellation);
        else
            End(sink);
    }

    private void End(ISnapshotSink sink) => network.CarrySurely(() =>
    {
        if (IsRunning)
            owner.Guard(sink.Ended);
    });
}

/// <summary>Who sees what passes between simulated nodes.</summary>
internal interface IMessageWatch
{
    void Sent(SimulatedNode from, Message message);

    void Arrives(SimulatedNode at, Message message);

    /// <summary>A snapshot's stream is asked for, from this byte on.</summary>
    void Fetches(SimulatedNode node, long offset);
}
