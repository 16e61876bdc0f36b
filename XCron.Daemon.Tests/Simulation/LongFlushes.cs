using System.Runtime.CompilerServices;
using XCron.Raft.Runtime;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Tells a node of each flush only after <see cref="SimulatedMachine.LongFlushMs"/>. As on a real disk, a write that
/// comes during a flush waits for that one and then for its own.
/// </summary>
internal sealed class LongFlushes(SimulatedMachine machine, SimulationWorld world, Func<NodeInput, bool> tell)
{
    private NodeInput? _waiting;
    private bool _isFlushing;

    /// <summary>Puts itself between the writer and the loop.</summary>
    public static void Attach(LogWriter writer, SimulatedMachine machine, SimulationWorld world) =>
        TellOf(writer) = new LongFlushes(machine, world, TellOf(writer)).Tell;

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_tell")]
    private static extern ref Func<NodeInput, bool> TellOf(LogWriter writer);

    private bool Tell(NodeInput input)
    {
        if (input is not NodeInput.Durable || (machine.LongFlushMs == 0 && !_isFlushing))
            return tell(input);

        // A later report includes the earlier ones.
        _waiting = input;
        if (!_isFlushing)
            FlushNext();
        return true;
    }

    private void FlushNext()
    {
        (var durable, _waiting) = (_waiting, null);
        _isFlushing = durable is not null;
        if (durable is null)
            return;

        world.Agenda.After(machine.LongFlushMs, () =>
        {
            tell(durable);
            FlushNext();
        });
    }
}
