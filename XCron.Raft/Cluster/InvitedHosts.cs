using System.Collections.Immutable;

namespace XCron.Raft.Cluster;

/// <summary>The addresses that this node's own application is adding at this moment. Thread-safe.</summary>
internal sealed class InvitedHosts
{
    // Replaced as a whole by the application's calls, and read by those of other nodes. An address is in it once for
    // each open call.
    private ImmutableList<string> _hosts = [];

    public IReadOnlyList<string> All => Volatile.Read(ref _hosts);

    public void Add(string host) => ImmutableInterlocked.Update(ref _hosts, hosts => hosts.Add(host));

    public void Remove(string host) => ImmutableInterlocked.Update(ref _hosts, hosts => hosts.Remove(host));
}
