using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Keeps the log informed of the alert addresses of this node, so that it gets turns only for these. The owner of
/// <see cref="Notifier.Shard"/> also removes the addresses that no member has.
/// </summary>
internal sealed class AddressMonitor(
    ITaskReader tasks, IReplica replica, OwnerSession self, AlertOptions options, Func<NodeId, bool> isMember,
    TimeProvider time)
{
    /// <summary>After an upgrade, the nodes get this long to list the addresses that the state already has.</summary>
    public static readonly TimeSpan ForgetsAfter = TimeSpan.FromMinutes(1);

    private long? _unlistedSince;

    /// <summary>Call this about once a second. A command that fails is repeated by the next call.</summary>
    public async Task RunOnceAsync()
    {
        if (!isMember(self.Node))
            return;

        var state = tasks.Alerts;
        var listed = state.Routes.ToLookup(static route => new NodeId(route.NodeId), static route => route.Address);
        var own = options.To.Select(static to => to.Hash).ToHashSet();
        if (options.HeartbeatUrl.Length > 0)
            own.Add(AlertFailover.Heartbeat);

        // A record with a node and no address replaces the list of that node. Below, an empty list clears that of a
        // removed node.
        if (!own.SetEquals(listed[self.Node]))
            await ProposeAsync(new RecordAlert { NodeId = self.Node.Value, Configured = { own } });
        if (tasks.Ownership.Of(Notifier.Shard) != self)
            return;

        foreach (var removed in listed.Where(node => !isMember(node.Key) && tasks.Ownership.Find(node.Key) is null))
            await ProposeAsync(new RecordAlert { NodeId = removed.Key.Value });

        var areAllListed = state.Addresses.All(known => state.Routes.Any(route => route.Address == known.Hash));
        if (areAllListed)
        {
            _unlistedSince = null;
            return;
        }

        // An empty record makes the state forget the addresses that no node lists.
        _unlistedSince ??= time.GetTimestamp();
        if (time.GetElapsedTime(_unlistedSince.Value) >= ForgetsAfter)
            await ProposeAsync(new RecordAlert());
    }

    private async Task ProposeAsync(RecordAlert record) => await replica.ProposeAsync(TaskCommands.EncodeAlert(record));
}
