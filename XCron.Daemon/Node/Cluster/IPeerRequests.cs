using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// What this node does for other nodes. <see cref="ClusterPeerService"/> calls these methods after it has checked the
/// caller. <see cref="IPeerDialer"/> is the calling side.
/// </summary>
internal interface IPeerRequests
{
    /// <summary>See <see cref="AddressTrust.IsPeerPortClosed"/>. A closed port answers only for the status.</summary>
    bool IsPortClosed { get; }

    StatusReply ReadStatus(StatusRequest request);

    Task<ProbeReply> ProbeServiceAsync(ProbeRequest request, CancellationToken cancellationToken);

    Task<TestReply> TestCallbackAsync(TestRequest request, CancellationToken cancellationToken);

    /// <summary>The reply is empty if this node has no history.</summary>
    Task<CopyReply> CopyHistoryAsync(CopyRequest request, CancellationToken cancellationToken);
}
