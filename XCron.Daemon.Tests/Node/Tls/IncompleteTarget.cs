using System.Net;
using System.Net.Sockets;

namespace XCron.Daemon.Tests.Node.Tls;

/// <summary>
/// A target whose certificate lacks its issuer's and says where that is found: at an address that takes connections and
/// never answers. Who goes there waits, and should not have gone.
/// </summary>
internal sealed class IncompleteTarget : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("xcron-soak-");
    private readonly TcpListener _issuer = new(IPAddress.Loopback, 0);
    private readonly TlsTarget _target;

    public IncompleteTarget()
    {
        _issuer.Start();
        using var authority = TestAuthority.Create(_directory.FullName, "root");
        using var between = authority.Below("between");
        _target = TlsTarget.With(between.Issue("shop", issuerAt: $"http://{_issuer.LocalEndpoint}/between.crt"));
    }

    public string Url => _target.Url;

    public bool WasIssuerAsked => _issuer.Pending();

    public async ValueTask DisposeAsync()
    {
        await _target.DisposeAsync();
        _issuer.Dispose();
        _directory.Delete(recursive: true);
    }
}
