using System.Diagnostics.CodeAnalysis;

namespace XCron.Raft.Core;

/// <summary>
/// The nodes to which a leader replicates: the members, and removed nodes until they know of their removal, or for a
/// limited time. A removed node that does not know this would start elections (thesis §4.2.2).
/// </summary>
internal sealed class PeerSet(RaftCore core)
{
    private const int FarewellTimeouts = 10;

    private readonly Dictionary<NodeId, PeerProgress> _peers = [];
    private Membership? _followed;

    public IReadOnlyCollection<PeerProgress> All => _peers.Values;

    public VoterLinks Links => field ??= new VoterLinks(core, Heard);

    public bool TryGet(NodeId id, [NotNullWhen(true)] out PeerProgress? peer) => _peers.TryGetValue(id, out peer);

    /// <summary>
    /// Returns the progress of the process that has sent an answer. If that is not the process that answered before,
    /// nothing is known about its log. Null if the answer counts for nothing.
    /// </summary>
    public PeerProgress? Answering(Message answer)
    {
        if (!_peers.TryGetValue(answer.From, out var peer)
            || core.Log.Seating.WeightOf(answer.From, answer.Origin) == Weight.None)
            return null;

        if (peer.Origin is { } before && before.Address != answer.Origin?.Address)
        {
            peer = _peers[peer.Id] = new PeerProgress(peer.Id, core.Log.LastIndex.Next, core.NowMs)
            {
                DepartsAt = peer.DepartsAt, FarewellDeadlineMs = peer.FarewellDeadlineMs,
            };
        }

        peer.Origin = answer.Origin;
        return peer;
    }

    public Weight WeightOf(PeerProgress peer) => core.Log.Seating.WeightOf(peer.Id, peer.Origin);

    /// <summary>Whether this node and the peers for which something holds are a quorum.</summary>
    public bool HaveQuorum(Membership membership, Func<PeerProgress, bool> holds) => Quorum.IsReached(
        membership,
        id => id == core.Self ? core.OwnWeight
            : _peers.TryGetValue(id, out var peer) && holds(peer) ? WeightOf(peer)
            : Weight.None);

    /// <summary>Whether the peer has sent a message within the last election timeout.</summary>
    public bool IsHeard(PeerProgress peer) => core.NowMs - peer.LastContactMs < core.Options.ElectionTimeoutMs;

    /// <summary>Whether the disk of any peer is low or full. Disks that hang do not count.</summary>
    public bool HaveLittleSpace
    {
        get
        {
            foreach (var peer in _peers.Values)
            {
                if (peer.Disk is DiskHealth.Low or DiskHealth.Scarce or DiskHealth.Full)
                    return true;
            }

            return false;
        }
    }

    /// <summary>Whether a majority can write to disk although the leader's own disk hangs.</summary>
    public bool CanWriteWithoutLeader => Quorum.IsMajority(
        core.Membership, id => _peers.TryGetValue(id, out var peer) && peer.Disk != DiskHealth.Stalled);

    /// <summary>
    /// Adds new members of the current configuration. Members that are no longer in it are marked as leaving.
    /// </summary>
    /// <returns>Whether the configuration has changed.</returns>
    public bool FollowMembership(long nowMs)
    {
        var membership = core.Membership;
        if (ReferenceEquals(_followed, membership))
            return false;

        _followed = membership;
        foreach (var member in membership.Members)
        {
            if (member.Id != core.Self && !_peers.ContainsKey(member.Id))
                _peers.Add(member.Id, new PeerProgress(member.Id, core.Log.LastIndex.Next, nowMs));
        }

        foreach (var peer in _peers.Values)
            peer.DepartsAt = membership.Find(peer.Id) is null ? peer.DepartsAt ?? core.Log.MembershipIndex : null;
        return true;
    }

    /// <summary>Drops removed nodes when their removal is committed and they know it, or cannot be reached.</summary>
    public void DismissDeparted(long nowMs)
    {
        foreach (var peer in _peers.Values)
        {
            if (peer.DepartsAt is not { } removedAt || core.Log.Commit < removedAt)
                continue;

            peer.FarewellDeadlineMs ??= nowMs + (FarewellTimeouts * core.Options.ElectionTimeoutMs);
            if (peer.KnownCommit >= removedAt || nowMs >= peer.FarewellDeadlineMs)
                _peers.Remove(peer.Id); // allowed while enumerating
        }
    }

    /// <summary>Whether a peer was heard recently and has a disk that works.</summary>
    public bool CanWrite(PeerProgress peer) => IsHeard(peer) && peer.Disk < DiskHealth.Full;

    /// <summary>Whether a peer is so close that it would not delay commits.</summary>
    public bool IsCaughtUp(NodeId id) =>
        Heard(id) is { State: PeerState.Replicate } peer
        && core.Log.LastIndex - peer.Match <= core.Options.MaxPromotionLag;

    /// <summary>
    /// The voter that is most up to date. Voters with a healthy disk, state machine and links are preferred.
    /// <see cref="NodeId.None"/> if no voter has been heard recently.
    /// </summary>
    public NodeId BestSuccessor(bool mustBeWell = false)
    {
        PeerProgress? best = null;
        foreach (var voter in core.Membership.Voters)
        {
            if (Heard(voter) is { } peer
                && (!mustBeWell || peer is { Disk: DiskHealth.Well, IsApplyStalled: false })
                && (best is null || NeedOf(peer).CompareTo(NeedOf(best)) < 0))
                best = peer;
        }

        return best?.Id ?? NodeId.None;
    }

    /// <summary>The peer, if it was heard recently and fills its seat.</summary>
    private PeerProgress? Heard(NodeId id) =>
        _peers.TryGetValue(id, out var peer) && IsHeard(peer) && WeightOf(peer) == Weight.Unmoved ? peer : null;

    private (DiskHealth Disk, bool Hangs, int CutOff, long Behind) NeedOf(PeerProgress peer) =>
        (peer.Disk, peer.IsApplyStalled, Links.CountCutOff(peer.Id), -peer.Match.Value);
}
