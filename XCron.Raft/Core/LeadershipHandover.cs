namespace XCron.Raft.Core;

/// <summary>
/// Hands the leadership over to another node: on request (thesis §3.10), because this node was removed (§4.2.2), or
/// because its disk, state machine or links have a problem. Exists for one leadership.
/// </summary>
internal sealed class LeadershipHandover(RaftCore core, PeerSet peers, LinkTrial trial)
{
    // A leader that gives way may have the longest log. So it starts no election for this many election timeouts.
    private const int AbstainTimeouts = 5;

    private readonly Resignation _resignation = new(core, peers);
    private LeadershipTransfer? _transfer;

    /// <summary>
    /// In the meantime, the leader accepts no proposals, because the successor must have all of them.
    /// </summary>
    public bool IsUnderWay => _transfer is not null;

    /// <summary>The next leader, or none if it is not chosen yet.</summary>
    public NodeId Target => _transfer?.Target ?? NodeId.None;

    /// <summary>Whether it hands over because its links do not carry entries or proposals.</summary>
    public bool GivesWay => _transfer is { GivesWay: true };

    public long DeadlineMs => _transfer?.DeadlineMs ?? long.MaxValue;

    /// <param name="target">The next leader. None: the voter that is most up to date.</param>
    /// <param name="nowMs">Now.</param>
    /// <returns>Why not, or null.</returns>
    public TransferRefusal? Ask(NodeId target, long nowMs)
    {
        if (_transfer is { } begun)
            return target == NodeId.None || target == begun.Target ? null : TransferRefusal.InProgress;
        if (target == core.Self)
            return TransferRefusal.AlreadyLeader;

        var isNamed = target != NodeId.None;
        if (!isNamed)
            target = peers.BestSuccessor();
        if (target == NodeId.None)
            return TransferRefusal.NoTarget;
        if (!core.Membership.Voters.Contains(target))
            return TransferRefusal.NotVoter;
        if (isNamed ? CutsOffMore(target) : IsNoReplacement(target))
            return TransferRefusal.BrokenLink;

        Begin(target, nowMs, stepsDown: false);
        return null;
    }

    /// <summary>Ends a transfer that takes too long.</summary>
    /// <returns>Whether this node leads on.</returns>
    public bool LeadsOn(long nowMs)
    {
        if (_transfer is not { } transfer || nowMs < transfer.DeadlineMs)
            return true;

        _transfer = null;
        if (transfer.StepsDown)
            core.BecomeFollower(core.Term, NodeId.None, nowMs);
        return !transfer.StepsDown;
    }

    /// <summary>Call this whenever something may have changed.</summary>
    public void Look(long nowMs)
    {
        ResignIfRemoved(nowMs);
        ResignIfUnwell(nowMs);
        ResignIfUnreachable(nowMs);
        GiveWayIfStuck(nowMs);
        OrderCampaign(nowMs);
    }

    /// <summary>A removed leader continues until its removal is committed, without counting itself.</summary>
    private void ResignIfRemoved(long nowMs)
    {
        var isRemoved = core.Log.MembershipIndex <= core.Log.Commit && !core.Membership.IsVoter(core.Self);
        if (_transfer is not null || !isRemoved)
            return;

        var successor = peers.BestSuccessor();
        if (successor == NodeId.None)
            core.BecomeFollower(core.Term, NodeId.None, nowMs);
        else
            Begin(successor, nowMs, stepsDown: true);
    }

    private void ResignIfUnwell(long nowMs)
    {
        if (_resignation.MustStepDown(nowMs))
        {
            _transfer = null;
            core.BecomeFollower(core.Term, NodeId.None, nowMs);
            return;
        }

        // Entries that are not on this disk can be committed with the disks of the others.
        var successor = _transfer is null && _resignation.WantsHandOver(nowMs)
            ? peers.BestSuccessor(mustBeWell: true)
            : NodeId.None;
        if (successor == NodeId.None || IsNoReplacement(successor))
            return;

        _resignation.HandOverBegan(nowMs);
        Begin(successor, nowMs, stepsDown: false);
    }

    /// <summary>
    /// Followers answer on the leader's connections, so it keeps its majority even if none can forward anything to it.
    /// Each such handover serves more voters than before, so the leadership comes to rest.
    /// </summary>
    private void ResignIfUnreachable(long nowMs)
    {
        var links = peers.Links;
        if (links.Broken.Length == 0 || _transfer is not null || !_resignation.MayHandOver(nowMs))
            return;

        var successor = peers.BestSuccessor(mustBeWell: true);
        var isBetter = peers.IsCaughtUp(successor) && links.CountCutOff(successor) < links.CountCutOff(core.Self)
            && links.HasMajority(successor, core.Membership);
        if (!isBetter)
            return;

        _resignation.HandOverBegan(nowMs);
        Begin(successor, nowMs, stepsDown: false);
    }

