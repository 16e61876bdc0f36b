using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Text.Errors;
using static XCron.Daemon.Node.Tls.CertificateChain;

namespace XCron.Daemon.Node.Tls;

/// <summary>
/// Mutual TLS between nodes. Both sides must have a certificate of the cluster's authority. Host names are not checked,
/// because addresses can change. Instead, the handshakes of both protocols check the node's id from its data directory.
/// Thread-safe.
/// </summary>
internal sealed class PeerTls
{
    private readonly RereadFiles<PeerCredentials> _credentials;
    private readonly ILogger _logger;
    private readonly LogThrottle _throttle;

    /// <exception cref="CertificateFileException">The files are wrong.</exception>
    public PeerTls(PeerTlsFiles files, ILoggerFactory loggers, TimeProvider time)
    {
        _logger = loggers.CreateLogger(TlsTrace.Category);
        _throttle = new LogThrottle(time);
        _credentials = new RereadFiles<PeerCredentials>(
            [files.Certificate, files.Key, files.Authority],
            () => PeerCredentials.Read(files),
            taken => TlsTrace.Changed(_logger, "peer_port", taken.Own.Leaf.Subject, taken.Own.Leaf.NotAfter),
            reason => TlsTrace.ChangeRefused(_logger, "peer_port", reason),
            time);
    }

    public IEnumerable<(string Setting, X509Certificate2 Certificate)> InUse =>
    [
        .. _credentials.Current.Own.Shown.Select(static each => ("tls.peer_cert", each)),
        ("tls.peer_ca", _credentials.Current.NeededAuthority),
    ];

    /// <summary>Returns the options for a connection to a peer, with the current certificates.</summary>
    public SslClientAuthenticationOptions ClientOptions(string host) => new()
    {
        TargetHost = host,

        // Do not use LocalCertificateSelectionCallback, because .NET would download the issuers of the returned
        // certificate.
        ClientCertificateContext = _credentials.Current.Own.Context,
        CertificateChainPolicy = OfflinePolicy(),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => AcceptsCalled(certificate, chain),
        ApplicationProtocols = [SslApplicationProtocol.Http2],

        // A resumed session would use the authorities that were trusted when it began.
        AllowTlsResume = false,
    };

    /// <summary>Returns the options for a connection from a peer.</summary>
    public SslServerAuthenticationOptions ServerOptions(EndPoint? remote) => new()
    {
        ServerCertificateContext = _credentials.Current.Own.Context,
        ClientCertificateRequired = true,
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => AcceptsCaller(remote, certificate, chain),
        CertificateChainPolicy = OfflinePolicy(),
        ApplicationProtocols = [SslApplicationProtocol.Http2],
        AllowTlsResume = false,
    };

    /// <summary>Logs that a peer tried to connect without TLS.</summary>
    public void ReportPlaintext(EndPoint? remote)
    {
        if (_throttle.MaySay($"plain {HostOf(remote)}"))
            TlsTrace.CallerWithoutTls(_logger, HostOf(remote));
    }

    /// <exception cref="AuthenticationException">Says why the connection fails. If this returned false, the error of
    /// the link would only say that a callback has rejected a certificate.</exception>
    private bool AcceptsCalled(X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is not X509Certificate2 shown)
            return false;

        var (own, authority, _) = _credentials.Current;
        if (authority.Objection(shown, OthersSent(chain), isServer: true) is { } objection)
        {
            if (_throttle.MaySay($"called {shown.Thumbprint}"))
                TlsTrace.CalledRefused(_logger, Printable(shown.Subject), Printable(shown.Issuer), objection);
            throw new AuthenticationException($"the target's certificate is not accepted: {objection}");
        }

        // The other node would close the connection without giving a reason.
        if (own.Leaf.NotAfter.ToUniversalTime() < TimeProvider.System.GetUtcNow().UtcDateTime)
            throw new AuthenticationException(RunErrors.OwnCertificateExpired.English);
        return true;
    }

    private bool AcceptsCaller(EndPoint? remote, X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is not X509Certificate2 shown)
        {
            if (_throttle.MaySay($"none {HostOf(remote)}"))
                TlsTrace.CallerWithoutCertificate(_logger, HostOf(remote));
            return false;
        }

        var objection = _credentials.Current.Authority.Objection(shown, OthersSent(chain), isServer: false);
        if (objection is not null && _throttle.MaySay($"caller {HostOf(remote)} {shown.Thumbprint}"))
        {
            TlsTrace.CallerRefused(
                _logger, HostOf(remote), Printable(shown.Subject), Printable(shown.Issuer), objection);
        }

        return objection is null;
    }

    /// <summary>The intermediate certificates that the other side has sent with its own.</summary>
    private static X509Certificate2Collection OthersSent(X509Chain? chain) => chain?.ChainPolicy.ExtraStore ?? [];

    /// <summary>Returns the address without the port, which is different for each connection.</summary>
    private static string HostOf(EndPoint? remote) =>
        (remote as IPEndPoint)?.Address.ToString() ?? "an unknown address";
}

/// <summary>This node's certificate, and the authority that its peers' certificates must have.</summary>
/// <param name="NeededAuthority">The certificate of the authority with whose end this node's ends too.</param>
internal sealed record PeerCredentials(
    KeyedCertificate Own, PrivateAuthority Authority, X509Certificate2 NeededAuthority)
{
    /// <summary>Reads the files and checks the certificate in the same way as the peers do.</summary>
    /// <exception cref="CertificateFileException">A file is wrong, or peers would refuse this node.</exception>
    public static PeerCredentials Read(PeerTlsFiles files)
    {
        var own = KeyedCertificate.Read(files.Certificate, files.Key);
        var text = PemFile.ReadText(files.Authority, TlsFile.Authority);
        var authority = new PrivateAuthority(
            PemFile.Certificates(text, TlsFile.Authority), "a root of [tls] peer_ca");
        var needed = authority.FindNeededBy(own.Leaf);
        if (needed?.NotAfter.ToUniversalTime() is { } end && end < TimeProvider.System.GetUtcNow().UtcDateTime)
        {
            throw new CertificateFileException(
                TlsFile.Authority,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"must have a valid authority, but {Printable(needed.Subject)} expired at {end:u}. Renew it, or "
                    + $"give all nodes a new authority and new certificates"));
        }

        var objection = authority.Objection(own.Leaf, [], isServer: true)
            ?? authority.Objection(own.Leaf, [], isServer: false);
        if (objection is not null)
        {
            throw new CertificateFileException(
                TlsFile.Certificate,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"must be one that the other nodes accept, and {objection} (valid {own.Leaf.NotBefore:u} to "
                    + $"{own.Leaf.NotAfter:u}, issued by {own.Leaf.Issuer})"));
        }

        return new PeerCredentials(own, authority, needed ?? own.Leaf);
    }
}
