using XCron.Daemon.Contract;

namespace XCron.Daemon.StatusMessages;

/// <summary>The limits of findings, and the fixed values of their field detail.</summary>
internal static class Findings
{
    /// <summary>Status names this many items of a kind, and this many tasks in an item.</summary>
    public const int MaxOfKind = 20;

    /// <summary>How many tasks a message names.</summary>
    public const int MaxNamedTasks = 5;

    /// <summary>The detail of runs_paused if their queue is paused, and not their tasks.</summary>
    public const string OfQueue = "queue";

    // The details of queue_backlog and runs_waiting: what limits the runs.
    public const string OfSlots = "max_concurrent";
    public const string OfRate = "max_per_second";
    public const string OfHost = "max_per_host";
    public const string OfNode = "node";

    // The details of history_short.
    public const string OfMaxBytes = "max_bytes";
    public const string OfKeep = "keep";

    // The details of writes_refused.
    public const string OfDisk = "disk";
    public const string OfMemory = "memory";

    /// <summary>The detail of node_not_ready during an orderly stop. Nodes of 0.12 report the same word.</summary>
    public const string Stopping = "stopping";

    /// <summary>The detail of certificate_expiring for the authority of the nodes.</summary>
    public const string OfAuthority = "tls.peer_ca";

    /// <summary>The detail of member_gone for a node that is silent, but not down.</summary>
    public const string NotDown = "other nodes reach it, at least at times";

    /// <summary>The detail of restore_unfinished if no periodic task is among its tasks.</summary>
    public const string OnlyOneTime = "one_time";

    /// <summary>The detail of member_gone and node_down for a node that nobody should remove yet.</summary>
    public const string HoldsLostChanges = "it may hold changes that the cluster has lost";

    /// <summary>The detail of keys_missing, which its alert has too.</summary>
    public const string NoKeys = "[auth] api_keys or [auth.oidc], which it lacks";

    /// <summary>The detail of an incident that has ended because its node was removed.</summary>
    public const string Removed = "is no longer a member";

    /// <summary>
    /// Whether another alert is due: the count is at least 20, and ten times the count that the last alert has told.
    /// </summary>
    public static bool IsMuchWorse(long count, long told) => count >= Math.Max(20, 10 * told);

    /// <summary>
    /// Whether the error of a link is about certificates or TLS. The error is a text of xcron, .NET or OpenSSL, so only
    /// what people read may depend on this.
    /// </summary>
    public static bool IsTlsError(string? error) => error is not null
        && (error.Contains("certificate", StringComparison.Ordinal) || error.Contains("TLS", StringComparison.Ordinal));

    /// <summary>
    /// Whether the finding joins what can also be findings of their own, and this task or family is among them. That
    /// holds for a pattern, and for a family of periodic tasks.
    /// </summary>
    public static bool Covers(this Finding found, string? name) => found switch
    {
        _ when name is null or "" => false,
        { Match: { } pattern } => NamePattern.Matches(pattern, name),
        { Family: { } family, Type: not null } => family == name || family == Family.Of(name, url: ""),
        _ => false,
    };
}
