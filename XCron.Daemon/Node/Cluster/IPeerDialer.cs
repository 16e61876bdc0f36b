using XCron.Proto.Cluster;
using XCron.Proto.History;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>Calls other daemons. Thread-safe. Every failure of a call is a <see cref="PeerCallException"/>.</summary>
internal interface IPeerDialer
{
    /// <inheritdoc cref="ClusterNode.IdentifyAsync"/>
    Task<NodeDescription> IdentifyAsync(string address, CancellationToken cancellationToken);

    Task<StatusReply> StatusAsync(string address, StatusRequest request, CancellationToken cancellationToken);

    Task<ProbeReply> ProbeServiceAsync(string address, ProbeRequest request, CancellationToken cancellationToken);

    Task<TestReply> TestCallbackAsync(string address, TestRequest request, CancellationToken cancellationToken);

    Task<CopyReply> CopyHistoryAsync(string address, CopyRequest request, CancellationToken cancellationToken);

    /// <summary>Returns null if nobody answers at the address of the member, or if a different node does.</summary>
    sealed async Task<NodeDescription?> FindAsync(Member member, CancellationToken cancellationToken)
    {
        try
        {
            // A node that has lost its data still answers at its old address, but it no longer has the member's id.
            var node = await IdentifyAsync(member.Address, cancellationToken);
            return node.Id == member.Id ? node : null;
        }
        catch (PeerCallException)
        {
            return null;
        }
    }
}
