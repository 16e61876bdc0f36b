using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// The API keys, stored as SHA-256 hashes. Keys are long and random, so a slow hash would not be safer. Without keys,
/// only this machine and private networks can use the API, unless it is open to everybody. Thread-safe.
/// </summary>
/// <remarks>The keys can be replaced. A request keeps those that it had when <see cref="Refuse"/> checked it.</remarks>
internal sealed class ApiKeys(IReadOnlyList<ApiKeyHash> hashes, bool isOpenToAll = false)
{
    public const string KeyHeader = "X-Api-Key";
    private const string Bearer = "Bearer ";
    private const int MaxRemembered = 255;
    private const int MaxStackBytes = 512;

    private static readonly ApiError NoneFits = new(
        ApiCode.NoKey,
        "the API key is missing or wrong; send it in the header " +
        "\"Authorization: Bearer KEY\" or \"X-Api-Key: KEY\"");

    /// <summary>Loopback, private (RFC 1918, 4193), shared (RFC 6598) and link-local addresses.</summary>
    private static readonly IPNetwork[] NearNetworks =
    [
        IPNetwork.Parse("127.0.0.0/8"), IPNetwork.Parse("10.0.0.0/8"), IPNetwork.Parse("172.16.0.0/12"),
        IPNetwork.Parse("192.168.0.0/16"), IPNetwork.Parse("100.64.0.0/10"), IPNetwork.Parse("169.254.0.0/16"),
        IPNetwork.Parse("::1/128"), IPNetwork.Parse("fc00::/7"), IPNetwork.Parse("fe80::/10"),
    ];

    private readonly KeySet _first = new([.. hashes], []);

    // Null until the keys are replaced. Written by the reload, read by requests.
    private volatile KeySet? _replaced;

    /// <summary>Raised after <see cref="Replace"/> has changed the keys, on its thread.</summary>
    public event Action? Replaced;

    public static ApiKeys Off => new([]);

    /// <summary>Whether a host name belongs to this node. Matters only without keys.</summary>
    public Func<string, bool> IsOwnName { get; init; } = static _ => true;

    /// <summary>Null if refused keys are not logged.</summary>
    public RefusedKeyLog? Refusals { get; init; }

    private KeySet Current => _replaced ?? _first;

    /// <summary>Call this from one thread at a time.</summary>
    public void Replace(IReadOnlyList<ApiKeyHash> keys)
    {
        var old = Current;
        if (old.Valid.SequenceEqual(keys))
            return;
        var removed = old.Valid.Concat(old.Removed).ExceptBy(keys.Select(static key => key.Hex), static key => key.Hex);
        _replaced = new KeySet([.. keys], [.. removed.Take(MaxRemembered)]);
        Replaced?.Invoke();
    }

    /// <summary>Returns the error if this request may not make a call with the given role, or null.</summary>
    /// <param name="request">The request.</param>
    /// <param name="needed">The role of the call.</param>
    /// <param name="prefix">The prefix of the key. Null if it has none, or if the call needs no key.</param>
    public ApiError? Refuse(HttpRequest request, ApiRole needed, out NamePrefix? prefix)
    {
        prefix = null;
        if (_replaced is { } replaced)
            request.HttpContext.Features.Set(replaced);
        if (needed == ApiRole.None)
            return null;
        var keys = KeysOf(request);
        if (keys.Valid.Length == 0)
        {
            return (isOpenToAll ? null : RefuseStranger(request.HttpContext.Connection.RemoteIpAddress))
                ?? DnsRebinding.Refuse(request, IsOwnName);
        }

        if (Find(request, keys.Valid) is not { } key)
        {
            // The console first asks without a key, so only a key that was sent is worth a line.
            if (BearerOf(request.Headers) is not null || request.Headers.ContainsKey(KeyHeader))
                Refusals?.Write(request, Find(request, keys.Removed)?.Label);
            return NoneFits;
        }

        prefix = key.Prefix;
        return key.Role >= needed
            ? null
            : new ApiError(
                ApiCode.NotAllowed, $"the key's role is {key.Role.Name()}; this call needs the role {needed.Name()}");
    }

    /// <summary>Whether the current keys still give a request with this key all that it was given.</summary>
    /// <param name="key">Null for a request that needed no key.</param>
    public bool StillAllow(ApiKeyHash? key) => key is null
        ? Current.Valid.Length == 0
        : Current.Valid.Any(known => known.Hex == key.Hex && known.Prefix == key.Prefix && known.Role >= key.Role);

    /// <summary>The role of this request. If no keys are configured, all rights.</summary>
    public ApiRole RoleOf(HttpRequest request)
    {
        if (KeysOf(request).Valid.Length == 0)
            return ApiRole.Admin;

        return Find(request)?.Role ?? ApiRole.None;
    }

    /// <summary>The label of the key that was sent, or null if there is no valid key.</summary>
    public string? LabelOf(HttpRequest request) => Find(request)?.Label;

    /// <summary>The label of the key that was sent, if the configuration gives one.</summary>
    public string? ConfiguredLabelOf(HttpRequest request) => Find(request)?.ConfiguredLabel;

