using XCron.Raft;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Faults under which every process lives and answers. They last until the storm is healed.</summary>
internal sealed class GreyFaults(SimulationWorld world)
{
    public static readonly FaultKind[] Kinds =
    [
        FaultKind.LargeLossAtOne, FaultKind.LargeLossOnAll, FaultKind.LongFlushesOfOne, FaultKind.LongFlushesOfAll,
        FaultKind.CutInPieces,
    ];

    public void Begin(FaultKind kind, SimulatedMachine victim, long lengthMs)
    {
        var random = world.Random;
        var isOfAll = kind is FaultKind.LargeLossOnAll or FaultKind.LongFlushesOfAll;
        var victims = isOfAll ? world.Machines : [victim];
        switch (kind)
        {
            case FaultKind.LargeLossAtOne or FaultKind.LargeLossOnAll:
                foreach (var machine in victims)
                    world.Network.LoseLargeAt(machine.Id);
                break;
            case FaultKind.LongFlushesOfOne or FaultKind.LongFlushesOfAll:
                var flushMs = random.Next(1500, 6000);
                foreach (var machine in victims)
                    machine.FlushMs = flushMs;
                break;
            case FaultKind.CutInPieces:
                CutInPieces(victim.Id, random.Next(3000, 25_000), random.Next(500, 6000), lengthMs);
                break;
            default:
                throw new NotSupportedException($"No grey fault {kind}.");
        }
    }

    /// <summary>Cuts a node off for cutMs, mends its links for mendedMs, and so on until lengthMs are over.</summary>
    public void CutInPieces(NodeId victim, long cutMs, long mendedMs, long lengthMs)
    {
        for (var atMs = 0L; atMs < lengthMs; atMs += cutMs + mendedMs)
        {
            world.Agenda.After(atMs, () => ForEachLink(world.Network.Cut));
            world.Agenda.After(Math.Min(atMs + cutMs, lengthMs), () => ForEachLink(world.Network.Mend));
        }

        void ForEachLink(Action<NodeId, NodeId> change)
        {
            foreach (var other in world.Machines.Where(other => other.Id != victim))
            {
                change(victim, other.Id);
                change(other.Id, victim);
            }
        }
    }
}
