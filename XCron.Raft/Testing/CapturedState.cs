namespace XCron.Raft.Testing;

/// <summary>The state of a replica at one moment.</summary>
/// <param name="Snapshot">What its view wrote.</param>
/// <param name="Version">See <see cref="IVersionedStateMachine.Version"/>.</param>
/// <param name="Description">From <see cref="TestCluster{TState}.Describe"/>, or null if that was not set.</param>
internal sealed record CapturedState(byte[] Snapshot, uint Version, string? Description)
{
    /// <summary>Null unless the state is an <see cref="IDigestStateMachine"/>.</summary>
    public ulong? Digest { get; init; }

    private string Text => (Version > 0 ? $"version {Version}, " : "") + (Description ?? Content.TextOf(Snapshot));

    public bool IsLike(CapturedState other) => HasContentOf(other) && HasDigestOf(other);

    /// <summary>Nodes compare digests only if both have one.</summary>
    public bool HasDigestOf(CapturedState other) => Digest is null || other.Digest is null || Digest == other.Digest;

    public bool HasContentOf(CapturedState other) => Version == other.Version && Description == other.Description
        && (Description is not null || Content.AreAlike(Snapshot, other.Snapshot));

    /// <summary>Two lines for a message.</summary>
    public string Contrast(CapturedState actual) => Content.Contrast(Text, actual.Text);
}
