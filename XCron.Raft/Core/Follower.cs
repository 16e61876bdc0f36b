namespace XCron.Raft.Core;

/// <summary>Follows the leader, or waits for one (Raft §5.2, §5.3, §7).</summary>
internal sealed class Follower(RaftCore core) : Role
{
    private readonly Dictionary<long, (long ReadId, long AskedMs)> _reads = [];
    private readonly TrialPart _trial = new(core);
    private LogIndex? _acknowledge;

    // The leader's commit index, and the last entry at which this log is known to match the leader's log. Both only
    // rise.
    private LogIndex _leaderCommit;
    private LogIndex _verified;
    private string? _leaderAt;
    private LogIndex? _installing; // the snapshot that is being pulled for this leader

    public override RaftRole Kind => RaftRole.Follower;

    public LogIndex Installing => _installing ?? LogIndex.Zero;

    public override long DeadlineMs
    {
        get
        {
            var election = core.CanCampaign ? core.Clock.DeadlineMs : long.MaxValue;
            return _reads.Count == 0 ? election : Math.Min(election, OldestReadMs + core.Options.ElectionTimeoutMs);
        }
    }

    private long OldestReadMs => _reads.Values.Min(static read => read.AskedMs);

    public override void Tick(long nowMs)
    {
        FailReads(askedBeforeMs: nowMs - core.Options.ElectionTimeoutMs + 1);
        if (!core.CanCampaign || nowMs < core.Clock.DeadlineMs)
            return;

        // The candidate can only use the vote when it is on disk, so wait that long.
        if (core.IsHardStateDurable || core.Vote == NodeId.None || core.Vote == core.Self)
            core.BecomePreCandidate(nowMs);
        else
            core.Clock.Restart(nowMs);
    }

    public override void Step(Message message, long nowMs)
    {
        switch (message)
        {
            case Message.AppendRequest append:
                HearLeader(append, nowMs);
                Append(append);
                break;
            case Message.Heartbeat heartbeat:
                HearLeader(heartbeat, nowMs);
                Follow(heartbeat.Commit, MatchOf(heartbeat));
                core.Proposals.Acknowledged(heartbeat.Proposal, heartbeat.LedMs);
                if (!heartbeat.IsNews)
                    Answer(heartbeat);
                break;
            case Message.TrialLoad load:
                _trial.Receive(load);
                break;
            case Message.TimeoutNow order:
                // If the order arrives late, the leader may have given up and appended more entries. Ignore it then.
                if (core.CanCampaign && order.From == core.Leader && order.LastIndex == core.Log.LastIndex)
                    core.BecomeCandidate(nowMs, isTransfer: true);
                break;
            case Message.SnapshotOffer offer:
                HearLeader(offer, nowMs);
                Consider(offer);
                break;
            case Message.ReadIndexResponse response:
                Answer(response);
                break;
            case Message.ProposeRefusal refusal when refusal.Process == core.Proposals.Process:
                foreach (var (number, reason) in refusal.Refused)
                    core.Proposals.Refused(number, reason);
                break;
        }
    }

    public override void ReadIndex(long readId, long nowMs)
    {
        if (core.Leader == NodeId.None || _reads.Count >= core.Options.MaxWaitingReads)
        {
            core.Outbox.Add(new Effect.ReadFailed(readId));
            return;
        }

        // The number in the message is random, so that an answer to a request of an earlier process does not match a
        // current one.
        var wireId = core.Random.NextInt64(1, long.MaxValue);
        _reads[wireId] = (readId, nowMs);
        core.Outbox.Send(new Message.ReadIndexRequest
        {
            From = core.Self, To = core.Leader, Term = core.Term, ReadId = wireId,
        });
    }

    public override void BeforeDrain(long nowMs)
    {
        if (_acknowledge is not { } match)
            return;

        _acknowledge = null;
        core.Outbox.SendWhenDurable(new Message.AppendResponse
        {
            From = core.Self, To = core.Leader, Term = core.Term, Accepted = true, Match = match,
        });
    }

    public override void End() => FailReads(askedBeforeMs: long.MaxValue);

    public void SnapshotInstalled(SnapshotMark mark)
    {
        if (_installing <= mark.Index)
            _installing = null;
        if (core.Leader != NodeId.None)
            Acknowledge(mark.Index);
    }

    public void SnapshotFailed(LogIndex index)
    {
        if (_installing == index)
            _installing = null;
    }

    private void HearLeader(Message message, long nowMs)
    {
        _leaderAt ??= message.Origin?.Address;
        if ((core.Leader != NodeId.None && core.Leader != message.From) || _leaderAt != message.Origin?.Address)
            throw LogDivergedException.OfTwoLeaders(core.Term, core.Leader, message.From);

        core.SetLeader(message.From);
        core.Clock.HeardLeader(nowMs);
    }

    private void Answer(Message.Heartbeat heartbeat)
    {
        core.Digests.Compare(heartbeat.Digests);
        _trial.Follow(heartbeat.Trial);
        var isTried = heartbeat.Trial.Number != 0 && heartbeat.Trial.Number == _trial.Number;
        core.Outbox.Send(new Message.HeartbeatResponse
        {
            From = core.Self,
            To = heartbeat.From,
            Term = core.Term,
            Round = heartbeat.Round,
            LastIndex = core.Log.LastIndex,
            LastTerm = core.Log.View.LastTerm,
            Commit = core.Log.Commit,
            Disk = core.Disk,
            IsHeldUp = !core.Log.HasRoom,
            IsApplyStalled = core.IsApplyStalled,
            Unreached = core.Unreached,
            Leaderless = core.Leaderless,
            StuckProposalBytes = core.Proposals.StuckBytes,
            Trial = isTried ? _trial.Number : 0,
            TrialSenders = isTried ? _trial.Senders : [],
            Digest = core.Digests.Own,
        });
    }

