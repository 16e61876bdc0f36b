using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Planning.Proposals;

/// <summary>
/// Decides which commands are still accepted when disk space is low. The most important ones are renewals of sessions,
/// claims, and the results of callbacks and alerts, which would otherwise be sent twice. Commands that stop callbacks
/// have their own share of the space. The urgency depends only on the command, not on the caller.
/// </summary>
internal static class CommandUrgency
{
    private const uint AtomicTag = (Batch.AtomicFieldNumber << 3) | WireTag.Varint;
    private const uint StepTag = (Batch.StepsFieldNumber << 3) | WireTag.Bytes;
    private const uint ExpectedTag = (Batch.ExpectedFieldNumber << 3) | WireTag.Bytes;
    private const uint SetQueueTag = (TaskCommand.SetQueueFieldNumber << 3) | WireTag.Bytes;

    /// <param name="command">An encoded TaskCommand.</param>
    public static ProposalUrgency Of(ReadOnlySpan<byte> command)
    {
        // The kind of a command is the number of its first field.
        var kind = command.IsEmpty ? 0 : new WireReader(command).ReadTag() >> 3;
        return kind switch
        {
            TaskCommand.RenewFieldNumber or TaskCommand.EndFieldNumber => ProposalUrgency.Vital,
            TaskCommand.ClaimFieldNumber or TaskCommand.FinishFieldNumber or TaskCommand.DrainFieldNumber
                or TaskCommand.AlertFieldNumber or TaskCommand.ReportFieldNumber or TaskCommand.RaiseFieldNumber =>
                ProposalUrgency.Urgent,
            TaskCommand.DeleteFieldNumber or TaskCommand.PauseFieldNumber or TaskCommand.SetQueueFieldNumber
                or TaskCommand.IncidentFieldNumber or TaskCommand.CancelFieldNumber or TaskCommand.NodeFieldNumber
                or TaskCommand.WatchFieldNumber or TaskCommand.RemindFieldNumber
                or TaskCommand.CancelBackfillFieldNumber => ProposalUrgency.Elevated,
            TaskCommand.BatchFieldNumber => OfBatch(command),
            _ => ProposalUrgency.Ordinary,
        };
    }

    /// <summary>
    /// A batch that is not atomic has the urgency of its first step, because all its steps are of the same kind.
    /// Protobuf leaves out a false flag, so the bytes of such a batch begin with that step.
    /// </summary>
    private static ProposalUrgency OfBatch(ReadOnlySpan<byte> command)
    {
        var outer = new WireReader(command);
        outer.ReadTag();
        var batch = new WireReader(outer.ReadBytes());
        if (batch.TryReadTag(StepTag))
            return Of(batch.ReadBytes());
        return IsOneQueueChange(batch) ? ProposalUrgency.Elevated : ProposalUrgency.Ordinary;
    }

    /// <summary>
    /// Whether the batch is atomic, and has exactly one SetQueue and one expectation. A caller with the role operate
    /// pauses a queue with such a batch.
    /// </summary>
    private static bool IsOneQueueChange(WireReader batch)
    {
        var isAtomic = batch.TryReadTag(AtomicTag) && batch.ReadVarint() != 0;
        if (!isAtomic || !batch.TryReadTag(StepTag))
            return false;
        var step = new WireReader(batch.ReadBytes());
        if (!step.TryReadTag(SetQueueTag) || !batch.TryReadTag(ExpectedTag))
            return false;
        batch.ReadBytes();
        return batch.AtEnd;
    }
}
