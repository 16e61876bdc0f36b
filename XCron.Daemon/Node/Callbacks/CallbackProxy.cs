using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// The HTTP proxy for the hosts that the operator has named. An https request goes through a tunnel, so the proxy sees
/// only the host. An http request is given to the proxy itself, because most proxies open tunnels only to port 443.
/// </summary>
/// <param name="url">The proxy, optionally with a user name and password.</param>
/// <param name="serves">Whether a host is reached through the proxy.</param>
internal sealed class CallbackProxy(Uri url, Func<string, bool> serves) : IWebProxy
{
    private readonly string? _authorization = url.UserInfo.Length == 0 ? null : "Basic " + Convert.ToBase64String(
        Encoding.UTF8.GetBytes(Uri.UnescapeDataString(url.UserInfo.Contains(':') ? url.UserInfo : $"{url.UserInfo}:")));

    public DnsEndPoint EndPoint { get; } = new(url.IdnHost, url.Port);

    /// <summary>Always null. With credentials, .NET would send a request again after the status 407.</summary>
    public ICredentials? Credentials { get; set; }

    public bool Serves(Uri target) => serves(target.IdnHost);

    public bool IsBypassed(Uri host) => host.Scheme != Uri.UriSchemeHttp || !Serves(host);

    /// <summary>
    /// Names the target as its own proxy. .NET then writes the request as a proxy needs it, but keeps the connections
    /// of each target apart, with their own limit. <see cref="CallbackConnector"/> connects them to the real proxy.
    /// </summary>
    public Uri GetProxy(Uri destination) => new($"http://{AuthorityOf(destination)}");

    /// <summary>Adds the password to a request that the proxy itself will read.</summary>
    public void Authorize(HttpRequestMessage request)
    {
        if (_authorization is not null && !IsBypassed(request.RequestUri!))
            request.Headers.TryAddWithoutValidation("Proxy-Authorization", _authorization);
    }

    /// <summary>Turns a connection to the proxy into one to the target (RFC 9110, 9.3.6).</summary>
    /// <exception cref="CallbackRefusedException">The proxy did not open the tunnel.</exception>
    public async Task OpenTunnelAsync(Stream connection, Uri target, CancellationToken cancellationToken)
    {
        var authority = AuthorityOf(target);
        var authorization = _authorization is null ? "" : $"Proxy-Authorization: {_authorization}\r\n";
        var request = $"CONNECT {authority} HTTP/1.1\r\nHost: {authority}\r\n{authorization}\r\n";
        await connection.WriteAsync(Encoding.ASCII.GetBytes(request), cancellationToken);

        // Nothing follows the headers of a success, because the client speaks first in TLS.
        var head = await ResponseHead.ReadAsync(connection, default, isLast: true, cancellationToken);
        const int StatusAt = 9;
        if (!head.AsSpan().StartsWith("HTTP/1."u8) || head.Length < StatusAt
            || !Utf8Parser.TryParse(head.AsSpan(StatusAt), out int status, out _))
            throw new CallbackRefusedException("proxy: the response is not HTTP");
        if (status is < 200 or > 299)
            throw new CallbackRefusedException(RunErrors.NoTunnel.With(authority, FailureText.OfStatus(status)));
    }

    private static string AuthorityOf(Uri target) => string.Create(
        CultureInfo.InvariantCulture,
        $"{(target.HostNameType == UriHostNameType.IPv6 ? target.Host : target.IdnHost)}:{target.Port}");
}