    /// <summary>Returns the last entry that this process has acknowledged to the leader.</summary>
    /// <exception cref="LogDamagedException">It is not in the log.</exception>
    /// <exception cref="LogDivergedException">The leader has another history.</exception>
    private LogIndex MatchOf(Message.Heartbeat heartbeat)
    {
        if (!core.IsReceiver(heartbeat.Receiver))
            return LogIndex.Zero;
        if (heartbeat.IsAhead)
            throw new LogDivergedException($"It has entries of term {core.Term} that the leader of that term lacks.");

        var (log, match, term) = (core.Log, heartbeat.Match, heartbeat.MatchTerm);
        var hasTerm = term > default(Term);
        if (hasTerm)
            log.Agreement.Require(match, term, heartbeat.MatchLeadership);
        var isMissing = match > log.LastIndex || (hasTerm && match > log.Commit && !log.View.Matches(match, term));
        return isMissing ? throw LogDamagedException.OfOutdatedLog(match) : match;
    }

    private void Append(Message.AppendRequest append)
    {
        var log = core.Log;
        log.Agreement.Require(append.PrevIndex, append.PrevTerm, append.PrevLeadership);
        if (append.Entries.Length > 0 && !log.HasRoom)
            return; // the leader hears of it with the next heartbeat and sends it again when there is room

        var verified = append.PrevIndex + append.Entries.Length;
        if (append.PrevIndex > log.LastIndex)
        {
            Reject(append, default, log.LastIndex.Next);
            return;
        }

        // All entries before the base are committed, so they match the log of every leader (Leader Completeness).
        if (append.PrevIndex >= log.View.Base && log.View.TermAt(append.PrevIndex) != append.PrevTerm)
        {
            var conflict = log.View.TermAt(append.PrevIndex);
            Reject(append, conflict, log.View.FirstOfRun(append.PrevIndex));
            return;
        }

        foreach (var entry in append.Entries)
        {
            if (entry.Index <= log.Commit || entry.Kind == EntryKind.NoOp)
                log.Agreement.Require(entry.Index, entry.Term, NoOps.LeadershipOf(entry));
            if (entry.Index <= log.View.Base || log.View.Matches(entry.Index, entry.Term))
                continue;

            // Only a real conflict truncates the log. A late or duplicated append must not shorten it.
            if (entry.Index <= log.LastIndex)
                core.Log.TruncateFrom(entry.Index);
            core.Log.Append(entry);
        }

        Follow(append.Commit, verified);
        Acknowledge(verified);
    }

    /// <summary>
    /// A heartbeat can arrive before the entries that it commits. So only commit entries that are known to match the
    /// leader's log (Raft §5.3).
    /// </summary>
    private void Follow(LogIndex leaderCommit, LogIndex verified)
    {
        _leaderCommit = LogIndex.Max(_leaderCommit, leaderCommit);
        _verified = LogIndex.Max(_verified, verified);
        core.CommitTo(LogIndex.Min(_leaderCommit, _verified));
    }

    // Acknowledges only entries that were verified, not the end of the log. All appends of one drain share an
    // acknowledgement.
    private void Acknowledge(LogIndex verified) =>
        _acknowledge = _acknowledge is { } earlier ? LogIndex.Max(earlier, verified) : verified;

    private void Reject(Message.AppendRequest append, Term conflictTerm, LogIndex conflictIndex) =>
        core.Outbox.SendWhenDurable(new Message.AppendResponse
        {
            From = core.Self,
            To = append.From,
            Term = core.Term,
            Accepted = false,
            RejectedPrev = append.PrevIndex,
            ConflictTerm = conflictTerm,
            ConflictIndex = conflictIndex,
        });

    private void Consider(Message.SnapshotOffer offer)
    {
        core.Log.Agreement.Require(offer.Index, offer.EntryTerm, offer.Lineage);

        // The entries in a leader's snapshot are committed. If the log has the last of them, there is nothing to load.
        if (core.Log.View.Matches(offer.Index, offer.EntryTerm))
            core.CommitTo(offer.Index);
        if (offer.Index <= core.Log.Commit)
        {
            Acknowledge(core.Log.Commit);
            return;
        }

        // A newer snapshot does not replace the one that is being loaded. Otherwise, if the leader takes snapshots
        // faster than it can send them, none would ever arrive.
        if (_installing is not null)
            return;

        _installing = offer.Index;
        core.Outbox.Add(new Effect.InstallSnapshot(offer.From, offer.Index, offer.EntryTerm));
    }

    private void Answer(Message.ReadIndexResponse response)
    {
        if (!_reads.Remove(response.ReadId, out var read))
            return;

        core.Outbox.Add(response.Accepted
            ? new Effect.ReadReady(read.ReadId, response.Index)
            : new Effect.ReadFailed(read.ReadId));
    }

    private void FailReads(long askedBeforeMs)
    {
        if (_reads.Count == 0)
            return;

        foreach (var (wireId, read) in _reads.Where(read => read.Value.AskedMs < askedBeforeMs).ToArray())
        {
            _reads.Remove(wireId);
            core.Outbox.Add(new Effect.ReadFailed(read.ReadId));
        }
    }
}
