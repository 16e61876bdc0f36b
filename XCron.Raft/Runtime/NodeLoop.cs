using System.Diagnostics;
using Microsoft.Extensions.Logging;
using XCron.Raft.Core;

namespace XCron.Raft.Runtime;

/// <summary>
/// Owns the core. Passes inputs and the time to the core, and performs the actions that it returns. Never waits for a
/// disk, a peer or the application.
/// </summary>
internal sealed class NodeLoop : SingleThreadExecutor<NodeInput>
{
    private const int Capacity = 1 << 18;

    // Peers and callers can fill most of the inbox, but not all of it. The rest is reserved for reports of the node's
    // own parts. Those must not be lost, because they are sent only once, and there are only a few at a time.
    private const int OutsideCapacity = Capacity - (1 << 16);

    // Each turn requests at most one write. When this many are waiting for the disk, inputs that could request another
    // one are dropped. Peers repeat their messages, and proposals are rejected as overloaded.
    private const int MaxWritesWaiting = 1 << 14;
    private const int MaxHeld = 1 << 16;
    private const int GatherMs = 1;

    // With fewer callers, a batch does not wait for the others.
    private const int ManyCallers = 32;

    private readonly RaftCore _core;
    private readonly NodeParts _parts;
    private readonly LoopClock _clock;
    private readonly ILogger _logger;
    private readonly List<Effect> _effects = [];
    private readonly List<Proposal> _gathered = [];

    // Messages that must not be sent before a write is durable, in the order of the writes.
    private readonly Queue<Effect.Send> _held = new();
    private readonly OpenChanges _changes;
    private readonly long _requestTimeoutMs;
    private Membership _membership;
    private readonly DiskMonitor _disk;
    private readonly ApplyWatch _apply;
    private readonly LinkMonitor _links;
    private long _durableSequence;
    private bool _isDiskBehind;

    // How many proposals were open when the last batch started, if they were many and this node has peers; else 0.
    private int _callers;

    public NodeLoop(RaftCore core, NodeParts parts, LoopClock clock, TimeSpan requestTimeout, ILogger logger)
        : base("loop", Capacity, clock)
    {
        _core = core;
        _parts = parts;
        _clock = clock;
        _logger = logger;
        _requestTimeoutMs = (long)requestTimeout.TotalMilliseconds;
        _membership = core.Membership;
        _links = new LinkMonitor(core, parts.Transport, logger);
        _changes = new OpenChanges(core, _links, _requestTimeoutMs);
        _disk = new DiskMonitor(core.Options.ElectionTimeoutMs);
        _apply = new ApplyWatch(core.Options.ElectionTimeoutMs);
        Leadership = new ChangeLog<LeadershipChange>(new LeadershipChange(core.Role.Kind, core.Term, core.Leader));
        Memberships = new ChangeLog<Membership>(core.Membership);
        Status = new StatusBoard(core, parts);
    }

    /// <summary>For simulations, which run everything on their own thread.</summary>
    public RaftCore Core => _core;

    public ChangeLog<LeadershipChange> Leadership { get; }

    /// <summary>The current configuration and its changes. <see cref="Status"/> is updated first.</summary>
    public ChangeLog<Membership> Memberships { get; }

    public StatusBoard Status { get; }

    public override int SleepMs
    {
        get
        {
            const int ProposalSweepMs = 50;
            var untilTick = Math.Max(0, Math.Min(_core.NextDeadlineMs, DiskDeadlineMs) - _clock.NowMs);
            if (_parts.Outcomes.Count > 0)
                untilTick = Math.Min(untilTick, ProposalSweepMs);
            if (_gathered.Count > 0 || IsWriting)
                untilTick = Math.Min(untilTick, GatherMs);
            return (int)Math.Min(Math.Min(untilTick, Status.RefreshMs), int.MaxValue);
        }
    }

    /// <summary>For inputs from outside the node. False if the loop is overloaded or has ended.</summary>
    public bool TryPostFromOutside(NodeInput input) =>
        TryPostAndWork(input, OutsideCapacity, isPatient: input is Proposal);

    /// <summary>For the reports of the writer and the applier, which every proposal needs.</summary>
    public bool TryReport(NodeInput input) => TryPostAndWork(input);

