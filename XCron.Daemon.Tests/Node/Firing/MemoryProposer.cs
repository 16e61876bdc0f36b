using XCron.Daemon.Planning.Proposals;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing;

/// <summary>
/// Passes commands to the log, and answers when the node's own state has them. A test says what goes wrong on the way.
/// </summary>
internal sealed class MemoryProposer(MemoryLog log, MemoryReplica? replica = null) : IReplica
{
    private static readonly ProposeOutcome Rejected =
        new ProposeOutcome.Rejected(RejectReason.NoLeader);

    private readonly Queue<byte[]> _late = new();

    public Func<Fault> NextFault { get; set; } = static () => Fault.None;

    public Func<bool> Barrier { get; set; } = static () => true;

    public int Proposed { get; private set; }

    public int Barriers { get; private set; }

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        Proposed++;
        switch (NextFault())
        {
            case Fault.None:
                var applied = log.Apply(command);
                replica?.Follow();
                return ValueTask.FromResult<ProposeOutcome>(applied);
            case Fault.Rejected:
                return ValueTask.FromResult(Rejected);
            case Fault.UnknownAndLost:
                return ValueTask.FromResult<ProposeOutcome>(new ProposeOutcome.Unknown());
            case Fault.UnknownAndApplied:
                log.Apply(command);
                return ValueTask.FromResult<ProposeOutcome>(new ProposeOutcome.Unknown());
            default:
                _late.Enqueue(command.ToArray());
                return ValueTask.FromResult<ProposeOutcome>(new ProposeOutcome.Unknown());
        }
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken)
    {
        Barriers++;
        return ValueTask.FromResult(Barrier());
    }

    /// <summary>Commands whose outcome was unknown for long are applied after all.</summary>
    public void ApplyLate()
    {
        while (_late.TryDequeue(out var command))
            log.Apply(command);
    }

    internal enum Fault
    {
        None,
        Rejected,
        UnknownAndLost,
        UnknownAndApplied,
        UnknownAndAppliedLate,
    }
}
