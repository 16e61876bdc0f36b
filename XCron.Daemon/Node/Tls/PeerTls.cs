using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using XCron.Daemon.Node.Diagnostics;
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
        .. _credentials.Current.Authority.Certificates.Select(static each => ("tls.peer_ca", each)),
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

    private bool AcceptsCalled(X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is not X509Certificate2 shown)
            return false;

        var objection = _credentials.Current.Authority.Objection(shown, OthersSent(chain), isServer: true);
        if (objection is not null && _throttle.MaySay($"called {shown.Thumbprint}"))
            TlsTrace.CalledRefused(_logger, Printable(shown.Subject), Printable(shown.Issuer), objection);
        return objection is null;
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
internal sealed record PeerCredentials(KeyedCertificate Own, PrivateAuthority Authority)
{
    /// <summary>Reads the files and checks the certificate in the same way as the peers do.</summary>
    /// <exception cref="CertificateFileException">A file is wrong, or peers would refuse this node.</exception>
    public static PeerCredentials Read(PeerTlsFiles files)
    {
        var own = KeyedCertificate.Read(files.Certificate, files.Key);
        var text = PemFile.ReadText(files.Authority, TlsFile.Authority);
        var authority = new PrivateAuthority(
            PemFile.Certificates(text, TlsFile.Authority), "a root of [tls] peer_ca");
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

        return new PeerCredentials(own, authority);
    }
}
