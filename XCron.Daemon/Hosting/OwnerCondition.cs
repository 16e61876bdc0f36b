using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Node.Reach;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>Answers the questions of the <see cref="Lease"/> from the parts of the node that know.</summary>
internal sealed class OwnerCondition(
    ILocalNode raft,
    ITaskReader tasks,
    FiringPipeline firing,
    SteadyTime steadyTime,
    Liveness liveness,
    Handover handover) : IOwnerCondition
{
    public bool IsBusy => firing.IsBusy;

    public bool IsUnfit => firing.LacksResources || MayHaveWrongClock || handover.MissedBeforeStart is not null;

    public bool IsDiskFull => raft.IsDiskFull;

    public bool IsCalling => firing.Dispatcher is { InFlight: > 0, Waiting: 0 };

    /// <summary>A person drains a node so that it sends nothing, even if no other node reaches a service.</summary>
    public IEnumerable<NodeId> YieldsTo => handover.Verdict.Takers.RemoveAll(tasks.Ownership.Drained.Contains);

    private bool MayHaveWrongClock => steadyTime.HasPendingJump || liveness.IsClockSuspect;
}
