namespace XCron.Raft.Core;

internal enum PeerState
{
    /// <summary>
    /// The leader does not know where the logs match. It sends one append at a time, and without an answer no faster
    /// than heartbeats.
    /// </summary>
    Probe,

    /// <summary>The logs match. The leader sends appends without waiting for answers, within a window.</summary>
    Replicate,

    /// <summary>The log no longer has the entries that the peer needs. The peer is loading a snapshot.</summary>
    Snapshot,
}

/// <summary>What a leader knows about the log of one peer. Exists for one leadership.</summary>
internal sealed class PeerProgress(NodeId id, LogIndex next, long nowMs)
{
    private readonly Queue<(LogIndex Last, long Bytes)> _inflight = new();
    private long _inflightBytes;

    public NodeId Id => id;

    /// <summary>The process of which all this is true. Null until it has answered, or if it is not known.</summary>
    public Origin? Origin { get; set; }

    public PeerState State { get; private set; } = PeerState.Probe;

    /// <summary>The last entry that the peer is known to have. Only rises.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>The next entry to send. Invariant: Match &lt; Next.</summary>
    public LogIndex Next { get; private set; } = next;

    /// <summary>In <see cref="PeerState.Snapshot"/>: the log after this index is kept for the peer.</summary>
    public LogIndex OfferedSnapshot { get; private set; }

    /// <summary>A probe is in progress. The answer to a heartbeat allows the next one.</summary>
    public bool IsProbing { get; set; }

    /// <summary>The first index of the entries that are being read from disk for the peer.</summary>
    public LogIndex? Loading { get; set; }

    /// <summary>Refusals of its proposals that are to be repeated. The oldest is first.</summary>
    public Queue<(Message.ProposeRefusal Refusal, long SentMs, int Repeats)> Refusals { get; } = new();

    /// <summary>The time of its last message in this term.</summary>
    public long LastContactMs { get; set; } = nowMs;

    /// <summary>The newest round of heartbeats that it answered.</summary>
    public long AckedRound { get; private set; }

    /// <summary>The last commit index that was sent to it.</summary>
    public LogIndex CommitSent { get; set; }

    /// <summary>The end of the log at its last proposal or read. Its callers wait for entries up to here.</summary>
    public LogIndex Awaited { get; set; }

    /// <summary>
    /// The last entry that had been sent at the last check. If it is still not answered at the next check, it may be
    /// lost.
    /// </summary>
    public LogIndex SentChecked { get; set; }

    /// <summary>The time of the last check. There is one in each heartbeat interval.</summary>
    public long CheckedMs { get; set; }

    /// <summary>The commit index in its last answer.</summary>
    public LogIndex KnownCommit { get; private set; }

    /// <summary>Whether it accepts no entries at the moment.</summary>
    public bool IsHeldUp { get; private set; }

    /// <summary>Whether its state machine hangs, as of its last answer.</summary>
    public bool IsApplyStalled { get; private set; }

    /// <summary>The voters to which it cannot connect, as of its last answer.</summary>
    public NodeId[] Unreached { get; private set; } = [];

    /// <summary>Its <see cref="RaftCore.Leaderless"/>, as of its last answer.</summary>
    public NodeId[] Leaderless { get; private set; } = [];

    /// <summary>The state of its disk, as of its last answer.</summary>
    public DiskHealth Disk { get; private set; }

    /// <summary>The end of its log, as of its last answer to a heartbeat.</summary>
    public LogIndex LastIndex { get; private set; }

    /// <summary>
    /// Whether it has had more entries of this term than the leader. So the leader's machine has gone back to a
    /// snapshot that includes its memory, and the id of the leadership is the same in both histories.
    /// </summary>
    public bool IsAhead { get; set; }

    /// <summary>When <see cref="Match"/> last rose.</summary>
    public long AdvancedMs { get; set; } = long.MinValue;

    /// <summary>Since when entries have waited for it while <see cref="Match"/> has not risen, or null.</summary>
    public long? BehindSinceMs { get; set; }

    /// <summary>When proposals last arrived from it.</summary>
    public long ProposedMs { get; set; } = long.MinValue;

    /// <summary>Its <see cref="ProposalForwarding.StuckBytes"/>, as of its last answer.</summary>
    public int StuckProposalBytes { get; private set; }

    /// <summary>The trial in which it takes part, as of its last answer.</summary>
    public long Trial { get; private set; }

    /// <summary>Its <see cref="TrialPart.Senders"/> in that trial.</summary>
    public NodeId[] TrialSenders { get; private set; } = [];

    /// <summary>The digest of its state, as of its last answer.</summary>
    public Digest Digest { get; private set; }

    /// <summary>The configuration that removed it, or null for a member.</summary>
    public LogIndex? DepartsAt { get; set; }

    /// <summary>When to stop sending to it at the latest. Set when its removal is committed.</summary>
    public long? FarewellDeadlineMs { get; set; }

    /// <summary>
    /// A peer whose disk is full answers no append, but it still applies committed entries from its memory. Only the
    /// bytes are limited then, so that its application has time to finish what it has started.
    /// </summary>
    public bool IsWindowFull(CoreOptions options) => _inflightBytes >= options.MaxInflightBytes
        || (_inflight.Count >= options.MaxInflightAppends && Disk != DiskHealth.Full);

    public void Answered(Message.HeartbeatResponse answer)
    {
        AckedRound = Math.Max(AckedRound, answer.Round);
        KnownCommit = LogIndex.Max(KnownCommit, answer.Commit);
        (Disk, IsHeldUp, IsApplyStalled) = (answer.Disk, answer.IsHeldUp, answer.IsApplyStalled);
        (Unreached, Leaderless) = (answer.Unreached, answer.Leaderless);
        (LastIndex, StuckProposalBytes) = (answer.LastIndex, answer.StuckProposalBytes);
        (Trial, TrialSenders, Digest) = (answer.Trial, answer.TrialSenders, answer.Digest);
    }

    public void Sent(LogIndex last, long bytes)
    {
        _inflight.Enqueue((last, bytes));
        _inflightBytes += bytes;
        Next = last.Next;
    }

    /// <returns>Whether it is known to have more entries than before.</returns>
    public bool Accepted(LogIndex match)
    {
        while (_inflight.TryPeek(out var oldest) && oldest.Last <= match)
            _inflightBytes -= _inflight.Dequeue().Bytes;
        var isNews = match > Match;
        Match = LogIndex.Max(Match, match);
        Next = LogIndex.Max(Next, Match.Next);
        return isNews;
    }

    public void BecomeProbe(LogIndex nextToTry)
    {
        State = PeerState.Probe;
        Next = LogIndex.Max(nextToTry, Match.Next);
        ClearWindow();
    }

    public void BecomeReplicate()
    {
        State = PeerState.Replicate;
        Next = Match.Next;
        ClearWindow();
    }

    /// <param name="snapshot">The oldest snapshot that it can be loading now.</param>
    public void BecomeSnapshot(LogIndex snapshot)
    {
        State = PeerState.Snapshot;
        OfferedSnapshot = snapshot;
        ClearWindow();
    }

    private void ClearWindow()
    {
        _inflight.Clear();
        _inflightBytes = 0;
        IsProbing = false;
        Loading = null;
        SentChecked = LogIndex.Zero;
    }
}
