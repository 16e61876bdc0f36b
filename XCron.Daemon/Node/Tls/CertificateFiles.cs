using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace XCron.Daemon.Node.Tls;

/// <summary>The paths of the PEM files for peer_port.</summary>
/// <param name="Certificate">This node's certificate, signed by the authority.</param>
/// <param name="Key">The unencrypted key of that certificate.</param>
/// <param name="Authority">The root certificate of the cluster's own authority, and any intermediate
/// certificates.</param>
internal sealed record PeerTlsFiles(string Certificate, string Key, string Authority);

/// <summary>The paths of the PEM files for http_port.</summary>
/// <param name="Certificate">The server's certificate, followed by its intermediate certificates.</param>
/// <param name="Key">The unencrypted key of that certificate.</param>
internal sealed record HttpTlsFiles(string Certificate, string Key);

/// <summary>The paths of the PEM files for callbacks. Each is null if it is not configured.</summary>
/// <param name="Certificate">The client certificate for receivers that ask for one.</param>
/// <param name="Key">The unencrypted key of that certificate. Both are given, or none.</param>
/// <param name="Authority">Root certificates for receivers, in addition to the machine's.</param>
internal sealed record CallbackTlsFiles(string? Certificate = null, string? Key = null, string? Authority = null);

/// <summary>The role of a file.</summary>
internal enum TlsFile
{
    Certificate = 0,
    Key = 1,
    Authority = 2,
}

/// <summary>Reads PEM files. The exceptions say which file is wrong and why.</summary>
internal static class PemFile
{
    // Much more than needed: a chain of ten certificates has about 20 KiB.
    private const int MaxBytes = 1024 * 1024;

    /// <exception cref="CertificateFileException">The file does not exist, cannot be read, or is too large.</exception>
    public static string ReadText(string path, TlsFile file)
    {
        try
        {
            var length = new FileInfo(path).Length;
            return length <= MaxBytes
                ? File.ReadAllText(path)
                : throw new CertificateFileException(file, $"must be at most {MaxBytes} bytes and is {length}");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException
            && failure is not CertificateFileException)
        {
            throw new CertificateFileException(file, $"cannot be read: {failure.Message}");
        }
    }

    /// <summary>Returns all certificates in a text, at least one.</summary>
    /// <exception cref="CertificateFileException">There is no certificate, or one is damaged.</exception>
    public static X509Certificate2Collection Certificates(string text, TlsFile file)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(text);
        }
        catch (CryptographicException damage)
        {
            throw new CertificateFileException(file, $"must be certificates in PEM: {damage.Message}");
        }

        return certificates.Count > 0
            ? certificates
            : throw new CertificateFileException(
                file, "must be certificates in PEM, but has no \"-----BEGIN CERTIFICATE-----\"");
    }
}

/// <summary>A certificate with its key and its intermediate certificates.</summary>
/// <remarks>Not disposed, because a handshake may still use it after it was replaced.</remarks>
internal sealed class KeyedCertificate
{
    private KeyedCertificate(X509Certificate2 leaf, X509Certificate2Collection intermediates)
    {
        Leaf = leaf;
        Context = SslStreamCertificateContext.Create(leaf, intermediates, offline: true);
    }

    public X509Certificate2 Leaf { get; }

    /// <summary>The certificate and its intermediate certificates.</summary>
    public IEnumerable<X509Certificate2> Shown => Context.IntermediateCertificates.Prepend(Leaf);

    /// <summary>The context for handshakes, with the intermediate certificates.</summary>
    public SslStreamCertificateContext Context { get; }

    /// <exception cref="CertificateFileException">One of the files is wrong, or the key does not belong to the
    /// certificate.</exception>
    public static KeyedCertificate Read(string certificatePath, string keyPath)
    {
        var certificateText = PemFile.ReadText(certificatePath, TlsFile.Certificate);
        var keyText = PemFile.ReadText(keyPath, TlsFile.Key);
        var intermediates = PemFile.Certificates(certificateText, TlsFile.Certificate);

        // The first certificate of the file is the leaf.
        intermediates.RemoveAt(0);
        if (keyText.Contains("ENCRYPTED", StringComparison.Ordinal))
            throw new CertificateFileException(TlsFile.Key, "must be a key without a passphrase, but is encrypted");
        if (!keyText.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            throw new CertificateFileException(
                TlsFile.Key, "must be a key in PEM, but has no \"-----BEGIN PRIVATE KEY-----\"");
        }

        try
        {
            var leaf = Usable(X509Certificate2.CreateFromPem(certificateText, keyText));
            return new KeyedCertificate(leaf, intermediates);
        }
        catch (Exception mismatch) when (mismatch is CryptographicException or ArgumentException)
        {
            throw new CertificateFileException(
                TlsFile.Key, $"must be the key of the first certificate in {certificatePath}: {mismatch.Message}");
        }
    }

