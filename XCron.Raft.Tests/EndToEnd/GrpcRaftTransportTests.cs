using XCron.Raft.Tests.Contracts;

namespace XCron.Raft.Tests.EndToEnd;

[Category("EndToEnd")]
internal sealed class GrpcRaftTransportTests : TransportContract, IAsyncDisposable
{
    private readonly GrpcServers _servers = new();

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    protected override Task<(IRaftTransport Transport, string Address)> CreateAsync(NodeId id) =>
        _servers.StartTransportAsync();
}
