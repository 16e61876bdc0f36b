using XCron.Raft.Tests.Contracts;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Simulation;

internal sealed class SimulatedTransportTests : TransportContract
{
    private readonly VirtualTime _time = new();
    private readonly Dictionary<NodeId, SimulatedNode> _machines = [];
    private readonly SimulatedNetwork _network;

    public SimulatedTransportTests() => _network = new(new NetworkPlan(), _time, new Random(1));

    protected override Task<(IRaftTransport Transport, string Address)> CreateAsync(NodeId id)
    {
        var watch = new NobodyWatches();
        var node = _machines[id] = new(id, Sample.Membership, new() { Seed = 1 }, _time, Of, new(1)) { Watch = watch };
        node.Transport = Of(node);
        return Task.FromResult<(IRaftTransport, string)>((node.Transport, node.Address));

        SimulatedTransport Of(SimulatedNode owner) => new(owner, _network, _machines.GetValueOrDefault, watch);
    }

    protected override Task PassAsync()
    {
        _time.Advance(5);
        _network.DeliverDue();
        return Task.CompletedTask;
    }
}
