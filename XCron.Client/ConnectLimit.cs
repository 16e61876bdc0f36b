using System.Net.Sockets;
using Microsoft.Extensions.Http;

namespace XCron.Client;

/// <summary>
/// Lets a request give up early on a server that does not accept the connection. That is then an error of the
/// connection, after which the call has certainly had no effect.
/// </summary>
internal static class ConnectLimit
{
    /// <summary>A request without this option waits as long as its attempt does.</summary>
    public static readonly HttpRequestOptionsKey<TimeSpan> Option = new("XCron.ConnectLimit");

    /// <summary>Leaves a handler alone if the application makes its connections in another way.</summary>
    public static void Install(HttpMessageHandlerBuilder builder)
    {
        if (builder.PrimaryHandler is not SocketsHttpHandler { ConnectCallback: null } handler)
            return;
        try
        {
            handler.ConnectCallback = ConnectAsync;
        }
        catch (InvalidOperationException)
        {
            // The application shares this handler, and has already used it.
        }
    }

    private static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (context.InitialRequestMessage.Options.TryGetValue(Option, out var limit))
            late.CancelAfter(limit);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, late.Token);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (Exception failure)
        {
            socket.Dispose();
            if (failure is OperationCanceledException && !cancellationToken.IsCancellationRequested)
                throw new SocketException((int)SocketError.TimedOut);
            throw;
        }
    }
}
