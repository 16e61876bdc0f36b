using XCron.Daemon.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Api.Access;

/// <summary>[auth.oidc] without its roles: whose tokens count, and how they are read.</summary>
/// <param name="Issuer">Exactly as the tokens have it.</param>
/// <param name="Audience">What a token must have in aud.</param>
internal sealed record OidcOptions(string Issuer, string Audience)
{
    /// <summary>Empty if the console does not sign in.</summary>
    public string ClientId { get; init; } = "";

    public string Scope { get; init; } = "openid profile";

    public string GroupsClaim { get; init; } = "groups";

    /// <summary>Empty for the first of the usual claims.</summary>
    public string NameClaim { get; init; } = "";

    /// <summary>Requires https or loopback. Whoever can change the issuer's responses can sign in as anybody.</summary>
    public static bool IsSafe(string? address) => Uri.TryCreate(address, UriKind.Absolute, out var url)
        && url is { UserInfo: "", Fragment: "" } and ({ Scheme: "https" } or { Scheme: "http", IsLoopback: true });
}

/// <summary>An entry of [auth.oidc] roles. It has a group or a subject.</summary>
internal sealed record RoleRule(ApiRole Role, string? Group, string? Subject, NamePrefix? Prefix)
{
    /// <summary>The first rule that fits decides.</summary>
    public static Identity IdentityOf(VerifiedToken token, IEnumerable<RoleRule> rules)
    {
        var rule = rules.FirstOrDefault(
            one => one.Group is null ? one.Subject == token.Subject : token.Groups.Contains(one.Group));
        return new Identity($"sub {token.Subject}", rule?.Role ?? ApiRole.None, rule?.Prefix)
        {
            Token = token,
            LogName = token.Name == token.Subject ? $"user {token.Name}" : $"user {token.Name} (sub {token.Subject})",
        };
    }
}
