using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace XCron.Raft.Runtime;

/// <summary>Everything that the library logs.</summary>
internal static partial class RaftTrace
{
    [LoggerMessage(1, LogLevel.Information, "Node {Node} is {Role} in term {Term}; leader {Leader}")]
    public static partial void RoleChanged(ILogger logger, NodeId node, RaftRole role, long term, NodeId leader);

    [LoggerMessage(2, LogLevel.Information,
        "Recovered: term {Term}, snapshot at {Snapshot}, log up to {LastIndex}, committed at least to {Commit}")]
    public static partial void Recovered(ILogger logger, long term, long snapshot, long lastIndex, long commit);

    [LoggerMessage(3, LogLevel.Warning,
        "Cut off {Bytes} bytes at offset {Offset} of {File}: a write that was incomplete when the process ended. It "
        + "was never acknowledged. Only after a power failure, this could also be damage to acknowledged data")]
    public static partial void TornTailCut(ILogger logger, string file, long offset, long bytes);

    [LoggerMessage(4, LogLevel.Information, "Snapshot taken at index {Index}")]
    public static partial void SnapshotTaken(ILogger logger, long index);

    [LoggerMessage(5, LogLevel.Information, "Snapshot at index {Index} aborted: the node is stopping")]
    public static partial void SnapshotAbandoned(ILogger logger, long index);

    [LoggerMessage(6, LogLevel.Error, "Snapshot at index {Index} could not be written. The log is kept: {Reason}")]
    public static partial void SnapshotFailed(ILogger logger, long index, string reason);

    [LoggerMessage(7, LogLevel.Information, "Loading the snapshot at index {Index} from {Leader}")]
    public static partial void SnapshotPullStarted(ILogger logger, long index, NodeId leader);

    [LoggerMessage(8, LogLevel.Information, "Loaded the snapshot at index {Index}: {Bytes} bytes")]
    public static partial void SnapshotPulled(ILogger logger, long index, long bytes);

    [LoggerMessage(9, LogLevel.Warning, "Loading the snapshot at index {Index} failed. The leader will offer it again")]
    public static partial void SnapshotPullFailed(ILogger logger, long index, Exception failure);

    [LoggerMessage(10, LogLevel.Error,
        "The disk is full, or there is no file descriptor for the log. Proposals are rejected until this is fixed")]
    public static partial void DiskFull(ILogger logger);

    [LoggerMessage(11, LogLevel.Information, "The disk has space again. Proposals are accepted")]
    public static partial void DiskHasSpace(ILogger logger);

    [LoggerMessage(12, LogLevel.Critical, "The node stops, because it can no longer trust its state")]
    public static partial void NodeFailed(ILogger logger, Exception failure);

    [LoggerMessage(26, LogLevel.Error, "This node does not serve: {Why}")]
    public static partial void Unfit(ILogger logger, string why);

    [LoggerMessage(
        27, LogLevel.Critical,
        "The state machine has failed to apply the commands from index {First} (term {FirstTerm}) to index {Last} "
        + "(term {LastTerm}). Each start applies them again")]
    public static partial void ApplyFailed(ILogger logger, long first, long firstTerm, long last, long lastTerm);

    [LoggerMessage(59, LogLevel.Critical, "The node stops. {Why}")]
    public static partial void LogDoesNotFit(ILogger logger, string why);

    [LoggerMessage(61, LogLevel.Critical,
        "The file {Name} could not be written. If it is missing, this node can start again with its wrong state, so "
        + "keep it stopped: {Why}")]
    public static partial void VerdictNotStored(ILogger logger, string name, string why);

    [LoggerMessage(13, LogLevel.Information, "Connected to {Peer} at {Address} ({Lane})")]
    public static partial void PeerConnected(ILogger logger, NodeId peer, string address, string lane);

    [LoggerMessage(14, LogLevel.Warning, "Lost {Peer} at {Address} ({Lane}): {Reason}")]
    public static partial void PeerLost(ILogger logger, NodeId peer, string address, string lane, string reason);

    [LoggerMessage(15, LogLevel.Warning,
        "{Peer} at {Address} rejects this node: {Reason}. If this continues, an operator has to act")]
    public static partial void PeerRefuses(ILogger logger, NodeId peer, string address, string reason);

