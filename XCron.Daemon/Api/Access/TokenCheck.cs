using System.Buffers.Text;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Access;

/// <summary>
/// Checks bearer tokens with Microsoft's library, which is loaded only when this class is used. Thread-safe.
/// </summary>
internal sealed class TokenCheck(OidcOptions options, IssuerKeys keys, TimeProvider time)
{
    /// <summary>The issuer's clock may be ahead. The end of a token has no such margin.</summary>
    private static readonly TimeSpan MaxEarly = TimeSpan.FromMinutes(1);

    private static readonly string[] Algorithms =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    private static readonly string[] UsualNames = ["preferred_username", "email", "name"];

    /// <summary>The claims that say what a token is for. In Casdoor, the first two can differ.</summary>
    private static readonly string[] KindClaims = ["tokenType", "TokenType", "token_type", "token_use", "typ"];

    private readonly JsonWebTokenHandler _handler = new();

    public OidcOptions Options => options;

    public IssuerKeys Keys => keys;

    /// <returns>The token, or why it is refused. The reason quotes nothing of the token.</returns>
    public async Task<(VerifiedToken? Token, Wording Fault)> CheckAsync(string text)
    {
        if (Parse(text) is not { IsEncrypted: false } token)
            return (null, NodeRefusals.NotJwt);
        if (!Algorithms.Contains(token.Alg))
            return (null, NodeRefusals.WrongAlgorithm(string.Join(", ", Algorithms)));

        // The library checks this too. But the token of another issuer has an unknown key, and would cause a fetch.
        if (token.Issuer != options.Issuer)
            return (null, NodeRefusals.WrongIssuer(options.Issuer));

        var result = await ValidateAsync(token);

        // The issuer may have begun to sign with a key that this node has not fetched yet.
        if (!result.IsValid && !HasKeyOf(token))
        {
            await keys.DemandAsync();
            result = await ValidateAsync(token);
        }

        return result.IsValid ? Read(token) : (null, FaultOf(token, result.Exception));
    }

    private static JsonWebToken? Parse(string text)
    {
        try
        {
            return new JsonWebToken(text);
        }
        catch (Exception error) when (error is ArgumentException or FormatException or JsonException)
        {
            return null;
        }
    }

    /// <summary>A name with dots is also a path, such as Keycloak's realm_access.roles.</summary>
    private static JsonElement? Find(JsonElement claims, string name)
    {
        if (claims.ValueKind != JsonValueKind.Object)
            return null;
        if (claims.TryGetProperty(name, out var value))
            return value;
        if (name.Split('.', 2) is [var first, var rest] && claims.TryGetProperty(first, out var inner))
            return Find(inner, rest);
        return null;
    }

    private static string[] TextsOf(JsonElement claims, string name)
    {
        if (Find(claims, name) is not { } found)
            return [];

        JsonElement[] values = found.ValueKind == JsonValueKind.Array ? [.. found.EnumerateArray()] : [found];
        return [.. from one in values where one.ValueKind == JsonValueKind.String select one.GetString()];
    }

    /// <summary>
    /// Whether a kind such as "refresh-token" or "logout+jwt" says that the token is no access token. Such a token can
    /// have the signature and the audience of an access token, and live for longer.
    /// </summary>
    private static bool IsForOtherUse(string kind) =>
        kind.ToLowerInvariant().Split('-', '_', '+')[0] is "refresh" or "offline" or "logout";

    private bool HasKeyOf(JsonWebToken token) =>
        token.Kid.Length > 0 && keys.Known?.Keys.Any(key => key.KeyId == token.Kid) == true;

    private Task<TokenValidationResult> ValidateAsync(JsonWebToken token) => _handler.ValidateTokenAsync(token, new()
    {
        ValidIssuer = options.Issuer,
        ValidAudience = options.Audience,
        IgnoreTrailingSlashWhenValidatingAudience = false,
        ValidAlgorithms = Algorithms,
        IssuerSigningKeys = keys.Known?.Keys ?? [],
        LifetimeValidator = (from, until, _, _) => IsValidNow(from, until),
    });

    /// <summary>A token must have an end, but it needs no start.</summary>
    private bool IsValidNow(DateTime? from, DateTime? until)
    {
        var now = time.GetUtcNow().UtcDateTime;
        return until is not null && now < until && (from is null || from <= now + MaxEarly);
    }

    private Wording FaultOf(JsonWebToken token, Exception cause) => cause switch
    {
        SecurityTokenInvalidLifetimeException when token.ValidTo > time.GetUtcNow().UtcDateTime =>
            NodeRefusals.NotValidYet,
        SecurityTokenInvalidLifetimeException => NodeRefusals.Expired,
        SecurityTokenInvalidAudienceException => NodeRefusals.WrongAudience(options.Audience),
        _ when HasKeyOf(token) => NodeRefusals.WrongSignature,
        _ when keys.Failure is not null => NodeRefusals.IssuerUnreachable,
        _ => NodeRefusals.UnknownSigningKey,
    };

    private (VerifiedToken? Token, Wording Fault) Read(JsonWebToken token)
    {
        var claims = JsonElement.Parse(Base64Url.DecodeFromChars(token.EncodedPayload));
        if (KindClaims.SelectMany(claim => TextsOf(claims, claim)).Append(token.Typ).Any(IsForOtherUse))
            return (null, NodeRefusals.NoAccessToken);

        // The token must have exactly one subject, which is not empty.
        if (TextsOf(claims, "sub") is not [[_, ..] subject])
            return (null, NodeRefusals.NoSubject);
        var name = (options.NameClaim.Length > 0 ? [options.NameClaim] : UsualNames)
            .SelectMany(claim => TextsOf(claims, claim)).FirstOrDefault(static one => one.Length > 0) ?? subject;
        var groups = TextsOf(claims, options.GroupsClaim);
        var expires = new DateTimeOffset(token.ValidTo, TimeSpan.Zero);
        return (new(subject, PlainText.Of(name), groups, expires) { CheckedWith = options }, Wording.None);
    }
}
