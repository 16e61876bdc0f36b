using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace XCron.Daemon.Tests.Node.Tls;

/// <summary>A target on the loopback that shows a certificate and answers every request with 200.</summary>
internal sealed class TlsTarget : IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly SslServerAuthenticationOptions _options;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _accepting;

    public TlsTarget(SslServerAuthenticationOptions options, IPEndPoint? at = null)
    {
        _listener = new TcpListener(at ?? new IPEndPoint(IPAddress.Loopback, 0));
        _options = options;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public string Url => $"https://127.0.0.1:{((IPEndPoint)_listener.LocalEndpoint).Port}/";

    /// <summary>What the last caller showed.</summary>
    public string? Caller { get; private set; }

    public bool HasGotRequest { get; private set; }

    /// <summary>Shows the certificate of these files, with those that are named beside it and no other.</summary>
    public static TlsTarget With((string Certificate, string Key) files, params X509Certificate2[] beside) =>
        new(Showing(files, beside));

    public static SslServerAuthenticationOptions Showing(
        (string Certificate, string Key) files, params X509Certificate2[] beside) => new()
    {
        ServerCertificateContext = SslStreamCertificateContext.Create(
            X509Certificate2.CreateFromPemFile(files.Certificate, files.Key), [.. beside], offline: true),
    };

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stopping.Dispose();
    }

    private async Task AcceptAsync()
    {
        var connections = new List<Task>();
        try
        {
            while (true)
                connections.Add(ServeAsync(await _listener.AcceptTcpClientAsync(_stopping.Token)));
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using var connection = client;
        await using var stream = new SslStream(client.GetStream());
        try
        {
            await stream.AuthenticateAsServerAsync(_options, _stopping.Token);
            Caller = stream.RemoteCertificate?.Subject;
            var buffer = new byte[16 * 1024];
            while (await stream.ReadAsync(buffer, _stopping.Token) > 0)
            {
                HasGotRequest = true;
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), _stopping.Token);
            }
        }
        catch (Exception gone) when (gone is IOException or AuthenticationException or OperationCanceledException)
        {
            // The caller did not accept the certificate, or left.
        }
    }
}
