using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Reach;
using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Hosting;

/// <summary>Passes each request of another node to the part of this node that answers it.</summary>
/// <param name="history">Null if this node has no history.</param>
internal sealed class PeerRequests(
    ILocalNode raft, AddressTrust trust, ClusterView cluster, Probes probes, TestCalls tests, NodeHistory? history)
    : IPeerRequests
{
    public bool IsPortClosed => trust.IsPeerPortClosed(raft.Status);

    public StatusReply ReadStatus(StatusRequest request) => cluster.ReadOwnStatus(request);

    public Task<ProbeReply> ProbeServiceAsync(ProbeRequest request, CancellationToken cancellationToken) =>
        probes.AnswerAsync(request, cancellationToken);

    public Task<TestReply> TestCallbackAsync(TestRequest request, CancellationToken cancellationToken) =>
        tests.AnswerAsync(request, cancellationToken);

    public Task<CopyReply> CopyHistoryAsync(CopyRequest request, CancellationToken cancellationToken) =>
        history is null ? Task.FromResult(new CopyReply()) : history.Copier.AnswerAsync(request, cancellationToken);
}
