using System.Net;
using System.Net.Sockets;

namespace XCron.Daemon.Platform.Network;

/// <summary>
/// Opens the outgoing TCP connections of the daemon and the command line, except those between nodes. Each has TCP
/// keepalive, because a firewall or a NAT can forget a connection that is silent while the other side works.
/// </summary>
internal static class Dialer
{
    private static readonly (SocketOptionLevel Level, SocketOptionName Name, int Value)[] KeepAlive =
    [
        // The first probe goes out after 10 s of silence, and another one every 15 s.
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 10),
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 15),

        // The most that Linux allows. Lost probes then end a connection only after 127 times 15 s, about half an hour,
        // which is longer than the longest timeout of a callback.
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 127),
        (SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1),
    ];

    /// <summary>For <see cref="SocketsHttpHandler.ConnectCallback"/>. Tries the addresses side by side.</summary>
    /// <returns>A <see cref="NetworkStream"/>.</returns>
    public static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var host = context.DnsEndPoint.Host;
        var port = context.DnsEndPoint.Port;
        var addresses = IPAddress.TryParse(host, out var literal)
            ? [literal.IsIPv4MappedToIPv6 ? literal.MapToIPv4() : literal]
            : await Dns.GetHostAddressesAsync(host, cancellationToken);
        if (addresses.Length == 0)
            throw new SocketException((int)SocketError.HostNotFound);

        return await AddressRace.RunAsync(
            addresses, preference: null,
            async (address, token) => new NetworkStream(await ConnectAsync(address, port, token), ownsSocket: true),
            TimeProvider.System, cancellationToken);
    }

    public static async Task<Socket> ConnectAsync(IPAddress address, int port, CancellationToken cancellationToken)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(new IPEndPoint(address, port), cancellationToken);
            AskForKeepAlive(socket);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static void AskForKeepAlive(Socket socket)
    {
        foreach (var (level, name, value) in KeepAlive)
        {
            try
            {
                socket.SetSocketOption(level, name, value);
            }
            catch (Exception lacking) when (lacking is SocketException or PlatformNotSupportedException)
            {
                // Some systems and sandboxes lack an option. The connection works without it.
            }
        }
    }
}
