namespace XCron.Raft.Core;

/// <summary>A command that is being proposed to a leader.</summary>
internal readonly record struct Proposed(long Number, ProposalUrgency Urgency, ReadOnlyMemory<byte> Payload)
{
    /// <summary>When its caller stops waiting, by the clock of its own node. 0 for never.</summary>
    public long DeadlineMs { get; init; }

    /// <summary>Whether only the current leadership of its own node may append it.</summary>
    public bool IsBound { get; init; }
}

/// <summary>
/// The proposals of this node that are not committed yet. They are sent to the leader in the order of their numbers. If
/// the leader changes, they are sent again to the next one. A leader accepts each number only once. So proposals
/// survive a change of the leader and are applied at most once. A proposal that is bound to a term is never sent. It
/// leaves a gap in the numbers, like one that was withdrawn.
/// </summary>
internal sealed class ProposalForwarding(RaftCore core, long process)
{
    // How long to wait until the leader confirms the proposals that it received.
    private const int PatienceHeartbeats = 2;

    private readonly Dictionary<long, Proposed> _open = [];
    private long _bytes;
    private long _last; // the newest number

    // All proposals up to this number are committed, or never will be. Invariant: settled <= taken <= sent <= last.
    private long _settled;

    // The newest number that was sent to the leader of this term, and the newest one that this leader has confirmed.
    private Term _term;
    private long _sent;
    private long _taken;
    private long _progressMs;

    // Since when the leader of this term has confirmed nothing that was sent to it, and the largest of those messages.
    private (long SinceMs, long Bytes)? _unconfirmed;

    // The newest number that was sent to any leader, and the newest one that was sent to a leader before this term.
    private long _everSent;
    private long _sentBefore;

    // The leader of the term was elected no later than this, by this node's clock.
    private (Term Term, long Ms) _leaderStart;

    // Refusals by the leader of this term that are not final yet.
    private readonly List<Effect.ProposalRefused> _refused = [];

    // Bound proposals that this node appended in a term in which it no longer leads. A successor may still commit them.
    private readonly Queue<(long Number, Term Term)> _inDoubt = new();

    /// <summary>The id of this process in its proposals.</summary>
    public long Process { get; private set; } = process;

    /// <summary>
    /// Whether the log has proposals of a later process of this node, because this directory is an older copy. A leader
    /// would take all proposals of this process for duplicates.
    /// </summary>
    public bool IsOutnumbered => core.Log.CommittedProcessOf(core.Self) > Process;

    /// <summary>
    /// The size of the largest message that the leader has not confirmed, if it has confirmed none for an election
    /// timeout; else 0. This outlasts the proposals, because their connection may still be blocked.
    /// </summary>
    public int StuckBytes => _term == core.Term && _unconfirmed is var (sinceMs, bytes)
        && core.NowMs - sinceMs >= core.Options.ElectionTimeoutMs ? (int)bytes : 0;

    /// <summary>Goes on under another id. No proposal may be open.</summary>
    public void Renumber(long later)
    {
        (Process, _settled, _taken, _sent) = (later, 0, 0, 0);
        _refused.Clear();
        _inDoubt.Clear();
    }

    /// <summary>
    /// Adds a proposal. It ends as a committed entry with this number, or with a <see cref="Effect.ProposalRefused"/>.
    /// With a <c>term</c>, it is appended only while this node leads in that term.
    /// </summary>
    /// <returns>The reason why it is rejected, or null.</returns>
    public RejectReason? Add(
        ReadOnlyMemory<byte> payload, ProposalUrgency urgency, out long number, long deadlineMs = 0, Term? term = null)
    {
        number = 0;
        if (term is not null && (term != core.Term || core.Role is not Leader))
            return RejectReason.TermEnded;
        if (payload.Length > core.Options.MaxEntryBytes)
            return RejectReason.TooLarge;

        // If the disk is full, the node follows its leader only for a while, so it may not learn the outcome. But the
        // others still need urgent ones, for example the results of work that this node has done.
        if (core.Disk == DiskHealth.Full && urgency < ProposalUrgency.Urgent)
            return RejectReason.DiskFull;
        if (_open.Count > 0 && _bytes + payload.Length > core.Options.MaxUncommittedBytes
            && urgency < ProposalUrgency.Vital)
            return RejectReason.Overloaded;

        number = ++_last;
        _open.Add(number, new(number, urgency, payload) { DeadlineMs = deadlineMs, IsBound = term is not null });
        _bytes += ReplicaLog.CostOf(payload);
        return null;
    }

