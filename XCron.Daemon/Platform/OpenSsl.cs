using System.Runtime.InteropServices;

namespace XCron.Daemon.Platform;

/// <summary>
/// The library that .NET on Linux uses for TLS, hashes and secure random numbers. If it is missing, the first use of
/// any of these ends the process. So check this class before you use them.
/// </summary>
internal static class OpenSsl
{
    public const string Missing =
        "libssl, which is missing on this machine; install the package libssl3 (Debian, Ubuntu, Alpine) or "
        + "openssl-libs (Fedora, RHEL)";

    // Remembered only once the library was found, because it can still be installed until then.
    private static volatile bool _isThere = !OperatingSystem.IsLinux();

    public static bool IsThere
    {
        get
        {
            if (!_isThere && (CanLoad("libssl.so.3") || CanLoad("libssl.so.1.1")))
                _isThere = true;
            return _isThere;
        }
    }

    private static bool CanLoad(string library) => NativeLibrary.TryLoad(library, out _);
}
