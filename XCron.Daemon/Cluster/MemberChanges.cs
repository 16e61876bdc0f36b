using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>
/// Accepts changes of the cluster's members on any node. It forwards each change to the leader until it is complete or
/// the request timeout is over. Thread-safe. The state of the cluster never causes an exception.
/// </summary>
internal sealed class MemberChanges(
    IMemberAccess raft,
    IPeerDialer dialer,
    PeerOptions options,
    TimeProvider timeProvider,
    ITaskReader? tasks = null,
    PeerIdentity? identity = null)
{
    /// <summary>
    /// For how many renewals a drained member gets no shards. If its removal fails, it gets shards again after some
    /// seconds, without anybody having to undo anything.
    /// </summary>
    private const int DrainedRenewals = 16;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly MembershipCoordinator _coordinator = new(raft, dialer, options, timeProvider, tasks, identity);

    public ReportedMoves Moves { get; } = new(raft);

    /// <param name="action">The change.</param>
    /// <param name="host">The member concerned, as "host:port" of its peer port.</param>
    /// <param name="cancellationToken">Abandons the wait, not the change.</param>
    public async Task<MemberOutcome> ChangeAsync(MemberAction action, string host, CancellationToken cancellationToken)
    {
        if (action == MemberAction.Remove && !await TryDrainAsync(host, cancellationToken))
            return new MemberOutcome.NoLeader();

        var request = new MemberRequest
        {
            SharedSecret = options.SharedSecret,
            Host = host,
            Action = action switch
            {
                MemberAction.Add => MemberRequest.Types.Action.Add,
                MemberAction.Remove => MemberRequest.Types.Action.Remove,
                _ => MemberRequest.Types.Action.TransferLeader,
            },
        };
        return await ProposeAsync(request, cancellationToken);
    }

    /// <summary>
    /// Answers a request of another node. A request that was already forwarded is not forwarded again.
    /// </summary>
    public async Task<MemberReply> AnswerAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (Moves.Heard(request) is { } refusal)
            return refusal;
        if (request.Forwarded)
            return await _coordinator.CarryOutAsync(request, cancellationToken);

        // The asking node retries by itself and needs the whole reply.
        if (request.Action == MemberRequest.Types.Action.Vouch)
            return await AskLeaderAsync(request, cancellationToken);

        var answer = await ProposeAsync(request, cancellationToken);
        return answer switch
        {
            MemberOutcome.Done => MemberReplies.Done,
            MemberOutcome.Refused refused => MemberReplies.Refused(refused.Why),
            MemberOutcome.NoLeader => MemberReplies.NotLeader,
            _ => new MemberReply { Status = MemberReply.Types.Status.Unknown },
        };
    }

    /// <summary>
    /// Gives a member's shards to others and waits until the member reports that it knows this and has no callbacks in
    /// progress, or until the drain timeout. Returns false if no leader answers or the caller has left.
    /// </summary>
    private async Task<bool> TryDrainAsync(string host, CancellationToken cancellationToken)
    {
        if (tasks is null || raft.Membership.Members.Length == 1 || raft.Membership.FindAt(host) is not { } member)
            return true;

        var (start, drainedAt) = (timeProvider.GetTimestamp(), long.MaxValue);
        while (tasks.Ownership.Find(member.Id) is { LastRenewal: var last } && (last.Busy || last.Applied < drainedAt)
            && timeProvider.GetElapsedTime(start) < options.DrainTimeout + options.RequestTimeout)
        {
            // A drain expires after some renewals, so propose it again while waiting.
            var outcome = await raft.ProposeAsync(TaskCommands.EncodeDrain(member.Id, DrainedRenewals));

            // A removal may be the cure for these, so it goes on without a drain.
            if (outcome is ProposeOutcome.Rejected { Reason: RejectReason.DiskFull or RejectReason.Overloaded })
                return true;
            if (outcome is not ProposeOutcome.Applied drained || cancellationToken.IsCancellationRequested)
                return false;
            drainedAt = Math.Min(drainedAt, drained.Index.Value);
            await Task.Delay(options.OwnerTimeout / 8, timeProvider, CancellationToken.None);
        }

        return true;
    }

    private async Task<MemberOutcome> ProposeAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(options.RequestTimeout, timeProvider);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        var isUnderWay = false;
        try
        {
            while (true)
            {
                isUnderWay = true;
                var reply = await AskLeaderAsync(request, ending.Token);
                isUnderWay = false;
                if (MemberReplies.Read(reply) is { } answer)
                    return answer;

                await Task.Delay(RetryDelay, timeProvider, ending.Token);
            }
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            return isUnderWay ? new MemberOutcome.Unknown() : new MemberOutcome.NoLeader();
        }
    }

    private async Task<MemberReply> AskLeaderAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (raft.IsLeader)
            return await _coordinator.CarryOutAsync(request, cancellationToken);

        var leader = raft.Leader;
        if (leader == NodeId.None || raft.Membership.Find(leader) is not { } member)
            return MemberReplies.NotLeader;

        var passedOn = request.Clone();
        passedOn.Forwarded = true;
        passedOn.SharedSecret = options.SharedSecret;
        try
        {
            return await dialer.ChangeMembersAsync(member.Address, passedOn, cancellationToken);
        }
        catch (PeerCallException)
        {
            // All changes here are idempotent, so they can be sent again.
            return MemberReplies.NotLeader;
        }
    }
}