    /// <summary>
    /// While the leader's disk is writing, collect proposals for up to <see cref="GatherMs"/>, because they would have
    /// to wait for the disk anyway. In "bench raft one", this reduces futex calls per proposal from 0.7 to 0.2. On a
    /// full or hanging disk a write can wait for hours.
    /// </summary>
    protected override int PatientToWake => _gathered.Count == 0
        ? (IsWriting ? int.MaxValue : 1)
        : (_callers > _gathered.Count ? _callers - _gathered.Count : int.MaxValue);

    private bool IsWriting => _core.Role is Leader && _core.Log.PendingSequence != 0 && _core.Disk < DiskHealth.Full;

    // When the core has been informed, this deadline no longer applies.
    private long DiskDeadlineMs => _core.Disk == DiskHealth.Stalled ? long.MaxValue : _disk.DeadlineMs;

    protected override void Work(List<NodeInput> batch)
    {
        // First, so that EndWaits finds them if the core throws. Nothing else would end their wait.
        foreach (var input in batch)
        {
            if (input is Proposal proposal)
                _gathered.Add(proposal);
        }

        var nowMs = _clock.NowMs;
        _isDiskBehind = _parts.Writer.Waiting >= MaxWritesWaiting;
        _core.Tick(nowMs);
        _links.Look(nowMs);
        foreach (var input in batch)
            Take(input, nowMs);
        FollowDisk(nowMs);
        FollowApplier(nowMs);
        if (_core.Proposals.IsOutnumbered)
            RenumberProposals();
        ProposeGathered(nowMs);

        _effects.Clear();
        _core.Drain(_effects);
        var hasNewMembers = FollowMembership(); // before anything is sent to them
        foreach (var effect in _effects)
            CarryOut(effect, nowMs);

        GiveUpOlder(nowMs - _requestTimeoutMs, RejectReason.NoLeader);
        _changes.Look(nowMs);
        Status.Refresh(nowMs);
        if (hasNewMembers)
            Memberships.Add(_membership);
    }

    /// <summary>A node that no longer runs does not lead, and knows no leader.</summary>
    protected override void End()
    {
        Status.End();
        var ended = new LeadershipChange(RaftRole.Follower, Status.Current.Term, NodeId.None);
        if (Leadership.Current != ended)
            Leadership.Add(ended);
    }

    /// <summary>Called when the thread has ended. Completes the inputs that were not processed.</summary>
    public void EndWaits()
    {
        var left = new List<NodeInput>();
        TakeRest(ref left);
        foreach (var input in left.Concat(_gathered))
        {
            if (input is Proposal proposal)
                proposal.Complete(new ProposeOutcome.Rejected(RejectReason.Stopping));
            else if (input is NodeInput.ChangeMembers change)
                change.Done.TrySetResult(new ChangeOutcome.Refused(ChangeRefusal.Stopping, NodeId.None));
            else if (input is NodeInput.TransferLeadership transfer)
                transfer.Done.TrySetResult(new TransferOutcome.Refused(TransferRefusal.Stopping, NodeId.None));
        }

        _gathered.Clear();
        _changes.EndAll();

        GiveUpOlder(long.MaxValue, RejectReason.Stopping);
        _parts.Reads.FailAll();
        Leadership.Close();
        Memberships.Close();
    }

