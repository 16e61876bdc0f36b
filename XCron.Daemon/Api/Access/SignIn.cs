namespace XCron.Daemon.Api.Access;

/// <summary>
/// The current [auth.oidc]: the check of tokens, and the rules that give them roles. A reload replaces it. Thread-safe.
/// </summary>
internal sealed record SignIn(TokenCheck Tokens, IReadOnlyList<RoleRule> Roles)
{
    /// <summary>Whether a token that was checked earlier still has all that it was given.</summary>
    public bool StillAllows(Identity earlier) => earlier.Token is { } token && token.CheckedWith == Tokens.Options
        && RoleRule.IdentityOf(token, Roles).Covers(earlier);
}
