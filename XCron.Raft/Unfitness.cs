namespace XCron.Raft;

/// <summary>
/// Why a node must not serve. Such a node is not ready, rejects proposals, passes no read barrier, and runs no <see
/// cref="LeaderService"/>.
/// </summary>
public sealed class Unfitness
{
    internal Unfitness(RejectReason reason, string why) => (Reason, Why) = (reason, why);

    /// <summary>
    /// <see cref="RejectReason.SecondCluster"/>, <see cref="RejectReason.DirectoryGone"/>, <see
    /// cref="RejectReason.Undecided"/> or <see cref="RejectReason.RestoreUnfinished"/>.
    /// </summary>
    public RejectReason Reason { get; }

    /// <summary>What is wrong and what to do, as text for an operator.</summary>
    public string Why { get; }
}