    private void Take(NodeInput input, long nowMs)
    {
        switch (input)
        {
            case Proposal:
                break; // already gathered
            case NodeInput.Received when _isDiskBehind:
                RaftMetrics.MessagesDropped.Add(1);
                break;
            case NodeInput.Received received:
                _links.Received(received.Message, nowMs);
                _core.Step(received.Message, nowMs);
                break;
            case NodeInput.Durable durable:
                _durableSequence = durable.Sequence;
                if (_disk.Answered(durable.Sequence, nowMs))
                    RaftTrace.DiskSpeed(_logger, _disk.IsSlow, _disk.UsualMs);
                _core.OnDurable(durable.Sequence);
                ReleaseHeld();
                break;
            case NodeInput.Applied applied:
                _core.OnApplied(applied.Index);
                break;
            case NodeInput.Digested digested:
                _core.Digests.Own = new Digest(_core.Self, digested.Index, digested.Value);
                break;
            case NodeInput.ReadsWaiting:
                if (_parts.Reads.Ask() is var id and not 0)
                    _core.ReadIndex(id, nowMs);
                break;
            case NodeInput.SnapshotTaken taken:
                TakeSnapshot(taken.Mark);
                break;
            case NodeInput.SnapshotInstalled installed:
                _core.OnSnapshotInstalled(installed.Mark);
                break;
            case NodeInput.SnapshotFailed failed:
                _core.OnSnapshotFailed(failed.Index);
                break;
            case NodeInput.EntriesLoaded loaded:
                _core.OnEntriesLoaded(loaded.Peer, loaded.From, loaded.Entries);
                break;
            case NodeInput.Superseded superseded:
                throw new ClusterSupersededException(superseded.Ours, superseded.Theirs);
            case NodeInput.PeerDisconnected disconnected:
                _core.OnPeerDisconnected(disconnected.Peer);
                break;
            case NodeInput.Campaign:
                _core.Clock.Expire(nowMs);
                break;
            case NodeInput.PeerExited exited:
                _core.OnPeerExited(exited.Peer, nowMs);
                break;
            case NodeInput.ChangeMembers change:
                _changes.Begin(change, _disk.IsFull);
                break;
            case NodeInput.TransferLeadership transfer:
                _changes.Begin(transfer, nowMs);
                break;
            case NodeInput.DiskSpace space:
                _disk.SpaceIs(space.Health, nowMs);
                FollowDisk(nowMs);
                break;
            default:
                throw new UnreachableException(input.GetType().Name);
        }
    }

    /// <summary>
    /// A small batch costs every node as many messages and flushes as a large one. So a leader holds proposals back for
    /// a moment while they are fewer than those in progress. With peers, a busy leader also waits for the callers of
    /// the last batch, which usually come back. In "bench raft three", this lowers the p99 from 11 to 5 ms. A leader
    /// with little to do never waits.
    /// </summary>
    private void ProposeGathered(long nowMs)
    {
        if (_gathered.Count == 0)
            return;
        var hasPeers = _membership.Members.Length > 1;
        var inProgress = (int)Math.Max(_core.Log.LastIndex - _core.Log.Commit, hasPeers ? _parts.Outcomes.Count : 0);
        if (_core.Role is Leader && nowMs - _gathered[0].StartMs <= GatherMs
            && _gathered.Count < Math.Max(inProgress, _callers))
            return;

        var open = _gathered.Count + inProgress;
        _callers = hasPeers && open >= ManyCallers ? open : 0;
        foreach (var proposal in _gathered)
            Propose(proposal);
        _gathered.Clear();
    }

    private void Propose(Proposal proposal)
    {
        if (_isDiskBehind)
        {
            Reject(proposal, RejectReason.Overloaded);
            return;
        }

        var deadlineMs = proposal.StartMs + _requestTimeoutMs;
        var why = _core.Proposals.Add(proposal.Payload, proposal.Urgency, out var number, deadlineMs, proposal.Term);
        if (why is { } reason)
        {
            Reject(proposal, reason);
            return;
        }

        proposal.Number = number;
        _parts.Outcomes.Add(proposal);
    }

    private static void Reject(Proposal proposal, RejectReason reason)
    {
        RaftMetrics.ProposalsRejected.Add(1);
        proposal.Complete(new ProposeOutcome.Rejected(reason));
    }

    /// <summary>
    /// Ends the wait for proposals that are too old. Those that were sent to a leader can still be applied later.
    /// </summary>
    private void GiveUpOlder(long startMs, RejectReason reason)
    {
        while (_parts.Outcomes.TryTakeOlder(startMs, out var proposal))
        {
            if (_core.Proposals.Withdraw(proposal.Number))
                Reject(proposal, reason);
            else
                proposal.Complete(AwaitedOutcomes.UnknownOutcome);
        }
    }

    private void RenumberProposals()
    {
        GiveUpOlder(long.MaxValue, RejectReason.NoLeader);
        _core.RenumberProposals();
        _parts.Outcomes.Process = _core.Proposals.Process;
    }

