namespace XCron.Raft.Core;

/// <summary>
/// Raft as a pure function of its inputs, without clocks, threads, I/O or logging. Each input contains the time in
/// milliseconds. <see cref="Drain"/> returns the actions to perform. Owned by one thread.
/// </summary>
internal sealed class RaftCore
{
    // The voters ask for votes one after another, so that they do not split the votes.
    private const long TurnMs = 50;

    private readonly Voting _voting;
    private HardState _hardState;
    private bool _hardStateChanged;
    private long _hardStateSequence;
    private (RaftRole Role, Term Term, NodeId Leader) _told;
    private Term _lostLeaderIn;

    public RaftCore(CoreOptions options, RecoveredState recovered, Random random, long nowMs)
    {
        Options = options;
        Random = random;
        NowMs = nowMs;
        Log = new ReplicaLog(options, recovered);
        Clock = new ElectionClock(options.ElectionTimeoutMs, random);
        _voting = new Voting(this);
        Digests = new Digests(this);
        _hardState = recovered.HardState;
        Proposals = new ProposalForwarding(this, _hardState.Process);

        // A snapshot can reach the disk before the term in which it was offered. Treat this like a new term. The node
        // has not voted in it, because the vote would be on disk.
        if (recovered.Snapshot is { } snapshot && recovered.Entries.Count == 0 && snapshot.Term > Term)
            SetHardState(_hardState with { Term = snapshot.Term, Vote = NodeId.None });
        Invariant.Require(Log.View.LastTerm <= Term, "the log holds no entry of a later term than the node's own");
        Role = new Follower(this);
        RestartClock(nowMs);
        _told = (RaftRole.Follower, Term, NodeId.None);
    }

    public CoreOptions Options { get; }

    public Random Random { get; }

    public ReplicaLog Log { get; }

    public ElectionClock Clock { get; }

    public Outbox Outbox { get; } = new();

    /// <summary>The proposals of this node.</summary>
    public ProposalForwarding Proposals { get; }

    public Digests Digests { get; }

    public Role Role { get; private set; }

    /// <summary>The time of the latest input.</summary>
    public long NowMs { get; private set; }

    public NodeId Self => Options.Self;

    public Term Term => _hardState.Term;

    public NodeId Vote => _hardState.Vote;

    public NodeId Leader { get; private set; }

    public Membership Membership => Log.Membership;

    public IReadOnlyCollection<PeerProgress> Peers => Role is Leader leader ? leader.Peers : [];

    /// <summary>The target of the current handover, or <see cref="NodeId.None"/>.</summary>
    public NodeId TransferTarget => Role is Leader leader ? leader.TransferTarget : NodeId.None;

    /// <summary>The last reported state of this node's disk.</summary>
    public DiskHealth Disk { get; private set; }

    /// <summary>
    /// Whether the state machine hangs. Such a node still starts elections, because it may have the longest log. If it
    /// wins, it hands over.
    /// </summary>
    public bool IsApplyStalled { get; set; }

    /// <summary>The voters to which this node cannot connect. It may still answer their requests.</summary>
    public NodeId[] Unreached { get; set; } = [];

    /// <summary>The voters that look for a leader, and have connections to and from this node.</summary>
    public NodeId[] Leaderless { get; set; } = [];

    /// <summary>A candidate that this node has refused in this term because it has another history, or none.</summary>
    public NodeId ConflictingCandidate => _voting.Conflict.Term == Term ? _voting.Conflict.Candidate : NodeId.None;

    /// <summary>When to call <see cref="Tick"/> next if there is no other input.</summary>
    public long NextDeadlineMs => Role.DeadlineMs;

    /// <summary>
    /// Learners and removed nodes do not start elections. But until its removal is committed, a removed node may be the
    /// only one that can win, because it may have the longest log (thesis §4.2.2). A node whose disk hangs could not
    /// even vote for itself.
    /// </summary>
    public bool CanCampaign => Log.MayBeNeeded(Self) && Disk != DiskHealth.Stalled;

    /// <summary>How much this process counts.</summary>
    public Weight OwnWeight => Log.Seating.WeightOf(Self, Options.Origin);

    /// <summary>Whether the term and vote are on disk.</summary>
    public bool IsHardStateDurable => !_hardStateChanged && _hardStateSequence <= Log.DurableSequence;

    public void Tick(long nowMs)
    {
        NowMs = nowMs;
        Role.Tick(nowMs);
    }

