using XCron.Raft;

namespace XCron.Daemon.Planning.Proposals;

/// <summary>This node's replica of the log. Every change of the state is proposed here. Thread-safe.</summary>
internal interface IReplica
{
    /// <summary>
    /// Proposes an encoded TaskCommand. Completes with the result when this node has applied the command, or after the
    /// request timeout. The caller can then reuse the memory. Does not throw because of the state of the cluster.
    /// </summary>
    ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command);

    /// <summary>
    /// Waits until this node has applied every write that was acknowledged on any node before the call. Returns false
    /// if this is not possible within the request timeout. Throws when cancelled.
    /// </summary>
    ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken);
}
