using XCron.Daemon.Node.Cluster;
using XCron.Proto.Cluster;
using XCron.Proto.History;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Cluster;

/// <summary>Peers that only say who they are. Those that a test has not named cannot be reached.</summary>
internal sealed class KnownPeers : IPeerDialer
{
    public Dictionary<string, Func<NodeDescription>> Identities { get; } = [];

    public Func<string, CopyRequest, Task<CopyReply>?>? Copy { get; set; }

    public async Task<NodeDescription> IdentifyAsync(string address, CancellationToken cancellationToken)
    {
        await Task.Yield();
        cancellationToken.ThrowIfCancellationRequested();
        return Identities.TryGetValue(address, out var identity) ? identity() : throw Down(address);
    }

    public Task<StatusReply> StatusAsync(string address, StatusRequest request, CancellationToken cancellationToken) =>
        Task.FromException<StatusReply>(Down(address));

    public Task<ProbeReply> ProbeServiceAsync(
        string address, ProbeRequest request, CancellationToken cancellationToken) =>
        Task.FromException<ProbeReply>(Down(address));

    public Task<TestReply> TestCallbackAsync(
        string address, TestRequest request, CancellationToken cancellationToken) =>
        Task.FromException<TestReply>(Down(address));

    public Task<CopyReply> CopyHistoryAsync(string address, CopyRequest request, CancellationToken cancellationToken) =>
        Copy?.Invoke(address, request) ?? Task.FromException<CopyReply>(Down(address));

    private static PeerCallException Down(string address) => new($"{address}: down", refused: false);
}
