using Google.Protobuf;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>Reads a node's cluster and its members from the node's answer.</summary>
internal static class KnownMembership
{
    /// <summary>
    /// Returns the same members with the given epoch. A node that has just joined reads the log from its beginning,
    /// where the configurations may have older epochs than the node knows of.
    /// </summary>
    public static Membership WithEpoch(this Membership membership, long epoch) => membership.Epoch == epoch
        ? membership
        : new Membership(membership.ClusterId, membership.Members) { Epoch = epoch };

    /// <summary>
    /// Returns the node's epoch: how often its cluster was recovered from a lost quorum. Nodes of different epochs have
    /// different histories and accept nothing from each other. The nodes with the highest epoch are the cluster.
    /// </summary>
    public static long EpochOf(IdentifyReply reply)
    {
        var encoded = reply.Membership.IsEmpty ? reply.InitialMembership : reply.Membership;
        return encoded.IsEmpty ? 0 : Membership.Decode(encoded.Span).Epoch;
    }

    /// <summary>
    /// Returns the members without the asking node, which must learn from the log itself that it is a member. Returns
    /// null if the node has no cluster, or if the asking node would be the only voter. Throws FormatException or
    /// ArgumentException if the membership cannot be read.
    /// </summary>
    public static Membership? Read(IdentifyReply reply, NodeId asker)
    {
        var encoded = reply.Membership.IsEmpty ? reply.InitialMembership : reply.Membership;
        if (encoded.IsEmpty)
            return null;

        var membership = Membership.Decode(encoded.Span);
        if (membership.Find(asker) is null)
            return membership;

        var others = membership.Members.Where(member => member.Id != asker).ToArray();
        return Array.Exists(others, member => member.Suffrage == Suffrage.Voter)
            ? new Membership(membership.ClusterId, others) { Epoch = membership.Epoch }
            : null;
    }

    /// <summary>Returns null if the bytes are empty or cannot be read.</summary>
    public static Membership? Of(ByteString encoded)
    {
        try
        {
            return encoded.IsEmpty ? null : Membership.Decode(encoded.Span);
        }
        catch (Exception unreadable) when (unreadable is FormatException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Returns the addresses of the members that a node knows.</summary>
    public static IEnumerable<string> AddressesOf(IdentifyReply node) =>
        Of(node.Membership)?.Members.Select(static member => member.Address) ?? [];

    /// <summary>Returns null if the node has no cluster yet.</summary>
    public static Guid? ClusterOf(IdentifyReply node) =>
        node.ClusterId.Length == 16 ? new Guid(node.ClusterId.Span) : null;

    /// <summary>Names a node that is not the one that was called. Returns null if it is.</summary>
    /// <param name="node">Its answer.</param>
    /// <param name="members">The cluster of the caller.</param>
    /// <param name="address">That of the member that was called. Null if any node of the cluster will do.</param>
    public static string? StrangerOf(IdentifyReply node, Membership members, string? address)
    {
        var id = new NodeId(node.NodeId);
        if (ClusterOf(node) is { } cluster && cluster != members.ClusterId)
            return $"node {id} of another cluster, {cluster}";

        var isExpected = members.Find(id)?.Address == address || members.Members.All(one => one.Address != address);
        return isExpected ? null : $"another node, {id}";
    }

    /// <summary>Returns why a node of the given epoch is refused, or null if it is not.</summary>
    public static string? EpochRefusal(long theirs, long ours, ClusterTerms terms)
    {
        if (theirs == ours)
            return null;

        return theirs < ours
            ? $"this cluster was recovered and now has epoch {ours}, but the node's data has epoch {theirs}: "
                + $"{terms.HowToRejoin} on that node and start it with {terms.Join}"
            : $"the cluster was recovered without this node and now has epoch {theirs}, but this node's data has epoch "
                + $"{ours}: {terms.HowToRejoin} and start the node with {terms.Join}";
    }
}
