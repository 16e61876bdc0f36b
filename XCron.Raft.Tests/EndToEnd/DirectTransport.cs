using System.Collections.Concurrent;
using XCron.Raft.Core;
using XCron.Raft.Runtime;
using XCron.Raft.Tests.Contracts;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Nodes of one process that put messages into each other's inboxes, on the sender's thread.</summary>
internal sealed class DirectTransport(string address, ConcurrentDictionary<NodeId, DirectTransport> all)
    : TransportDouble(address, static () => Environment.TickCount64)
{
    public override void Start(IRaftTransportHost host)
    {
        base.Start(host);
        all[host.Self] = this;
    }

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
