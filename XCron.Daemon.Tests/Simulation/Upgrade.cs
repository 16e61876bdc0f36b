using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Keeps a cluster at an old version for as long as its plan says.</summary>
internal sealed class Upgrade(SimulationPlan plan, SimulationWorld world)
{
    private readonly byte[] _raise =
        new TaskCommand { Raise = new RaiseVersion { Version = (uint)plan.OldRelease } }.ToByteArray();

    public void Begin()
    {
        if (plan.UpgradeMs == 0)
            return;

        world.Release = plan.OldRelease;
        world.Agenda.After(1, Raise);
        if (plan.UpgradeMs != SimulationPlan.Never)
            world.Agenda.After(plan.UpgradeMs, () => world.Release = ClusterVersions.Newest);
    }

    /// <summary>At the end, every node has the version of the release that the members run.</summary>
    public void RequireDone()
    {
        if (world.Machines.FirstOrDefault(machine => machine.Process!.State.Version != world.Release) is { } other)
        {
            throw new InvalidOperationException(
                $"{other.Address} has the version {other.Process!.State.Version}; must have {world.Release}.");
        }
    }

    /// <summary>This build only proposes the newest version, so the simulation does what an old node did.</summary>
    private void Raise()
    {
        if (world.Machines.Any(machine => machine.Process?.State.Version >= plan.OldRelease))
            return;
        if (world.Machines.FirstOrDefault(static machine => machine.IsRunning)?.Process is { } process)
            process.Context.Do(() => _ = process.Raft.ProposeAsync(_raise).AsTask());
        world.Agenda.After(world.Timeouts.JobUnitMs, Raise);
    }
}
