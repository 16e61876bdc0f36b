using XCron.Raft.Core;
using XCron.Raft.Storage;

namespace XCron.Raft.Runtime;

/// <summary>The part of a node that a transport uses. Thread-safe. No member blocks.</summary>
internal interface IRaftTransportHost
{
    NodeId Self { get; }

    Guid ClusterId { get; }

    /// <summary>How often the cluster was recovered from a lost majority, as far as this node knows.</summary>
    long Epoch { get; }

    /// <summary>A random number that identifies this process of the node. Never 0.</summary>
    long ProcessTag { get; }

    /// <inheritdoc cref="IRaftTransport.Origin"/>
    Origin? Origin { get; }

    /// <summary>
    /// Another node of this cluster has a newer epoch, so the cluster was recovered without this node.
    /// </summary>
    void Superseded(long epoch);

    /// <summary>Receives a message from a peer. Drops it if too many are waiting, which Raft tolerates.</summary>
    void Deliver(Message message);

    /// <summary>A stream to this peer broke, so its last messages may be lost.</summary>
    void PeerDisconnected(NodeId peer);

    /// <summary>This peer's process has ended. Called only if this is almost certain.</summary>
    void PeerExited(NodeId peer);

    /// <summary>Opens the file of a snapshot for a peer, or returns null if this node does not have it.</summary>
    SnapshotSource? OpenSnapshot(LogIndex index, Term entryTerm);
}

/// <summary>Receives the bytes of a snapshot in order. Called by one thread at a time. Can block on the disk.</summary>
internal interface ISnapshotSink
{
    /// <returns>False to end the transfer.</returns>
    bool Chunk(long offset, long totalBytes, ReadOnlySpan<byte> content);

    /// <summary>The stream has ended or failed. Called exactly once, after the last chunk.</summary>
    void Ended();
}
