using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using XCron.Daemon.Node.Tls;

namespace XCron.Daemon.Hosting;

/// <summary>Adds TLS to ports of the web server. Each new connection uses the current certificate.</summary>
internal static class TlsListeners
{
    private const byte HandshakeRecord = 0x16;

    // More than the opening of an HTTP/2 connection, and less than the opening with the headers of a call.
    private const int FirstCallBytes = 100;

    private static readonly TimeSpan HandshakeLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RefusalLimit = TimeSpan.FromSeconds(1);

    /// <summary>Two frames of HTTP/2 (RFC 9113): empty SETTINGS, and GOAWAY with INADEQUATE_SECURITY.</summary>
    private static readonly byte[] TlsRequired =
        [0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xc];

    public static void Secure(this ListenOptions listen, HttpTls tls) =>
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            HandshakeTimeout = HandshakeLimit,
            OnConnection = _ => ValueTask.FromResult(tls.ServerOptions()),
        });

    public static void Secure(this ListenOptions listen, PeerTls tls)
    {
        listen.Use(next => connection => PassTlsAsync(connection, next, tls));
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            HandshakeTimeout = HandshakeLimit,
            OnConnection = context => ValueTask.FromResult(tls.ServerOptions(context.Connection.RemoteEndPoint)),
        });
    }

    /// <summary>
    /// Detects nodes that are not configured for TLS. The TLS handshake alone would refuse them without a useful
    /// message.
    /// </summary>
    private static async Task PassTlsAsync(ConnectionContext connection, ConnectionDelegate next, PeerTls tls)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
        limit.CancelAfter(HandshakeLimit);
        try
        {
            var input = connection.Transport.Input;
            var first = await input.ReadAsync(limit.Token);
            var isTls = !first.Buffer.IsEmpty && first.Buffer.FirstSpan[0] == HandshakeRecord;
            var isPlain = !first.Buffer.IsEmpty && !isTls;
            input.AdvanceTo(first.Buffer.Start);
            if (isPlain)
            {
                tls.ReportPlaintext(connection.RemoteEndPoint);
                limit.CancelAfter(RefusalLimit);
                await RefuseAsync(connection.Transport, limit.Token);
            }

            if (!isTls)
                return;
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException)
        {
            return; // it sent nothing, or disconnected
        }

        await next(connection);
    }

    /// <summary>
    /// Tells a caller without TLS that it needs TLS. The caller would lose the reason if the refusal arrived before it
    /// has made its first call, or if this side closed first. So this waits for the call, responds, and reads until the
    /// caller closes.
    /// </summary>
    private static async Task RefuseAsync(IDuplexPipe caller, CancellationToken limit)
    {
        caller.Input.AdvanceTo((await caller.Input.ReadAtLeastAsync(FirstCallBytes, limit)).Buffer.End);
        await caller.Output.WriteAsync(TlsRequired, limit);
        await caller.Input.CopyToAsync(Stream.Null, limit);
    }
}