    public void Step(Message message, long nowMs)
    {
        NowMs = nowMs;
        if (message.To != Self)
            return;

        if (message is Message.VoteRequest { PreVote: true } preVote)
        {
            _voting.AnswerPreVote(preVote, nowMs);
            return;
        }

        if (message is Message.VoteResponse { PreVote: true, Granted: true })
        {
            // Contains the term that the sender wants to start.
            if (message.Term == Term.Next)
                Role.Step(message, nowMs);
            return;
        }

        if (message.Term < Term)
        {
            AnswerStale(message);
            return;
        }

        if (message.Term > Term && !Adopt(message, nowMs))
            return;

        if (message is Message.VoteRequest request)
            _voting.AnswerVote(request, nowMs);
        else
            Role.Step(message, nowMs);
    }

    /// <summary>
    /// Starts a change of members, if the current configuration is the expected one (null: any). The leader then
    /// completes it by itself.
    /// </summary>
    public ChangeAdmission ChangeMembers(MemberEdit edit, LogIndex? expected) => Role is Leader leader
        ? leader.ChangeMembers(edit, expected)
        : ChangeAdmission.Refused(ChangeRefusal.NotLeader);

    /// <summary>Whether a peer has caught up with this leader, so that it can become a voter.</summary>
    public bool IsCaughtUp(NodeId id) => Role is Leader leader && leader.IsCaughtUp(id);

    /// <summary>The snapshot that this follower is loading or restoring, or 0.</summary>
    public LogIndex InstallingSnapshot => Role is Follower follower ? follower.Installing : LogIndex.Zero;

    /// <param name="target">The next leader, or <see cref="NodeId.None"/> for the voter that is most up to
    /// date.</param>
    /// <returns>The reason to refuse, or null. Then <see cref="TransferTarget"/> is set until the transfer has
    /// ended.</returns>
    public TransferRefusal? TransferLeadership(NodeId target) =>
        Role is Leader leader ? leader.Transfer(target, NowMs) : TransferRefusal.NotLeader;

    /// <summary>Starts a read. It ends with a ReadReady or a ReadFailed with the same number.</summary>
    public void ReadIndex(long readId, long nowMs)
    {
        NowMs = nowMs;
        Role.ReadIndex(readId, nowMs);
    }

    public void OnDurable(long writeSequence)
    {
        Log.ConfirmWrite(writeSequence);
        Role.OnDurable();
    }

    /// <summary>
    /// Sets the state of the disk. It counts as stalled if it has not responded for an election timeout.
    /// </summary>
    public void OnDiskHealth(DiskHealth health) => Disk = health;

    public void OnApplied(LogIndex index) => Log.ConfirmApplied(index);

    /// <param name="snapshot">The new snapshot, which is on disk. The log before <paramref name="keepFrom"/> is no
    /// longer needed.</param>
    /// <param name="keepFrom">The first entry that the caller wants to keep.</param>
    /// <param name="logBytes">The size of the log on disk.</param>
    /// <returns>The new beginning of the log. Cut the log on disk there too.</returns>
    public LogIndex OnSnapshotTaken(SnapshotMark snapshot, LogIndex keepFrom, long logBytes = 0)
    {
        var needed = Role is Leader leader ? leader.FirstNeeded(keepFrom, logBytes, NowMs) : keepFrom;
        Log.SnapshotTaken(snapshot, needed);
        return Log.View.FirstIndex;
    }

    public void OnSnapshotInstalled(SnapshotMark snapshot)
    {
        var isNews = Log.InstallSnapshot(snapshot);
        Proposals.Settle(Log.CommittedNumberOf(Self, Proposals.Process));
        if (Role is Follower follower)
            follower.SnapshotInstalled(snapshot);
        else if (Role is Candidate && isNews)
            BecomeFollower(Term, NodeId.None, NowMs); // it campaigned with another log, perhaps other members
    }

    public void OnSnapshotFailed(LogIndex index)
    {
        if (Role is Follower follower)
            follower.SnapshotFailed(index);
    }

    public void OnEntriesLoaded(NodeId peer, LogIndex from, LogEntry[] entries) =>
        (Role as Leader)?.EntriesLoaded(peer, from, entries);

    public void OnPeerDisconnected(NodeId peer) => (Role as Leader)?.Disconnected(peer);

    /// <summary>
    /// A peer's process seems to have ended. If it was the leader, this follower stops protecting it and soon asks for
    /// votes. This happens only once per term. If the leader is heard again, it is followed as before, and further
    /// false alarms have no effect. An election is safe even if the alarm was false.
    /// </summary>
    public void OnPeerExited(NodeId peer, long nowMs)
    {
        NowMs = nowMs;
        if (Role.Kind != RaftRole.Follower || Leader != peer || _lostLeaderIn == Term)
            return;

        _lostLeaderIn = Term;
        BecomeFollower(Term, NodeId.None, nowMs);
        var before = Membership.Voters.Count(voter => voter != peer && voter.CompareTo(Self) < 0);
        Clock.Hurry(nowMs, TurnMs * (before + 1));
    }

