using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Parses a URL so that its path and query are sent as they were written, because signatures in URLs cover their exact
/// text. By default, .NET changes escapes and removes segments such as "..".
/// </summary>
internal static partial class WrittenUrl
{
    private static readonly UriCreationOptions Exact = new() { DangerousDisablePathAndQueryCanonicalization = true };

    // The URLs that were used last, by their hash. The callbacks of a burst often have the same one, and a Uri keeps
    // the parts that it has computed. Any thread may replace an element.
    private static readonly Parsed?[] Recent = new Parsed?[64];

    /// <exception cref="UriFormatException">It is not an absolute URL.</exception>
    public static Uri Parse(string url)
    {
        ref var recent = ref Recent[(uint)url.GetHashCode(StringComparison.Ordinal) % Recent.Length];
        if (recent is not { } parsed || parsed.Text != url)
            recent = parsed = new Parsed(url, ParseAnew(url));
        return parsed.Url;
    }

    private static Uri ParseAnew(string url)
    {
        const string SchemeEnd = "://";
        url = url.IndexOf('#') is >= 0 and var fragment ? url[..fragment].Trim() : url.Trim();
        var host = url.IndexOf(SchemeEnd, StringComparison.Ordinal);
        if (host < 0)
            throw new UriFormatException("the URL does not begin with http:// or https://");
        host += SchemeEnd.Length;
        var path = url.AsSpan(host).IndexOfAny('/', '?') is >= 0 and var length ? host + length : url.Length;
        if (url.AsSpan(path) is not ['/', ..])
            url = url.Insert(path, "/");
        return new Uri(
            NotAllowed().Replace(url, static found => Uri.EscapeDataString(found.Value), count: -1, path), Exact);
    }

    /// <summary>What cannot stand in a request line (RFC 3986, 2), including a "%" that begins no escape.</summary>
    [GeneratedRegex(@"[^-A-Za-z0-9._~:/?\[\]@!$&'()*+,;=%]+|%(?![0-9A-Fa-f]{2})")]
    private static partial Regex NotAllowed();

    private sealed record Parsed(string Text, Uri Url);
}
