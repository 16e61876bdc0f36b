using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Lets the API keys protect peer_port too, on a node that has keys or a sign-in, but neither a shared secret nor TLS
/// between nodes. See "Who may join" in docs/internals/raft.md. Thread-safe.
/// </summary>
internal sealed class PeerPortLock
{
    // Replaced by reloads of the configuration. Null while the node is not locked.
    private volatile byte[]? _key;

    /// <inheritdoc cref="ClusterRules.IsLocked"/>
    public bool IsLocked => _key is not null;

    /// <inheritdoc cref="ClusterRules.AdmissionKey"/>
    public ReadOnlyMemory<byte> Key => _key;

    /// <param name="key">Null unlocks the port. An empty key locks it, and admits nobody.</param>
    public void Replace(byte[]? key) => _key = key;

    /// <summary>Whether every caller is a stranger, because this node is no member beside others.</summary>
    /// <param name="raft">Null until the node runs.</param>
    public bool IsClosed(RaftStatus? raft)
    {
        var isOneOfSeveral = raft is { Membership.Members.Length: > 1 } && raft.Membership.Find(raft.Self) is not null;
        return IsLocked && !isOneOfSeveral;
    }
}
