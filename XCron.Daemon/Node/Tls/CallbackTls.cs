using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace XCron.Daemon.Node.Tls;

/// <summary>
/// TLS for callbacks. The certificate of a receiver must lead to a root certificate of the machine or of [callback] ca,
/// using only the certificates that the receiver sends. Nothing is downloaded. Thread-safe.
/// </summary>
internal sealed class CallbackTls
{
    private readonly RereadFiles<CallbackCredentials> _credentials;
    private readonly Func<string, string, CallbackTls> _createWithCertificate;

    // A reload of the settings replaces the list, while the timer that warns of expiring certificates may read it.
    private volatile IReadOnlyList<(string Setting, Lazy<CallbackTls> Tls)> _partners = [];

    /// <exception cref="CertificateFileException">The files are wrong.</exception>
    public CallbackTls(CallbackTlsFiles files, ILoggerFactory loggers, TimeProvider time)
    {
        var logger = loggers.CreateLogger(TlsTrace.Category);
        _createWithCertificate =
            (certificate, key) => new(files with { Certificate = certificate, Key = key }, loggers, time);
        string?[] paths = [files.Certificate, files.Key, files.Authority];
        _credentials = new RereadFiles<CallbackCredentials>(
            [.. paths.OfType<string>()],
            () => CallbackCredentials.Read(files),
            taken => TlsTrace.CallbackFilesChanged(logger),
            reason => TlsTrace.ChangeRefused(logger, "callbacks", reason),
            time);
    }

    public IEnumerable<(string Setting, X509Certificate2 Certificate)> InUse =>
    [
        .. (_credentials.Current.Own?.Shown ?? []).Select(static each => ("callback.client_cert", each)),
        .. (_credentials.Current.Authority?.Certificates ?? []).Select(static each => ("callback.ca", each)),
        .. _partners.SelectMany(static partner => OwnOf(partner.Tls).Select(each => (partner.Setting, each))),
    ];

    /// <summary>
    /// The TLS of each [callback] credentials entry that has a client certificate of its own. They are known here only
    /// so that <see cref="InUse"/> lists their certificates too.
    /// </summary>
    public IReadOnlyList<(string Setting, Lazy<CallbackTls> Tls)> Partners
    {
        get => _partners;
        set => _partners = value;
    }

    /// <summary>Returns a new instance that trusts the same roots, and presents another client certificate.</summary>
    /// <exception cref="CertificateFileException">The files are wrong.</exception>
    public CallbackTls With(string certificate, string key) => _createWithCertificate(certificate, key);

    /// <summary>
    /// Performs the TLS handshake with a receiver. The returned stream owns the connection. After a failure, the
    /// connection is closed.
    /// </summary>
    /// <exception cref="AuthenticationException">The receiver's certificate is not accepted, or the receiver does not
    /// accept this client. If there is no inner exception, the message says why.</exception>
    public async Task<SslStream> SecureAsync(Stream connection, string host, CancellationToken cancellationToken)
    {
        string? objection = null;
        var options = OptionsFor(host, found => objection = found);
        var secured = new SslStream(connection);
        try
        {
            await secured.AuthenticateAsClientAsync(options, cancellationToken);
            return secured;
        }
        catch (Exception failure)
        {
            await secured.DisposeAsync();
            if (objection is not null)
                throw new AuthenticationException($"the target's certificate is not accepted: {objection}");
            if (failure is AuthenticationException { InnerException: null })
                throw new AuthenticationException("the target does not respond with TLS");
            if (failure is IOException { InnerException: null })
                throw new AuthenticationException("the target closed the connection during the handshake");
            throw;
        }
    }

    /// <summary>For one handshake.</summary>
    /// <param name="host">The name that the certificate must have.</param>
    /// <param name="objected">Is called with the reason if the certificate is not accepted.</param>
    public SslClientAuthenticationOptions OptionsFor(string host, Action<string> objected)
    {
        var credentials = _credentials.Current;
        return new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ClientCertificateContext = credentials.Own?.Context,
            CertificateChainPolicy = CertificateChain.OfflinePolicy(),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                if (credentials.Objection((X509Certificate2?)certificate, chain, errors, host) is not { } objection)
                    return true;
                objected(objection);
                return false;
            },
        };
    }

    private static IEnumerable<X509Certificate2> OwnOf(Lazy<CallbackTls> tls)
    {
        try
        {
            return tls.Value._credentials.Current.Own!.Shown;
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
        {
            // The callbacks that need these files fail with the reason.
            return [];
        }
    }
}

/// <summary>
/// The client certificate for receivers that ask for one, and the root certificates that are trusted in addition to the
/// machine's.
/// </summary>
internal sealed record CallbackCredentials(KeyedCertificate? Own, PrivateAuthority? Authority)
{
    private const string Trusted = "a root of this machine or of [callback] ca";
    private const int MaxNames = 3;