    [LoggerMessage(16, LogLevel.Warning, "Rejected a connection from {Remote}: {Reason}")]
    public static partial void PeerRefused(ILogger logger, string remote, string reason);

    [LoggerMessage(62, LogLevel.Warning, "Refused a call on the port for other nodes: {Why}")]
    public static partial void CallerNotTrusted(ILogger logger, string why);

    [LoggerMessage(22, LogLevel.Information,
        "The process of {Peer} has ended: its machine refuses connections, or a different process responds")]
    public static partial void PeerExited(ILogger logger, NodeId peer);

    [LoggerMessage(18, LogLevel.Information, "New members as of index {Index}: {Membership}")]
    public static partial void MembersChanged(ILogger logger, long index, Membership membership);

    [LoggerMessage(19, LogLevel.Error,
        "The disk hangs: no write has finished for {Milliseconds} ms. If this node is the leader, it hands over")]
    public static partial void DiskStalled(ILogger logger, long milliseconds);

    [LoggerMessage(21, LogLevel.Error,
        "The next log file cannot be created: disk space is low, or there is no file descriptor. Ordinary proposals "
        + "are rejected. Elevated and urgent ones use the rest of the current file")]
    public static partial void DiskLow(ILogger logger);

    public static void DiskSpeed(ILogger logger, bool isSlow, long milliseconds)
    {
        if (isSlow)
            DiskSlow(logger, milliseconds);
        else
            DiskFast(logger);
    }

    [LoggerMessage(23, LogLevel.Error,
        "Half of the current log file is used, and the next one cannot be created. Only urgent proposals are accepted")]
    public static partial void DiskScarce(ILogger logger);

    [LoggerMessage(20, LogLevel.Information, "The disk works again")]
    public static partial void DiskAnswers(ILogger logger);

    [LoggerMessage(24, LogLevel.Warning,
        "The disk is slow: a write takes {Milliseconds} ms. Everything that waits for the log is late by one to two "
        + "times as long")]
    private static partial void DiskSlow(ILogger logger, long milliseconds);

    [LoggerMessage(25, LogLevel.Information, "The disk is no longer slow")]
    private static partial void DiskFast(ILogger logger);

    [LoggerMessage(17, LogLevel.Information, "The node stopped")]
    public static partial void NodeStopped(ILogger logger);

    [LoggerMessage(41, LogLevel.Error,
        "{File} is damaged at byte {Offset}: {What} It is not used. Its content is also in the log, or in a newer "
        + "snapshot")]
    public static partial void SnapshotDamaged(ILogger logger, string file, long offset, string what);

    [LoggerMessage(40, LogLevel.Warning,
        "{File} is unreadable at byte {Offset}, because of a power failure or damage. Without it, this start cannot "
        + "tell whether the end of the log is damaged or was never complete")]
    public static partial void WatermarkUnreadable(ILogger logger, string file, int offset);

    [LoggerMessage(42, LogLevel.Warning,
        "Cannot load the snapshot at index {Index}: this node has no connection to the leader {Leader}. If this lasts, "
        + "check the network between the two nodes, or transfer the leadership")]
    public static partial void SnapshotOutOfReach(ILogger logger, long index, NodeId leader);

    [LoggerMessage(43, LogLevel.Warning, "Sending the snapshot at index {Index} to {Peer} failed: {Reason}")]
    public static partial void SnapshotPushFailed(ILogger logger, long index, NodeId peer, string reason);

    [LoggerMessage(44, LogLevel.Warning,
        "Requests to {Peer} are dropped, because it is not in the membership that this node has so far")]
    public static partial void PeerUnknown(ILogger logger, NodeId peer);

    [LoggerMessage(45, LogLevel.Warning,
        "The state machine makes no progress after index {Index}. If this node leads, it hands over to a voter whose "
        + "state machine works")]
    public static partial void ApplyStalled(ILogger logger, long index);

    [LoggerMessage(46, LogLevel.Information, "The state machine makes progress again")]
    public static partial void ApplyResumed(ILogger logger);

