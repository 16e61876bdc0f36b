using XCron.Proto.Cluster;

namespace XCron.Daemon.Cluster;

/// <summary>
/// Keeps a new node out if it lacks the API keys or signing secrets that the members have. It would give all data to
/// any client, or send unsigned callbacks. Runs on the leader, before the node gets any entry.
/// </summary>
internal sealed class ProtectionCheck(
    IMemberAccess raft, IPeerDialer dialer, PeerOptions options, TimeProvider time, PeerIdentity? identity)
{
    private static readonly (string Name, Func<Protection, bool> IsIn)[] Settings =
    [
        ("[auth] api_keys", static node => node.HasApiKeys),
        ("[callback] signing_secrets", static node => node.HasSigningSecrets),
    ];

    /// <summary>Returns null if the node may join. Members that are down or older than 0.5 are left out.</summary>
    public async Task<MemberReply?> RefuseAsync(string host, Protection? joining, CancellationToken cancellationToken)
    {
        if (joining is null || identity?.Protection is not { } own || Missing(joining, [own]).Length == 0)
            return null;

        var replies = await Task.WhenAll(raft.Membership.Members.Where(member => member.Id != raft.Self)
            .Select(member => dialer.TryProbeAsync(member.Address, raft.Self, options, time, cancellationToken)));

        // A node that has lost its data answers at the address of a member, but is none.
        var others = replies.Where(reply => reply is not null && raft.Membership.Find(new(reply.NodeId)) is not null)
            .Select(static reply => reply!.Protection).OfType<Protection>();
        return Missing(joining, [own, .. others]) is { Length: > 0 } missing
            ? MemberReplies.Refused(
                $"{host} has no {string.Join(" and no ", missing)}, but the members have them; copy them from the "
                + "configuration of a member")
            : null;
    }

    private static string[] Missing(Protection joining, Protection[] members) =>
        [.. Settings.Where(each => !each.IsIn(joining) && members.All(each.IsIn)).Select(static each => each.Name)];
}
