using System.Security.Cryptography;
using System.Text;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Decides who may call, by the API keys and the tokens of [auth.oidc]. Keys are stored as SHA-256 hashes. They are
/// long and random, so a slow hash would not be safer. With neither keys nor tokens, <see cref="KeylessAccess"/>
/// decides. Thread-safe.
/// </summary>
/// <remarks>The keys can be replaced. A request keeps those that it was checked with.</remarks>
internal sealed class ApiKeys(IReadOnlyList<ApiKeyHash> hashes, SignIn? signIn = null)
{
    public const string KeyHeader = "X-Api-Key";
    private const string Bearer = "Bearer ";
    private const int MaxRemovedKeys = 255;
    private const int MaxStackBytes = 512;

    private static readonly ApiError NoneFits = new(ApiCode.NoKey, NodeRefusals.NoKey);

    private readonly KeySet _first = new([.. hashes], [], signIn);

    // Null until the keys are replaced. Written by the reload, read by requests.
    private volatile KeySet? _replaced;

    /// <summary>Raised after <see cref="Replace"/> has changed the keys, on its thread.</summary>
    public event Action? Replaced;

    public static ApiKeys Off => new([]);

    /// <summary>Whether a host name belongs to this node. Matters only without keys.</summary>
    public Func<string, bool> IsOwnName { get; init; } = static _ => true;

    /// <summary>Null if refused keys are not logged.</summary>
    public RefusedKeyLog? Refusals { get; init; }

    /// <summary>Null without [auth.oidc].</summary>
    public SignIn? SignIn => Current.SignIn;

    /// <summary>Whether the node has neither keys nor a sign-in now.</summary>
    public bool AreOff => Current.IsOpen;

    private KeySet Current => _replaced ?? _first;

    /// <summary>Call this from one thread at a time.</summary>
    public void Replace(IReadOnlyList<ApiKeyHash> keys, SignIn? newSignIn = null)
    {
        var old = Current;
        if (old.Valid.SequenceEqual(keys) && old.SignIn == newSignIn)
            return;
        var removed = old.Valid.Concat(old.Removed).ExceptBy(keys.Select(static key => key.Hex), static key => key.Hex);
        _replaced = new KeySet([.. keys], [.. removed.Take(MaxRemovedKeys)], newSignIn);
        Replaced?.Invoke();
    }

    /// <summary>Gives the request the current keys, and checks its token. Await this before all other calls.</summary>
    public ValueTask PrepareAsync(HttpRequest request, ApiRole needed)
    {
        var replaced = _replaced;
        if (replaced is not null)
            request.HttpContext.Features.Set(replaced);
        var keys = replaced ?? _first;
        if (keys.SignIn is null || needed == ApiRole.None)
            return default;
        // A valid API key takes precedence over a token.
        if (FindInHeaders(request, keys.Valid) is not null)
            return default;
        return TokenOf(request.Headers) is { } token ? CheckAsync(request, keys.SignIn, token) : default;
    }

    /// <summary>Whether this request is judged by its address, because the node has no keys and no sign-in.</summary>
    public bool IsKeyless(HttpRequest request) => KeysOf(request).IsOpen;

    /// <summary>Returns the error if this request may not make a call with the given role, or null.</summary>
    /// <param name="request">The request.</param>
    /// <param name="needed">The role of the call.</param>
    /// <param name="prefix">The prefix of the caller. Null if it has none, or if the call needs no key.</param>
    public ApiError? Refuse(HttpRequest request, ApiRole needed, out NamePrefix? prefix)
    {
        prefix = null;
        if (needed == ApiRole.None)
            return null;
        var keys = KeysOf(request);
        if (keys.IsOpen)
            return DnsRebinding.Refuse(request, IsOwnName);

        if (Find(request) is not { } caller)
            return RefuseUnknown(request, keys);
        prefix = caller.Prefix;
        return caller is { Role: ApiRole.None, Token: { } token }
            ? new ApiError(ApiCode.NotAllowed, NodeRefusals.NoRole(token.Name))
            : caller.Role.Lacks(needed);
    }

    /// <summary>Whether the current settings still give this caller all that it was given.</summary>
    /// <param name="caller">Null for a request that needed no key.</param>
    public bool StillAllow(Identity? caller) => caller switch
    {
        null => Current.IsOpen,
        { Token: null } => Current.Valid.Any(known => known.Holder.Covers(caller)),
        _ => Current.SignIn?.StillAllows(caller) == true,
    };

