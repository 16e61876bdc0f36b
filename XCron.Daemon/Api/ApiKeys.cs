using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Api;

/// <summary>
/// The API keys, stored as SHA-256 hashes. Keys are long and random, so a slow hash would not be safer. Without keys,
/// only this machine and private networks can use the API, unless it is open to everybody. Thread-safe.
/// </summary>
internal sealed class ApiKeys(IReadOnlyList<ApiKeyHash> hashes, bool isOpenToAll = false)
{
    public const string KeyHeader = "X-Api-Key";
    private const string Bearer = "Bearer ";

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

    public static ApiKeys Off { get; } = new([]);

    /// <summary>Returns the error if this request may not make a call with the given role, or null.</summary>
    public ApiError? Refuse(HttpRequest request, ApiRole needed)
    {
        if (needed == ApiRole.None)
            return null;
        if (!AreOn)
            return isOpenToAll ? null : RefuseStranger(request.HttpContext.Connection.RemoteIpAddress);

        var role = RoleOf(request);
        if (role == ApiRole.None)
            return NoneFits;
        return role >= needed
            ? null
            : new ApiError(
                ApiCode.NotAllowed, $"the key's role is {Name(role)}; this call needs the role {Name(needed)}");
    }

    /// <summary>Whether the API requires a key.</summary>
    public bool AreOn => hashes.Count > 0;

    /// <summary>The role of this request. If no keys are configured, all rights.</summary>
    public ApiRole RoleOf(HttpRequest request)
    {
        if (!AreOn)
            return ApiRole.Admin;

        return Find(request)?.Role ?? ApiRole.None;
    }

    /// <summary>The label of the key that was sent, or null if there is no valid key.</summary>
    public string? LabelOf(HttpRequest request) => Find(request)?.Label;

    public static string Name(ApiRole role) => role switch
    {
        ApiRole.Read => "read",
        ApiRole.Write => "write",
        ApiRole.Admin => "admin",
        _ => "none",
    };

    /// <summary>Check both headers, because a proxy can use one of them for its own purposes.</summary>
    private ApiKeyHash? Find(HttpRequest request) =>
        Find(BearerOf(request.Headers)) ?? Find(request.Headers[KeyHeader]);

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
    private ApiKeyHash? Find(string? key)
    {
        if (string.IsNullOrEmpty(key))
            return null;
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(key), hash);
        ApiKeyHash? found = null;
        foreach (var known in hashes)
        {
            if (CryptographicOperations.FixedTimeEquals(hash, known.Bytes) && !(known.Role <= found?.Role))
                found = known;
        }

        return found;
    }
}

/// <summary>
/// An API key in the configuration: the role and the SHA-256 of the key as "read:sha256:HEX", or with a label for the
/// audit log as "read:LABEL:sha256:HEX".
/// </summary>
internal sealed record ApiKeyHash
{
    /// <summary>The shortest allowed key. Shorter ones could be guessed from the hash.</summary>
    public const int MinKeyLength = 20;

    private const string Algorithm = "sha256:";
    private const int RandomBytes = 32;
    private const int MaxLabelLength = 64;

    private readonly byte[] _bytes;
    private readonly string _label;

    private ApiKeyHash(ApiRole role, string label, string hex)
    {
        (Role, _label, Hex) = (role, label, hex);
        _bytes = Convert.FromHexString(hex);
    }

    public ApiRole Role { get; }

    /// <summary>The configured label, or the first digits of the hash.</summary>
    public string Label => _label.Length > 0 ? _label : Hex[..8];

    /// <summary>64 digits in lower case.</summary>
    public string Hex { get; }

    public ReadOnlySpan<byte> Bytes => _bytes;

    public bool Equals(ApiKeyHash? other) => 
        other is not null && Role == other.Role && _label == other._label && Hex == other.Hex;

    public override int GetHashCode() => HashCode.Combine(Role, Hex);

    public static bool TryParse(string text, [NotNullWhen(true)] out ApiKeyHash? hash)
    {
        hash = null;
        var hashAt = text.LastIndexOf(Algorithm, StringComparison.Ordinal);
        foreach (var role in (ReadOnlySpan<ApiRole>)[ApiRole.Read, ApiRole.Write, ApiRole.Admin])
        {
            var prefix = $"{ApiKeys.Name(role)}:";
            if (hashAt < prefix.Length || !text.StartsWith(prefix, StringComparison.Ordinal))
                continue;
            var label = text[prefix.Length..hashAt];
            var hex = text[(hashAt + Algorithm.Length)..].ToLowerInvariant();
            if (IsLabel(label) && hex.Length == 2 * SHA256.HashSizeInBytes && hex.All(char.IsAsciiHexDigitLower))
                hash = new ApiKeyHash(role, label.TrimEnd(':'), hex);
        }

        return hash is not null;
    }

    /// <summary>Nothing, or a label and its colon.</summary>
    private static bool IsLabel(string text) => text.Length == 0
        || (text.Length is > 1 and <= MaxLabelLength + 1 && text[^1] == ':'
            && text[..^1].All(static each => char.IsAsciiLetterOrDigit(each) || each is '.' or '_' or '-'));

