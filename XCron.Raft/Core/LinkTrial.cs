namespace XCron.Raft.Core;

/// <summary>A leader's request that all voters send each other a message of this size.</summary>
/// <param name="Number">Counts the trials of one leadership from 1. 0: there is no trial.</param>
/// <param name="Bytes">The size of the message.</param>
internal readonly record struct TrialOrder(long Number, int Bytes);

/// <summary>
/// Finds out whether another voter could do what this leader cannot. Heartbeats are small and have their own
/// connections, so they still arrive while entries or proposals do not. Exists for one leadership.
/// </summary>
/// <remarks>
/// A trial begins when entries or proposals have been stuck for an election timeout, and ends when nothing is stuck.
/// Its messages are as large as those that are stuck, and start later. So where all links are merely slow, the trial
/// ends before it has shown anything.
/// </remarks>
internal sealed class LinkTrial(RaftCore core, PeerSet peers)
{
    // More than a packet of any network, also with jumbo frames.
    private const int MinBytes = 16 << 10;

    // A trial that shows nothing is repeated after this many election timeouts.
    private const int RepeatTimeouts = 5;

    private long _lastNumber;
    private NodeId _successor;
    private long _begunMs = long.MinValue / 2;

    /// <summary>The trial in progress, for the heartbeats.</summary>
    public TrialOrder Order { get; private set; }

    /// <summary>This leader's own part in the trials.</summary>
    public TrialPart Own { get; } = new(core);

    private long TimeoutMs => core.Options.ElectionTimeoutMs;

    /// <summary>Whether the peer is behind, and has acknowledged nothing new for an election timeout.</summary>
    public bool LacksEntries(PeerProgress peer) => core.NowMs - peer.BehindSinceMs >= TimeoutMs;

    /// <summary>Call this before each round of heartbeats.</summary>
    public void Look(long nowMs)
    {
        var (stuckBytes, isStuck) = (0, false);
        foreach (var peer in peers.All)
        {
            peer.BehindSinceMs = peer.Match < core.Log.LastIndex ? peer.BehindSinceMs ?? nowMs : null;
            if (IsStuck(peer))
                (stuckBytes, isStuck) = (Math.Max(stuckBytes, peer.StuckProposalBytes), true);
        }

        _successor = NodeId.None;
        if (!isStuck || core.Membership.Voters.Length < 3)
            Order = default;
        else if (nowMs - _begunMs >= RepeatTimeouts * TimeoutMs)
            Begin(Math.Max(stuckBytes, UncommittedBytes()), nowMs);
        else if (Order.Number != 0 && nowMs - _begunMs >= TimeoutMs && !IsMajority(Serves))
            _successor = FindSuccessor();
    }

    /// <summary>Returns a voter that would serve a majority while this leader does not. That ends the trial.</summary>
    public NodeId TakeSuccessor()
    {
        var successor = _successor;
        if (successor != NodeId.None)
            (Order, _successor) = (default, NodeId.None);
        return successor;
    }

    /// <summary>A peer that says why it takes no entries needs no trial.</summary>
    private bool IsStuck(PeerProgress peer) => core.Membership.IsVoter(peer.Id) && peers.IsHeard(peer)
        && (peer.StuckProposalBytes > 0 || (LacksEntries(peer)
            && peer is { IsHeldUp: false, Disk: < DiskHealth.Full, State: not PeerState.Snapshot }));

    private void Begin(int bytes, long nowMs)
    {
        (Order, _begunMs) = (new(++_lastNumber, Math.Max(MinBytes, bytes)), nowMs);
        Own.Follow(Order);
    }

    /// <summary>The size of the first append that a peer with all committed entries needs.</summary>
    private int UncommittedBytes() => core.Log.View
        .Slice(core.Log.Commit.Next, core.Log.LastIndex, core.Options.MaxAppendEntries, core.Options.MaxAppendBytes)
        .Sum(static entry => (int)ReplicaLog.CostOf(entry.Payload));

    private bool IsMajority(Func<PeerProgress, bool> holds) => Quorum.IsMajority(
        core.Membership,
        id => id == core.Self || (peers.TryGet(id, out var peer) && peers.IsHeard(peer) && holds(peer)));

    /// <summary>
    /// On a busy link, the message of the trial waits behind others. So their arrival counts too, unless they were on
    /// their way before the trial. The links of a peer that has not named this trial count as working.
    /// </summary>
    private bool Serves(PeerProgress peer)
    {
        var sinceMs = _begunMs + (TimeoutMs / 2);
        return peer.Trial != Order.Number
            || ((peer.TrialSenders.Contains(core.Self) || peer.AdvancedMs > sinceMs)
                && (Own.Senders.Contains(peer.Id) || peer.ProposedMs > sinceMs));
    }

    /// <summary>It must win without this node, so it needs the longest log among its voters.</summary>
    private NodeId FindSuccessor()
    {
        var tried = peers.All.Where(peer => peer.Trial == Order.Number && peers.CanWrite(peer)
            && peers.WeightOf(peer) == Weight.Unmoved).ToArray();
        return tried.Where(one => core.Membership.Voters.Contains(one.Id) && Quorum.IsMajority(
                core.Membership, id => Array.Exists(tried, other => other.Id == id && Follows(other, one))))
            .MinBy(static one => (one.Disk, one.IsApplyStalled, -one.LastIndex.Value, one.Id))?.Id ?? NodeId.None;

        static bool Follows(PeerProgress voter, PeerProgress leader) => voter == leader
            || (voter.TrialSenders.Contains(leader.Id) && leader.TrialSenders.Contains(voter.Id)
                && voter.LastIndex <= leader.LastIndex);
    }
}

/// <summary>The part of one voter in the trials of a leader. Exists for one term.</summary>
internal sealed class TrialPart(RaftCore core)
{
    // The number of each voter's last message. It can arrive before the heartbeat that has the order.
    private readonly Dictionary<NodeId, long> _received = [];

    /// <summary>The last trial in which this node has taken part, or 0.</summary>
    public long Number { get; private set; }

    /// <summary>The voters whose message of that trial has arrived.</summary>
    public NodeId[] Senders => [.. core.Membership.Members.Select(static member => member.Id).Where(HasSent)];

    public void Follow(TrialOrder order)
    {
        if (order.Number <= Number || !core.Membership.IsVoter(core.Self))
            return;

        Number = order.Number;
        foreach (var voter in core.Membership.Voters.Union(core.Membership.Outgoing).Where(id => id != core.Self))
        {
            core.Outbox.Send(
                new Message.TrialLoad { From = core.Self, To = voter, Term = core.Term, Order = order });
        }
    }

    public void Receive(Message.TrialLoad load)
    {
        if (core.Membership.IsVoter(load.From))
            _received[load.From] = Math.Max(load.Order.Number, _received.GetValueOrDefault(load.From));
    }

    private bool HasSent(NodeId id) => _received.TryGetValue(id, out var number) && number == Number;
}
