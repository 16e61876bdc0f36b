using XCron.Raft;
using XCron.Raft.Tests.Contracts;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

internal sealed class DaemonTransportTests : TransportContract
{
    private readonly VirtualTime _time = new();
    private readonly Dictionary<NodeId, DaemonTransport> _all = [];
    private readonly DaemonNetwork _network;

    public DaemonTransportTests() => _network = new(_time, new Random(1));

    protected override Task<(IRaftTransport Transport, string Address)> CreateAsync(NodeId id)
    {
        var transport = _all[id] = new(id, $"node{id}:1", _network, _all.GetValueOrDefault);
        return Task.FromResult<(IRaftTransport, string)>((transport, transport.Address));
    }

    protected override Task PassAsync()
    {
        _time.Advance(5);
        _network.DeliverDue();
        return Task.CompletedTask;
    }
}
