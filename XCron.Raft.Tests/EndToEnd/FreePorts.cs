using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Loopback ports that were free a moment ago, none of them twice: tests run side by side.</summary>
internal static class FreePorts
{
    // Below those that Linux takes for outgoing connections (ip(7): ip_local_port_range), of which there are many here:
    // one of them may take a port between its choice and the server's start.
    private const int First = 10_000;
    private const int End = 32_000;

    // A UDP socket with the same number reserves a port against other test runs until this process ends.
    private static readonly ConcurrentBag<Socket> Reservations = [];

    private static int _last = RandomNumberGenerator.GetInt32(End - First);

    public static int[] Take(int count)
    {
        var ports = new List<int>();
        for (var tries = 0; ports.Count < count; tries++)
        {
            if (tries == End - First)
                throw new InvalidOperationException($"No {count} ports from {First} to {End} are free.");

            var port = First + (Interlocked.Increment(ref _last) % (End - First));
            if (TryReserve(port))
                ports.Add(port);
        }

        return [.. ports];
    }

    public static string NextAddress() => $"127.0.0.1:{Take(1)[0]}";

    private static bool TryReserve(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        var reservation = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            reservation.Bind(listener.LocalEndpoint);
            listener.Start();
            Reservations.Add(reservation);
            return true;
        }
        catch (SocketException taken) when (taken.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            reservation.Dispose();
            return false;
        }
    }
}
