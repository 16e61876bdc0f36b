using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using XCron.Daemon.Platform;
using XCron.Daemon.Platform.Network;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// The HTTP client for a collector of telemetry. The exporter's own would download missing certificates from addresses
/// that the other side names.
/// </summary>
internal static class CollectorClient
{
    /// <param name="variables">Have the headers and the certificates.</param>
    /// <param name="signal">TRACES, METRICS or LOGS.</param>
    /// <param name="timeout">The limit of one export.</param>
    public static HttpClient Open(TelemetryVariables variables, string signal, TimeSpan timeout)
    {
        var handler = new SocketsHttpHandler { UseCookies = false, ConnectCallback = Dialer.ConnectAsync };
        if (OpenSsl.IsThere)
            handler.SslOptions = TlsOf(variables, signal);
        var client = new HttpClient(handler) { Timeout = timeout };
        foreach (var (name, value) in variables.HeadersOf(signal))
            client.DefaultRequestHeaders.TryAddWithoutValidation(name, value);
        return client;
    }

    private static SslClientAuthenticationOptions TlsOf(TelemetryVariables variables, string signal)
    {
        var policy = new X509ChainPolicy
        {
            DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck,
        };
        var tls = new SslClientAuthenticationOptions { CertificateChainPolicy = policy };
        if (variables.Of(signal, "CERTIFICATE") is { } authority)
        {
            using var machine = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(machine.Certificates);
            policy.CustomTrustStore.ImportFromPemFile(authority);
        }

        if (variables.Of(signal, "CLIENT_CERTIFICATE") is { } path)
        {
            var chain = new X509Certificate2Collection();
            chain.ImportFromPemFile(path);
            var own = X509Certificate2.CreateFromPemFile(path, variables.Of(signal, "CLIENT_KEY"));

            // Windows does not accept keys that exist only in memory.
            if (OperatingSystem.IsWindows())
                own = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
            tls.ClientCertificateContext = SslStreamCertificateContext.Create(own, chain, offline: true);
        }

        return tls;
    }
}
