namespace XCron.Raft;

/// <summary>Why a running <see cref="ClusterNode"/> takes no part in a cluster that may work well without it.</summary>
public enum Exclusion
{
    /// <summary>It takes part, or is on its way to.</summary>
    None = 0,

    /// <summary>The cluster has removed or replaced it.</summary>
    Removed = 1,

    /// <summary>It reaches other nodes, but none of them reaches it at its address. It may be a clone.</summary>
    Unreached = 2,

    /// <summary>It may have the only copy of acknowledged changes (<see cref="LogDivergedException"/>).</summary>
    Diverged = 3,
}
