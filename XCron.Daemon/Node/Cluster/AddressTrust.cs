using System.Collections.Immutable;
using System.Net;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// What the API and peer_port share about callers without a credential: [auth] trusted_networks, and the addresses that
/// were refused. XCron.Raft knows the machines of the cluster. Thread-safe.
/// </summary>
internal sealed class AddressTrust(IReadOnlyList<IPNetwork> networks, TimeProvider time)
{
    /// <summary>Only the latest addresses are kept.</summary>
    public const int MaxRefused = 10;

    private static readonly TimeSpan RefusalMemory = TimeSpan.FromHours(1);

    // Replaced by all calls, read by status. The latest refusal is last.
    private ImmutableArray<(IPAddress Address, long Timestamp)> _refused = [];

    // Written by reloads of the configuration, read by calls.
    private volatile bool _isPeerPortLocked;

    /// <summary>
    /// Whether the node has keys or a sign-in, but neither a shared secret nor TLS between nodes. See <see
    /// cref="ClusterRules.IsLocked"/>.
    /// </summary>
    public bool IsPeerPortLocked
    {
        get => _isPeerPortLocked;
        set => _isPeerPortLocked = value;
    }

    /// <summary>The addresses that were refused in the last hour, and have not got in since.</summary>
    public IEnumerable<IPAddress> Refused =>
        from refusal in _refused
        where time.GetElapsedTime(refusal.Timestamp) < RefusalMemory
        select refusal.Address;

    public bool IsInTrustedNetwork(IPAddress address) => networks.Any(network => network.Contains(address));

    public void Note(IPAddress address, bool isTrusted)
    {
        var now = time.GetTimestamp();
        ImmutableInterlocked.Update(ref _refused, refused =>
        {
            var others = refused.RemoveAll(refusal => refusal.Address.Equals(address));
            return isTrusted ? others : [.. others.TakeLast(MaxRefused - 1), (address, now)];
        });
    }

    /// <summary>Whether no caller of peer_port can be a member, because this node is no member beside others.</summary>
    /// <param name="raft">Null until the node runs.</param>
    public bool IsPeerPortClosed(RaftStatus? raft)
    {
        var isOneOfSeveral = raft is { Membership.Members.Length: > 1 } && raft.Membership.Find(raft.Self) is not null;
        return IsPeerPortLocked && !isOneOfSeveral;
    }
}
