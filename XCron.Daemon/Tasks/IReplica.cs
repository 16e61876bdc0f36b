using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks;

/// <summary>This node's replica of the log. Every change of the state is proposed here. Thread-safe.</summary>
internal interface IReplica
{
    /// <summary>
    /// Proposes an encoded TaskCommand. Its bytes must not be changed any more. Completes with the result when this
    /// node has applied the command, or after the request timeout. Does not throw because of the state of the cluster.
    /// </summary>
    ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command);

    /// <summary>
    /// Waits until this node has applied every write that was acknowledged on any node before the call. Returns false
    /// if this is not possible within the request timeout. Throws when cancelled.
    /// </summary>
    ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken);
}

/// <summary>
/// Decides which commands are still accepted when disk space is low. The most important ones are renewals of sessions,
/// claims, and the results of callbacks and alerts, which would otherwise be sent twice. Commands that stop callbacks
/// have their own share of the space. The urgency depends only on the command, not on the caller.
/// </summary>
internal static class CommandUrgency
{
    /// <param name="command">An encoded TaskCommand.</param>
    public static ProposalUrgency Of(ReadOnlySpan<byte> command)
    {
        // The kind of a command is the first and only field of a TaskCommand. The first byte of its tag is enough to
        // tell the urgent kinds from all others.
        var kind = command.IsEmpty ? 0 : command[0] >> 3;
        return kind switch
        {
            TaskCommand.RenewFieldNumber or TaskCommand.EndFieldNumber => ProposalUrgency.Vital,
            TaskCommand.ClaimFieldNumber or TaskCommand.FinishFieldNumber or TaskCommand.DrainFieldNumber
                or TaskCommand.AlertFieldNumber => ProposalUrgency.Urgent,
            TaskCommand.DeleteFieldNumber or TaskCommand.PauseFieldNumber or TaskCommand.SetQueueFieldNumber
                or TaskCommand.IncidentFieldNumber => ProposalUrgency.Elevated,
            _ => ProposalUrgency.Ordinary,
        };
    }
}

/// <summary>A change of the cluster.</summary>
internal enum MemberAction
{
    /// <summary>Adds a node that wants to join. It becomes a voter when it has caught up.</summary>
    Add,

    /// <summary>A member goes for good.</summary>
    Remove,

    /// <summary>A member is to lead.</summary>
    TransferLeader,
}

/// <summary>The outcome of a change of the cluster.</summary>
internal abstract record MemberAnswer
{
    private protected MemberAnswer()
    {
    }

    /// <summary>The change is complete.</summary>
    public sealed record Done : MemberAnswer;

    /// <summary>Nothing was changed. The same request will fail again until something else has changed.</summary>
    public sealed record Refused(string Why) : MemberAnswer;

    /// <summary>There was no leader within the request timeout. Nothing was changed.</summary>
    public sealed record NoLeader : MemberAnswer;

    /// <summary>The change was started, but it is unknown whether it was completed.</summary>
    public sealed record Unknown : MemberAnswer;
}
