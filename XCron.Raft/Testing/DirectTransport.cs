using System.Collections.Concurrent;
using XCron.Raft.Core;
using XCron.Raft.Runtime;

namespace XCron.Raft.Testing;

/// <summary>Nodes of one process that put messages into each other's inboxes, on the sender's thread.</summary>
internal sealed class DirectTransport(string address, ConcurrentDictionary<NodeId, DirectTransport> all)
    : TransportDouble(address, static () => Environment.TickCount64)
{
    /// <summary>Whether the network between this node and the one at an address is cut.</summary>
    public Func<string, bool> IsCutFrom { get; init; } = static _ => false;

    public override void Start(IRaftTransportHost host)
    {
        base.Start(host);
        all[host.Self] = this;
    }

    /// <summary>Tells the node which peers it has lost, so that it need not wait for a timeout.</summary>
    public void ReportLosses()
    {
        foreach (var peer in all.Keys.Where(peer => IsRunning && peer != Host!.Self && CannotReach(peer)))
            Host!.PeerExited(peer);
    }

    protected override bool IsBlocked(NodeId peer) => Find(peer) is { } other && IsCutFrom(other.Address);

    protected override TransportDouble? Find(NodeId id) => all.GetValueOrDefault(id);

    protected override void Carry(Message message) => ReceiverOf(message)?.Deliver(message);

    protected override void CarrySnapshot(
        NodeId from, byte[] content, long offset, ISnapshotSink sink, CancellationToken cancellation) => _ = Task.Run(
        () =>
        {
            if (offset < content.Length && !cancellation.IsCancellationRequested)
                sink.Chunk(offset, content.Length, content.AsSpan((int)offset));
            sink.Ended();
        },
        CancellationToken.None);
}