    /// <summary>Tells keys apart, even if they have the same label. Null if there is no valid key.</summary>
    public string? IdOf(HttpRequest request) => Find(request)?.Hex;

    /// <summary>The valid key that was sent, or null.</summary>
    public ApiKeyHash? Find(HttpRequest request) => Find(request, KeysOf(request).Valid);

    /// <summary>A request with the first keys is not marked, so a node that never reloads pays nothing.</summary>
    private KeySet KeysOf(HttpRequest request) =>
        _replaced is null ? _first : request.HttpContext.Features.Get<KeySet>() ?? _first;

    /// <summary>Check both headers, because a proxy can use one of them for its own purposes.</summary>
    private static ApiKeyHash? Find(HttpRequest request, ApiKeyHash[] keys) =>
        Find(BearerOf(request.Headers), keys) ?? Find(request.Headers[KeyHeader], keys);

    /// <param name="client">The address of the client. Null if the request did not come over a network.</param>
    private static ApiError? RefuseStranger(IPAddress? client)
    {
        if (client is null)
            return null;
        var address = client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client;
        return NearNetworks.Any(network => network.Contains(address))
            ? null
            : new ApiError(
                ApiCode.NotAllowed,
                $"this request comes from the public address {address}, and without API keys only private networks may "
                + "use the API; configure [auth] api_keys, or set [auth] open = true to give everybody all rights");
    }

    private static string? BearerOf(IHeaderDictionary headers)
    {
        var authorization = headers.Authorization.ToString();
        return authorization.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase)
            ? authorization[Bearer.Length..].Trim()
            : null;
    }

    /// <remarks>Compares all bytes of all keys, so that the time does not reveal anything.</remarks>
    private static ApiKeyHash? Find(string? key, ApiKeyHash[] keys)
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
            if (CryptographicOperations.FixedTimeEquals(hash, known.Bytes) && !(known.Role <= found?.Role))
                found = known;
        }

        return found;
    }

    /// <param name="Valid">Empty if the API needs no key.</param>
    /// <param name="Removed">Keys that were valid earlier in this process, latest first, for the log.</param>
    private sealed record KeySet(ApiKeyHash[] Valid, ApiKeyHash[] Removed);
}

/// <summary>
/// An API key in the configuration: the role and the SHA-256 of the key as "read:sha256:HEX", or with a label for the
/// audit log as "read:LABEL:sha256:HEX". Both can end with ":PREFIX".
/// </summary>
internal sealed partial record ApiKeyHash
{
    /// <summary>The shortest allowed key. Shorter ones could be guessed from the hash.</summary>
    public const int MinKeyLength = 20;

    private const string Algorithm = "sha256:";
    private const int RandomBytes = 32;

    private readonly byte[] _bytes;
    private readonly string _label;

    private ApiKeyHash(ApiRole role, string label, string hex, NamePrefix? prefix)
    {
        (Role, _label, Hex, Prefix) = (role, label, hex, prefix);
        _bytes = Convert.FromHexString(hex);
    }

    public ApiRole Role { get; }

    /// <summary>The configured label, or the first digits of the hash.</summary>
    public string Label => ConfiguredLabel ?? Hex[..8];

    public string? ConfiguredLabel => _label.Length > 0 ? _label : null;

    /// <summary>64 digits in lower case.</summary>
    public string Hex { get; }

    /// <summary>The names that the key is limited to. Null for all.</summary>
    public NamePrefix? Prefix { get; }

    public ReadOnlySpan<byte> Bytes => _bytes;

    public bool Equals(ApiKeyHash? other) =>
        other is not null && Role == other.Role && _label == other._label && Hex == other.Hex && Prefix == other.Prefix;

    public override int GetHashCode() => HashCode.Combine(Role, Hex);

    public static bool TryParse(string text, [NotNullWhen(true)] out ApiKeyHash? hash)
    {
        hash = null;
        NamePrefix? prefix = null;
        var parts = Entry().Match(text).Groups;
        if (!parts[0].Success || (parts["prefix"].Success && !NamePrefix.TryParse(parts["prefix"].Value, out prefix)))
            return false;
        var role = Enum.Parse<ApiRole>(parts["role"].Value, ignoreCase: true);
        hash = new ApiKeyHash(role, parts["label"].Value, parts["hex"].Value.ToLowerInvariant(), prefix);
        return true;
    }

    /// <summary>"sha256:HEX", to follow a role.</summary>
    public static string Hash(string key) =>
        Algorithm + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)));

    /// <summary>A new key of 256 random bits.</summary>
    public static string NewKey() => $"xcron_{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(RandomBytes))}";

    /// <summary>Returns the hash as it is written in the configuration.</summary>
    public override string ToString() =>
        $"{Role.Name()}:{(_label.Length > 0 ? $"{_label}:" : "")}{Algorithm}{Hex}"
        + (Prefix is null ? "" : $":{Prefix}");

    [GeneratedRegex(
        @"\A(?<role>read|write|admin):((?<label>[A-Za-z0-9._-]{1,64}):)?"
        + @"sha256:(?<hex>[0-9A-Fa-f]{64})(:(?<prefix>.*))?\z")]
    private static partial Regex Entry();
}
