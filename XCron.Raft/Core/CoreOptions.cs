namespace XCron.Raft.Core;

/// <summary>Timeouts, in ms, and limits of the core. The defaults fit a local network.</summary>
internal sealed record CoreOptions
{
    public required NodeId Self { get; init; }

    /// <summary>This process. Null if it does not know its address.</summary>
    public Origin? Origin { get; init; }

    /// <summary>Draws the id of a leadership. The default gives none, as in a log from before 0.7.</summary>
    public Func<ulong> NewLeadershipId { get; init; } = static () => 0;

    /// <summary>
    /// The shortest silence before a campaign. Each wait is random, from this value to twice this value.
    /// </summary>
    public long ElectionTimeoutMs { get; init; } = 1000;

    public long HeartbeatIntervalMs { get; init; } = 100;

    /// <summary>The time between two comparisons of digests. Null if the state machine has none.</summary>
    public long? DigestIntervalMs { get; init; }

    /// <summary>
    /// Whether a committed entry waits for this node's own disk before it is applied. A state that outlives the process
    /// is then never ahead of the log.
    /// </summary>
    public bool AppliesOnlyDurable { get; init; }

    /// <summary>Payload bytes in one append. A larger entry is sent alone.</summary>
    public int MaxAppendBytes { get; init; } = 1 << 20;

    public int MaxAppendEntries { get; init; } = 4096;

    /// <summary>Appends to one peer that are not answered yet.</summary>
    public int MaxInflightAppends { get; init; } = 64;

    /// <summary>How much memory the unanswered entries for one peer may need.</summary>
    public long MaxInflightBytes { get; init; } = 8 << 20;

    /// <summary>
    /// On a leader: bytes of entries that are not yet committed, on its disk and applied. Above this, proposals are
    /// rejected as overloaded. On a follower: bytes that are committed and not applied. Above this, it accepts no more
    /// entries.
    /// </summary>
    public long MaxUncommittedBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Size of the log on disk, in bytes, above which nothing is kept for a peer that is loading a snapshot.
    /// </summary>
    public long MaxPinnedLogBytes { get; init; } = 1L << 30;

    public int MaxEntryBytes { get; init; } = 4 << 20;

    /// <summary>Payload bytes of applied entries kept in memory for peers that are a little behind.</summary>
    public long CachedLogBytes { get; init; } = 1 << 20;

    /// <summary>Payload bytes in one Apply.</summary>
    public int MaxApplyBytes { get; init; } = 4 << 20;

    /// <summary>Entries that are handed out and not yet reported as applied.</summary>
    public int MaxUnappliedEntries { get; init; } = 16_384;

    /// <summary>How many entries a learner can be behind and still become a voter: as many as one append has.</summary>
    public int MaxPromotionLag { get; init; } = 4096;

    /// <summary>Reads that are waiting for a round of heartbeats, including those of other nodes.</summary>
    public int MaxWaitingReads { get; init; } = 4096;
}
