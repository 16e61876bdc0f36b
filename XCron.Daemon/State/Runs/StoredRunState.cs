using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// How an OpenRunMessage stores the state of a run. It has no field for it: the state follows from its session, its
/// attempts and its job. Only codecs use this.
/// </summary>
internal static class StoredRunState
{
    // This made-up session marks a run that was requeued. No process has it, because real incarnations are odd.
    private static readonly OwnerSession Requeued = new(NodeId.None, 2);

    /// <summary>The value for the field claimed_by.</summary>
    public static OwnerSession SessionOf(OpenRun run) => run.State switch
    {
        RunState.Claimed => run.ClaimedBy,
        RunState.Requeued => Requeued,
        RunState.NotBegun or RunState.AwaitingRetry or RunState.Accepted or RunState.Stopping => OwnerSession.None,
    };

    /// <summary>
    /// The state that follows from the field claimed_by, and from whether the run has had an attempt.
    /// </summary>
    public static RunState StateOf(OwnerSession stored, bool hasBegun) =>
        stored == Requeued ? RunState.Requeued
        : !stored.IsNone ? RunState.Claimed
        : hasBegun ? RunState.AwaitingRetry
        : RunState.NotBegun;

    /// <summary>The state of a run with a job. Unless a worker has accepted the job, the other fields decide.</summary>
    public static RunState StateOf(LongJobMessage job, RunState otherwise) =>
        job.AcceptedMs == 0 ? otherwise
        : job.Stopping ? RunState.Stopping
        : RunState.Accepted;

    /// <summary>The real session in the field claimed_by, or none.</summary>
    public static OwnerSession ClaimerOf(OwnerSession stored) => stored == Requeued ? OwnerSession.None : stored;
}
