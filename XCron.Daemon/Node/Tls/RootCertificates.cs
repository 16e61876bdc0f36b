using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using XCron.Daemon.Platform;
using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Node.Tls;

/// <summary>
/// Loads the root certificates of the machine before a callback needs them. On Linux, .NET reads them during the first
/// handshake, and again if they are five minutes old. That takes tenths of a second, and all handshakes wait for it.
/// </summary>
internal sealed class RootCertificates(Action load, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _needed = new();

    /// <summary>Does almost nothing while .NET has fresh ones.</summary>
    public static void LoadOfMachine()
    {
        if (!OperatingSystem.IsLinux() || !OpenSsl.IsThere)
            return;
        try
        {
            // This store is loaded together with the roots, and has far fewer certificates to copy.
            using var store =
                new X509Store(StoreName.CertificateAuthority, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
            foreach (var certificate in store.Certificates)
                certificate.Dispose();
        }
        catch (Exception failure) when (failure is CryptographicException or IOException or UnauthorizedAccessException)
        {
            // The callback that needs them fails with the reason.
        }
    }

    /// <summary>Returns at once. Thread-safe.</summary>
    public void LoadSoon() => _needed.Set();

    /// <summary>Loads them now, and whenever <see cref="LoadSoon"/> asks for it.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                await Task.Run(load, stopping);
                await Task.Delay(Pause, time, stopping);
                await _needed.WaitAsync(stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The normal end.
        }
    }
}
