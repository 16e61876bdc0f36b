using Google.Protobuf;
using XCron.Daemon.Tasks;
using XCron.Daemon.Timing;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>
/// Keeps this node's membership right. A node that was never a member asks to become one. A member whose address has
/// changed asks for the change in the log. A node that was removed only logs that, and does not join again by itself,
/// because its operator removed it.
/// </summary>
internal sealed class Admission(
    IMemberAccess raft,
    IPeerDialer dialer,
    PeerOptions options,
    IReadOnlyList<string> hosts,
    TimeProvider timeProvider,
    Random random,
    PeersTrace trace,
    Func<MemberRequest, CancellationToken, Task<MemberReply>>? askHere = null)
{
    private readonly Backoff _backoff = new(options.LeastBackoff, options.MostBackoff, random);
    private string? _told;
    private bool _isMoveTold;

    /// <param name="wasMember">Whether this node was already a member before this process started.</param>
    /// <param name="noteTakenIn">Stores that this node is a member. Called again later if it returns false.</param>
    /// <param name="stopping">Stops the loop.</param>
    public async Task RunAsync(bool wasMember, Func<bool> noteTakenIn, CancellationToken stopping)
    {
        var changed = new ChangeSignal();
        raft.Changed += changed.Set;
        try
        {
            var isTold = false;
            var isNoted = wasMember;
            while (!stopping.IsCancellationRequested)
            {
                var own = raft.CommittedMembership?.Find(raft.Self);
                var isMember = own is not null;
                var hasMoved = own is not null && own.Address != options.Address;
                var isAsking = !isMember && !wasMember;
                if (hasMoved)
                    await TellOfMoveAsync(own!, stopping);
                else if (isAsking)
                    await AskAsync(stopping);
                else if (!isMember && !isTold && raft.CommittedMembership is { } others)
                    trace.Removed(raft.Self, others);
                isTold = !isMember && !isAsking && raft.CommittedMembership is not null;
                wasMember |= isMember;
                isNoted = isNoted || (isMember && noteTakenIn());

                // No event tells that a change was committed, so look again after a while.
                var mustLook = isAsking || hasMoved || (wasMember && !isNoted) || raft.CommittedMembership is null;
                await changed.WaitAsync(mustLook ? _backoff.Next() : Timeout.InfiniteTimeSpan, timeProvider, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
        finally
        {
            raft.Changed -= changed.Set;
        }
    }

    /// <summary>
    /// Asks through this node's own <see cref="MemberChanges"/>, because this node may be the leader. If it is not, it
    /// may not know the leader, which still looks for it at the former address. Then it asks the other nodes. This is
    /// an ordinary change of the members, and this node keeps its vote. If another change is in progress, it asks again
    /// later.
    /// </summary>
    private async Task TellOfMoveAsync(Member own, CancellationToken stopping)
    {
        if (askHere is null)
            return;
        if (!_isMoveTold)
            trace.OwnAddressChanged(options.Address, own.Address);
        _isMoveTold = true;
        var reply = await askHere(Request(), stopping);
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
        var known = raft.Membership.Members.Where(member => member.Id != raft.Self).Select(member => member.Address);
        foreach (var address in known.Concat(hosts).Distinct().Where(address => address != options.Address))
        {
            using var late = new CancellationTokenSource(options.ConnectTimeout + options.RequestTimeout, timeProvider);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
            try
            {
                var reply = await dialer.ChangeMembersAsync(address, request, either.Token);
                if (reply.Status == MemberReply.Types.Status.Done)
                    return;

                Tell(address, reply.Status == MemberReply.Types.Status.Refused ? reply.Message : "nobody leads");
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

    private MemberRequest Request() => new()
    {
        SharedSecret = options.SharedSecret,
        Action = MemberRequest.Types.Action.TakeIn,
        Host = options.Address,
        NodeId = raft.Self.Value,
        Epoch = raft.Epoch,
        LastIndex = raft.Leader == NodeId.None ? raft.LastIndexOf(raft.Self)?.Value ?? 0 : 0,
        Version = (uint)ClusterVersions.Newest,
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
