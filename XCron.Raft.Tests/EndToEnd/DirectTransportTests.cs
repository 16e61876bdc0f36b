using System.Collections.Concurrent;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Contracts;

namespace XCron.Raft.Tests.EndToEnd;

internal sealed class DirectTransportTests : TransportContract
{
    private readonly ConcurrentDictionary<NodeId, DirectTransport> _all = new();

    protected override Task<(IRaftTransport Transport, string Address)> CreateAsync(NodeId id) =>
        Task.FromResult<(IRaftTransport, string)>((new DirectTransport($"node{id}:1", _all), $"node{id}:1"));
}
