using XCron.Daemon.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Api.Access;

/// <summary>Who has sent a request, as its API key or its token proves, and what they may do.</summary>
/// <param name="Id">Tells callers apart, even if they have the same label or name.</param>
/// <param name="Role">None for a valid token that has no role.</param>
/// <param name="Prefix">The names that the caller is limited to. Null for all.</param>
internal sealed record Identity(string Id, ApiRole Role, NamePrefix? Prefix)
{
    /// <summary>The label of a key, if the configuration gives one.</summary>
    public string? Label { get; init; }

    /// <summary>Null for a key.</summary>
    public VerifiedToken? Token { get; init; }

    /// <summary>What the log calls the caller.</summary>
    public required string LogName { get; init; }

    /// <summary>Whether this is the same caller as the other, with the same prefix and at least its role.</summary>
    public bool Covers(Identity other) => Id == other.Id && Prefix == other.Prefix && Role >= other.Role;
}

/// <summary>What a valid token says. It does not have the token itself.</summary>
/// <param name="Subject">The claim sub.</param>
/// <param name="Name">What people call the subject. It has no control characters.</param>
/// <param name="Groups">From the claim for groups.</param>
/// <param name="Expires">When the token ends.</param>
internal sealed record VerifiedToken(string Subject, string Name, IReadOnlyList<string> Groups, DateTimeOffset Expires)
{
    /// <summary>The settings with which it was checked and read.</summary>
    public required OidcOptions CheckedWith { get; init; }
}