    /// <summary>This does not wait for an earlier handover, which the same links may have prevented.</summary>
    private void GiveWayIfStuck(long nowMs)
    {
        if (_transfer is not null || trial.TakeSuccessor() is var successor && successor == NodeId.None)
            return;

        core.Clock.AbstainUntil(nowMs + (AbstainTimeouts * core.Options.ElectionTimeoutMs));
        _transfer = new(successor, nowMs + core.Options.ElectionTimeoutMs, stepsDown: false) { GivesWay = true };
    }

    private bool CutsOffMore(NodeId target) => peers.Links.CountCutOff(target) > peers.Links.CountCutOff(core.Self);

    /// <summary>Whether the target would cut voters off at once, and still need this node for its majority.</summary>
    private bool IsNoReplacement(NodeId target) =>
        CutsOffMore(target) && !peers.Links.HasMajority(target, core.Membership, leaving: core.Self);

    private void OrderCampaign(long nowMs)
    {
        if (_transfer is not { } transfer || !peers.TryGet(transfer.Target, out var peer))
            return;

        // When everything is committed here, no proposal has an unknown outcome. But entries that are stuck will not be
        // committed, and the successor then starts with the log that it has.
        var log = core.Log;
        var hasAll = peer.Match == log.LastIndex;
        var isReady = transfer.GivesWay ? hasAll || trial.LacksEntries(peer) : hasAll && log.Commit == log.LastIndex;
        if (!isReady || !transfer.MayOrder(nowMs, core.Options.HeartbeatIntervalMs))
            return;

        core.Outbox.Send(new Message.TimeoutNow
        {
            From = core.Self, To = Target, Term = core.Term, LastIndex = hasAll ? log.LastIndex : peer.LastIndex,
        });
    }

    private void Begin(NodeId target, long nowMs, bool stepsDown) =>
        _transfer = new LeadershipTransfer(target, nowMs + core.Options.ElectionTimeoutMs, stepsDown);
}

/// <summary>A transfer of leadership in progress (thesis §3.10). Ends with the leadership.</summary>
/// <param name="target">The next leader.</param>
/// <param name="deadlineMs">When to end the attempt, because the cluster accepts no proposals in the meantime.</param>
/// <param name="stepsDown">Whether this node steps down even if the transfer fails.</param>
internal sealed class LeadershipTransfer(NodeId target, long deadlineMs, bool stepsDown)
{
    private long _nextOrderMs = long.MinValue;

    public NodeId Target => target;

    public long DeadlineMs => deadlineMs;

    public bool StepsDown => stepsDown;

    /// <inheritdoc cref="LeadershipHandover.GivesWay"/>
    public bool GivesWay { get; init; }

    /// <summary>The message can be lost, so it is repeated, but not in every turn.</summary>
    public bool MayOrder(long nowMs, long intervalMs)
    {
        if (nowMs < _nextOrderMs)
            return false;

        _nextOrderMs = nowMs + intervalMs;
        return true;
    }
}

/// <summary>
/// Decides when a leader hands over because of its disk or its state machine. Heartbeats need neither, so the leader
/// would otherwise stay in office forever, while all its proposals wait. Exists for one leadership.
/// </summary>
internal sealed class Resignation(RaftCore core, PeerSet peers)
{
    // Proposals are rejected during a transfer. So with a full disk, the leader tries it only from time to time.
    private const int RetryTimeouts = 10;

    private DiskHealth _health = DiskHealth.Well;
    private long _sinceMs;
    private long? _applyStalledSinceMs;
    private long _nextHandOverMs = long.MinValue;

    /// <summary>No successor was found within the time of a transfer.</summary>
    public bool MustStepDown(long nowMs) => Look(nowMs) == DiskHealth.Stalled && HasLasted(nowMs);

    /// <summary>
    /// If the disk hangs, this took an election timeout to notice. If it is low or full, wait for the same time. So
    /// does a hanging state machine: if a command hangs on every node, the followers have reported that by then.
    /// </summary>
    public bool WantsHandOver(long nowMs) => MayHandOver(nowMs) && Look(nowMs) switch
    {
        DiskHealth.Stalled => true,
        DiskHealth.Well => nowMs - _applyStalledSinceMs >= core.Options.ElectionTimeoutMs,
        _ => HasLasted(nowMs),
    };

    public bool MayHandOver(long nowMs) => nowMs >= _nextHandOverMs;

    public void HandOverBegan(long nowMs) =>
        _nextHandOverMs = nowMs + (RetryTimeouts * core.Options.ElectionTimeoutMs);

    private DiskHealth Look(long nowMs)
    {
        _applyStalledSinceMs = core.IsApplyStalled ? _applyStalledSinceMs ?? nowMs : null;

        // If too many disks hang, or if there is only one voter, no other node could lead. So wait for the disk.
        var isWaiting = core.Disk == DiskHealth.Stalled && !peers.CanWriteWithoutLeader;
        var health = isWaiting ? DiskHealth.Well : core.Disk;
        if (health != _health)
            (_health, _sinceMs) = (health, nowMs);
        return health;
    }

    private bool HasLasted(long nowMs) => nowMs - _sinceMs >= core.Options.ElectionTimeoutMs;
}
