using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// What a node does that has only ever been alone, and is now configured to belong to a cluster with others. <see
/// cref="Decide"/> is a pure function of one round of answers.
/// </summary>
internal abstract record StandaloneDecision
{
    private protected StandaloneDecision()
    {
    }

    /// <summary>This node's cluster is the one that the others join.</summary>
    public sealed record Stay : StandaloneDecision;

    /// <summary>This node has no data, so it gives up its cluster and starts again as a new node.</summary>
    public sealed record Leave : StandaloneDecision;

    /// <summary>It depends on these hosts, so ask again.</summary>
    public sealed record Wait(IReadOnlyList<string> Hosts) : StandaloneDecision;

    /// <summary>Each of these hosts has data of its own. Only an operator can merge them.</summary>
    public sealed record Split(IReadOnlyList<string> Hosts) : StandaloneDecision;

    /// <summary>Says what is wrong and how to correct it.</summary>
    public static string HowToMerge(IEnumerable<string> hosts, ClusterTerms terms) =>
        $"{string.Join(" and ", hosts)} belong to different clusters, each with its own data. To merge them, keep one "
        + $"cluster. {terms.HowToMerge}";

    /// <param name="own">This node's own answer.</param>
    /// <param name="others">The answers of the other configured hosts; null for those that did not answer.</param>
    /// <param name="mayForm">True for a list of peers. With hosts to join, a new node cannot form a cluster.</param>
    public static StandaloneDecision Decide(
        IdentifyReply own, IReadOnlyList<(string Host, IdentifyReply? Reply)> others, bool mayForm)
    {
        // A node that has begun to join this cluster cannot join another one.
        if (others.Any(other => other.Reply?.ClusterId == own.ClusterId))
            return new Stay();

        var hasData = own.Standing == Standing.AloneWithData;
        if (!hasData && HostsWhere(IsCluster).Length > 0)
            return new Leave();

        var rivals = HostsWhere(reply => IsCluster(reply) || reply.Standing == Standing.AloneWithData);
        string[] keepers = hasData ? [own.Address, .. rivals] : rivals;
        if (keepers.Length > 1)
            return new Split([.. keepers.Order(StringComparer.Ordinal)]);

        // Without a list of peers, an empty node that leaves might find no cluster to join.
        string[] open =
        [
            .. others.Where(static other => other.Reply is null).Select(static other => other.Host),
            .. HostsWhere(reply => reply.Standing == Standing.Starting || (!mayForm && !hasData)),
        ];
        if (open.Length > 0)
            return new Wait(open);
        return hasData || !mayForm ? new Stay() : new Leave();

        // With join, the operator has named the cluster, so a single node counts as one too.
        bool IsCluster(IdentifyReply reply) => mayForm ? reply.Standing == Standing.NotAlone : !reply.IsUndecided;

        // Those with a cluster, and only one host for each cluster.
        string[] HostsWhere(Func<IdentifyReply, bool> holds) =>
        [
            .. others.Where(other => other.Reply is { ClusterId.IsEmpty: false } reply && holds(reply))
                .DistinctBy(static other => other.Reply!.ClusterId).Select(static other => other.Host),
        ];
    }
}
