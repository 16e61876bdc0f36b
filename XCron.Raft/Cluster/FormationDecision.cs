using System.Buffers.Binary;
using System.Text;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// What a node with an empty directory does after its peer hosts have answered. <see cref="Decide"/> is a pure
/// function: all nodes that form a cluster compute the same bytes from the same ids and addresses, no matter which is
/// first or fails.
/// </summary>
internal abstract record FormationDecision
{
    private protected FormationDecision()
    {
    }

    /// <summary>The cluster exists and this node belongs to it.</summary>
    public sealed record Adopt(Membership Membership) : FormationDecision;

    /// <summary>All nodes have answered and none has a cluster, so they form this one.</summary>
    public sealed record Form(Membership Membership) : FormationDecision;

    /// <summary>These nodes have not answered, so ask again.</summary>
    public sealed record Wait(IReadOnlyList<string> Unheard) : FormationDecision;

    /// <summary>A cluster exists without this node and must add it. A second cluster would split the data.</summary>
    /// <param name="Address">The node that said so.</param>
    /// <param name="Known">The members of the cluster, as that node knows them.</param>
    public sealed record LeftOut(string Address, Membership Known) : FormationDecision;

    /// <summary>The nodes are configured differently. Ask again until somebody has corrected that.</summary>
    public sealed record Disagree(string Why) : FormationDecision;

    /// <summary>Asking again cannot help, because this node's configuration or directory is wrong.</summary>
    public sealed record Impossible(string Why) : FormationDecision;

    /// <param name="self">This node.</param>
    /// <param name="selfAddress">This node's entry in <paramref name="peerHosts"/>.</param>
    /// <param name="peerHosts">All peer hosts, including this node.</param>
    /// <param name="replies">The answers by peer host. Hosts that have not answered are missing.</param>
    /// <param name="terms">For the messages.</param>
    public static FormationDecision Decide(
        NodeId self,
        string selfAddress,
        IReadOnlyList<string> peerHosts,
        IReadOnlyDictionary<string, IdentifyReply> replies,
        ClusterTerms terms)
    {
        var heard = peerHosts
            .Where(address => address != selfAddress && replies.ContainsKey(address))
            .Select(address => (Address: address, Reply: replies[address]))
            .ToArray();
        if (FindIdConflict(self, selfAddress, peerHosts, heard, terms) is { } conflict)
            return new Impossible(conflict);

        // An old entry in DNS can lead to a node of another cluster, and joining cannot be undone.
        if (Array.Find(heard, peer => IsStranger(peer.Address, peer.Reply, peerHosts)) is ({ } host, var stranger))
        {
            return new Disagree(
                $"{host} leads to {stranger.Address}, whose cluster has no address of {terms.Peers}. To join that "
                + $"cluster, use {terms.Join}.");
        }

        var withCluster = Array.FindAll(
            heard, peer => !peer.Reply.ClusterId.IsEmpty || !peer.Reply.InitialMembership.IsEmpty);
        if (Array.FindAll(withCluster, peer => peer.Reply.Standing == Standing.NotAlone) is { Length: > 0 } settled)
            return JoinExisting(self, selfAddress, settled, terms);

        var unheard = peerHosts.Where(address => address != selfAddress && !replies.ContainsKey(address)).ToArray();
        if (withCluster.Length > 0)
            return JoinLone(self, selfAddress, withCluster, unheard, terms);
        if (FindDisagreement(peerHosts, heard, terms) is { } disagreement)
            return new Disagree(disagreement);

        return unheard.Length > 0 ? new Wait(unheard) : new Form(MembershipOf(self, selfAddress, heard));
    }

    private static bool IsStranger(string address, IdentifyReply reply, IReadOnlyList<string> peerHosts) =>
        !reply.ClusterId.IsEmpty && reply.Address != address
        && !KnownMembership.AddressesOf(reply).Concat(reply.PeerHosts).Intersect(peerHosts).Any();

    private static string? FindIdConflict(
        NodeId self, string selfAddress, IReadOnlyList<string> peerHosts, (string Address, IdentifyReply Reply)[] heard,
        ClusterTerms terms)
    {
        if (!peerHosts.Contains(selfAddress))
            return $"{terms.Address} is {selfAddress}; must be one of {terms.Peers} ({string.Join(", ", peerHosts)}).";
        if (peerHosts.Distinct(StringComparer.Ordinal).Count() != peerHosts.Count)
            return $"{terms.Peers} has an address twice.";

        var addresses = new Dictionary<ulong, string> { [self.Value] = selfAddress };
        foreach (var (address, reply) in heard)
        {
            if (reply.NodeId == 0)
                return $"{address} responds without a node id.";
            if (!addresses.TryAdd(reply.NodeId, address))
            {
                return $"{addresses[reply.NodeId]} and {address} have the same node id, {new NodeId(reply.NodeId)}: "
                    + "either both are the same node, or a data directory was copied. Each node needs a "
                    + $"{terms.Directory} of its own.";
            }
        }

        return null;
    }