/// <summary>Removes members. Runs on the leader.</summary>
internal sealed class Removals(IMemberAccess raft, TimeProvider timeProvider)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    public RemovedNodes Removed { get; } = new();

    public Task<MemberReply> RemoveAsync(string host, CancellationToken cancellationToken) =>
        raft.Membership.FindAt(host) is { } member
            ? RemoveAsync(member.Id, cancellationToken)
            : AwaitGoneAsync(host, cancellationToken);

    /// <summary>
    /// Handles a node that is not a member any more, or is being removed. The caller may switch the node off after the
    /// reply, so the removal must be committed first.
    /// </summary>
    private async Task<MemberReply> AwaitGoneAsync(string host, CancellationToken cancellationToken)
    {
        var wasLeaving = raft.Membership.IsLeaving(host);
        while (raft.IsLeader && (raft.Membership.IsLeaving(host) || raft.CommittedMembership is null))
            await Task.Delay(Look, timeProvider, cancellationToken);

        if (!raft.IsLeader || raft.Membership.FindAt(host) is not null)
            return MemberReplies.NotLeader;
        return wasLeaving ? MemberReplies.Done : MemberReplies.Refused(raft.Membership.NoMember(host));
    }

    private async Task<MemberReply> RemoveAsync(NodeId id, CancellationToken cancellationToken)
    {
        // Do this before the removal, because the node may ask to join again at any time.
        Removed.Add(id);
        var outcome = await raft.RemoveAsync(id, cancellationToken);
        if (outcome is ChangeOutcome.Refused)
            Removed.Forget(id);
        return MemberReplies.Of(outcome);
    }
}

/// <summary>
/// The nodes that this leader removed most recently. Their old requests to join must not bring them back: a node may
/// have asked before it was removed, or may not know that it was a member. Thread-safe and bounded. The next leader
/// does not know this list, but a node that knows it was a member does not ask again anyway.
/// </summary>
internal sealed class RemovedNodes
{
    private const int Most = 64;

    private readonly Lock _gate = new();
    private readonly List<NodeId> _ids = [];

    public void Add(NodeId id)
    {
        lock (_gate)
        {
            _ids.Remove(id);
            _ids.Add(id);
            if (_ids.Count > Most)
                _ids.RemoveAt(0);
        }
    }

    /// <summary>Call this if the removal failed or the operator adds the node again.</summary>
    public void Forget(NodeId id)
    {
        lock (_gate)
            _ids.Remove(id);
    }

    public bool Contains(NodeId id)
    {
        lock (_gate)
            return _ids.Contains(id);
    }
}
