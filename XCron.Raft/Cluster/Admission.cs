using Google.Protobuf;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Keeps this node's membership right. A node that was never a member asks to become one. A member whose address has
/// changed asks for the change in the log. A node that was removed only logs that, and does not join again by itself,
/// because its operator removed it.
/// </summary>
internal sealed class Admission(
    IMemberAccess raft,
    IMemberDialer dialer,
    Seat seat,
    SeatMonitor watch,
    MemberOptions options,
    IReadOnlyList<string> hosts,
    TimeProvider timeProvider,
    Random random,
    ClusterTrace trace,
    ClusterRules rules,
    Func<MemberRequest, CancellationToken, Task<MemberReply>> askHere)
{
    private readonly RoundWaits _backoff = new(options, random);
    private string? _told;
    private bool _isMoveTold;

    // Written by the loop, read by health checks.
    private volatile string? _refusal;
    private volatile bool _isRemoved;

    /// <summary>Whether this node's own log says that the cluster has removed it.</summary>
    public bool IsRemoved => _isRemoved;

    /// <summary>Why the leader has refused to add or move this node, or null.</summary>
    public string? Refusal => _refusal;

    /// <param name="wasMember">Whether this node was already a member before this process started.</param>
    /// <param name="noteTakenIn">Stores that this node is a member. Called again later if it returns false.</param>
    /// <param name="stopping">Stops the loop.</param>
    /// <exception cref="FormationException">This node has retired.</exception>
    public async Task RunAsync(bool wasMember, Func<bool> noteTakenIn, CancellationToken stopping)
    {
        using var changed = new MemberWatch(raft, timeProvider);
        try
        {
            var isNoted = wasMember;
            while (!stopping.IsCancellationRequested)
            {
                var isSeatNoted = await watch.LookAsync(stopping);
                var committed = raft.CommittedMembership;
                var isMember = committed?.Find(raft.Self) is not null;
                var former = watch.FormerAddress;
                var hasMoved = former is not null;
                var isAsking = !isMember && !wasMember;
                if (hasMoved)
                    await TellOfMoveAsync(former!, stopping);
                else if (isAsking && seat.TryNoteAsking())
                    await AskAsync(options.Address, stopping);
                else if (!isMember && !_isRemoved && committed is { } others)
                    trace.Removed(raft.Self, others, options.Terms.Directory, options.Terms.Join);
                _isRemoved = !isMember && !isAsking && committed is not null;
                wasMember |= isMember;
                if (wasMember && !hasMoved)
                    _refusal = null;
                isNoted = isNoted || (isMember && noteTakenIn());

                // No event tells that a change was committed, or what the search has found. So look again soon.
                var mustLook = isAsking || hasMoved || (wasMember && !isNoted) || !isSeatNoted || committed is null
                    || raft.Leader == NodeId.None;
                await changed.WaitAsync(mustLook ? _backoff.Next() : null, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
    }

    /// <summary>
    /// Asks through this node's own <see cref="MemberChanges"/> if it knows a leader, which may be this node. Usually
    /// it knows none, because the leader still looks for it at the former address. Then it asks the other nodes.
    /// </summary>
    private async Task TellOfMoveAsync(string former, CancellationToken stopping)
    {
        if (!_isMoveTold)
            trace.OwnAddressChanged(options.Address, former);
        _isMoveTold = true;

        // A node that is alone has nobody who could show it a move.
        if (!seat.TryNoteAsking() && raft.Membership.Members.Length > 1)
            return;
        if (raft.Leader == NodeId.None || !Heed(options.Address, await askHere(RequestFrom(former), stopping)))
            await AskAsync(former, stopping);
    }

    /// <summary>
    /// Asks the known nodes one by one until one says that it is done. Every member forwards the request to the leader.
    /// </summary>
    private async Task AskAsync(string former, CancellationToken stopping)
    {
        foreach (var address in Others())
        {
            using var late = new CancellationTokenSource(options.ConnectTimeout + options.RequestTimeout, timeProvider);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
            try
            {
                var reply = await dialer.ChangeMembersAsync(address, RequestFrom(former), either.Token);
                if (Heed(address, reply) || raft.IsLeader)
                    return;
            }
            catch (PeerCallException failure)
            {
                Tell(address, failure.Message);
            }
            catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
            {
                Tell(address, "no answer");
            }
        }
    }

    /// <summary>Returns whether it is done.</summary>
    private bool Heed(string address, MemberReply reply)
    {
        // The next leader would not know that this copy is old.
        if (reply.OldCopy)
        {
            throw seat.Retire(
                $"The leader has refused to move this node: {reply.Message}. To move the node, delete this copy, stop "
                + "the original, and copy it again.");
        }

        _refusal = reply.Status == MemberReply.Types.Status.Refused ? reply.Message : null;
        if (reply.Status != MemberReply.Types.Status.Done)
            Tell(address, _refusal ?? "nobody leads");
        return reply.Status == MemberReply.Types.Status.Done;
    }

    private IEnumerable<string> Others() => raft.Membership.Members
        .Where(member => member.Id != raft.Self).Select(static member => member.Address)
        .Union(hosts).Where(address => address != options.Address);

    private MemberRequest RequestFrom(string former) => new()
    {
        SharedSecret = options.Secrets.Presented,
        Action = MemberRequest.Types.Action.TakeIn,
        Host = options.Address,
        NodeId = raft.Self.Value,
        Epoch = raft.Epoch,
        LastIndex = raft.Leader == NodeId.None ? raft.LastIndex.Value : 0,
        Term = raft.Term.Value,
        MovesFrom = former,
        Version = rules.Version,
        Details = ByteString.CopyFrom(rules.Details.Span),
        ClusterId = UnsafeByteOperations.UnsafeWrap(raft.Membership.ClusterId.ToByteArray()),
    };

    private void Tell(string address, string why)
    {
        if (_told == why)
            return;

        _told = why;
        trace.NotTakenIn(address, why);
    }
}