    /// <summary>A node that started alone is the cluster only if no other one has data. So all must answer.</summary>
    private static FormationDecision JoinLone(
        NodeId self, string selfAddress, (string Address, IdentifyReply Reply)[] lone, string[] unheard,
        ClusterTerms terms)
    {
        var withData = Array.FindAll(lone, peer => peer.Reply.Standing == Standing.AloneWithData);
        if (withData.Length > 1)
            return new Disagree($"{StandaloneDecision.HowToMerge(withData.Select(peer => peer.Address), terms)}.");

        var candidates = withData.Length == 1 ? withData : lone;
        var open = lone.Where(peer => peer.Reply.Standing == Standing.Starting)
            .Union(candidates.Where(peer => peer.Reply.IsUndecided || candidates.Length > 1))
            .Select(peer => peer.Address).Concat(unheard).ToArray();
        return open.Length > 0 ? new Wait(open) : JoinExisting(self, selfAddress, candidates, terms);
    }

    private static FormationDecision JoinExisting(
        NodeId self, string selfAddress, (string Address, IdentifyReply Reply)[] withCluster, ClusterTerms terms)
    {
        try
        {
            // If the cluster was recovered from a lost quorum, nodes of an older epoch do not belong to it any more.
            var newest = withCluster.Max(peer => KnownMembership.EpochOf(peer.Reply));
            withCluster = Array.FindAll(withCluster, peer => KnownMembership.EpochOf(peer.Reply) == newest);
        }
        catch (Exception damage) when (damage is FormatException or ArgumentException)
        {
            return new Disagree($"There is a cluster whose membership this version cannot read: {damage.Message}");
        }

        // Nodes that joined later do not know the first configuration, so prefer a node that formed the cluster.
        var former = Array.FindIndex(withCluster, peer => !peer.Reply.InitialMembership.IsEmpty);
        var (address, reply) = withCluster[Math.Max(former, 0)];
        var other = Array.Find(withCluster, peer => !peer.Reply.ClusterId.Equals(reply.ClusterId));
        if (other.Address is not null)
            return new Disagree($"{address} and {other.Address} belong to different clusters.");

        Membership? initial;
        Membership? known;
        try
        {
            initial = reply.InitialMembership.IsEmpty ? null : Membership.Decode(reply.InitialMembership.Span);
            known = KnownMembership.Read(reply, self);
        }
        catch (Exception damage) when (damage is FormatException or ArgumentException)
        {
            return new Disagree($"This version cannot read the membership of {address}: {damage.Message}");
        }

        // A node that is in the first configuration, but was removed before it ever started, joins like any new node.
        var isExpected = initial?.Find(self) is not null && IsMember(self, reply);
        if (!isExpected && known is null)
            return new Disagree($"{address} belongs to a cluster of its own, without other voters.");
        if (!isExpected)
            return new LeftOut(address, known!);

        var member = initial!.Find(self)!;
        return member.Address == selfAddress
            ? new Adopt(initial)
            : new Impossible(
                $"The cluster of {address} knows this node as {member.Address}, but {terms.Address} is {selfAddress}.");
    }

    private static bool IsMember(NodeId self, IdentifyReply reply) =>
        reply.Membership.IsEmpty || Membership.Decode(reply.Membership.Span).Find(self) is not null;

    private static string? FindDisagreement(
        IReadOnlyList<string> peerHosts, (string Address, IdentifyReply Reply)[] heard, ClusterTerms terms)
    {
        foreach (var (address, reply) in heard)
        {
            if (reply.Address != address)
                return $"{address} calls itself {reply.Address}: {terms.Peers} must be the same on every node.";
            if (reply.PeerHosts.Count == 0)
                return $"{address} has neither a cluster nor {terms.Peers}. {terms.HowToBegin}.";
            if (!reply.PeerHosts.ToHashSet(StringComparer.Ordinal).SetEquals(peerHosts))
            {
                return $"{address} has {terms.Peers} {string.Join(", ", reply.PeerHosts)}; "
                    + $"here they are {string.Join(", ", peerHosts)}.";
            }
        }

        return null;
    }

    private static Membership MembershipOf(
        NodeId self, string selfAddress, (string Address, IdentifyReply Reply)[] heard)
    {
        var members = heard
            .Select(peer => new Member(new NodeId(peer.Reply.NodeId), peer.Address))
            .Append(new Member(self, selfAddress))
            .OrderBy(member => member.Id)
            .ToArray();
        return new Membership(ClusterIdOf(members), members);
    }

    /// <summary>
    /// The 128-bit FNV-1a hash of the ids, which are random, and the addresses, in the order of the ids. Nodes of all
    /// versions must compute the same.
    /// </summary>
    private static Guid ClusterIdOf(Member[] members)
    {
        var (hash, prime) = (new UInt128(0x6C62272E07BB0142, 0x62B821756295C58D), new UInt128(1 << 24, 0x13B));
        var number = new byte[sizeof(ulong)];
        foreach (var member in members)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(number, member.Id.Value);
            foreach (var octet in number.Concat(Encoding.UTF8.GetBytes($"{member.Address}\n")))
                hash = (hash ^ octet) * prime;
        }

        Span<byte> id = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128LittleEndian(id, hash);
        return new Guid(id);
    }
}
