namespace XCron.Raft.Core;

/// <summary>
/// Appends, replicates and commits entries (Raft §5.3, §5.4), and changes the members (§6). For reads and the end of a
/// leadership, see <see cref="LeaderReads"/> and <see cref="LeadershipHandover"/>.
/// </summary>
internal sealed class Leader : Role
{
    private const int MostRefusalsKept = 256;

    // Together they last for five election timeouts, which is longer than callers usually wait.
    private const int RefusalRepeats = 10;

    private readonly RaftCore _core;
    private readonly PeerSet _peers;
    private readonly Replication _replication;
    private readonly Heartbeats _heartbeats;
    private readonly LeaderReads _reads;
    private readonly LeadershipHandover _handover;
    private readonly LinkTrial _trial;
    private readonly DigestRounds _digests;
    private readonly ProposalGate _gate;

    // All proposals that are in the log or were rejected in this term. None of them is accepted again.
    private readonly DuplicateFilter _proposals;
    private readonly LogIndex _firstOfTerm;
    private long _nextHeartbeatMs;
    private bool _hasOpenMove;

    /// <param name="core">It already has the new term.</param>
    /// <param name="nowMs">Now.</param>
    public Leader(RaftCore core, long nowMs)
    {
        _core = core;
        _firstOfTerm = core.Log.LastIndex.Next;
        _replication = new Replication(core);
        _peers = new PeerSet(core);
        var rounds = new ReadRounds(core.Options.MaxWaitingReads);
        _proposals = core.Log.AllProposals();
        _trial = new LinkTrial(core, _peers);
        _digests = new DigestRounds(core, _peers);
        _heartbeats = new Heartbeats(core, rounds, _proposals, _trial, _digests);
        _reads = new LeaderReads(core, _peers, rounds, _heartbeats, _firstOfTerm);
        _handover = new LeadershipHandover(core, _peers, _trial);
        _gate = new ProposalGate(core, _peers);
        _nextHeartbeatMs = nowMs;
        _peers.FollowMembership(nowMs);
    }

    public override RaftRole Kind => RaftRole.Leader;

    public override long DeadlineMs => Math.Min(_nextHeartbeatMs, _handover.DeadlineMs);

    public IReadOnlyCollection<PeerProgress> Peers => _peers.All;

    public VoterLinks Links => _peers.Links;

    public NodeId TransferTarget => _handover.Target;

    /// <inheritdoc cref="LeadershipHandover.GivesWay"/>
    public bool GivesWay => _handover.GivesWay;

    private bool IsJoint => !_core.Membership.Outgoing.IsEmpty;

    private bool IsMembershipCommitted => _core.Log.MembershipIndex <= _core.Log.Commit;

    /// <summary>
    /// False during a handover. The successor must have every entry, and gets the waiting proposals.
    /// </summary>
    public bool TakesProposals => !_handover.IsUnderWay;

    /// <summary>Appends a command, unless it was already appended.</summary>
    /// <returns>The reason why it is rejected, or null.</returns>
    public RejectReason? Propose(in ProposalId id, in Proposed proposed)
    {
        if (!_proposals.Add(id))
            return null;
        if (_gate.Refusal(proposed.Payload.Length, proposed.Urgency) is { } reason)
            return reason;

        Append(EntryKind.Command, proposed.Payload, id);
        return null;
    }

    /// <summary>An entry of the leader itself.</summary>
    public LogEntry Append(EntryKind kind, ReadOnlyMemory<byte> payload, in ProposalId id = default)
    {
        var entry = new LogEntry(_core.Log.LastIndex.Next, _core.Term, kind, payload) { Proposal = id };
        _core.Log.Append(entry);
        return entry;
    }

    public ChangeAdmission ChangeMembers(MemberEdit edit, LogIndex? expected)
    {
        if (_handover.IsUnderWay)
            return ChangeAdmission.Refused(ChangeRefusal.Transferring);

        // Until the leader has committed an entry of its own term, its log can contain a change that will never be
        // committed. Another change could then lead to two majorities without a common node (Ongaro, raft-dev 2015).
        if (_core.Log.Commit < _firstOfTerm)
            return ChangeAdmission.Refused(ChangeRefusal.NotReady);
        if (IsJoint || !IsMembershipCommitted)
            return ChangeAdmission.Refused(ChangeRefusal.InProgress);
        if (expected is { } index && index != _core.Log.MembershipIndex)
            return ChangeAdmission.Refused(ChangeRefusal.WrongConfiguration);

        var current = _core.Membership;
        var (target, refusal) = edit.ApplyTo(current);
        if (target is null)
            return ChangeAdmission.Refused(refusal);
        if (MembershipChange.Refusal(current, target, IsCaughtUp) is { } why)
            return ChangeAdmission.Refused(why);

        // A configuration is in force as soon as it is appended. Without a majority, it could not even be undone.
        var canWork = _peers.HaveQuorum(target, _peers.CanWrite) && !Links.WouldSplit(target);
        if (!target.Voters.SequenceEqual(current.Voters) && !canWork)
            return ChangeAdmission.Refused(ChangeRefusal.NoMajority);

        var begun = Append(MembershipChange.FirstStep(current, target));
        return new ChangeAdmission(true, begun.Index, begun.Term, default);
    }

