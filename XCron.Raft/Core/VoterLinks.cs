namespace XCron.Raft.Core;

/// <summary>
/// Knows which running voters cannot connect to each other. A voter needs both directions to its leader:
/// one for entries, and one for its proposals and reads. Exists for one leadership.
/// </summary>
/// <param name="core">The leader's core.</param>
/// <param name="heard">Returns a peer if it was heard recently.</param>
internal sealed class VoterLinks(RaftCore core, Func<NodeId, PeerProgress?> heard)
{
    private (NodeId From, NodeId To)[] _reported = [];
    private long _reportedSinceMs;

    /// <summary>A new array after each change.</summary>
    public (NodeId From, NodeId To)[] Broken { get; private set; } = [];

    /// <summary>
    /// Voters notice a fault, a stop or a start at different times. So their reports count only when they have not
    /// changed for an election timeout.
    /// </summary>
    public void Look(long nowMs)
    {
        (NodeId, NodeId)[] reported = [.. Reported()];
        if (!reported.SequenceEqual(_reported))
            (_reported, _reportedSinceMs) = (reported, nowMs);
        if (nowMs - _reportedSinceMs >= core.Options.ElectionTimeoutMs || reported.Length == 0)
            Broken = _reported;
    }

    /// <summary>How many running voters could not work with this one as their leader.</summary>
    public int CountCutOff(NodeId leader)
    {
        var count = 0;
        foreach (var voter in core.Membership.Voters)
            count += IsBroken(leader, voter) ? 1 : 0;
        return count;
    }

    /// <summary>Whether a majority could work with this leader, even without the voter that leaves.</summary>
    public bool HasMajority(NodeId leader, Membership membership, NodeId leaving = default) => IsPresent(leader)
        && Quorum.IsMajority(membership, voter => voter != leaving && IsPresent(voter) && !IsBroken(leader, voter));

    /// <summary>Whether broken links would leave these members without a leader.</summary>
    public bool WouldSplit(Membership membership) =>
        Broken.Length > 0 && !membership.Voters.Any(voter => HasMajority(voter, membership));

    private IEnumerable<(NodeId, NodeId)> Reported()
    {
        NodeId[] present = [.. core.Membership.Voters.Where(IsPresent)];

        // The leader cannot ask these. Only their requests to other voters show that they run, and which links work.
        NodeId[] cutOff = [.. present.SelectMany(LeaderlessAt).Except(present)];
        return present.SelectMany(voter => (heard(voter)?.Unreached ?? []).Intersect(present)
            .Concat(cutOff.Except(LeaderlessAt(voter))).Select(other => (voter, other)));
    }

    private NodeId[] LeaderlessAt(NodeId voter) => voter == core.Self ? core.Leaderless : heard(voter)!.Leaderless;

    private bool IsBroken(NodeId one, NodeId other) => Broken.Contains((one, other)) || Broken.Contains((other, one));

    private bool IsPresent(NodeId id) => id == core.Self || (heard(id) is not null && !core.Unreached.Contains(id));
}
