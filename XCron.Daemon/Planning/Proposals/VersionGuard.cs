using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Planning.Proposals;

/// <summary>
/// Keeps all commands out of the log while the cluster version is below <see cref="ClusterVersions.Floor"/>. They would
/// be applied by older rules than they were made for, or stop an older member. The loops and the API wait for the
/// floor anyway, so this is the second fence. Thread-safe.
/// </summary>
internal sealed class VersionGuard(IReplica replica, ITaskReader tasks) : IReplica
{
    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) =>
        tasks.Version >= ClusterVersions.Floor
            ? replica.ProposeAsync(command)
            : new(new ProposeOutcome.Rejected(RejectReason.NoLeader));

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        replica.ReadBarrierAsync(cancellationToken);
}
