using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;

namespace XCron.Client;

/// <summary>What X-Xcron-Signature covers before the body. docs/guides/callbacks.md has the format.</summary>
/// <param name="callbackUrl">Where xcron sends its callbacks. Null: what the request says counts.</param>
internal sealed class FullSignature(string? callbackUrl)
{
    public const string Header = "X-Xcron-Signature";

    /// <summary>These mean the same in a path with and without their escape.</summary>
    private const string Unescaped = "@:+,=&;$!*'()[]";

    private const int MaxUnescaped = 6;

    private readonly Uri? _application = callbackUrl is null ? null : new Uri(callbackUrl);

    /// <summary>The refusal of a request whose signature is that of none of its heads.</summary>
    public string Mismatch => $"{Header} does not match: the request was changed, or " + (_application is null
        ? "a proxy has changed its host or path. Behind a proxy, set XCron:CallbackUrl to the URL that xcron calls"
        : $"the URL of its task does not begin with XCron:CallbackUrl ({HostOf(_application)}"
            + $"{_application.AbsolutePath.TrimEnd('/')}). A proxy may change only that part of the URL");

    /// <summary>The heads that xcron may have signed. A proxy may have removed the path of the callback URL.</summary>
    public IEnumerable<byte[]> HeadsOf(HttpRequest request)
    {
        var target = request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget is ['/', ..] raw
            ? raw
            : request.GetEncodedPathAndQuery();
        var headers = request.Headers.Select(static one => KeyValuePair.Create(one.Key, one.Value.ToString()));

        // A proxy may have put the application's path base in the place of the path of the callback URL.
        var pathBase = request.PathBase.ToUriComponent();
        string[] targets = _application is not null && target.StartsWith($"{pathBase}/", StringComparison.Ordinal)
            ? [target, target[pathBase.Length..]]
            : [target];
        return targets.Distinct().SelectMany(SpellingsOf)
            .SelectMany(sent => HeadsOf(request.Method, request.Headers.Host.ToString(), sent, headers));
    }

    /// <inheritdoc cref="HeadsOf(HttpRequest)"/>
    public IEnumerable<byte[]> HeadsOf(
        string method, string host, string target, IEnumerable<KeyValuePair<string, string>> headers)
    {
        var byName = new SortedDictionary<string, string>(
            headers.ToDictionary(static one => one.Key.ToLowerInvariant(), static one => one.Value),
            StringComparer.Ordinal);
        var own = string.Concat(
            from one in byName
            where one.Key.StartsWith("x-xcron-", StringComparison.Ordinal) && one.Key != "x-xcron-signature"
            select $"{one.Key}:{one.Value}\n");
        var (id, timestamp) = (byName.GetValueOrDefault("webhook-id"), byName.GetValueOrDefault("webhook-timestamp"));
        var prefix = _application?.AbsolutePath.TrimEnd('/') ?? "";
        string[] targets = target.StartsWith($"{prefix}/", StringComparison.Ordinal)
            ? [target, prefix + target]
            : [prefix + target];
        return targets.Distinct().Select(sent => Encoding.UTF8.GetBytes(
            $"xcron-v1\n{method}\n{(_application is null ? host : HostOf(_application))}\n{sent}\n{id}\n{timestamp}\n"
            + $"{own}\n"));
    }

    /// <summary>The target, and what it may have been before a proxy has removed escapes from its path.</summary>
    private static List<string> SpellingsOf(string target)
    {
        var path = target.Split('?')[0];
        List<string> paths = [path];
        foreach (var sign in Unescaped.Where(path.Contains).Take(MaxUnescaped))
        {
            var escape = $"%{(int)sign:X2}";
            paths.AddRange(paths.ConvertAll(one => one.Replace($"{sign}", escape, StringComparison.Ordinal)));
        }

        return paths.ConvertAll(one => one + target[path.Length..]);
    }

    public static string HostOf(Uri url)
    {
        var host = url.HostNameType == UriHostNameType.IPv6 ? url.Host : url.IdnHost.TrimEnd('.');
        return url.IsDefaultPort ? host : $"{host}:{url.Port}";
    }
}
