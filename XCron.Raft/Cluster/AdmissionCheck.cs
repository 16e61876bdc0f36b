using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Finds the reason for which the leader may accept a new member or a new address. Any program on a trusted machine
/// can send a locked node a request, so the check believes nothing that the request only states. Thread-safe.
/// </summary>
internal sealed class AdmissionCheck(
    IMemberAccess raft, IMemberDialer dialer, MemberOptions options, TimeProvider time, ClusterRules rules,
    InvitedHosts invited)
{
    /// <summary>For a node that asks by itself. Returns null if it must be refused.</summary>
    public async Task<AdmissionReason?> FindReasonAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (request.NodeId == raft.Self.Value && request.Host == options.Address)
            return AdmissionReason.OwnAddress;
        if (!rules.IsLocked)
            return AdmissionReason.Unlocked;

        // Only known addresses are called, so a stranger cannot make this node connect anywhere else.
        var isKnown = raft.Membership.FindAt(request.Host) is not null || options.Peers.Contains(request.Host);
        if (!isKnown)
            return null;

        var node = await dialer.TryProbeAsync(request.Host, raft.Self, options, time, cancellationToken);
        var answersThere = node is not null && node.NodeId == request.NodeId && node.Address == request.Host;
        return answersThere ? AdmissionReason.KnownAddress : null;
    }

    /// <summary>
    /// Whether a request to add this host comes from the application on a member. A stranger can send the same request
    /// as a member that forwards one, so the leader calls the members back.
    /// </summary>
    public async Task<bool> IsInvitedAsync(string host, CancellationToken cancellationToken)
    {
        if (!rules.IsLocked || invited.All.Contains(host))
            return true;

        var others = raft.Membership.Members.Where(member => member.Id != raft.Self);
        var answers = await Task.WhenAll(others.Select(member => HasInvitedAsync(member, host, cancellationToken)));
        return answers.Contains(true);
    }

    private async Task<bool> HasInvitedAsync(Member member, string host, CancellationToken cancellationToken)
    {
        var node = await dialer.TryProbeAsync(member.Address, raft.Self, options, time, cancellationToken);
        return node is { Invitations: { } invitations } && node.NodeId == member.Id.Value
            && invitations.Hosts.Contains(host);
    }
}
