using System.Collections.Immutable;

namespace XCron.Raft;

/// <summary>What an entry of the log is for.</summary>
public enum EntryKind : byte
{
    /// <summary>
    /// An entry of the leader itself, which no state machine sees. By the first one, a new leader learns what is
    /// committed (Raft §8).
    /// </summary>
    NoOp = 0,

    /// <summary>A command of the application, for its <see cref="IStateMachine"/>.</summary>
    Command = 1,

    /// <summary>An encoded <see cref="Membership"/>, which takes effect when it is appended (Raft §6).</summary>
    Configuration = 2,
}

/// <summary>A command in the replicated log. Immutable.</summary>
/// <param name="Index">Its index in the log.</param>
/// <param name="Term">The term of the leader that appended it.</param>
/// <param name="Payload">The bytes of the command. The node never changes or reuses this memory.</param>
public sealed record LogEntry(LogIndex Index, Term Term, ReadOnlyMemory<byte> Payload)
{
    /// <summary>An entry of any kind.</summary>
    /// <remarks>The parameters are named like those of the primary constructor.</remarks>
    public LogEntry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Payload)
        : this(Index, Term, Payload) => this.Kind = Kind;

    /// <summary>A state machine sees commands only.</summary>
    public EntryKind Kind { get; init; } = EntryKind.Command;

    /// <summary>The proposal that it comes from, or the default for the leader's own entries.</summary>
    internal ProposalId Proposal { get; init; }

    /// <summary>Returns the parts of the entry, including its kind.</summary>
    public void Deconstruct(out LogIndex Index, out Term Term, out EntryKind Kind, out ReadOnlyMemory<byte> Payload) =>
        (Index, Term, Kind, Payload) = (this.Index, this.Term, this.Kind, this.Payload);
}

/// <summary>Identifies a proposal uniquely within its cluster, forever.</summary>
/// <param name="Node">The node that proposed it, or <see cref="NodeId.None"/> for the leader's own entries.</param>
/// <param name="Process">Rises with every start of that node.</param>
/// <param name="Number">Counts the proposals of that process from 1.</param>
internal readonly record struct ProposalId(NodeId Node, long Process, long Number)
{
    private const int TagBits = 24;

    /// <summary>
    /// The starts of a node are counted; the lowest bits are random, so that two copies of one directory are not taken
    /// for one another.
    /// </summary>
    public static long NextProcess(long last, int randomBits) =>
        (((last >> TagBits) + 1) << TagBits) + (randomBits & ((1 << TagBits) - 1));

    public bool IsAfter(in ProposalId other) => (Process, Number).CompareTo((other.Process, other.Number)) > 0;
}

/// <summary>
/// The state that must be on disk before the node sends messages that depend on it: its term, its vote in this term
/// (Raft figure 2), and its process.
/// </summary>
/// <param name="Term">The newest term the node has seen.</param>
/// <param name="Vote">The candidate that it voted for in that term, or <see cref="NodeId.None"/>.</param>
/// <param name="Process">The newest process of the node; the next one is higher (<see cref="ProposalId"/>).</param>
internal readonly record struct HardState(Term Term, NodeId Vote, long Process = 0);

/// <summary>
/// The position of a snapshot in the log: it contains everything up to <paramref name="Index"/>, and the members at
/// that index.
/// </summary>
/// <param name="Index">The last entry it covers.</param>
/// <param name="Term">That entry's term.</param>
/// <param name="Membership">The configuration in force at that index.</param>
/// <param name="MembershipIndex">The index of that configuration in the log.</param>
internal sealed record SnapshotMark(LogIndex Index, Term Term, Membership Membership, LogIndex MembershipIndex)
{
    /// <summary>The newest proposal of each node up to there, in the order of the nodes.</summary>
    public ImmutableArray<ProposalId> Proposals { get; init; } = [];

    /// <summary>The latest leaderships up to there. Empty if a version before 0.7 wrote the snapshot.</summary>
    public Lineage Lineage { get; init; } = Lineage.Empty;
}
