using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Reads the members of a cluster from the answer of one of its nodes, for a node that wants to join.
/// </summary>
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

    /// <summary>Returns the members that a node knows, or none if they cannot be read.</summary>
    public static IEnumerable<Member> MembersOf(IdentifyReply node)
    {
        try
        {
            return Membership.Decode(node.Membership.Span).Members;
        }
        catch (Exception unreadable) when (unreadable is FormatException or ArgumentException)
        {
            return [];
        }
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