    [LoggerMessage(47, LogLevel.Warning,
        "Links between running voters are broken: {Links}. This node hands over if another leader would serve more "
        + "voters")]
    public static partial void LinksBroken(ILogger logger, string links);

    [LoggerMessage(48, LogLevel.Error,
        "This node keeps the leadership, because {Links}. If it stops, the others may have no leader until it is back "
        + "or the links work")]
    public static partial void LeadershipKept(ILogger logger, string links);

    [LoggerMessage(49, LogLevel.Warning,
        "The state machine differs from the empty one of the first start, so the node has restored that one and "
        + "applies the log again. A state that outlives the process must implement IPersistentStateMachine")]
    public static partial void StateEmptied(ILogger logger);

    [LoggerMessage(50, LogLevel.Error,
        "The state machine differs from the empty one of the first start, and cannot restore that one. If it has kept "
        + "its state, commands are now applied twice: delete the state, and implement IPersistentStateMachine")]
    public static partial void StateNotEmptied(ILogger logger, Exception failure);

    [LoggerMessage(51, LogLevel.Warning, "Cannot capture the state machine to check that it starts empty: {Reason}")]
    public static partial void StateNotCaptured(ILogger logger, string reason);

    [LoggerMessage(52, LogLevel.Warning, "Cannot check that the state machine starts empty: {File} is damaged")]
    public static partial void EmptyStateDamaged(ILogger logger, string file);

    [LoggerMessage(53, LogLevel.Warning,
        "The thread pool is starved: work waited {Milliseconds} ms for one of {Threads} threads. Messages between "
        + "nodes wait as long, which can cause an election. Avoid blocking calls, or raise ThreadPoolMinThreads")]
    public static partial void PoolStarved(ILogger logger, long milliseconds, int threads);

    [LoggerMessage(60, LogLevel.Warning,
        "This node hands the leadership to {Successor}. Its heartbeats arrive, but larger messages between it and the "
        + "other nodes do not. Check the network of this machine, and first its MTU")]
    public static partial void LeaderGivesWay(ILogger logger, string successor);
}

/// <summary>The metrics of this library. The name of the meter is "XCron.Raft".</summary>
internal static class RaftMetrics
{
    private static readonly Meter Meter = new("XCron.Raft");

    // A flush takes less than a millisecond on a good disk and seconds on a bad one.
    private static readonly InstrumentAdvice<double> SecondsBuckets = new()
    {
        HistogramBucketBoundaries =
            [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5],
    };

    private static readonly InstrumentAdvice<long> BatchBuckets = new()
    {
        HistogramBucketBoundaries = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 4096],
    };

    public static readonly Histogram<double> FlushSeconds = Meter.CreateHistogram(
        "xcron.raft.fsync.duration", "s", "Time to write and fdatasync a batch of the log.", null, SecondsBuckets);

    public static readonly Histogram<long> ApplyBatch = Meter.CreateHistogram(
        "xcron.raft.apply.batch", "{entry}", "Commands applied in one batch.", null, BatchBuckets);

    public static readonly Histogram<double> ApplySeconds = Meter.CreateHistogram(
        "xcron.raft.apply.duration", "s", "Time that the state machine takes for a batch.", null, SecondsBuckets);

    public static readonly Histogram<double> ProposalSeconds = Meter.CreateHistogram(
        "xcron.raft.proposal.duration", "s", "Time from a proposal until this node has applied it.", null,
        SecondsBuckets);

    public static readonly Counter<long> ProposalsUnknown = Meter.CreateCounter<long>(
        "xcron.raft.proposals.unknown", "{proposal}", "Proposals that ended without a known outcome.");

    public static readonly Counter<long> SnapshotFailures = Meter.CreateCounter<long>(
        "xcron.raft.snapshot.failures", "{snapshot}", "Snapshots that could not be written.");

    public static readonly Counter<long> ProposalsRejected = Meter.CreateCounter<long>(
        "xcron.raft.proposals.rejected", "{proposal}", "Proposals that were rejected before they were appended.");

    public static readonly Counter<long> MessagesDropped = Meter.CreateCounter<long>(
        "xcron.raft.messages.dropped", "{message}", "Messages dropped because of a full queue or an unknown address.");
}
