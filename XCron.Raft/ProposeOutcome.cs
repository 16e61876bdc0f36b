namespace XCron.Raft;

/// <summary>How a proposal ended: one of three cases.</summary>
public abstract record ProposeOutcome
{
    private protected ProposeOutcome()
    {
    }

    /// <summary>The command is on disk on a majority and applied on this node.</summary>
    /// <param name="Index">The index of the command in the log.</param>
    /// <param name="Term">The term in which it was appended.</param>
    /// <param name="Result">The result of the state machine.</param>
    public sealed record Applied(LogIndex Index, Term Term, ApplyResult Result) : ProposeOutcome;

    /// <summary>The command was not applied and never will be, so you can propose it again.</summary>
    /// <param name="Reason">Why.</param>
    public sealed record Rejected(RejectReason Reason) : ProposeOutcome;

    /// <summary>
    /// The command may have been applied, or may still be applied. This happens only if <see
    /// cref="RaftOptions.RequestTimeout"/> has passed, the node has stopped, or it received a snapshot instead of the
    /// entries. It does not happen because the leader changes.
    /// </summary>
    public sealed record Unknown : ProposeOutcome;
}

/// <summary>Why a proposal was rejected.</summary>
public enum RejectReason : byte
{
    /// <summary>There was no leader within <see cref="RaftOptions.RequestTimeout"/>.</summary>
    NoLeader = 1,

    /// <summary>Too many proposals are waiting.</summary>
    Overloaded = 2,

    /// <summary>The command is larger than <see cref="RaftOptions.MaxEntryBytes"/>.</summary>
    TooLarge = 3,

    /// <summary>The node is stopping.</summary>
    Stopping = 4,

    /// <summary>
    /// This node or a majority has no disk space for the log, or only the part that is reserved for urgent proposals.
    /// This ends when space is freed.
    /// </summary>
    DiskFull = 5,

    /// <summary>The proposal was bound to a term in which this node does not lead, or no longer leads.</summary>
    TermEnded = 6,

    /// <summary>
    /// Another cluster has a member at this node's address. Usually this node is that member, and has lost its disk.
    /// </summary>
    SecondCluster = 7,

    /// <summary>The data directory was deleted or moved while the node was running.</summary>
    DirectoryGone = 8,

    /// <summary>This node has formed a cluster alone, and does not know yet whether it keeps it.</summary>
    Undecided = 9,

    /// <summary>A <see cref="RaftDirectory.Restore"/> into the data directory has failed or was interrupted.</summary>
    RestoreUnfinished = 10,
}

/// <summary>Which proposals are accepted when disk space is low or the node is overloaded.</summary>
public enum ProposalUrgency : byte
{
    /// <summary>Rejected with <see cref="RejectReason.DiskFull"/> while disk space is low.</summary>
    Ordinary = 0,

    /// <summary>
    /// Also accepted while disk space is low, until the first half of the last segment is used. For commands that stop
    /// work or free space. The other half stays reserved for urgent proposals.
    /// </summary>
    Elevated = 1,

    /// <summary>
    /// Accepted until the whole last segment is used. For work that must continue, such as the results of commands that
    /// were accepted before. A follower whose own disk is full still sends them to the leader, but may learn their
    /// outcome only when space is freed.
    /// </summary>
    Urgent = 2,

    /// <summary>
    /// Like <see cref="Urgent"/>, and never rejected with <see cref="RejectReason.Overloaded"/>. For the few small
    /// commands by which processes show that they are alive.
    /// </summary>
    Vital = 3,
}
