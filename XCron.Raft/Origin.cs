namespace XCron.Raft;

/// <summary>
/// What tells a process from another one that runs on a copy of its directory. Both have the same node id.
/// </summary>
/// <param name="Address">The address at which the process listens.</param>
internal sealed record Origin(string Address)
{
    /// <summary>Whether it had a move to finish when it started. The old process of a moved node has none.</summary>
    public bool IsMoving { get; init; }

    /// <summary>Whether an operator has said that no other process fills its seat.</summary>
    public bool IsTrusted { get; init; }

    /// <summary>Only this process's own origin has one.</summary>
    public SeatProof? Proof { get; init; }
}