    public bool IsCaughtUp(NodeId id) => _peers.IsCaughtUp(id);

    public TransferRefusal? Transfer(NodeId target, long nowMs) => _handover.Ask(target, nowMs);

    public override void Tick(long nowMs)
    {
        if (!_handover.LeadsOn(nowMs) || nowMs < _nextHeartbeatMs)
            return;

        if (!_peers.HaveQuorum(_core.Membership, _peers.IsHeard))
        {
            // CheckQuorum (thesis §6.2): a leader that is cut off must notice that it no longer leads.
            _core.BecomeFollower(_core.Term, NodeId.None, nowMs);
            return;
        }

        _nextHeartbeatMs = nowMs + _core.Options.HeartbeatIntervalMs;
        _peers.DismissDeparted(nowMs);
        Links.Look(nowMs);
        _trial.Look(nowMs);
        if (_digests.Look(nowMs) && TakesProposals)
            Append(EntryKind.NoOp, NoOps.OfDigest);
        foreach (var peer in _peers.All)
        {
            _heartbeats.SendTo(peer);
            if (peer.State == PeerState.Snapshot)
                _replication.Offer(peer);
        }
    }

    public override void Step(Message message, long nowMs)
    {
        if (message is Message.AppendRequest or Message.Heartbeat or Message.SnapshotOffer or Message.TimeoutNow)
            throw LogDivergedException.OfTwoLeaders(_core.Term, _core.Self, message.From);
        if (SenderOf(message) is not { } peer)
            return;

        peer.LastContactMs = nowMs;
        switch (message)
        {
            case Message.AppendResponse { Accepted: true } response:
                if (_replication.Accepted(peer, response.Match))
                    Commit();
                break;
            case Message.AppendResponse response:
                _replication.Rejected(peer, response);
                break;
            case Message.HeartbeatResponse response:
                peer.Answered(response);
                peer.IsAhead |= response.LastTerm == _core.Term && response.LastIndex > _core.Log.LastIndex;
                _replication.HeartbeatAnswered(peer, nowMs);
                RepeatRefusals(peer, nowMs);
                _reads.Confirm();
                break;
            case Message.ProposeRequest request:
                Take(request, peer);
                (peer.Awaited, peer.ProposedMs) = (_core.Log.LastIndex, nowMs);
                break;
            case Message.TrialLoad load:
                _trial.Own.Receive(load);
                break;
            case Message.ReadIndexRequest request:
                _reads.Add(new ReadRounds.Read(request.From, request.ReadId));
                peer.Awaited = _core.Log.LastIndex;
                break;
        }
    }

    public override void ReadIndex(long readId, long nowMs) =>
        _reads.Add(new ReadRounds.Read(NodeId.None, readId));

    public override void OnDurable() => Commit();

    public override void BeforeDrain(long nowMs)
    {
        // Checked whenever something may have been committed, so that a new leader completes the change of the old one.
        // It does this only once, because the next configuration is no longer joint.
        if (IsJoint && IsMembershipCommitted && _core.Log.Commit >= _firstOfTerm && !_handover.IsUnderWay)
            Append(MembershipChange.LastStep(_core.Membership));
        FinishMove();
        if (_peers.FollowMembership(nowMs))
            _reads.Confirm(); // those who answered may be a majority now, and nobody else left to answer
        _reads.Begin();
        foreach (var peer in _peers.All)
        {
            _replication.SendTo(peer);

            if (peer.State == PeerState.Replicate && WaitsForCommit(peer))
                _heartbeats.SendTo(peer, isNews: true);
        }

        _handover.Look(nowMs);
    }

    public override void End()
    {
        _reads.End();
        _core.Proposals.LeadershipEnded();
    }

    /// <summary>
    /// The first entry that a peer will need after the snapshot that it is loading. If the log were cut there, the peer
    /// would have to load another snapshot, again and again. Peers that are silent do not count. If the log grows to
    /// its limit, it is cut anyway.
    /// </summary>
    public LogIndex FirstNeeded(LogIndex otherwise, long logBytes, long nowMs)
    {
        if (logBytes > _core.Options.MaxPinnedLogBytes)
            return otherwise;

        foreach (var peer in _peers.All)
        {
            var isPulling = peer.State == PeerState.Snapshot
                && nowMs - peer.LastContactMs < _core.Options.ElectionTimeoutMs;
            if (isPulling)
                otherwise = LogIndex.Min(otherwise, peer.OfferedSnapshot.Next);
        }

        return otherwise;
    }

