using System.Net;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// A web page can make its own host name resolve to this node. To the browser, the API is then part of the page's site,
/// and without API keys the page would have all rights. So browsers must use a name that is known to be the node's.
/// </summary>
internal static class DnsRebinding
{
    /// <summary>Programs whose User-Agent begins like that of a browser.</summary>
    private static readonly string[] Programs = ["PowerShell", "Hutool", "(compatible;"];

    public static ApiError? Refuse(HttpRequest request, Func<string, bool> isOwnName)
    {
        // With https, the browser has checked that the certificate is for this name.
        if (request.IsHttps || !IsBrowser(request.Headers))
            return null;

        // Request.Host would decode a name in another script.
        var host = new HostString(request.Headers.Host.ToString()).Host;
        var isLocal = $".{host.TrimEnd('.')}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);
        return isLocal || IPAddress.TryParse(host, out _) || isOwnName(host)
            ? null
            : new ApiError(ApiCode.NotAllowed, NodeRefusals.UnknownHostName(Shown.Text(host)));
    }

    /// <summary>
    /// No single header shows every browser. Over plain HTTP, a GET to the page's own site has neither Origin nor
    /// Sec-Fetch-Site, so the User-Agent counts too. Firefox lets a page replace the User-Agent, but always sends
    /// Priority. Sec-Fetch-Mode is not used, because Node.js sends it too.
    /// </summary>
    private static bool IsBrowser(IHeaderDictionary headers) =>
        headers.Origin.Count > 0 || headers.ContainsKey("Sec-Fetch-Site") || headers.ContainsKey("Priority")
        || IsBrowser(headers.UserAgent.ToString());

    private static bool IsBrowser(string userAgent) => userAgent.StartsWith("Mozilla/", StringComparison.Ordinal)
        && !HasProgram(userAgent);

    private static bool HasProgram(string userAgent) =>
        Programs.Any(program => userAgent.Contains(program, StringComparison.Ordinal));
}
