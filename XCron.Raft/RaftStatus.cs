using System.Collections.Immutable;

namespace XCron.Raft;

/// <summary>The status of a node and its cluster at one moment, about 20 ms old at most. Immutable.</summary>
public sealed record RaftStatus
{
    /// <summary>The node.</summary>
    public required NodeId Self { get; init; }

    /// <summary>The role of the node.</summary>
    public required RaftRole Role { get; init; }

    /// <summary>The term of the node.</summary>
    public required Term Term { get; init; }

    /// <summary>The leader of the term, or <see cref="NodeId.None"/>.</summary>
    public required NodeId Leader { get; init; }

    /// <summary>The last entry known to be committed.</summary>
    public required LogIndex Commit { get; init; }

    /// <summary>The last entry applied to the state machine.</summary>
    public required LogIndex Applied { get; init; }

    /// <summary>The last entry in the log of this node.</summary>
    public required LogIndex LastIndex { get; init; }

    /// <summary>The last entry that is on the disk of this node.</summary>
    public required LogIndex Durable { get; init; }

    /// <summary>The last entry in the newest snapshot, or 0 if there is none.</summary>
    public required LogIndex SnapshotIndex { get; init; }

    /// <summary>
    /// The last entry in the snapshot that this node is loading from the leader, or 0. In the meantime, the node does
    /// not apply entries.
    /// </summary>
    public LogIndex InstallingSnapshot { get; init; }

    /// <summary>The current membership.</summary>
    public required Membership Membership { get; init; }

    /// <summary>The index of that membership in the log. 0 if a joining node has not received it yet.</summary>
    public required LogIndex MembershipIndex { get; init; }

    /// <summary>The newest membership that is known to be committed, and its index.</summary>
    internal (LogIndex Index, Membership Membership) LastCommitted { get; init; }

    /// <inheritdoc cref="Core.RaftCore.ConflictingCandidate"/>
    internal NodeId ConflictingCandidate { get; init; }

    /// <inheritdoc cref="Core.Digests.Disputed"/>
    internal (NodeId Node, LogIndex Index) Disputed { get; init; }

    /// <summary>The size of the log on disk, in bytes.</summary>
    public required long LogBytes { get; init; }

    /// <summary>The state of the node's disk.</summary>
    public required DiskHealth Disk { get; init; }

    /// <summary>The number of proposals in progress.</summary>
    public required int PendingProposals { get; init; }

    /// <summary>On the leader, the progress of the other nodes. Empty on other nodes.</summary>
    public required ImmutableArray<PeerStatus> Peers { get; init; }
}

/// <summary>The progress of another node, as the leader sees it.</summary>
/// <param name="Id">The peer.</param>
/// <param name="Match">The last entry that it is known to have.</param>
/// <param name="SinceContact">The time since its last message.</param>
public sealed record PeerStatus(NodeId Id, LogIndex Match, TimeSpan SinceContact)
{
    /// <summary>Whether it has caught up, so that it can become a voter.</summary>
    public bool IsCaughtUp { get; init; }

    /// <summary>The address of the process that answers, or null if it is not known.</summary>
    internal string? Address { get; init; }
}

/// <summary>The role of a node in its term (Raft §5.1).</summary>
public enum RaftRole : byte
{
    /// <summary>It follows a leader, or waits for one.</summary>
    Follower = 0,

    /// <summary>It asks whether it could win an election (PreVote, thesis §9.6).</summary>
    PreCandidate = 1,

    /// <summary>It asks for votes.</summary>
    Candidate = 2,

    /// <summary>It is the leader.</summary>
    Leader = 3,
}

/// <summary>The role, term and leader after a change, as this node sees them.</summary>
/// <param name="Role">The new role of this node.</param>
/// <param name="Term">The term.</param>
/// <param name="Leader">The leader, or <see cref="NodeId.None"/> if it is not known.</param>
public sealed record LeadershipChange(RaftRole Role, Term Term, NodeId Leader);

/// <summary>Whether the log can write to the disk.</summary>
public enum DiskHealth : byte
{
    /// <summary>Writes succeed, or there is nothing to write.</summary>
    Well = 0,

    /// <summary>
    /// There is no space for the next log file. The rest of the current one is reserved for urgent and elevated
    /// proposals, and ordinary ones are rejected. A leader hands over to a voter with a healthy disk, if there is one.
    /// </summary>
    Low = 1,

    /// <summary>
    /// Like Low, and half of the current log file is used. The other half is reserved for urgent proposals.
    /// </summary>
    Scarce = 2,

    /// <summary>
    /// The current log file is full too. Proposals are rejected, and entries that were already appended wait. A leader
    /// hands over if it can. Otherwise it stays the leader, so that reads continue to work.
    /// </summary>
    Full = 3,

    /// <summary>
    /// Writes are waiting, but none has finished for <see cref="RaftOptions.ElectionTimeout"/>. A leader hands over, or
    /// steps down after another timeout. The node does not start elections until its disk responds. If the disks of too
    /// many voters hang, or if there is only one voter, the leader waits.
    /// </summary>
    Stalled = 4,
}
