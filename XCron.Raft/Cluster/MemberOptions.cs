namespace XCron.Raft.Cluster;

/// <summary>What the code for the members needs of <see cref="ClusterOptions"/>, and its own timeouts.</summary>
internal sealed record MemberOptions
{
    /// <inheritdoc cref="ClusterOptions.Address"/>
    public required string Address { get; init; }

    /// <inheritdoc cref="ClusterOptions.Peers"/>
    public IReadOnlyList<string> Peers { get; init; } = [];

    /// <inheritdoc cref="ClusterOptions.Join"/>
    public IReadOnlyList<string> Join { get; init; } = [];

    public SharedSecrets Secrets { get; init; } = new();

    public bool HasTls { get; init; }

    /// <summary>Whether callers must pass a secret or TLS.</summary>
    public bool IsGuarded => HasTls || Secrets.Presented.Length > 0;

    public ClusterTerms Terms { get; init; } = new();

    /// <summary>A member that the leader has heard within this time runs, so no other node gets its place.</summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long a change of the members waits for a leader and its answer.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>How long a peer may take to accept a connection and send its first answer.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(2);

    public static MemberOptions Of(ClusterOptions options) => new()
    {
        Address = options.Address,
        Peers = options.Peers,
        Join = options.Join,
        Secrets = options.Secrets,
        HasTls = options.PeerTls is not null,
        Terms = options.Terms,
        SilenceTimeout = 2 * options.Raft.ElectionTimeout,
        RequestTimeout = options.Raft.RequestTimeout,
    };
}

/// <summary>The waits between the rounds of one loop. They double, and differ from node to node.</summary>
internal sealed class RoundWaits(MemberOptions options, Random random)
{
    private TimeSpan _longest = options.MinBackoff / 2;

    public TimeSpan Next()
    {
        _longest = TimeSpan.FromTicks(Math.Min(2 * _longest.Ticks, options.MaxBackoff.Ticks));
        return _longest * (1 - (random.NextDouble() / 2));
    }
}