    /// <summary>
    /// Returns the requested actions: first the write, then messages and others in order, and applies last.
    /// </summary>
    public void Drain(List<Effect> into)
    {
        Proposals.Forward();
        Role.BeforeDrain(NowMs);
        if (_told != (Role.Kind, Term, Leader))
        {
            _told = (Role.Kind, Term, Leader);
            into.Add(new Effect.RoleChanged(Role.Kind, Term, Leader));
        }

        if (Log.TakeWrite(_hardStateChanged ? _hardState : null) is { } write)
        {
            into.Add(write);
            if (_hardStateChanged)
                _hardStateSequence = write.Sequence;
            _hardStateChanged = false;
        }

        Outbox.Drain(Log.PendingSequence, IsHardStateDurable ? 0 : _hardStateSequence, into);
        while (Log.TakeApply() is { } apply)
            into.Add(apply);
    }

    /// <summary>Whether a message with this receiver is for this process, and not for a copy of its node.</summary>
    public bool IsReceiver(string? address) =>
        address is null || Options.Origin is null || address == Options.Origin.Address;

    /// <summary>Call this if <see cref="ProposalForwarding.IsOutnumbered"/>, after giving up all proposals.</summary>
    public void RenumberProposals()
    {
        var process = ProposalId.NextProcess(Log.CommittedProcessOf(Self), Random.Next());
        SetHardState(_hardState with { Process = process });
        Proposals.Renumber(process);
    }

    public void SetLeader(NodeId leader) => Leader = leader;

    public void VoteFor(NodeId candidate)
    {
        Invariant.Require(Vote == NodeId.None || Vote == candidate, "one vote a term");
        if (Vote != candidate)
            SetHardState(_hardState with { Vote = candidate });
    }

    public void CommitTo(LogIndex index)
    {
        Log.CommitTo(index);
        Proposals.Settle(Log.CommittedNumberOf(Self, Proposals.Process));
    }

    public void BecomeFollower(Term term, NodeId leader, long nowMs)
    {
        Invariant.Require(term >= Term, "terms only rise");
        if (term > Term)
            SetHardState(_hardState with { Term = term, Vote = NodeId.None });
        ChangeRole(new Follower(this), leader);
        RestartClock(nowMs);
    }

    public void BecomePreCandidate(long nowMs)
    {
        var candidate = new Candidate(this, isPreVote: true);
        ChangeRole(candidate, NodeId.None);
        Clock.Restart(nowMs);
        candidate.Campaign(nowMs);
    }

    public void BecomeCandidate(long nowMs, bool isTransfer = false)
    {
        SetHardState(_hardState with { Term = Term.Next, Vote = Self });
        var candidate = new Candidate(this, isPreVote: false, isTransfer);
        ChangeRole(candidate, NodeId.None);
        Clock.Restart(nowMs);
        candidate.Campaign(nowMs);
    }

    public void BecomeLeader(long nowMs)
    {
        var leader = new Leader(this, nowMs);
        ChangeRole(leader, Self);

        // Raft §8: a new leader appends an entry of its own term to learn which entries are committed.
        leader.Append(EntryKind.NoOp, NoOps.OfLeadership(Options.NewLeadershipId()));
    }

    private void ChangeRole(Role next, NodeId leader)
    {
        Role.End();
        Role = next;
        Leader = leader;
    }

    /// <returns>False to ignore the message and its term.</returns>
    private bool Adopt(Message message, long nowMs)
    {
        if (message is Message.VoteRequest request && _voting.IsDisruptive(request, nowMs))
            return false;

        var isLeaders = message is
            Message.AppendRequest or Message.Heartbeat or Message.SnapshotOffer or Message.TimeoutNow;
        BecomeFollower(message.Term, isLeaders ? message.From : NodeId.None, nowMs);
        return true;
    }

    /// <summary>Tells a node with an old term about the newer one. Answers from old terms are dropped.</summary>
    private void AnswerStale(Message message)
    {
        switch (message)
        {
            case Message.AppendRequest or Message.Heartbeat or Message.SnapshotOffer:
                Outbox.SendWhenDurable(new Message.AppendResponse
                {
                    From = Self, To = message.From, Term = Term, Accepted = false,
                });
                break;
            case Message.VoteRequest:
                Outbox.SendWhenDurable(new Message.VoteResponse
                {
                    From = Self, To = message.From, Term = Term, PreVote = false, Granted = false,
                });
                break;
        }
    }

    private void SetHardState(HardState next)
    {
        _hardState = next;
        _hardStateChanged = true;
        Clock.EndHurry();
    }

    private void RestartClock(long nowMs)
    {
        Clock.Restart(nowMs);
        if (Membership.Voters is [var only] && only == Self && Membership.Outgoing.IsEmpty)
            Clock.Expire(nowMs);
    }
}