    /// <summary>
    /// Gives up a proposal. Returns true if it was never sent to a leader, so that it is certainly not in any log.
    /// </summary>
    public bool Withdraw(long number) => Remove(number) && number > _everSent;

    /// <summary>This node no longer leads, so its bound proposals must not enter a log from now on.</summary>
    public void LeadershipEnded()
    {
        foreach (var number in _open.Where(static open => open.Value.IsBound).Select(static open => open.Key).Order())
        {
            Remove(number);
            if (number > _everSent)
                core.Outbox.Add(new Effect.ProposalRefused(number, RejectReason.TermEnded));
            else
                _inDoubt.Enqueue((number, _term));
        }
    }

    /// <summary>Sends the leader all proposals that it does not have yet.</summary>
    public void Forward()
    {
        EndDoubts();
        if (core.Leader == NodeId.None)
            return;

        if (_term != core.Term)
        {
            (_term, _sent, _taken, _sentBefore) = (core.Term, _settled, _settled, _everSent);
            _unconfirmed = null;
            _refused.Clear();
        }

        if (_refused.Count > 0 && IsTermCommitted)
        {
            _refused.ForEach(Reject);
            _refused.Clear();
        }

        // A node that has moved does no work until its move is committed, because the original may still do it.
        if (_sent == _last || (core.OwnWeight != Weight.Unmoved && core.Membership.Members.Length > 1))
            return;

        if (core.Role is Leader leader)
            AppendTo(leader);
        else
            Send();
        _everSent = Math.Max(_everSent, _sent);
    }

    /// <summary>The leader confirms the newest proposal that it has from this node.</summary>
    public void Acknowledged(in ProposalId newest, long ledMs)
    {
        _leaderStart = (core.Term, core.NowMs - ledMs);
        var number = newest.Process == Process ? newest.Number : 0;
        if (number > _taken)
            _unconfirmed = null;
        if (number > _taken || _taken == _sent)
        {
            _taken = Math.Clamp(number, _taken, _sent);
            _progressMs = core.NowMs;
        }
        else if (core.NowMs - _progressMs >= PatienceHeartbeats * core.Options.HeartbeatIntervalMs)
        {
            // The later ones were lost.
            (_sent, _progressMs) = (_taken, core.NowMs);
        }
    }

    /// <summary>
    /// The leader of this term rejected the proposal, so it is not in that leader's log. But an earlier leader may have
    /// appended it. In that case, the refusal is final only when an entry of this term is committed: from then on, the
    /// entries that only earlier leaders have can never be committed (Raft §5.4.3).
    /// </summary>
    public void Refused(long number, RejectReason reason)
    {
        if (_term != core.Term)
            return;

        var refusal = new Effect.ProposalRefused(number, reason);
        if (number > _sentBefore || IsTermCommitted)
            Reject(refusal);
        else
            _refused.Add(refusal);
    }

    /// <summary>This number is committed. So all earlier ones are also committed, or never will be.</summary>
    public void Settle(long number)
    {
        while (_settled < number)
            Remove(++_settled);
        if (_settled > _taken)
            _unconfirmed = null;
        _taken = Math.Max(_taken, _settled);
        _sent = Math.Max(_sent, _settled);
    }

    private bool IsTermCommitted => core.Log.View.TermAt(core.Log.Commit) == core.Term;

