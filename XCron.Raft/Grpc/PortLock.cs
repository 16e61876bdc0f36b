namespace XCron.Raft.Grpc;

/// <summary>
/// Knows whether the streams are closed to other nodes: this node is <see cref="ClusterRules.IsLocked">locked</see> and
/// the only member. The members change while streams are open, so ask again for each message. Thread-safe.
/// </summary>
/// <param name="isLocked">Whether the node is locked now.</param>
/// <param name="hasLaneTo">Whether this node keeps a stream open to that one.</param>
internal sealed class PortLock(Func<bool> isLocked, Func<NodeId, bool> hasLaneTo)
{
    // Written by the node's loop, and read by the streams.
    private volatile bool _hasPeers;

    public bool IsClosed => !_hasPeers && isLocked();

    public void SetPeers(IReadOnlyList<Member> peers) => _hasPeers = peers.Count > 0;

    /// <summary>
    /// A node that was just removed is still heard, for as long as it is told of its removal. If it was the leader,
    /// it has to finish that change and to hand over.
    /// </summary>
    public bool IsClosedTo(NodeId sender) => IsClosed && !hasLaneTo(sender);
}