    /// <exception cref="CertificateFileException">A file is wrong.</exception>
    public static CallbackCredentials Read(CallbackTlsFiles files)
    {
        var own = files is { Certificate: { } certificate, Key: { } key }
            ? KeyedCertificate.Read(certificate, key)
            : null;
        if (files.Authority is not { } path)
            return new CallbackCredentials(own, null);

        var text = PemFile.ReadText(path, TlsFile.Authority);
        var authority = new PrivateAuthority(PemFile.Certificates(text, TlsFile.Authority), Trusted);
        return new CallbackCredentials(own, authority);
    }

    /// <summary>Returns why a receiver's certificate is not accepted, or null if it is.</summary>
    /// <param name="certificate">The receiver's certificate.</param>
    /// <param name="chain">The chain, built with the machine's root certificates.</param>
    /// <param name="errors">What is wrong according to them.</param>
    /// <param name="host">The host of the URL.</param>
    public string? Objection(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string host)
    {
        if (errors == SslPolicyErrors.None)
            return null;
        if (certificate is null || chain is null)
            return "there is none";
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
            return $"it is for {NamesOn(certificate)}, not for {host}";

        // [callback] ca gets its turn only if the chain does not lead to a root of the machine.
        return Authority is null || CertificateChain.IsRooted(chain)
            ? CertificateChain.Objection(chain, Trusted)
            : Authority.Objection(certificate, chain.ChainPolicy.ExtraStore, isServer: true);
    }

    private static string NamesOn(X509Certificate2 certificate)
    {
        var names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(static names =>
                names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(static each => each.ToString())))
            .Take(MaxNames + 1).ToArray();
        return names.Length switch
        {
            0 => "no host name",
            > MaxNames => $"{string.Join(", ", names.Take(MaxNames))} and others",
            _ => string.Join(", ", names),
        };
    }
}

/// <summary>
/// The root certificates and intermediate certificates of a file. The machine's root certificates are not trusted here.
/// </summary>
internal sealed class PrivateAuthority
{
    private static readonly Oid ServerUse = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid ClientUse = new("1.3.6.1.5.5.7.3.2");

    private readonly X509Certificate2Collection _roots = [];
    private readonly X509Certificate2Collection _between = [];
    private readonly string _trusted;

    /// <param name="certificates">All certificates of the file.</param>
    /// <param name="trusted">What messages call its root certificates, such as "a root of [tls] peer_ca".</param>
    /// <exception cref="CertificateFileException">There is no root certificate among them.</exception>
    public PrivateAuthority(X509Certificate2Collection certificates, string trusted)
    {
        _trusted = trusted;
        foreach (var certificate in certificates)
        {
            var isRoot = certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData);
            (isRoot ? _roots : _between).Add(certificate);
        }

        if (_roots.Count == 0)
        {
            throw new CertificateFileException(
                TlsFile.Authority, "must contain the root certificate itself, which is signed with its own key");
        }
    }

    public IEnumerable<X509Certificate2> Certificates => _roots.Concat(_between);

    /// <summary>Returns why a certificate is not accepted, or null if it is. Host names are not checked.</summary>
    /// <param name="certificate">The certificate of the other side.</param>
    /// <param name="shown">The other certificates that it sent.</param>
    /// <param name="isServer">Whether the other side is the server of the connection.</param>
    public string? Objection(X509Certificate2 certificate, X509Certificate2Collection shown, bool isServer)
    {
        using var chain = NewChain(endingAfter: DateTime.MinValue);
        chain.ChainPolicy.ExtraStore.AddRange(shown);
        chain.ChainPolicy.ApplicationPolicy.Add(isServer ? ServerUse : ClientUse);
        return chain.Build(certificate) ? null : CertificateChain.Objection(chain, _trusted);
    }

    /// <summary>
    /// Returns the certificate of this file after whose end the given one has no chain any more. Null if it has none
    /// anyway. While an authority is replaced or renewed, the file also has certificates that may end unnoticed.
    /// </summary>
    public X509Certificate2? FindNeededBy(X509Certificate2 certificate) =>
        Certificates.OrderByDescending(static one => one.NotAfter).FirstOrDefault(one =>
        {
            // Try the certificates that last at least as long as this one.
            using var chain = NewChain(endingAfter: one.NotAfter.AddSeconds(-1));
            chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
            return chain.Build(certificate);
        });

    private X509Chain NewChain(DateTime endingAfter)
    {
        var policy = CertificateChain.OfflinePolicy();
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(_roots.Where(root => root.NotAfter > endingAfter).ToArray());
        policy.ExtraStore.AddRange(_between.Where(between => between.NotAfter > endingAfter).ToArray());
        return new X509Chain { ChainPolicy = policy };
    }
}