    /// <summary>"sha256:HEX", to follow a role.</summary>
    public static string Hash(string key) =>
        Algorithm + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)));

    /// <summary>A new key of 256 random bits.</summary>
    public static string NewKey() => $"xcron_{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(RandomBytes))}";

    /// <summary>Returns the hash as it is written in the configuration.</summary>
    public override string ToString() => 
        $"{ApiKeys.Name(Role)}:{(_label.Length > 0 ? $"{_label}:" : "")}{Algorithm}{Hex}";
}

/// <summary>The reader of a response.</summary>
/// <param name="Language">The language for descriptions of schedules.</param>
/// <param name="SeesSecrets">Whether to show the headers of callbacks, which can contain secrets.</param>
internal readonly record struct Audience(Language Language, bool SeesSecrets)
{
    /// <summary>Shown instead of the value of a header.</summary>
    public const string Masked = "***";

    public static Audience Of(HttpRequest request, ApiKeys keys) =>
        new(LanguageOf(request), keys.RoleOf(request) >= ApiRole.Write);

    /// <summary>The first supported language in the order of the request, or English.</summary>
    public static Language LanguageOf(HttpRequest request)
    {
        var asked = request.GetTypedHeaders().AcceptLanguage;
        foreach (var language in asked.OrderByDescending(static language => language.Quality ?? 1))
        {
            var tag = language.Value.AsSpan();
            if (tag.StartsWith("zh", StringComparison.OrdinalIgnoreCase))
                return Language.Chinese;
            if (tag.StartsWith("en", StringComparison.OrdinalIgnoreCase))
                return Language.English;
        }

        return Language.English;
    }
}

/// <summary>
/// Rejects requests that a web page of another site sends through a browser. For cross-site requests, browsers send
/// only certain content types without asking the server first, and application/json is not one of them. So a request
/// with this type comes from the same site or not from a browser.
/// </summary>
internal static class CrossSite
{
    private const string JsonType = "application/json";

    public static readonly ApiError Refusal = new(
        ApiCode.NotAllowed,
        "a browser sent this request from another site; such requests must have the content type application/json");

    public static bool Refuses(HttpRequest request)
    {
        if (IsJson(request.ContentType))
            return false;
        var headers = request.Headers;
        return headers["Sec-Fetch-Site"] == "cross-site" ||
            (headers.TryGetValue(HeaderNames.Origin, out var origin) && !IsOwn(origin.ToString(), request.Host));
    }

    private static bool IsJson(string? contentType) =>
        contentType is not null && contentType.StartsWith(JsonType, StringComparison.OrdinalIgnoreCase) &&
        (contentType.Length == JsonType.Length || contentType[JsonType.Length] is ';' or ' ');

    private static bool IsOwn(string origin, HostString host)
    {
        const string AfterScheme = "://";
        var authority = origin.IndexOf(AfterScheme, StringComparison.Ordinal);
        return authority >= 0 && host.HasValue &&
            origin.AsSpan(authority + AfterScheme.Length).Equals(host.Value, StringComparison.OrdinalIgnoreCase);
    }
}

/// <summary>
/// Logs every call that can change something, with the client and the response, which contains the ids of the tasks.
/// The log is written before the response is sent.
/// </summary>
internal sealed partial class AuditTrail(ApiKeys keys, ILogger logger)
{
    private const string NoKey = "no key";

    /// <summary>Call this if a task may have changed, and the response does not name it.</summary>
    public static void NoteTask(HttpContext context, TaskKey key) =>
        context.Items[typeof(AuditTrail)] = $" for task {key.Name ?? key.Id.ToString()}";

    public async ValueTask HandleAsync(HttpContext context, Guid requestId, ApiCall call, IApiEndpoint endpoint)
    {
        var sent = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using var answer = new MemoryStream();
        var kept = new StreamResponseBodyFeature(answer);
        context.Features.Set<IHttpResponseBodyFeature>(kept);
        try
        {
            await endpoint.HandleAsync(context, requestId);
            await kept.CompleteAsync();
        }
        finally
        {
            // If there is no response, the client has left, and the change may have been made.
            context.Features.Set(sent);
            var response = Message().Replace(Encoding.UTF8.GetString(answer.GetBuffer(), 0, (int)answer.Length), "");
            context.Items.TryGetValue(typeof(AuditTrail), out var task);
            logger.Changed(
                call.Path, keys.LabelOf(context.Request) ?? NoKey, context.Connection.RemoteIpAddress, requestId,
                response + task);
        }

        await sent.Writer.WriteAsync(answer.GetBuffer().AsMemory(0, (int)answer.Length), context.RequestAborted);
    }

    /// <summary>An error message quotes the wrong value, which can be a secret. The log gets only the code.</summary>
    [GeneratedRegex(""","message":"(?:[^"\\]|\\.)*["]""")]
    private static partial Regex Message();
}

/// <summary>GET /xcron/whoami: the role of the API key, and whether the API requires one.</summary>
internal sealed class WhoAmIEndpoint(ApiServices services) : IApiEndpoint
{
    public string Method => HttpMethods.Get;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var error = QueryParameters.Read(context.Request.QueryString, FieldTable.Empty, out _);
        await (error is not null
            ? Answer.ErrorAsync(context, requestId, error)
            : Answer.DataAsync(context, requestId, services.Keys.RoleOf(context.Request), Write));
    }

    private void Write(Utf8JsonWriter json, ApiRole role)
    {
        json.WriteStartObject();
        json.WriteString("role"u8, ApiKeys.Name(role));
        json.WriteBoolean("keys"u8, services.Keys.AreOn);
        json.WriteEndObject();
    }
}
