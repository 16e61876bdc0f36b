namespace XCron.Raft.Core;

/// <summary>
/// Computes quorums. A quorum is a majority of all voters that is made of unmoved ones, or else every voter. A joint
/// configuration needs one in each half (Raft §6).
/// </summary>
internal static class Quorum
{
    private const int StackVoters = 16;

    /// <summary>The highest index that a majority of voters has stored (Raft §5.3).</summary>
    /// <param name="matched">Each voter's highest stored index, in any order; at least one.</param>
    public static LogIndex CommittedIndex(ReadOnlySpan<LogIndex> matched)
    {
        ArgumentOutOfRangeException.ThrowIfZero(matched.Length);

        Span<LogIndex> ascending = matched.Length <= StackVoters
            ? stackalloc LogIndex[matched.Length]
            : new LogIndex[matched.Length];
        matched.CopyTo(ascending);
        ascending.Sort();
        return ascending[(matched.Length - 1) / 2];
    }

    /// <summary>The highest index that a quorum has stored.</summary>
    public static LogIndex CommittedIndex(Membership membership, Func<NodeId, (LogIndex Match, Weight Weight)> storedBy)
    {
        var incoming = CommittedIndex(membership.Voters.AsSpan(), storedBy);
        return membership.Outgoing.IsEmpty
            ? incoming
            : LogIndex.Min(incoming, CommittedIndex(membership.Outgoing.AsSpan(), storedBy));
    }

    /// <summary>Whether the voters that have a weight are a quorum.</summary>
    public static bool IsReached(Membership membership, Func<NodeId, Weight> weightOf) =>
        IsReached(membership.Voters.AsSpan(), weightOf)
        && (membership.Outgoing.IsEmpty || IsReached(membership.Outgoing.AsSpan(), weightOf));

    /// <summary>Counts every voter as unmoved. Use it only for estimates, on which safety does not depend.</summary>
    public static bool IsMajority(Membership membership, Func<NodeId, bool> holds) =>
        IsReached(membership, id => holds(id) ? Weight.Unmoved : Weight.None);

    private static LogIndex CommittedIndex(
        ReadOnlySpan<NodeId> voters, Func<NodeId, (LogIndex Match, Weight Weight)> storedBy)
    {
        Span<LogIndex> byUnmoved = voters.Length <= StackVoters
            ? stackalloc LogIndex[voters.Length]
            : new LogIndex[voters.Length];
        var byAll = new LogIndex(long.MaxValue);
        for (var i = 0; i < voters.Length; i++)
        {
            var (match, weight) = storedBy(voters[i]);
            byUnmoved[i] = weight == Weight.Unmoved ? match : LogIndex.Zero;
            byAll = LogIndex.Min(byAll, weight == Weight.None ? LogIndex.Zero : match);
        }

        return LogIndex.Max(CommittedIndex(byUnmoved), byAll);
    }

    private static bool IsReached(ReadOnlySpan<NodeId> voters, Func<NodeId, Weight> weightOf)
    {
        var (unmoved, all) = (0, 0);
        foreach (var voter in voters)
        {
            var weight = weightOf(voter);
            unmoved += weight == Weight.Unmoved ? 1 : 0;
            all += weight == Weight.None ? 0 : 1;
        }

        return unmoved > voters.Length / 2 || all == voters.Length;
    }
}
