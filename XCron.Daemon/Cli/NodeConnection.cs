using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Platform.Network;

namespace XCron.Daemon.Cli;

/// <summary>Sets up the HTTP client of one node: its proxy, the authorities that it trusts, and the key.</summary>
internal static class NodeConnection
{
    /// <summary>Includes the handshake of TLS. It is shorter if there is another node to try.</summary>
    public static TimeSpan TimeoutOf(ConnectionSettings settings) =>
        TimeSpan.FromSeconds(settings.Nodes.Count > 1 ? 5 : 15);

    public static HttpClient Open(string node, ConnectionSettings settings)
    {
        var login = settings.Proxy?.UserInfo is [_, ..] userInfo ? userInfo.Split(':', 2) : null;
        var credential = login is null ? null : new NetworkCredential(
            Uri.UnescapeDataString(login[0]), Uri.UnescapeDataString(login.ElementAtOrDefault(1) ?? ""));
        var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = settings.Proxy is not null,
            Proxy = settings.Proxy is { } proxy
                ? new WebProxy($"{proxy.Scheme}://{proxy.Authority}") { Credentials = credential }
                : null,
            ConnectCallback = Dialer.ConnectAsync,
            ConnectTimeout = TimeoutOf(settings),
            RequestHeaderEncodingSelector = static (_, _) => Encoding.UTF8,
        };
        if (settings.Authorities is { } roots)
        {
            handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            handler.SslOptions.CertificateChainPolicy.CustomTrustStore.AddRange(roots);
        }

        if (settings.Pinned is { } pinned)
        {
            handler.SslOptions.CertificateChainPolicy =
                new() { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck };
            handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) =>
                shown is not null && shown.GetRawCertData().AsSpan().SequenceEqual(pinned.RawDataMemory.Span);
        }

        HttpMessageHandler withKey =
            settings.ApiKey is { } key ? new KeyHandler(handler, node, key, settings.Concern) : handler;
        var client = new HttpClient(withKey) { Timeout = Timeout.InfiniteTimeSpan };
        if (settings.User.Length > 0)
            client.DefaultRequestHeaders.TryAddWithoutValidation(ApiLimits.UserHeader, settings.User);

        // Plain http goes through the proxy without a tunnel. .NET would send the request without the proxy's password,
        // and repeat it when the proxy asks. A body cannot be sent twice, so the password is sent at once.
        if (credential is not null && settings.Proxy!.Scheme != "socks5" && new Uri(node).Scheme == "http")
        {
            var pair = Encoding.UTF8.GetBytes($"{credential.UserName}:{credential.Password}");
            client.DefaultRequestHeaders.ProxyAuthorization = new("Basic", Convert.ToBase64String(pair));
        }

        return client;
    }
}
