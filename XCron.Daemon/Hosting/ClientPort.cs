using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Closes http_port before the other ports, so that its last requests still have a Raft node. A client then gets either
/// a response or a refused connection, after which a load balancer can safely try another node.
/// </summary>
internal sealed class ClientPort(ConnectionLimit connections, TimeProvider time)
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
            if (OperatingSystem.IsLinux() && TryIgnoreNewConnections(listener))
                await Task.Delay(HandshakeTime, time, CancellationToken.None);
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

    /// <summary>
    /// Drops the first packet of each connection, with SO_ATTACH_FILTER of socket(7). The client sends it again after a
    /// second, and is then refused.
    /// </summary>
    private static unsafe bool TryIgnoreNewConnections(Socket listener)
    {
        const int SocketLevel = 1, AttachFilter = 26;
        const ushort LoadByte = 0x30, JumpIfSet = 0x45, KeepBytes = 0x06;
        const uint TcpFlags = 13, Syn = 0x02;
        const int Length = 4;

        // A BPF program: load the flags of TCP. If SYN is set, keep no byte of the packet, and otherwise all.
        var steps = stackalloc FilterStep[Length]
        {
            new(LoadByte, 0, 0, TcpFlags),
            new(JumpIfSet, SkipIfTrue: 0, SkipIfFalse: 1, Syn),
            new(KeepBytes, 0, 0, 0),
            new(KeepBytes, 0, 0, uint.MaxValue),
        };
        try
        {
            listener.SetRawSocketOption(SocketLevel, AttachFilter, MemoryMarshal.AsBytes<nint>([Length, (nint)steps]));
            return true;
        }
        catch (SocketException)
        {
            // Some sandboxes have no filters.
            return false;
        }
    }

    /// <summary>struct sock_filter.</summary>
    private readonly record struct FilterStep(ushort Code, byte SkipIfTrue, byte SkipIfFalse, uint Value);
}
