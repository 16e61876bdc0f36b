using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// How an OpenRunMessage stores the state of a run. It has no field for it: the state follows from its session, its
/// attempts and its job. Only codecs use this.
/// </summary>
internal static class StoredRunState
{
    // No process has this session, because real sessions have odd incarnations.
    private static readonly OwnerSession GivenBack = new(NodeId.None, 2);

    /// <summary>The value for the field claimed_by.</summary>
    public static OwnerSession SessionOf(OpenRun run) => run.State switch
    {
        RunState.Claimed => run.ClaimedBy,
        RunState.GivenBack => GivenBack,
        RunState.NotBegun or RunState.AwaitingRetry or RunState.Accepted or RunState.Stopping => OwnerSession.None,
    };

    public static RunState StateOf(OwnerSession stored, bool hasBegun) =>
        stored == GivenBack ? RunState.GivenBack
        : !stored.IsNone ? RunState.Claimed
        : hasBegun ? RunState.AwaitingRetry
        : RunState.NotBegun;

    /// <summary>For a run with a job, given the state that follows from its other fields.</summary>
    public static RunState StateOf(LongJobMessage job, RunState otherwise) =>
        job.AcceptedMs == 0 ? otherwise : job.Stopping ? RunState.Stopping : RunState.Accepted;

    public static OwnerSession ClaimerOf(OwnerSession stored) => stored == GivenBack ? OwnerSession.None : stored;
}
