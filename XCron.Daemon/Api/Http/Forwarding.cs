using System.Net;

namespace XCron.Daemon.Api.Http;

/// <summary>Reads for whom proxies have forwarded a request.</summary>
internal static class Forwarding
{
    /// <summary>RFC 7239.</summary>
    private const string Standard = "Forwarded";

    private const string Client = "for=";

    /// <summary>Each of these has a list of addresses.</summary>
    private static readonly HashSet<string> AddressHeaders = new(StringComparer.OrdinalIgnoreCase)
    {
        "X-Forwarded-For", "X-Original-Forwarded-For", "X-Real-IP", "X-Client-IP", "X-Cluster-Client-IP",
        "X-Envoy-External-Address", "True-Client-IP", "CF-Connecting-IP", "Fastly-Client-IP", "Ali-CDN-Real-IP",
    };

    /// <summary>
    /// Returns null if the request was not forwarded. Returns no addresses if the headers name none, or if they hide
    /// one, as with "unknown". A client can add addresses to these headers, but cannot remove those that a proxy adds.
    /// </summary>
    public static IPAddress[]? AddressesOf(HttpRequest request)
    {
        List<string>? named = null;
        foreach (var (name, values) in request.Headers)
        {
            if (!IsForwarding(name))
                continue;

            named ??= [];
            if (AddressHeaders.Contains(name))
                named.AddRange(values.ToString().Split(',', StringSplitOptions.TrimEntries));
            else if (name.Equals(Standard, StringComparison.OrdinalIgnoreCase))
                named.AddRange(ClientsOf(values.ToString()));
        }

        if (named is null)
            return IsOfBareNginx(request) ? [] : null;

        // An address can have a port, and IPv6 can have brackets.
        var ends = named.ConvertAll(static text => IPEndPoint.TryParse(text, out var end) ? end : null);
        return ends.Contains(null) ? [] : [.. ends.Select(static end => end!.Address)];
    }

    /// <summary>
    /// A plain proxy_pass of nginx adds no forwarding header. But it sends "Connection: close" with HTTP/1.0, which
    /// clients such as ab do not.
    /// </summary>
    private static bool IsOfBareNginx(HttpRequest request) => HttpProtocol.IsHttp10(request.Protocol)
        && string.Equals(request.Headers.Connection, "close", StringComparison.OrdinalIgnoreCase);

    private static bool IsForwarding(string header) =>
        header.StartsWith("X-Forwarded", StringComparison.OrdinalIgnoreCase)
        || header.Equals(Standard, StringComparison.OrdinalIgnoreCase)
        || header.Equals("Via", StringComparison.OrdinalIgnoreCase)
        || AddressHeaders.Contains(header);

    /// <summary>Quotes do not protect a separator here. With an open quote, a client could hide what follows.</summary>
    private static IEnumerable<string> ClientsOf(string value) =>
        from pair in value.Split([',', ';'], StringSplitOptions.TrimEntries)
        where pair.StartsWith(Client, StringComparison.OrdinalIgnoreCase)
        select pair[Client.Length..].Trim('"');
}
