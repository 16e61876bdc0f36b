namespace XCron.Raft.Core;

/// <summary>The digest of a node's state after the entry at this index. The index is 0 for none.</summary>
internal readonly record struct Digest(NodeId Node, LogIndex Index, ulong Value);

/// <summary>
/// Compares the digest of this node's state with those of the voters. The leader appends an entry at which all nodes
/// compute one, collects them from the answers to its heartbeats, and sends them to all.
/// </summary>
internal sealed class Digests(RaftCore core)
{
    /// <summary>The newest digest of this node.</summary>
    public Digest Own { get; set; }

    /// <summary>A voter with another digest, while too few have answered to say who is right. Else none.</summary>
    public Digest Disputed { get; private set; }

    /// <exception cref="StateDivergedException">No majority can have this node's digest.</exception>
    public void Compare(Digest[] all)
    {
        // Wait until the leader has this node's digest. If this node stopped before, the others would never see it.
        if (Array.IndexOf(all, Own) < 0)
            return;

        var others = Array.FindAll(
            all, one => one.Index == Own.Index && one.Node != core.Self && core.Membership.IsVoter(one.Node));
        var differing = Array.FindAll(others, one => one.Value != Own.Value);
        if (!Quorum.IsMajority(core.Membership, id => !Array.Exists(differing, one => one.Node == id)))
            throw new StateDivergedException(Own.Index, Describe(differing));

        var isConfirmed = Quorum.IsMajority(
            core.Membership, id => id == core.Self || Array.Exists(others, one => one == Own with { Node = id }));
        if (isConfirmed || differing.Length > 0)
            Disputed = isConfirmed ? default : differing[0];
    }

    private string Describe(Digest[] differing) => string.Join(
        ", ",
        differing.Select(one => $"{core.Membership.Find(one.Node)!.Address} has {one.Value:x16}")
            .Prepend($"this node has {Own.Value:x16}"));
}

/// <summary>A leader's part in the comparison of <see cref="Digests"/>. Exists for one leadership.</summary>
internal sealed class DigestRounds(RaftCore core, PeerSet peers)
{
    private long _lastMs = core.NowMs;

    /// <summary>The newest digest of each node, for the heartbeats.</summary>
    public Digest[] All { get; private set; } = [];

    /// <summary>Call this before each round of heartbeats.</summary>
    /// <returns>Whether to append an entry at which all nodes compute their digests.</returns>
    public bool Look(long nowMs)
    {
        // The last heartbeats had these. So the others know them, even if this node stops now.
        core.Digests.Compare(All);
        if (core.Options.DigestIntervalMs is not { } intervalMs)
            return false;

        All =
        [
            .. peers.All.Select(static peer => peer.Digest).Append(core.Digests.Own)
                .Where(static digest => digest.Index > LogIndex.Zero),
        ];
        var hasSpace = core.Disk == DiskHealth.Well && !peers.HaveLittleSpace;
        if (nowMs - _lastMs < intervalMs || peers.All.Count == 0 || !hasSpace)
            return false;

        _lastMs = nowMs;
        return true;
    }
}
