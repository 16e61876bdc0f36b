namespace XCron.Raft.Core;

/// <summary>
/// Asks for votes (Raft §5.2). Before that, with the old term, asks whether it would get them (PreVote, thesis §9.6).
/// Answers to a PreVote are not binding and not written to disk.
/// </summary>
internal sealed class Candidate : Role
{
    // A request for a vote must stay small, so that it also crosses a link that loses large packets.
    private const int MaxLeaderships = 16;

    private readonly RaftCore _core;
    private readonly bool _isPreVote;
    private readonly bool _isTransfer;
    private readonly VoteTally _tally;
    private long _begunMs;

    public Candidate(RaftCore core, bool isPreVote, bool isTransfer = false)
    {
        _core = core;
        _isPreVote = isPreVote;
        _isTransfer = isTransfer;
        _tally = new VoteTally(core.Membership, core.Log.Seating);
    }

    public override RaftRole Kind => _isPreVote ? RaftRole.PreCandidate : RaftRole.Candidate;

    public override long DeadlineMs => _core.Clock.DeadlineMs;

    private Term CampaignTerm => _isPreVote ? _core.Term.Next : _core.Term;

    /// <summary>Called once, at the start of the role.</summary>
    public void Campaign(long nowMs)
    {
        _begunMs = nowMs;
        foreach (var voter in Voters())
        {
            if (voter == _core.Self)
                continue;

            var request = new Message.VoteRequest
            {
                From = _core.Self,
                To = voter,
                Term = CampaignTerm,
                PreVote = _isPreVote,
                LastIndex = _core.Log.LastIndex,
                LastTerm = _core.Log.View.LastTerm,
                Lineage = _core.Log.View.Lineage.Last(MaxLeaderships),
                Transfer = _isTransfer,
            };
            if (_isPreVote)
                _core.Outbox.Send(request);
            else
                _core.Outbox.SendWhenDurable(request);
        }

        // Its own vote counts only when it is on disk, like any vote.
        if (_isPreVote)
            Count(_core.Self, _core.Options.Origin, granted: true, nowMs);
    }

    public override void Tick(long nowMs)
    {
        if (nowMs < _core.Clock.DeadlineMs)
            return;

        if (!_core.CanCampaign)
        {
            _core.BecomeFollower(_core.Term, NodeId.None, nowMs);
            return;
        }

        // The requests are sent when the node's own vote is on disk. Until then, the node does not start another
        // campaign: with a new term and another write each time, nobody would ever be elected if the disk is slower
        // than the timeout.
        if (_isPreVote || _core.IsHardStateDurable)
            _core.BecomePreCandidate(nowMs);
        else
            _core.Clock.Restart(nowMs);
    }

    public override void Step(Message message, long nowMs)
    {
        switch (message)
        {
            case Message.VoteResponse vote when vote.PreVote == _isPreVote && _core.IsReceiver(vote.Receiver):
                Count(vote.From, vote.Origin, vote.Granted, nowMs);
                break;
            case Message.AppendRequest or Message.Heartbeat or Message.SnapshotOffer:
                // Another one won this term.
                _core.BecomeFollower(_core.Term, message.From, nowMs);
                _core.Role.Step(message, nowMs);
                break;
        }
    }

    public override void OnDurable()
    {
        if (_isPreVote || !_core.IsHardStateDurable)
            return;

        // The votes of the others have to wait for their disks, which can be just as slow.
        var writtenInMs = _core.NowMs - _begunMs;
        if (writtenInMs > _core.Options.ElectionTimeoutMs / 2)
            _core.Clock.Restart(_core.NowMs + writtenInMs);
        Count(_core.Self, _core.Options.Origin, granted: true, _core.NowMs);
    }

    public override void ReadIndex(long readId, long nowMs) => _core.Outbox.Add(new Effect.ReadFailed(readId));

    private void Count(NodeId voter, Origin? origin, bool granted, long nowMs)
    {
        _tally.Count(voter, origin, granted);
        if (_tally.IsWon && _isPreVote)
            _core.BecomeCandidate(nowMs);
        else if (_tally.IsWon)
            _core.BecomeLeader(nowMs);
        else if (_tally.IsLost)
            _core.BecomeFollower(_core.Term, NodeId.None, nowMs);
    }

    private IEnumerable<NodeId> Voters() => _core.Membership.Voters.Union(_core.Membership.Outgoing);
}

/// <summary>The votes of one campaign. Each voter counts once.</summary>
internal sealed class VoteTally(Membership membership, Seating seating)
{
    private readonly Dictionary<NodeId, Weight> _votes = [];

    public bool IsWon => Quorum.IsReached(membership, id => _votes.GetValueOrDefault(id, Weight.None));

    /// <summary>Whether so many voters have refused that a quorum is no longer possible.</summary>
    public bool IsLost => !Quorum.IsReached(membership, id => _votes.GetValueOrDefault(id, Weight.Unmoved));

    public void Count(NodeId voter, Origin? origin, bool granted) =>
        _votes.TryAdd(voter, granted ? seating.WeightOf(voter, origin) : Weight.None);
}