    /// <summary>
    /// TLS on Windows does not accept a key that exists only in memory. Loading the certificate again from PKCS #12
    /// stores the key.
    /// </summary>
    private static X509Certificate2 Usable(X509Certificate2 certificate)
    {
        if (!OperatingSystem.IsWindows())
            return certificate;

        using (certificate)
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
    }
}

/// <summary>Builds certificate chains and describes what is wrong with them.</summary>
internal static class CertificateChain
{
    private const X509ChainStatusFlags WithoutRoot =
        X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>
    /// Returns a policy without downloads of missing certificates or revocation lists. By default, .NET downloads them
    /// from URLs in the certificate. The other side could then make this process send requests, which also block a pool
    /// thread.
    /// </summary>
    public static X509ChainPolicy OfflinePolicy() => new()
    {
        DisableCertificateDownloads = true,
        RevocationMode = X509RevocationMode.NoCheck,
    };

    /// <summary>Returns whether the chain ends at a trusted root certificate. It may still have other errors.</summary>
    public static bool IsRooted(X509Chain chain) =>
        chain.ChainStatus.All(static status => (status.Status & WithoutRoot) == 0);

    /// <summary>Returns what is wrong with an invalid chain, as a text that begins with "it".</summary>
    /// <param name="trusted">Where the chain should end, such as "a root of …".</param>
    public static string Objection(X509Chain chain, string trusted)
    {
        var now = chain.ChainPolicy.VerificationTime;
        var reasons =
            from element in chain.ChainElements
            from status in element.ChainElementStatus
            select status.Status == X509ChainStatusFlags.NotTimeValid
                ? $"{NameOf(element, chain)} {Age(element.Certificate, now)}"
                : InWords(status.Status, element.Certificate, trusted);
        return string.Join(" and ", reasons.Distinct());
    }

    /// <summary>
    /// Replaces control characters in a name from a certificate, which can contain any text, so that it fits into a
    /// line.
    /// </summary>
    public static string Printable(string name) =>
        string.Concat(name.Select(static each => char.IsControl(each) ? ' ' : each));

    private static string NameOf(X509ChainElement element, X509Chain chain) =>
        element == chain.ChainElements[0] ? "it" : Printable(element.Certificate.Subject);

    private static string Age(X509Certificate2 certificate, DateTime now)
    {
        var (what, when) = certificate.NotAfter < now
            ? ("expired at", certificate.NotAfter)
            : ("is not valid before", certificate.NotBefore);
        return string.Create(CultureInfo.InvariantCulture, $"{what} {when.ToUniversalTime():u}");
    }

    private static string InWords(X509ChainStatusFlags status, X509Certificate2 certificate, string trusted) =>
        status switch
        {
            X509ChainStatusFlags.NotValidForUsage =>
                "its extended key usage does not allow this: a server's must have serverAuth, a node's clientAuth too",
            X509ChainStatusFlags.PartialChain =>
                "its authority is unknown or its chain incomplete: "
                + $"{Printable(certificate.Issuer)} is neither {trusted} nor sent with it",
            X509ChainStatusFlags.UntrustedRoot =>
                $"its authority is unknown: {Printable(certificate.Subject)} is not {trusted}",
            X509ChainStatusFlags.NotSignatureValid => "its signature is not that of its issuer",
            _ => status.ToString(),
        };
}

/// <summary>A certificate file or key file is wrong.</summary>
/// <param name="file">The role of the file.</param>
/// <param name="requirement">What is wrong, as "must be …" or "cannot be read: …".</param>
internal sealed class CertificateFileException(TlsFile file, string requirement) : IOException(requirement)
{
    public TlsFile File { get; } = file;
}