    public void EntriesLoaded(NodeId id, LogIndex from, LogEntry[] entries)
    {
        if (_peers.TryGet(id, out var peer))
            _replication.Loaded(peer, from, entries);
    }

    public void Disconnected(NodeId id)
    {
        if (_peers.TryGet(id, out var peer) && peer.State == PeerState.Replicate)
            peer.BecomeProbe(peer.Match.Next);
    }

    /// <summary>
    /// Whether to tell a peer of the commit index now, even if it has not flushed the entries. While more entries are
    /// on their way, the next append or commit tells it soon enough, unless it has callers of its own.
    /// </summary>
    private bool WaitsForCommit(PeerProgress peer) =>
        peer.CommitSent < LogIndex.Min(_core.Log.Commit, peer.Next.Previous)
        && (_core.Log.Commit == _core.Log.LastIndex || peer.CommitSent < LogIndex.Max(peer.Awaited, _firstOfTerm));

    private void Commit()
    {
        var log = _core.Log;
        var index = Quorum.CommittedIndex(_core.Membership, StoredBy);

        // Raft §5.4.2: only entries of the current term are counted; earlier ones are committed along with them.
        if (index <= log.Commit || index < _firstOfTerm)
            return;

        _core.CommitTo(index);
        _reads.Begin();
    }

    private (LogIndex Match, Weight Weight) StoredBy(NodeId id)
    {
        if (id == _core.Self)
            return (_core.Log.Durable, _core.OwnWeight);

        return _peers.TryGet(id, out var peer) ? (peer.Match, _peers.WeightOf(peer)) : default;
    }

    /// <summary>Returns null if the message is to be ignored. Only the process in a seat may propose or read.</summary>
    private PeerProgress? SenderOf(Message message)
    {
        if (message is Message.AppendResponse or Message.HeartbeatResponse)
            return _peers.Answering(message);

        return _core.Log.Seating.WeightOf(message.From, message.Origin) == Weight.Unmoved
            && _peers.TryGet(message.From, out var peer) ? peer : null;
    }

    /// <summary>
    /// A node that restarts counts a moved member only if its disk says that the move is committed. The commit index is
    /// written with the next entry, so append one.
    /// </summary>
    private void FinishMove()
    {
        if (_core.Log.Seating.HasOpenMove)
        {
            _hasOpenMove = true;
        }
        else if (_hasOpenMove && !_handover.IsUnderWay)
        {
            _hasOpenMove = false;
            Append(EntryKind.NoOp, default);
        }
    }

    private LogEntry Append(Membership membership) => Append(EntryKind.Configuration, membership.Encode());

    private void Take(Message.ProposeRequest request, PeerProgress peer)
    {
        // Proposals of a node that is not a member are ignored. Proposals are also ignored if an earlier message was
        // lost or during a handover; the node sends these again later.
        if (_core.Membership.Find(request.From) is null || !TakesProposals
            || _proposals.NumberOf(request.From, request.Process) < request.After)
        {
            return;
        }

        // A caller that has stopped waiting may have made newer changes through other nodes. A request that the network
        // has held back must not undo them. The node sends again the proposals that are still awaited.
        if (request.ExpiresMs != 0 && _heartbeats.LedMs >= request.ExpiresMs)
            return;

        var refused = new List<(long, RejectReason)>();
        foreach (var proposed in request.Proposals)
        {
            var id = new ProposalId(request.From, request.Process, proposed.Number);
            if (Propose(id, proposed) is { } reason)
                refused.Add((proposed.Number, reason));
        }

        if (refused.Count == 0)
            return;

        var refusal = new Message.ProposeRefusal
        {
            From = _core.Self,
            To = request.From,
            Term = _core.Term,
            Process = request.Process,
            Refused = [.. refused],
        };
        _core.Outbox.Send(refusal);
        if (peer.Refusals.Count < MostRefusalsKept)
            peer.Refusals.Enqueue((refusal, _core.NowMs, 0));
    }

    /// <summary>
    /// The log does not show a refusal. If it is lost with a broken connection, its caller would wait for the timeout.
    /// So it is repeated for a while.
    /// </summary>
    private void RepeatRefusals(PeerProgress peer, long nowMs)
    {
        while (peer.Refusals.TryPeek(out var oldest) && nowMs - oldest.SentMs >= _core.Options.ElectionTimeoutMs / 2)
        {
            _core.Outbox.Send(peer.Refusals.Dequeue().Refusal);
            if (oldest.Repeats + 1 < RefusalRepeats)
                peer.Refusals.Enqueue((oldest.Refusal, nowMs, oldest.Repeats + 1));
        }
    }
}
