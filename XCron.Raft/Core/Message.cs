namespace XCron.Raft.Core;

/// <summary>
/// A message from the core of one node to that of another. Term is the sender's term. Only in a pre-vote, it is the
/// term that the sender wants to start.
/// </summary>
internal abstract record Message
{
    private protected Message()
    {
    }

    public required NodeId From { get; init; }

    public required NodeId To { get; init; }

    public required Term Term { get; init; }

    /// <summary>The process that sent it, or null if that is not known. The receiving transport sets this.</summary>
    public Origin? Origin { get; set; }

    /// <summary>
    /// Whether this message makes an earlier one unnecessary: both accept entries of the same leader, and this one
    /// accepts more.
    /// </summary>
    public bool Supersedes(Message earlier) =>
        this is AppendResponse { Accepted: true } later
        && earlier is AppendResponse { Accepted: true } before
        && (later.To, later.Term) == (before.To, before.Term)
        && later.Match >= before.Match;

    /// <summary>
    /// A candidate asks for a vote (Raft §5.2), or, with PreVote, whether it would get one (thesis §9.6).
    /// </summary>
    public sealed record VoteRequest : Message
    {
        public required bool PreVote { get; init; }

        public required LogIndex LastIndex { get; init; }

        public required Term LastTerm { get; init; }

        /// <summary>The last few leaderships of its log.</summary>
        public Lineage Lineage { get; init; } = Lineage.Empty;

        /// <summary>
        /// The leader asked for this campaign, so the others must not ignore it to protect that leader.
        /// </summary>
        public bool Transfer { get; init; }
    }

    public sealed record VoteResponse : Message
    {
        public required bool PreVote { get; init; }

        public required bool Granted { get; init; }

        /// <summary>The address of the process that has asked, or null if it is not known.</summary>
        public string? Receiver { get; init; }
    }

    /// <summary>Entries that directly follow PrevIndex (Raft §5.3).</summary>
    public sealed record AppendRequest : Message
    {
        public required LogIndex PrevIndex { get; init; }

        public required Term PrevTerm { get; init; }

        /// <summary>The id of the leadership of PrevTerm, or 0.</summary>
        public ulong PrevLeadership { get; init; }

        public required LogIndex Commit { get; init; }

        public required LogEntry[] Entries { get; init; }
    }

    /// <summary>
    /// If accepted, Match is the last entry of the append. If rejected, the other fields say where to try next.
    /// </summary>
    public sealed record AppendResponse : Message
    {
        public required bool Accepted { get; init; }

        public LogIndex Match { get; init; }

        public LogIndex RejectedPrev { get; init; }

        /// <summary>The term of the entry at RejectedPrev, or 0 if the log is too short.</summary>
        public Term ConflictTerm { get; init; }

        /// <summary>The first entry with that term, or the last index plus one.</summary>
        public LogIndex ConflictIndex { get; init; }
    }

    /// <summary>Commands that were proposed on a follower, for the leader of this term only.</summary>
    public sealed record ProposeRequest : Message
    {
        /// <summary>The current process of From, to which the numbers belong.</summary>
        public required long Process { get; init; }

        /// <summary>
        /// The number of the proposal before these. If the leader does not have it, a message was lost.
        /// </summary>
        public required long After { get; init; }

        /// <summary>When the first caller stops waiting, as a <see cref="Heartbeat.LedMs"/>. 0 for never.</summary>
        public long ExpiresMs { get; init; }

        public required Proposed[] Proposals { get; init; }
    }

    /// <summary>The proposals of one request that the leader rejects.</summary>
    public sealed record ProposeRefusal : Message
    {
        public required long Process { get; init; }

        public required (long Number, RejectReason Reason)[] Refused { get; init; }
    }

    /// <summary>The leader is alive. The round number is for reads (thesis §6.4).</summary>
    public sealed record Heartbeat : Message
    {
        public required LogIndex Commit { get; init; }