    private void CarryOut(Effect effect, long nowMs)
    {
        switch (effect)
        {
            case Effect.Write write:
                _disk.Asked(write.Sequence, nowMs);
                Require(_parts.Writer.TryPost(new LogWriterJob(write, LogIndex.Zero)));
                break;
            case Effect.Send send when send.AfterWrite > _durableSequence && _held.Count >= MaxHeld:
                RaftMetrics.MessagesDropped.Add(1);
                break;
            case Effect.Send send when send.AfterWrite > _durableSequence:
                _held.Enqueue(send);
                break;
            case Effect.Send send:
                _parts.Transport.Send(send.Message);
                break;
            case Effect.Apply apply:
                Require(_parts.Applier.TryPost(new ApplierJob.Apply(apply.Entries)));
                break;
            case Effect.ReadReady ready:
                if (_parts.Reads.Take(ready.ReadId) is { } readers)
                    Require(_parts.Applier.TryPost(new ApplierJob.WaitFor(ready.Index, readers)));
                break;
            case Effect.ReadFailed failed:
                _parts.Reads.Take(failed.ReadId)?.Complete(false);
                break;
            case Effect.InstallSnapshot install:
                _parts.Installer.Install(install);
                break;
            case Effect.LoadEntries load:
                Require(_parts.Reader.TryPost(load));
                break;
            case Effect.ProposalRefused refused:
                if (_parts.Outcomes.TryTake(refused.Number, out var proposal))
                    Reject(proposal, refused.Reason);
                break;
            case Effect.RoleChanged changed:
                ChangeRole(changed);
                break;
            default:
                throw new UnreachableException(effect.GetType().Name);
        }
    }

    private bool FollowMembership()
    {
        if (ReferenceEquals(_membership, _core.Membership))
            return false;

        _membership = _core.Membership;
        RaftTrace.MembersChanged(_logger, _core.Log.MembershipIndex.Value, _membership);
        _parts.Transport.SetPeers([.. _membership.Members.Where(member => member.Id != _core.Self)]);
        Status.MustRefresh();
        return true;
    }

    private void ReleaseHeld()
    {
        while (_held.TryPeek(out var send) && send.AfterWrite <= _durableSequence)
        {
            _held.Dequeue();
            var leavesWithNext = _held.TryPeek(out var next) && next.AfterWrite <= _durableSequence;
            if (!leavesWithNext || !next!.Message.Supersedes(send.Message))
                _parts.Transport.Send(send.Message);
        }
    }

    private void TakeSnapshot(SnapshotMark mark)
    {
        // The log between the last two snapshots is kept for peers that are a little behind, and for the case that the
        // newest is damaged. One that repeats an index is no further snapshot.
        var previous = _core.Log.Snapshot?.Index ?? LogIndex.Zero;
        if (mark.Index <= previous)
            return;

        var first = _core.OnSnapshotTaken(mark, keepFrom: previous.Next, _parts.Log.DurableBytes);
        Require(_parts.Writer.TryPost(new LogWriterJob(null, first)));
    }

    private void ChangeRole(Effect.RoleChanged changed)
    {
        RaftTrace.RoleChanged(_logger, Status.Self, changed.Role, changed.Term.Value, changed.Leader);
        Leadership.Add(new LeadershipChange(changed.Role, changed.Term, changed.Leader));
        Status.MustRefresh();
    }

    private void FollowApplier(long nowMs)
    {
        var isStalled = _apply.IsStalled(_core.Log.Applicable, _core.Log.Applied, nowMs);
        if (isStalled == _core.IsApplyStalled)
            return;

        _core.IsApplyStalled = isStalled;
        if (isStalled)
            RaftTrace.ApplyStalled(_logger, _core.Log.Applied.Value);
        else
            RaftTrace.ApplyResumed(_logger);
    }

    private void FollowDisk(long nowMs)
    {
        var (was, now) = (_core.Disk, _disk.HealthAt(nowMs));
        if (was == now)
            return;

        _core.OnDiskHealth(now);
        Status.MustRefresh();
        if (now == DiskHealth.Full)
            RaftTrace.DiskFull(_logger);
        else if (now == DiskHealth.Scarce)
            RaftTrace.DiskScarce(_logger);
        else if (now == DiskHealth.Low)
            RaftTrace.DiskLow(_logger);
        else if (now == DiskHealth.Stalled)
            RaftTrace.DiskStalled(_logger, _core.Options.ElectionTimeoutMs);
        else if (was is DiskHealth.Low or DiskHealth.Scarce or DiskHealth.Full)
            RaftTrace.DiskHasSpace(_logger);
        else
            RaftTrace.DiskAnswers(_logger);
    }

    private static void Require(bool posted) =>
        Invariant.Require(posted, "a station takes what the core wants done until the loop has ended");
}
