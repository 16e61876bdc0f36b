using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Keeps new connections away from a listening socket on Linux. Those that have begun their handshake still complete,
/// and can be accepted. There are two ways, because each needs a capability on some kernels, and xcron has none.
/// </summary>
internal static class NewConnections
{
    // The numbers of socket(7).
    private const int SocketLevel = 1;
    private const int AttachFilter = 26;
    private const int BindToInterfaceIndex = 62;

    /// <summary>
    /// Binds the socket to a network interface that does not exist, so that a new connection is refused at once. Since
    /// Linux 5.7, this needs no capability.
    /// </summary>
    public static bool TryRefuse(Socket listener) =>
        TrySet(listener, BindToInterfaceIndex, BitConverter.GetBytes(int.MaxValue));

    /// <summary>
    /// Drops the first packet of each connection. The client sends it again after a second, and finds the port closed.
    /// This is for older kernels. Current ones demand CAP_NET_ADMIN for a filter on TCP.
    /// </summary>
    public static unsafe bool TryIgnore(Socket listener)
    {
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
        return TrySet(listener, AttachFilter, MemoryMarshal.AsBytes<nint>([Length, (nint)steps]));
    }

    private static bool TrySet(Socket listener, int option, ReadOnlySpan<byte> value)
    {
        try
        {
            listener.SetRawSocketOption(SocketLevel, option, value);
            return true;
        }
        catch (SocketException)
        {
            // The kernel does not have the option, or does not allow it.
            return false;
        }
    }

    /// <summary>struct sock_filter.</summary>
    private readonly record struct FilterStep(ushort Code, byte SkipIfTrue, byte SkipIfFalse, uint Value);
}
