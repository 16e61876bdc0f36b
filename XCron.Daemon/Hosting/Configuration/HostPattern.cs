namespace XCron.Daemon.Hosting.Configuration;

/// <summary>A host name, an IP address, or "*." and a domain for all names below that domain.</summary>
internal readonly record struct HostPattern(string Text)
{
    public const string Expectation =
        "a host name without a scheme or port, such as \"api.example.com\" or \"*.example.com\"";

    public static bool TryParse(string text, out HostPattern pattern)
    {
        var isWildcard = text.StartsWith("*.", StringComparison.Ordinal);
        var host = Plain(isWildcard ? text[2..] : text);
        var kind = Uri.CheckHostName(host);
        if (kind == UriHostNameType.Unknown || (isWildcard && kind != UriHostNameType.Dns)
            || !Uri.TryCreate($"http://{(host.Contains(':') ? $"[{host}]" : host)}/", UriKind.Absolute, out var url))
        {
            pattern = default;
            return false;
        }

        pattern = new HostPattern(isWildcard ? $"*.{url.IdnHost}" : url.IdnHost);
        return true;
    }

    /// <param name="host">A name in ASCII, or an IP address.</param>
    public bool Matches(string host) => Text is ['*', .. var domain]
        ? Plain(host).EndsWith(domain, StringComparison.OrdinalIgnoreCase)
        : Plain(host).Equals(Text, StringComparison.OrdinalIgnoreCase);

    private static string Plain(string host) => host is ['[', .. var address, ']'] ? address : host.TrimEnd('.');
}
