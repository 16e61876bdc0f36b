namespace XCron.Raft;

/// <summary>
/// How messages for operators name settings and remedies. Set these if your application has its own names and tools.
/// </summary>
public sealed class ClusterTerms
{
    /// <summary>The setting for <see cref="ClusterOptions.Directory"/>.</summary>
    public string Directory { get; init; } = nameof(ClusterOptions.Directory);

    /// <summary>The setting for <see cref="ClusterOptions.Address"/>.</summary>
    public string Address { get; init; } = nameof(ClusterOptions.Address);

    /// <summary>The setting for <see cref="ClusterOptions.Peers"/>.</summary>
    public string Peers { get; init; } = nameof(ClusterOptions.Peers);

    /// <summary>The setting for <see cref="ClusterOptions.Join"/>.</summary>
    public string Join { get; init; } = nameof(ClusterOptions.Join);

    /// <summary>The setting for <see cref="ClusterOptions.SharedSecret"/>.</summary>
    public string SharedSecret { get; init; } = nameof(ClusterOptions.SharedSecret);

    /// <summary>The settings that turn TLS on.</summary>
    public string Tls { get; init; } = "PeerTls and Listen";

    /// <summary>A clause that says how to make a stopped node a new one.</summary>
    public string HowToRejoin { get; init; } = "move the Directory away";

    /// <summary>A clause that says how to reach <see cref="ClusterNode.AddAsync"/>.</summary>
    public string HowToAdd { get; init; } = "call ClusterNode.AddAsync";

    /// <summary>Sentences that say how to get a node into a locked cluster. No final stop.</summary>
    public string HowToUnlock { get; init; } = "Call ClusterNode.AddAsync with its address";

    /// <summary>A clause that says where to find which nodes cannot reach each other.</summary>
    public string HowToFindBrokenLinks { get; init; } = "the leader's log names the link";

    /// <summary>Sentences that say what to do with nodes that have data of another cluster. No final stop.</summary>
    public string HowToMerge { get; init; } =
        "On each other node, save the data that you need, stop the node, move its Directory away, and start it again";

    /// <summary>A clause that says how to reach <see cref="RaftRecovery.TrustMove"/>.</summary>
    public string HowToTrustMove { get; init; } = "stop this node and see RaftRecovery.TrustMove";

    /// <summary>A clause that says how to reach <see cref="RaftRecovery.ForceNewCluster"/>.</summary>
    public string HowToRecover { get; init; } = "see RaftRecovery.ForceNewCluster";

    /// <summary>Sentences that say what to do after a <see cref="LogDivergedException"/>. No final stop.</summary>
    public string HowToSaveLostChanges { get; init; } =
        "To save them, copy its Directory, call RaftRecovery.ForceNewCluster on the copy, and start the copy at an "
        + "address that the cluster does not know. Then move this Directory away, and start this node again";

    /// <summary>A sentence that says how to try out a copy of a directory.</summary>
    public string HowToTestCopy { get; init; } = "Test a copy only where it cannot reach the cluster.";

    /// <summary>Sentences for an empty node that finds no cluster. No final stop.</summary>
    internal string HowToBegin =>
        "If all data is lost, first make sure that the old cluster stays down. Then give every node the addresses of "
        + $"all new nodes in {Peers}, remove {Join}, and restart them";
}