    /// <summary>The role of this request. If the API needs no key, all rights.</summary>
    public ApiRole RoleOf(HttpRequest request) =>
        KeysOf(request).IsOpen ? ApiRole.Admin : Find(request)?.Role ?? ApiRole.None;

    /// <summary>Who has sent a valid key or token, or null.</summary>
    public Identity? Find(HttpRequest request)
    {
        var keys = KeysOf(request);
        if (FindInHeaders(request, keys.Valid) is { } key)
            return key.Holder;
        return keys.SignIn is null ? null : request.HttpContext.Features.Get<CheckedToken>()?.Holder;
    }

    private static async ValueTask CheckAsync(HttpRequest request, SignIn current, string text)
    {
        var (token, fault) = await current.Tokens.CheckAsync(text);
        request.HttpContext.Features.Set(
            new CheckedToken(token is null ? null : RoleRule.IdentityOf(token, current.Roles), fault));
    }

    /// <summary>
    /// The value of the first header that looks like a signed JWT, which has two dots. Null if none does.
    /// </summary>
    private static string? TokenOf(IHeaderDictionary headers) =>
        Array.Find<string?>([BearerOf(headers), headers[KeyHeader]], static text => text.AsSpan().Count('.') == 2);

    private ApiError RefuseUnknown(HttpRequest request, KeySet keys)
    {
        if (request.HttpContext.Features.Get<CheckedToken>() is { Fault: var fault })
        {
            Refusals?.WriteToken(request, fault.English);
            return new ApiError(ApiCode.NoKey, NodeRefusals.TokenRefused(fault));
        }

        // The console first asks without a key, so a request is logged only if it has a key.
        if (BearerOf(request.Headers) is not null || request.Headers.ContainsKey(KeyHeader))
            Refusals?.Write(request, FindInHeaders(request, keys.Removed)?.Label);
        return NoneFits;
    }

    /// <summary>
    /// The keys that were current when the request began. <see cref="PrepareAsync"/> stores them in the request only
    /// after a reload, so a node that never reloads saves that work.
    /// </summary>
    private KeySet KeysOf(HttpRequest request) =>
        _replaced is null ? _first : request.HttpContext.Features.Get<KeySet>() ?? _first;

    /// <summary>Check both headers, because a proxy can use one of them for its own purposes.</summary>
    private static ApiKeyHash? FindInHeaders(HttpRequest request, ApiKeyHash[] keys) =>
        FindByHash(BearerOf(request.Headers), keys) ?? FindByHash(request.Headers[KeyHeader], keys);

    private static string? BearerOf(IHeaderDictionary headers)
    {
        var authorization = headers.Authorization.ToString();
        return authorization.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase)
            ? authorization[Bearer.Length..].Trim()
            : null;
    }

    /// <remarks>Compares all bytes of all keys, so that the time does not reveal anything.</remarks>
    private static ApiKeyHash? FindByHash(string? key, ApiKeyHash[] keys)
    {
        if (string.IsNullOrEmpty(key))
            return null;
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        var length = Encoding.UTF8.GetByteCount(key);
        var bytes = length <= MaxStackBytes ? stackalloc byte[length] : new byte[length];
        Encoding.UTF8.GetBytes(key, bytes);
        SHA256.HashData(bytes, hash);
        ApiKeyHash? found = null;
        foreach (var known in keys)
        {
            // If a key is listed twice, its highest role counts.
            var matches = CryptographicOperations.FixedTimeEquals(hash, known.Bytes);
            if (matches && (found is null || known.Role > found.Role))
                found = known;
        }

        return found;
    }

    /// <param name="Valid">The API keys.</param>
    /// <param name="Removed">Keys that were valid earlier in this process, latest first, for the log.</param>
    /// <param name="SignIn">Null without [auth.oidc].</param>
    private sealed record KeySet(ApiKeyHash[] Valid, ApiKeyHash[] Removed, SignIn? SignIn)
    {
        /// <summary>Whether the API needs no key.</summary>
        public bool IsOpen => Valid.Length == 0 && SignIn is null;
    }

    /// <param name="Holder">Null if the token is refused.</param>
    /// <param name="Fault">Why it is refused.</param>
    private sealed record CheckedToken(Identity? Holder, Wording Fault);
}
