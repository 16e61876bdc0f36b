using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Accepts changes of the cluster's members on any node. It forwards each change to the leader until it is complete or
/// the request timeout is over. Thread-safe. The state of the cluster never causes an exception.
/// </summary>
internal sealed class MemberChanges(
    IMemberAccess raft, IMemberDialer dialer, MemberOptions options, TimeProvider timeProvider, ClusterRules rules,
    InvitedHosts invited, ClusterTrace trace)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly MembershipCoordinator _coordinator =
        new(raft, dialer, options, timeProvider, rules, invited, trace);

    /// <param name="action">The change.</param>
    /// <param name="host">The address of the member concerned.</param>
    /// <param name="cancellationToken">Abandons the wait, not the change.</param>
    public async Task<MemberOutcome> ChangeAsync(
        MemberRequest.Types.Action action, string host, CancellationToken cancellationToken)
    {
        var request = new MemberRequest { SharedSecret = options.Secrets.Presented, Host = host, Action = action };
        if (action != MemberRequest.Types.Action.Add)
            return MemberReplies.Read(await ProposeAsync(request, cancellationToken));

        invited.Add(host);
        try
        {
            return MemberReplies.Read(await ProposeAsync(request, cancellationToken));
        }
        finally
        {
            invited.Remove(host);
        }
    }

    /// <summary>
    /// Answers a request of another node. A request that was already forwarded is not forwarded again.
    /// </summary>
    public async Task<MemberReply> AnswerAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (request.Forwarded)
            return await _coordinator.CarryOutAsync(request, cancellationToken);

        // The asking node retries by itself and needs the whole reply.
        if (request.Action == MemberRequest.Types.Action.Vouch)
            return await AskLeaderAsync(request, cancellationToken);

        return await ProposeAsync(request, cancellationToken);
    }

    private async Task<MemberReply> ProposeAsync(MemberRequest request, CancellationToken cancellationToken)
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
                if (reply.Status != MemberReply.Types.Status.NotLeader)
                    return reply;

                await Task.Delay(RetryDelay, timeProvider, ending.Token);
            }
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            return isUnderWay ? MemberReplies.Of(new MemberOutcome.Unknown()) : MemberReplies.NotLeader;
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
        passedOn.SharedSecret = options.Secrets.Presented;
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
