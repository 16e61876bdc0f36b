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

    /// <summary>The settings that turn TLS on.</summary>
    public string Tls { get; init; } = "PeerTls and Listen";

    /// <summary>A clause that says how to make a stopped node a new one.</summary>
    public string HowToRejoin { get; init; } = "move the Directory away";

    /// <summary>A clause that says how to reach <see cref="ClusterNode.AddAsync"/>.</summary>
    public string HowToAdd { get; init; } = "call ClusterNode.AddAsync";

    /// <summary>A clause that says where to find which nodes cannot reach each other.</summary>
    public string HowToFindBrokenLinks { get; init; } = "the leader's log names the link";

    /// <summary>Sentences that say what to do with nodes that have data of another cluster. No final stop.</summary>
    public string HowToMerge { get; init; } =
        "On each other node, save the data that you need, stop the node, move its Directory away, and start it again";

    /// <summary>A sentence that says how to try out a copy of a directory.</summary>
    public string HowToTestCopy { get; init; } = "Test a copy only where it cannot reach the cluster.";
}
