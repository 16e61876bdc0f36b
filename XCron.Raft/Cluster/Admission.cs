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
    MemberOptions options,
    IReadOnlyList<string> hosts,
    TimeProvider timeProvider,
    Random random,
    ClusterTrace trace,
    ClusterRules rules,
    Func<MemberRequest, CancellationToken, Task<MemberReply>>? askHere = null)
{
    private readonly RoundWaits _backoff = new(options, random);
    private string? _told;
    private bool _isMoveTold;
    private volatile string? _refusal; // written by the loop, read by health checks

    /// <summary>Why the leader has refused to add this node, or null.</summary>
    public string? Refusal => _refusal;

    /// <param name="wasMember">Whether this node was already a member before this process started.</param>
    /// <param name="noteTakenIn">Stores that this node is a member. Called again later if it returns false.</param>
    /// <param name="stopping">Stops the loop.</param>
    public async Task RunAsync(bool wasMember, Func<bool> noteTakenIn, CancellationToken stopping)
    {
        using var changed = new MemberWatch(raft, timeProvider);
        try
        {
            var isTold = false;
            var isNoted = wasMember;
            while (!stopping.IsCancellationRequested)
            {
                var committed = raft.CommittedMembership;
                var isMember = committed?.Find(raft.Self) is not null;
                var former = await FormerAddressAsync(stopping);
                var hasMoved = former is not null;
                var isAsking = !isMember && !wasMember;
                if (hasMoved)
                    await TellOfMoveAsync(former!, stopping);
                else if (isAsking)
                    await AskAsync(stopping);
                else if (!isMember && !isTold && committed is { } others)
                    trace.Removed(raft.Self, others, options.Terms.Directory, options.Terms.Join);
                isTold = !isMember && !isAsking && committed is not null;
                wasMember |= isMember;
                if (wasMember)
                    _refusal = null;
                isNoted = isNoted || (isMember && noteTakenIn());

                // No event tells that a change was committed, so look again after a while.
                var mustLook = isAsking || hasMoved || (wasMember && !isNoted) || committed is null;
                await changed.WaitAsync(mustLook ? _backoff.Next() : null, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
    }

    /// <summary>Returns the address at which the cluster knows this node, if it is not the current one.</summary>
    public async Task<string?> FormerAddressAsync(CancellationToken stopping)
    {
        IEnumerable<Member> members = [];
        if (raft.CommittedMembership is { } committed)
        {
            members = committed.Members;
        }
        else if (raft.Leader == NodeId.None)
        {
            // This node stopped during a change of the members. If it has moved, no leader can tell it the outcome.
            var replies = await Task.WhenAll(
                Others().Select(address => dialer.TryProbeAsync(address, raft.Self, options, timeProvider, stopping)));
            members = replies.OfType<IdentifyReply>().SelectMany(KnownMembership.MembersOf);
        }

        return members.FirstOrDefault(member => member.Id == raft.Self && member.Address != options.Address)?.Address;
    }

    /// <summary>
    /// Asks through this node's own <see cref="MemberChanges"/>, because this node may be the leader. If it is not, it
    /// may not know the leader, which still looks for it at the former address. Then it asks the other nodes. This is
    /// an ordinary change of the members, and this node keeps its vote. If another change is in progress, it asks again
    /// later.
    /// </summary>
    private async Task TellOfMoveAsync(string former, CancellationToken stopping)
    {
        if (askHere is null)
            return;
        if (!_isMoveTold)
            trace.OwnAddressChanged(options.Address, former);
        _isMoveTold = true;
        var request = Request();
        var reply = await askHere(request, stopping);
        if (IsOutdated(request))
            return;
        if (reply.Status == MemberReply.Types.Status.Refused)
            Tell(options.Address, reply.Message);
        else if (reply.Status != MemberReply.Types.Status.Done)
            await AskAsync(stopping);
    }

    /// <summary>
    /// Asks the known nodes one by one until one says that it is done. Every member forwards the request to the leader.
    /// </summary>
    public async Task AskAsync(CancellationToken stopping)
    {
        var request = Request();
        foreach (var address in Others())
        {
            using var late = new CancellationTokenSource(options.ConnectTimeout + options.RequestTimeout, timeProvider);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
            try
            {
                var reply = await dialer.ChangeMembersAsync(address, request, either.Token);
                if (reply.Status == MemberReply.Types.Status.Done || IsOutdated(request))
                    return;

                _refusal = reply.Status == MemberReply.Types.Status.Refused ? reply.Message : null;
                Tell(address, _refusal ?? "nobody leads");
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

    /// <summary>If the log has grown since the request, the leader may have taken this node for an old copy.</summary>
    private bool IsOutdated(MemberRequest request) =>
        request.LastIndex > 0 && raft.LastIndexOf(raft.Self)?.Value > request.LastIndex;

    private IEnumerable<string> Others() => raft.Membership.Members
        .Where(member => member.Id != raft.Self).Select(static member => member.Address)
        .Union(hosts).Where(address => address != options.Address);

    private MemberRequest Request() => new()
    {
        SharedSecret = options.SharedSecret,
        Action = MemberRequest.Types.Action.TakeIn,
        Host = options.Address,
        NodeId = raft.Self.Value,
        Epoch = raft.Epoch,
        LastIndex = raft.Leader == NodeId.None ? raft.LastIndexOf(raft.Self)?.Value ?? 0 : 0,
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