    /// <summary>
    /// Terms never fall along a log. So when an entry of a later term is committed, no further entry of the proposal's
    /// term will be. A settled proposal may be among the committed entries, and the applier finds that out.
    /// </summary>
    private void EndDoubts()
    {
        while (_inDoubt.TryPeek(out var oldest) && oldest.Term < core.Log.View.TermAt(core.Log.Commit))
        {
            _inDoubt.Dequeue();
            if (oldest.Number > _settled)
                core.Outbox.Add(new Effect.ProposalRefused(oldest.Number, RejectReason.TermEnded));
        }
    }

    private void Reject(Effect.ProposalRefused refusal)
    {
        if (Remove(refusal.Number))
            core.Outbox.Add(refusal);
    }

    private void AppendTo(Leader leader)
    {
        while (_sent < _last && leader.TakesProposals)
        {
            _sent++;
            if (_open.TryGetValue(_sent, out var proposed)
                && leader.Propose(new ProposalId(core.Self, Process, _sent), proposed) is { } reason)
            {
                Refused(_sent, reason);
            }
        }
    }

    private void Send()
    {
        if (_taken == _sent)
            _progressMs = core.NowMs;
        var batch = new List<Proposed>();
        var bytes = 0L;
        for (var number = _sent + 1; number <= _last; number++)
        {
            if (!_open.TryGetValue(number, out var proposed))
                continue;

            if (batch.Count > 0 && bytes + proposed.Payload.Length > core.Options.MaxAppendBytes)
            {
                Send(batch, bytes);
                bytes = 0;
            }

            batch.Add(proposed);
            bytes += proposed.Payload.Length;
        }

        if (batch.Count > 0)
            Send(batch, bytes);
    }

    private void Send(List<Proposed> batch, long bytes)
    {
        _unconfirmed = (_unconfirmed?.SinceMs ?? core.NowMs, Math.Max(_unconfirmed?.Bytes ?? 1, bytes));
        if (_leaderStart.Term != core.Term)
            _leaderStart = (core.Term, core.NowMs);
        core.Outbox.Send(new Message.ProposeRequest
        {
            From = core.Self,
            To = core.Leader,
            Term = core.Term,
            Process = Process,
            After = _sent,
            ExpiresMs = batch[0].DeadlineMs == 0 ? 0 : Math.Max(1, batch[0].DeadlineMs - _leaderStart.Ms),
            Proposals = [.. batch],
        });
        _sent = batch[^1].Number;
        batch.Clear();
    }

    private bool Remove(long number)
    {
        if (!_open.Remove(number, out var proposed))
            return false;

        _bytes -= ReplicaLog.CostOf(proposed.Payload);
        return true;
    }
}

/// <summary>Decides which commands a leader accepts.</summary>
internal sealed class ProposalGate(RaftCore core, PeerSet peers)
{
    /// <returns>The reason to reject it, or null.</returns>
    public RejectReason? Refusal(int payloadBytes, ProposalUrgency urgency)
    {
        if (!Takes(core.Disk, urgency) || (peers.HaveLittleSpace && !MayCommit(urgency)))
            return RejectReason.DiskFull;

        var waiting = core.Log.UnsettledBytes;
        return waiting > 0 && waiting + payloadBytes > core.Options.MaxUncommittedBytes
            && urgency < ProposalUrgency.Vital
            ? RejectReason.Overloaded
            : null;
    }

    /// <summary>
    /// The disks of the others count too. If those of a majority are low, an ordinary command would use up the space
    /// that they reserve for urgent ones.
    /// </summary>
    private bool MayCommit(ProposalUrgency urgency) =>
        Quorum.IsMajority(core.Membership, id => Takes(HealthOf(id), urgency));

    private static bool Takes(DiskHealth disk, ProposalUrgency urgency) => disk switch
    {
        DiskHealth.Low => urgency >= ProposalUrgency.Elevated,
        DiskHealth.Scarce => urgency >= ProposalUrgency.Urgent,
        DiskHealth.Full => false,
        _ => true,
    };

    private DiskHealth HealthOf(NodeId id)
    {
        if (id == core.Self)
            return core.Disk;
        return peers.TryGet(id, out var peer) ? peer.Disk : DiskHealth.Well;
    }
}
