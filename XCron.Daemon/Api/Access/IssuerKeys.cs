using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Api.Access;

/// <summary>
/// Fetches and caches the signing keys and the addresses of the OpenID Connect issuer. The last good answer stays in
/// use while the issuer is down, also across a restart. At most one fetch runs at a time. Thread-safe.
/// </summary>
/// <remarks>
/// The library's ConfigurationManager does not limit its fetches until one has succeeded. Anybody could then make this
/// node call the issuer as often as they like.
/// </remarks>
internal sealed class IssuerKeys(string issuer, HttpClient http, TimeProvider time, ILogger logger)
{
    private const int MaxRedirects = 5;

    /// <summary>A key that the issuer has withdrawn is refused after this time.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan BetweenDemands = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();

    // Guarded by the gate.
    private Task _fetch = Task.CompletedTask;

    // When the last fetch began, and when a demand last caused one. Null for never.
    private long? _fetchedAt;
    private long? _demandedAt;

    // Written by the fetch, read by requests.
    private volatile Published? _published;
    private volatile string? _failure;

    /// <summary>Null if the keys are kept only in memory.</summary>
    public SavedIssuer? Saved { get; init; }

    /// <summary>Null until a fetch has succeeded, or has failed and found saved keys.</summary>
    public Published? Known => _published;

    /// <summary>Why the last fetch has failed, or null.</summary>
    public string? Failure => _failure;

    /// <summary>Fetches again 5 minutes after the last fetch, or 30 s after a failed one. It never fails.</summary>
    public Task KeepFreshAsync()
    {
        lock (_gate)
            return HasPassed(_fetchedAt, _failure is null ? MaxAge : AfterFailure) ? Begin() : _fetch;
    }

    /// <summary>Fetches early, because a key or an address is missing. At most once a minute. It never fails.</summary>
    public Task DemandAsync()
    {
        lock (_gate)
        {
            if (!_fetch.IsCompleted || !HasPassed(_demandedAt, BetweenDemands))
                return _fetch;

            // The first fetch was due anyway, so it does not count towards the limit.
            if (_fetchedAt is not null)
                _demandedAt = time.GetTimestamp();
            return Begin();
        }
    }

    private bool HasPassed(long? since, TimeSpan wait) => since is not { } at || time.GetElapsedTime(at) >= wait;

    private Task Begin()
    {
        _fetchedAt = time.GetTimestamp();
        if (_fetch.IsCompleted)
            _fetch = Task.Run(FetchAsync);
        return _fetch;
    }

    private async Task FetchAsync()
    {
        string? failure = null;
        try
        {
            _published = await ReadAsync();
        }
        catch (Exception error)
        {
            // The fetch must not throw, and the library has many types of exceptions for a malformed document.
            failure = error switch
            {
                OperationCanceledException => $"no response within {http.Timeout.TotalSeconds} s",
                HttpRequestException or SocketException or InvalidDataException => error.GetBaseException().Message,
                _ => "its response is not a document of OpenID Connect",
            };
            _published ??= Saved?.Load(Parse);
        }

        if (failure is not null && failure != _failure)
            logger.IssuerFails(issuer, failure);
        else if (failure is null && _failure is not null)
            logger.IssuerIsBack(issuer);
        _failure = failure;
    }

    private async Task<Published> ReadAsync()
    {
        var discovery = await GetAsync(new Uri($"{issuer.TrimEnd('/')}/.well-known/openid-configuration"));
        var keySet = await GetAsync(new Uri(ParseDiscovery(discovery).JwksUri));
        var published = Parse(discovery, keySet);
        Saved?.Save(discovery, keySet);
        return published;
    }

    /// <summary>Another origin is somebody else, so redirects are followed only within the same one.</summary>
    private async Task<string> GetAsync(Uri url)
    {
        for (var redirects = 0; redirects <= MaxRedirects; redirects++)
        {
            using var response = await http.GetAsync(url);
            if ((int)response.StatusCode / 100 != 3 || response.Headers.Location is not { } location)
                return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            var next = new Uri(url, location);
            url = next.GetLeftPart(UriPartial.Authority) == url.GetLeftPart(UriPartial.Authority)
                ? next
                : throw new InvalidDataException($"it redirects to another origin, {next.Scheme}://{next.Authority}");
        }

        throw new InvalidDataException($"it redirects more than {MaxRedirects} times");
    }

    private OpenIdConnectConfiguration ParseDiscovery(string discovery)
    {
        var found = new OpenIdConnectConfiguration(discovery);
        if (found.Issuer != issuer)
            throw new InvalidDataException($"it calls itself \"{found.Issuer}\", which [auth.oidc] issuer must be too");
        return OidcOptions.IsSafe(found.JwksUri)
            ? found
            : throw new InvalidDataException("its jwks_uri is missing, or is not https");
    }

    private Published Parse(string discovery, string keySet)
    {
        // Casdoor reports errors with HTTP 200. So only a list of keys, even an empty list, replaces the known keys.
        if (JsonNode.Parse(keySet)?["keys"] is not JsonArray)
            throw new InvalidDataException("the response of its jwks_uri has no list of keys");
        var found = ParseDiscovery(discovery);
        var set = new JsonWebKeySet(keySet);
        SecurityKey[] keys = [.. set.GetSigningKeys().OfType<AsymmetricSecurityKey>()];
        return OidcOptions.IsSafe(found.AuthorizationEndpoint) && OidcOptions.IsSafe(found.TokenEndpoint)
            ? new(keys, new(new Uri(found.AuthorizationEndpoint), new Uri(found.TokenEndpoint)))
            : new(keys, null);
    }

    /// <param name="Keys">Only public keys.</param>
    /// <param name="Addresses">Null for an issuer that signs in no people, such as Kubernetes.</param>
    internal sealed record Published(SecurityKey[] Keys, SignInAddresses? Addresses);
}

/// <summary>Where a browser signs in, and where it then gets its token.</summary>
internal sealed record SignInAddresses(Uri Authorization, Uri Token);