        /// <summary>The last entry up to which the receiver's log is known to match the leader's log.</summary>
        public required LogIndex Match { get; init; }

        /// <summary>The term of that entry. 0 if <see cref="Match"/> is 0.</summary>
        public Term MatchTerm { get; init; }

        /// <summary>The id of the leadership of that term, or 0.</summary>
        public ulong MatchLeadership { get; init; }

        /// <summary>The address of the process that has acknowledged that entry, or null if it is not known.</summary>
        public string? Receiver { get; init; }

        public required long Round { get; init; }

        /// <summary>The newest proposal of the receiver that the leader has appended or rejected.</summary>
        public ProposalId Proposal { get; init; }

        /// <summary>This heartbeat only contains a new commit index and needs no answer.</summary>
        public bool IsNews { get; init; }

        /// <summary>For how long the sender has been the leader, by its monotonic clock.</summary>
        public long LedMs { get; init; }

        /// <inheritdoc cref="PeerProgress.IsAhead"/>
        public bool IsAhead { get; init; }

        /// <summary>The <see cref="LinkTrial"/> in progress, if any.</summary>
        public TrialOrder Trial { get; init; }

        /// <inheritdoc cref="DigestRounds.All"/>
        public Digest[] Digests { get; init; } = [];
    }

    public sealed record HeartbeatResponse : Message
    {
        public required long Round { get; init; }

        public required LogIndex LastIndex { get; init; }

        /// <summary>The term of that entry.</summary>
        public Term LastTerm { get; init; }

        /// <summary>The commit index of the follower.</summary>
        public LogIndex Commit { get; init; }

        /// <summary>Its state machine is so far behind that it accepts no entries at the moment.</summary>
        public bool IsHeldUp { get; init; }

        /// <summary>Its state machine hangs, so it is a poor successor.</summary>
        public bool IsApplyStalled { get; init; }

        /// <summary>The voters to which it cannot connect.</summary>
        public NodeId[] Unreached { get; init; } = [];

        /// <inheritdoc cref="RaftCore.Leaderless"/>
        public NodeId[] Leaderless { get; init; } = [];

        /// <summary>The leader does not hand over to a node with a disk problem.</summary>
        public DiskHealth Disk { get; init; }

        /// <inheritdoc cref="ProposalForwarding.StuckBytes"/>
        public int StuckProposalBytes { get; init; }

        /// <summary>The number of the heartbeat's trial if it takes part in that, or 0.</summary>
        public long Trial { get; init; }

        /// <inheritdoc cref="TrialPart.Senders"/>
        public NodeId[] TrialSenders { get; init; } = [];

        /// <inheritdoc cref="Digests.Own"/>
        public Digest Digest { get; init; }
    }

    /// <summary>The message of a <see cref="LinkTrial"/>. It has the ordered size, and travels like entries.</summary>
    public sealed record TrialLoad : Message
    {
        public required TrialOrder Order { get; init; }
    }

    /// <summary>A follower asks the leader for the index that a read has to wait for.</summary>
    public sealed record ReadIndexRequest : Message
    {
        public required long ReadId { get; init; }
    }

    public sealed record ReadIndexResponse : Message
    {
        public required long ReadId { get; init; }

        public required bool Accepted { get; init; }

        public LogIndex Index { get; init; }
    }

    /// <summary>
    /// The log no longer has the entries that the receiver needs, so the receiver should load this snapshot. Repeated
    /// until an append is accepted.
    /// </summary>
    public sealed record SnapshotOffer : Message
    {
        public required LogIndex Index { get; init; }

        public required Term EntryTerm { get; init; }

        /// <summary>The leaderships within the snapshot.</summary>
        public Lineage Lineage { get; init; } = Lineage.Empty;
    }

    /// <summary>
    /// The leader hands over. The receiver should start an election immediately (thesis §3.10), if its log still ends
    /// where the leader expects.
    /// </summary>
    public sealed record TimeoutNow : Message
    {
        public required LogIndex LastIndex { get; init; }
    }
}
