using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Tls;
using XCron.Raft.Grpc;

namespace XCron.Daemon.Tests.Node.Tls;

/// <summary>
/// Certificates that say where their issuer's is found: nobody goes there, neither for those of callers (anybody may
/// call) nor for one's own.
/// </summary>
[CancelAfter(30_000)]
internal sealed class PeerTlsTests
{
    private DirectoryInfo _directory = null!;
    private TestAuthority _authority = null!;
    private TcpListener _elsewhere = null!;
    private TcpListener _port = null!;

    [SetUp]
    public void SetUp()
    {
        _directory = Directory.CreateTempSubdirectory("xcron-peers-");
        _authority = TestAuthority.Create(_directory.FullName, "cluster");
        _elsewhere = new TcpListener(IPAddress.Loopback, 0);
        _elsewhere.Start();
        _port = new TcpListener(IPAddress.Loopback, 0);
        _port.Start();
    }

    [TearDown]
    public void TearDown()
    {
        _elsewhere.Dispose();
        _port.Dispose();
        _authority.Dispose();
        _directory.Delete(recursive: true);
    }

    private string Elsewhere => $"http://{_elsewhere.LocalEndpoint}/issuer.crt";

    [Test]
    public async Task The_certificate_of_a_stranger_makes_a_node_fetch_nothing(CancellationToken token)
    {
        using var foreign = TestAuthority.Create(_directory.FullName, "foreign");
        using var between = foreign.Below("between");
        var (certificate, key) = between.Issue("stranger", issuerAt: Elsewhere);
        using var shown = X509Certificate2.CreateFromPemFile(certificate, key);
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)_port.LocalEndpoint, token);
        await using var caller = new SslStream(client.GetStream());

        var serving = ServeAsync(Node("node1"), token);
        await caller.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = "127.0.0.1",
                ClientCertificateContext = SslStreamCertificateContext.Create(shown, null, offline: true),
                RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
                ApplicationProtocols = [SslApplicationProtocol.Http2],
            },
            token);

        Assert.That(async () => await serving, Throws.InstanceOf<AuthenticationException>());
        Assert.That(_elsewhere.Pending(), Is.False);
    }

    [Test]
    public async Task A_node_that_calls_fetches_nothing_for_its_own_certificate(CancellationToken token)
    {
        var dialer = new PeerDialer(new() { PeerTls = Node("node1", Elsewhere).ClientOptions });
        using var handler = new SocketsHttpHandler { ConnectCallback = dialer.ConnectAsync };
        using var client = new HttpMessageInvoker(handler);
        using var request = new HttpRequestMessage(HttpMethod.Get, $"https://{_port.LocalEndpoint}/")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        var calling = client.SendAsync(request, token);
        var caller = await ServeAsync(Node("node2"), token);

        Assert.That(caller, Is.EqualTo("CN=node1"));
        Assert.That(async () => await calling, Throws.InstanceOf<HttpRequestException>(), "nobody answers");
        Assert.That(_elsewhere.Pending(), Is.False);
    }

    private PeerTls Node(string name, string? issuerAt = null)
    {
        var (certificate, key) = _authority.Issue(name, issuerAt: issuerAt);
        return new PeerTls(
            new PeerTlsFiles(certificate, key, _authority.AuthorityPath),
            NullLoggerFactory.Instance,
            TimeProvider.System);
    }

    /// <summary>Shakes hands with one caller and hangs up.</summary>
    private async Task<string?> ServeAsync(PeerTls node, CancellationToken token)
    {
        using var client = await _port.AcceptTcpClientAsync(token);
        await using var stream = new SslStream(client.GetStream());
        await stream.AuthenticateAsServerAsync(node.ServerOptions(client.Client.RemoteEndPoint), token);
        return stream.RemoteCertificate?.Subject;
    }
}
