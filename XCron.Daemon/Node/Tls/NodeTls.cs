using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using XCron.Daemon.Platform;

namespace XCron.Daemon.Node.Tls;

/// <summary>
/// Manages TLS for this process, and logs a warning once a day for each certificate that expires soon. Thread-safe.
/// </summary>
internal sealed class NodeTls : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromDays(14);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromDays(1);

    // Changed files are detected when the certificates are used. This interval makes sure that they are also detected
    // without any connections.
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(10);

    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly ITimer _watch;

    // Only used by the timer, whose calls do not overlap.
    private readonly Dictionary<string, (string Thumbprint, long At)> _warned = new(StringComparer.Ordinal);

    /// <param name="peer">Null if peer_port does not use TLS.</param>
    /// <param name="http">Null if http_port does not use TLS.</param>
    /// <param name="callback">The files for callbacks, if any.</param>
    /// <param name="time">The clock for expiry dates.</param>
    /// <exception cref="CertificateFileException">The files are wrong.</exception>
    public NodeTls(
        PeerTlsFiles? peer, HttpTlsFiles? http, CallbackTlsFiles callback, ILoggerFactory loggers, TimeProvider time)
    {
        _logger = loggers.CreateLogger(TlsTrace.Category);
        _time = time;
        Peer = peer is null ? null : new PeerTls(peer, loggers, time);
        Http = http is null ? null : new HttpTls(http, loggers, time);
        Callback = new CallbackTls(callback, loggers, time);
        _watch = time.CreateTimer(
            static state => ((NodeTls)state!).CheckFiles(), this, WatchInterval, Timeout.InfiniteTimeSpan);
    }

    public PeerTls? Peer { get; }

    public HttpTls? Http { get; }

    public CallbackTls Callback { get; }

    /// <summary>Returns the time until the first certificate of each file expires; negative after that.</summary>
    public IEnumerable<(string Setting, double Seconds)> SecondsLeft() =>
        FirstToEnd().Select(each => (each.Setting, TimeLeft(each.Certificate).TotalSeconds));

    /// <summary>Returns for how long those certificates are valid in all.</summary>
    public IEnumerable<(string Setting, double Seconds)> Lifetimes() =>
        from each in FirstToEnd()
        select (each.Setting, (UnixMsOf(each.Certificate.NotAfter) - UnixMsOf(each.Certificate.NotBefore)) / 1000.0);

    /// <summary>
    /// Returns the certificates that this node presents, and that of the authority of the nodes. It leaves out
    /// [callback] ca, because that file can also contain expired certificates that nothing needs.
    /// </summary>
    public IEnumerable<CertificateTerm> Needed() =>
        from each in FirstToEnd()
        where each.Setting != "callback.ca"
        let certificate = each.Certificate
        select new CertificateTerm(each.Setting, UnixMsOf(certificate.NotBefore), UnixMsOf(certificate.NotAfter));

    public void Dispose() => _watch.Dispose();

    private static long UnixMsOf(DateTime time) => new DateTimeOffset(time.ToUniversalTime()).ToUnixTimeMilliseconds();

    private void CheckFiles()
    {
        if (OpenSsl.IsThere)
            RefreshRoots();
        foreach (var (setting, certificate) in FirstToEnd())
        {
            var left = TimeLeft(certificate);
            if (left > Soon || !MayWarn(setting, certificate.Thumbprint))
                continue;

            var until = certificate.NotAfter.ToUniversalTime();
            if (left > TimeSpan.Zero)
                TlsTrace.ExpiresSoon(_logger, setting, certificate.Subject, until);
            else
                TlsTrace.HasExpired(_logger, setting, certificate.Subject, until);
        }

        _watch.Change(WatchInterval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// .NET reads the machine's root certificates again when they are needed and older than 5 minutes. This takes 0.2 s
    /// of processor time, and every handshake waits for it. Doing it here avoids that wait for most callbacks.
    /// </summary>
    private void RefreshRoots()
    {
        try
        {
            using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
            foreach (var root in store.Certificates)
                root.Dispose();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or CryptographicException)
        {
            // For example, no file descriptor is left. An exception of a timer would end the process.
            TlsTrace.RootsNotRead(_logger, failure.Message);
        }
    }

    private bool MayWarn(string setting, string thumbprint)
    {
        if (_warned.TryGetValue(setting, out var last) && last.Thumbprint == thumbprint
            && _time.GetElapsedTime(last.At) < WarningInterval)
            return false;

        _warned[setting] = (thumbprint, _time.GetTimestamp());
        return true;
    }

    private TimeSpan TimeLeft(X509Certificate2 certificate) =>
        certificate.NotAfter.ToUniversalTime() - _time.GetUtcNow().UtcDateTime;

    /// <summary>For each setting, the certificate in its file that expires first.</summary>
    private IEnumerable<(string Setting, X509Certificate2 Certificate)> FirstToEnd()
    {
        IEnumerable<(string Setting, X509Certificate2 Certificate)> inUse =
            [.. Peer?.InUse ?? [], .. Http?.InUse ?? [], .. Callback.InUse];
        return inUse.GroupBy(
            static each => each.Setting,
            static (_, ofFile) => ofFile.MinBy(static each => each.Certificate.NotAfter));
    }
}

/// <summary>The certificate of http_port, if it uses HTTPS. Thread-safe.</summary>
internal sealed class HttpTls
{
    private readonly RereadFiles<KeyedCertificate> _certificate;

    /// <exception cref="CertificateFileException">The files are wrong.</exception>
    public HttpTls(HttpTlsFiles files, ILoggerFactory loggers, TimeProvider time)
    {
        var logger = loggers.CreateLogger(TlsTrace.Category);
        _certificate = new RereadFiles<KeyedCertificate>(
            [files.Certificate, files.Key],
            () => KeyedCertificate.Read(files.Certificate, files.Key),
            taken => TlsTrace.Changed(logger, "http_port", taken.Leaf.Subject, taken.Leaf.NotAfter),
            reason => TlsTrace.ChangeRefused(logger, "http_port", reason),
            time);
    }

    public IEnumerable<(string Setting, X509Certificate2 Certificate)> InUse =>
        _certificate.Current.Shown.Select(static each => ("tls.http_cert", each));

    /// <summary>Returns the options for a connection.</summary>
    public SslServerAuthenticationOptions ServerOptions() => new()
    {
        ServerCertificateContext = _certificate.Current.Context,
        ApplicationProtocols = [SslApplicationProtocol.Http11],
    };
}

/// <summary>Log messages about certificates. Event ids 4100 to 4149.</summary>
internal static partial class TlsTrace
{
    public const string Category = "XCron.Tls";

    [LoggerMessage(4100, LogLevel.Warning,
        "Rejected a connection from {Remote} to peer_port. Its certificate ({Subject}, issued by {Issuer}) is not "
        + "accepted, because {Objection}")]
    public static partial void CallerRefused(
        ILogger logger, string remote, string subject, string issuer, string objection);

    [LoggerMessage(4101, LogLevel.Warning,
        "Rejected a connection from {Remote} to peer_port, because it has no certificate. Configure [tls] peer_cert, "
        + "peer_key and peer_ca on that node")]
    public static partial void CallerWithoutCertificate(ILogger logger, string remote);

    [LoggerMessage(4102, LogLevel.Warning,
        "Rejected a connection from {Remote} to peer_port, because it does not use TLS. Configure [tls] peer_cert, "
        + "peer_key and peer_ca on that node")]
    public static partial void CallerWithoutTls(ILogger logger, string remote);

    [LoggerMessage(4103, LogLevel.Warning,
        "Closed a connection to another node. Its certificate ({Subject}, issued by {Issuer}) is not accepted, because "
        + "{Objection}")]
    public static partial void CalledRefused(ILogger logger, string subject, string issuer, string objection);

    [LoggerMessage(4104, LogLevel.Information,
        "New connections to {Port} use the new certificate ({Subject}, valid until {NotAfter:u})")]
    public static partial void Changed(ILogger logger, string port, string subject, DateTime notAfter);

    [LoggerMessage(4107, LogLevel.Warning,
        "A certificate in {Setting} ({Subject}) expires at {NotAfter:u}. Overwrite the file; no restart is needed")]
    public static partial void ExpiresSoon(ILogger logger, string setting, string subject, DateTime notAfter);

    [LoggerMessage(4108, LogLevel.Error,
        "A certificate in {Setting} ({Subject}) expired at {NotAfter:u}. Overwrite the file; no restart is needed")]
    public static partial void HasExpired(ILogger logger, string setting, string subject, DateTime notAfter);

    [LoggerMessage(4106, LogLevel.Information,
        "New callbacks use the new certificate files ([callback] ca, client_cert, client_key)")]
    public static partial void CallbackFilesChanged(ILogger logger);

    [LoggerMessage(4105, LogLevel.Error,
        "The new certificate files for {Port} are wrong, so the old ones stay in use: {Reason}")]
    public static partial void ChangeRefused(ILogger logger, string port, string reason);

    [LoggerMessage(4109, LogLevel.Warning,
        "The root certificates of this machine cannot be read now. xcron tries again in 10 s: {Reason}")]
    public static partial void RootsNotRead(ILogger logger, string reason);
}
