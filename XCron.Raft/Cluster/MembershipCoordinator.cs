using System.Diagnostics;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>Carries out changes of the cluster's members. Works only on the leader.</summary>
internal sealed class MembershipCoordinator(
    IMemberAccess raft, IMemberDialer dialer, MemberOptions options, TimeProvider timeProvider, ClusterRules rules,
    InvitedHosts invited, ClusterTrace trace)
{
    /// <summary>A refused node asks again within seconds, which is too often for the log.</summary>
    private static readonly TimeSpan RemindInterval = TimeSpan.FromMinutes(1);

    private readonly Removals _removals = new(raft, timeProvider);
    private readonly AdmissionCheck _check = new(raft, dialer, options, timeProvider, rules, invited);
    private readonly Lock _gate = new();

    // Guarded by the gate. When the refusal of a stranger was last logged.
    private long? _strangerLoggedAt;

    /// <summary>Replies "not leader" if this node does not lead.</summary>
    public async Task<MemberReply> CarryOutAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (!raft.IsLeader)
            return MemberReplies.NotLeader;

        return request.Action switch
        {
            MemberRequest.Types.Action.Add => await AddAsync(request.Host, cancellationToken),
            MemberRequest.Types.Action.Vouch => await VouchAsync(request, cancellationToken),
            MemberRequest.Types.Action.TakeIn => await TakeInAsync(request, cancellationToken),
            MemberRequest.Types.Action.Remove => await _removals.RemoveAsync(request.Host, cancellationToken),
            MemberRequest.Types.Action.TransferLeader => await TransferAsync(request.Host, cancellationToken),
            _ => MemberReplies.Refused("this version does not know this change of the cluster"),
        };
    }

    private async Task<MemberReply> AddAsync(string host, CancellationToken cancellationToken)
    {
        if (!await _check.IsInvitedAsync(host, cancellationToken))
        {
            return MemberReplies.Refused(
                $"no member confirms that it was asked to add this node; {options.Terms.HowToAdd} on the leader");
        }

        var (node, unheard) = await AskWhoAsync(host, cancellationToken);
        if (node is null)
            return unheard!;

        if (node.Address != host)
            return MemberReplies.Refused(
                $"the address of {host} is configured as {node.Address}; add the node by that address");
        if (!node.ClusterId.IsEmpty && new Guid(node.ClusterId.Span) != raft.Membership.ClusterId)
        {
            return MemberReplies.Refused(
                $"{host} belongs to another cluster; to add it here, empty its {options.Terms.Directory} and start "
                + $"it with a node of this cluster in {options.Terms.Join}");
        }

        if (OldSide(node) is { } refusal)
            return MemberReplies.Refused($"{host}: {refusal}");

        _removals.Removed.Forget(new NodeId(node.NodeId));
        return await EnterAsync(NodeDescription.Of(node), AdmissionReason.Invited, cancellationToken);
    }

    /// <summary>
    /// Returns why a node cannot be added if it has data of this cluster from another epoch; otherwise null.
    /// </summary>
    private string? OldSide(IdentifyReply node)
    {
        try
        {
            return node.ClusterId.IsEmpty
                ? null
                : KnownMembership.EpochRefusal(KnownMembership.EpochOf(node), raft.Epoch, options.Terms);
        }
        catch (Exception damage) when (damage is FormatException or ArgumentException)
        {
            return $"this version cannot read its membership: {damage.Message}";
        }
    }

    private async Task<MemberReply> TakeInAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (request.ClusterId.Length != 16 || new Guid(request.ClusterId.Span) != raft.Membership.ClusterId)
            return MemberReplies.Refused("it wants to join a different cluster");
        if (KnownMembership.EpochRefusal(request.Epoch, raft.Epoch, options.Terms) is { } refusal)
            return MemberReplies.Refused(refusal);

        if (request.NodeId == 0)
            return MemberReplies.Refused("it has no id");
        if (!Member.IsAddress(request.Host))
            return MemberReplies.Refused("its address is not host:port");

        if (raft.Membership.Find(new NodeId(request.NodeId)) is { } known && known.Address != request.Host)
        {
            // If two copies ask, the second must not take the seat from the first: both would retire.
            if (request.MovesFrom.Length > 0 && request.MovesFrom != known.Address)
                return MemberReplies.Refused($"node {known.Id} is at {known.Address} now, not at {request.MovesFrom}");

            // The leader of a later term may have shortened the node's log.
            if (request.LastIndex > 0 && raft.AcknowledgedBy(known).Value > request.LastIndex
                && request.Term <= raft.Term.Value)
                return MemberReplies.OldCopy(request.Host, known.Id, options.Terms);
        }

        // The node may have asked before it was removed, or may not know yet that it was a member.
        var node = new NodeDescription(new(request.NodeId), request.Host, request.Version, request.Details.Memory);
        if (_removals.Removed.Contains(node.Id))
            return RemovedRecently();
        if (IsSeated(node))
            return MemberReplies.Done;
        if (await _check.FindReasonAsync(request, cancellationToken) is not { } reason)
            return RefuseStranger(node);

        // The check may have called the node, and that takes time.
        return _removals.Removed.Contains(node.Id)
            ? RemovedRecently()
            : await EnterAsync(node, reason, cancellationToken);
    }

    private MemberReply RemovedRecently() =>
        MemberReplies.Refused($"it was removed recently; to add it again, {options.Terms.HowToAdd}");

    private bool IsSeated(NodeDescription node) => raft.Membership.Find(node.Id)?.Address == node.Address;

    private MemberReply RefuseStranger(NodeDescription node)
    {
        var why = $"{node.Address} has not proved that it belongs to this cluster. {options.Terms.HowToUnlock}";
        if (IsTimeToRemind())
            trace.StrangerRefused(node.Id, why);
        return MemberReplies.Refused(why);
    }

    private bool IsTimeToRemind()
    {
        lock (_gate)
        {
            if (_strangerLoggedAt is { } last && timeProvider.GetElapsedTime(last) < RemindInterval)
                return false;

            _strangerLoggedAt = timeProvider.GetTimestamp();
            return true;
        }
    }

    /// <summary>
    /// Confirms that the cluster does not need the asking node's data, because it has all acknowledged entries without
    /// it: the leader has them (Raft §5.4), a majority confirms that it leads, and a majority without the asking node
    /// has them on disk.
    /// </summary>
    private async Task<MemberReply> VouchAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (!request.ClusterId.IsEmpty && new Guid(request.ClusterId.Span) != raft.Membership.ClusterId)
            return MemberReplies.Refused("its data belongs to a different cluster");
        if (KnownMembership.EpochRefusal(request.Epoch, raft.Epoch, options.Terms) is { } refusal)
            return MemberReplies.Refused(refusal);

        var known = raft.Membership;
        var asker = request.NodeId == 0 ? known.FindAt(request.Host) : known.Find(new NodeId(request.NodeId));
        if (asker is null)
        {
            return MemberReplies.Refused(
                $"{known.NoMember(request.Host)}; it was removed or replaced. At that time a majority had all its "
                + $"data. To join as a new node, {options.Terms.HowToRejoin}");
        }

        if (asker.Address != request.Host)
            return MemberReplies.Refused($"node {asker.Id} is known at {asker.Address}, not at {request.Host}");
        if (WasHeard(asker))
            return MemberReplies.Refused($"node {asker.Id} was heard from {request.Host} a moment ago");

        return await raft.ReadBarrierAsync(cancellationToken) && raft.IsCompleteWithout(asker.Id) && raft.IsLeader
            ? MemberReplies.Vouched(raft.Membership, raft.Epoch)
            : MemberReplies.NotLeader;
    }

    private bool WasHeard(Member member) => member.Id == raft.Self
        || (raft.SilentFor(member.Id) is { } silent && silent < options.SilenceTimeout);

    /// <summary>Asks who is at a host. Returns a refusal if nobody answers.</summary>
    private async Task<(IdentifyReply? Node, MemberReply? Refusal)> AskWhoAsync(
        string host, CancellationToken cancellationToken)
    {
        // The rest of the request's time is left for the change.
        var patience = options.RequestTimeout * 2 / 3;
        var start = timeProvider.GetTimestamp();
        while (true)
        {
            try
            {
                return (await dialer.ProbeAsync(host, raft.Self, options, timeProvider, cancellationToken), null);
            }
            catch (PeerCallException failure) when (
                failure.Distrust != Distrust.None && timeProvider.GetElapsedTime(start) < patience)
            {
                // A new node may know only another member. It needs up to a second to learn of this one from there.
                await Task.Delay(options.MinBackoff, timeProvider, cancellationToken);
            }
            catch (PeerCallException failure) when (failure.Distrust != Distrust.None)
            {
                return (null, MemberReplies.Refused(
                    $"{host} does not trust this cluster; start it with a running member in {options.Terms.Join}. It "
                    + $"says: {failure.Message}"));
            }
            catch (PeerCallException failure)
            {
                return (null, MemberReplies.Refused($"{host} cannot be reached: {failure.Message}"));
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return (null, MemberReplies.Refused($"{host} did not respond in time; is it running?"));
            }
        }
    }

    /// <summary>
    /// Changes a member's address, but only if the member answers there. Otherwise, a wrongly detected address could
    /// replace one that works. The leader does not need to check its own new address.
    /// </summary>
    private async Task<MemberReply> MoveAsync(
        Member known, Member moved, AdmissionReason reason, CancellationToken cancellationToken)
    {
        // Half of the request's time is left for the change, even if the old machine is gone and nothing answers.
        var half = options.RequestTimeout / 2;
        var quick = half < options.ConnectTimeout ? options with { ConnectTimeout = half } : options;
        if (await dialer.StillAnswersAsync(known, raft.Self, quick, timeProvider, cancellationToken))
        {
            return MemberReplies.Refused(
                $"node {known.Id} still answers at {known.Address}, so {moved.Address} runs a copy of its directory");
        }

        if (moved.Id != raft.Self)
        {
            var (node, unheard) = await AskWhoAsync(moved.Address, cancellationToken);
            if (node is null)
                return unheard!;
            if (node.NodeId != moved.Id.Value)
                return MemberReplies.Refused($"{moved.Address} is node {new NodeId(node.NodeId)}, not {moved.Id}");
        }

        // The original counts for nothing once the move is in a log. So append it only if it can be committed.
        if (!await raft.ReadBarrierAsync(cancellationToken) || raft.Membership.Find(known.Id) != known)
            return MemberReplies.NotLeader;

        var arrival = new MemberArrival(moved.Id, moved.Address, reason) { FormerAddress = known.Address };
        return await ReportAsync(raft.AddLearnerAsync(moved, cancellationToken), arrival);
    }

    private async Task<MemberReply> EnterAsync(
        NodeDescription node, AdmissionReason reason, CancellationToken cancellationToken)
    {
        if (IsSeated(node))
            return MemberReplies.Done;

        var learner = new Member(node.Id, node.Address, Suffrage.Learner);
        if (raft.Membership.Find(node.Id) is { } known)
            return await MoveAsync(known, learner, reason, cancellationToken);
        if (await rules.AdmitAsync(node, cancellationToken) is not MemberOutcome.Done and var refusal)
            return MemberReplies.Of(refusal);

        // Two nodes cannot have the same address. The node that had it before has lost its directory, and so its
        // identity.
        var former = raft.Membership.FindAt(node.Address);
        if (former is not null && WasHeard(former))
            return MemberReplies.Refused($"node {former.Id} was heard from {node.Address} a moment ago");

        var change = former is null
            ? raft.AddLearnerAsync(learner, cancellationToken)
            : raft.ReplaceAsync(former.Id, learner, cancellationToken);
        var arrival = new MemberArrival(node.Id, node.Address, reason) { Replaced = former?.Id ?? NodeId.None };
        return await ReportAsync(change, arrival);
    }

    /// <summary>
    /// Waits for the change, and tells the log and the application of it. A change can outlast the wait. The node's
    /// next request then finds nothing to do, so such a change is reported too.
    /// </summary>
    private async Task<MemberReply> ReportAsync(Task<ChangeOutcome> change, MemberArrival arrival)
    {
        ChangeOutcome? outcome = null;
        try
        {
            outcome = await change;
            return MemberReplies.Of(outcome);
        }
        finally
        {
            var isInLog = raft.Membership.Find(arrival.Id)?.Address == arrival.Address;
            if (outcome is ChangeOutcome.Changed || (outcome is not ChangeOutcome.Refused && isInLog))
            {
                trace.MemberArrived(arrival.Id, arrival.Address, arrival.Reason);
                rules.Arrived(arrival);
            }
        }
    }

    private async Task<MemberReply> TransferAsync(string host, CancellationToken cancellationToken)
    {
        if (raft.Membership.FindAt(host) is not { } member)
            return MemberReplies.Refused(raft.Membership.NoMember(host));

        return await raft.TransferLeadershipAsync(member.Id, cancellationToken) switch
        {
            TransferOutcome.Transferred => MemberReplies.Done,
            TransferOutcome.Refused { Reason: TransferRefusal.AlreadyLeader } => MemberReplies.Done,
            TransferOutcome.Refused { Reason: TransferRefusal.NotVoter } =>
                MemberReplies.Refused($"{host} does not vote, so it cannot lead"),
            TransferOutcome.Refused { Reason: TransferRefusal.InProgress } =>
                MemberReplies.Refused("another handover of the leadership is in progress"),
            TransferOutcome.Refused { Reason: TransferRefusal.BrokenLink } => MemberReplies.Refused(
                $"as the leader, {host} would cut off a voter, because a link between them is broken; "
                + options.Terms.HowToFindBrokenLinks),
            TransferOutcome.Refused => MemberReplies.NotLeader,
            TransferOutcome.Failed => MemberReplies.Refused($"{host} did not take over within an election timeout"),
            var outcome => throw new UnreachableException($"No outcome: {outcome}."),
        };
    }
}
