using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Closes http_port before the other ports, so that its last requests still have a Raft node. A client then gets either
/// a response or a refused connection, after which a load balancer can safely try another node.
/// </summary>
internal sealed class ClientPort(ConnectionLimit connections, TimeProvider time, ILogger logger)
{
    /// <summary>How long requests may go on after the port has closed.</summary>
    private static readonly TimeSpan MaxDrain = TimeSpan.FromSeconds(5);

    /// <summary>The time for a handshake that is on its way.</summary>
    private static readonly TimeSpan HandshakeTime = TimeSpan.FromMilliseconds(100);

    /// <summary>A connection that is new, or has just had a response, may have a request on its way.</summary>
    private static readonly TimeSpan MinIdle = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // Set while the web server starts.
    private Socket? _listener;

    /// <summary>Creates the socket of any port for the web server.</summary>
    public Socket Bind(EndPoint endpoint)
    {
        var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        if (((IPEndPoint)endpoint).Port == connections.Port)
            _listener = socket;
        return socket;
    }

    /// <inheritdoc cref="ConnectionLimit.EndKeepAlive"/>
    public void EndKeepAlive() => connections.EndKeepAlive();

    /// <param name="atOnce">Aborts the requests.</param>
    public async Task CloseAsync(CancellationToken atOnce)
    {
        var start = time.GetTimestamp();
        using (var listener = _listener!)
        {
            // Closing the port resets the connections that nobody has accepted yet, although they may have sent a
            // request. So first keep new ones out, and then wait until the web server has accepted the rest.
            if (OperatingSystem.IsLinux())
                await KeepNewConnectionsOutAsync(listener);
            while (MayWait() && listener.Poll(TimeSpan.Zero, SelectMode.SelectRead))
                await Task.Delay(PollInterval, time, CancellationToken.None);
        }

        do
        {
            connections.CloseIdle(MinIdle);
            await Task.Delay(PollInterval, time, CancellationToken.None);
        }
        while (connections.Open > 0 && MayWait());
        connections.AbortAll();

        bool MayWait() => !atOnce.IsCancellationRequested && time.GetElapsedTime(start) < MaxDrain;
    }

    private async Task KeepNewConnectionsOutAsync(Socket listener)
    {
        if (NewConnections.TryRefuse(listener) || NewConnections.TryIgnore(listener))
            await Task.Delay(HandshakeTime, time, CancellationToken.None);
        else
            logger.PortClosesAbruptly();
    }
}
