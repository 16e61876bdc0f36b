using XCron.Raft.Core;
using XCron.Raft.Runtime;

namespace XCron.Raft;

/// <summary>
/// Sends the messages of a node to the other nodes. Only this library can implement it, because the messages are not
/// public. A transport belongs to one node, which starts and disposes it.
/// </summary>
public interface IRaftTransport : IAsyncDisposable
{
    /// <summary>What this process tells its peers. Set before the start. Null if its address is not known.</summary>
    internal Origin? Origin { get; set; }

    /// <summary>Starts the transport. Called once.</summary>
    internal void Start(IRaftTransportHost host);

    /// <summary>
    /// Sets the current peers. Called by the node's loop, so it must not block. Removed peers can still receive
    /// messages for a while, so that they learn of their removal.
    /// </summary>
    internal void SetPeers(IReadOnlyList<Member> peers);

    /// <summary>
    /// Sends or drops the message, and never blocks. Messages to the same peer on the same lane keep their order.
    /// A request needs the receiver's address. An answer needs none, because it returns the way the request came.
    /// </summary>
    internal void Send(Message message);

    /// <summary>Whether requests to this peer are dropped because connecting to it fails. Never blocks.</summary>
    internal bool CannotReach(NodeId peer);

    /// <summary>
    /// Downloads a peer's snapshot into the sink, starting at an offset, until it is complete or fails. It is enough
    /// that one of the two nodes has the address of the other.
    /// </summary>
    internal void FetchSnapshot(
        NodeId from,
        LogIndex index,
        Term entryTerm,
        long offset,
        ISnapshotSink sink,
        CancellationToken cancellationToken);
}
