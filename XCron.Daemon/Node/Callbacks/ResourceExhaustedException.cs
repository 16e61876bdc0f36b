using System.Net.Sockets;
using System.Security.Authentication;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// This machine lacked something to connect, so nothing was sent to the target. This is not a failure of the task, and
/// the attempt is repeated.
/// </summary>
internal sealed class ResourceExhaustedException(string what, Exception? cause = null) : IOException(what, cause)
{
    private static readonly string NoDescriptor = RunErrors.NoDescriptor.English;

    /// <summary>The resource that this machine lacks, if this caused the failure before the request was sent.</summary>
    public static ResourceExhaustedException? Behind(Exception failure) => failure switch
    {
        ResourceExhaustedException shortage => shortage,
        SocketException socket => socket.SocketErrorCode switch
        {
            SocketError.TooManyOpenSockets => new ResourceExhaustedException(NoDescriptor, failure),
            SocketError.NoBufferSpaceAvailable =>
                new ResourceExhaustedException(RunErrors.NoSocketMemory.English, failure),

            // A DNS lookup opens files and sockets. If it cannot, it reports that the host does not exist.
            SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData or SocketError.NoRecovery
                or SocketError.SocketError => OfNow(failure),
            _ => null,
        },

        // A TLS handshake reads the root certificates of the machine. If it cannot open them, it trusts no certificate.
        AuthenticationException => OfNow(failure),
        _ => failure.InnerException is { } inner ? Behind(inner) : null,
    };

    /// <summary>The shortage if no file descriptor is free at the moment, otherwise null.</summary>
    public static ResourceExhaustedException? OfNow(Exception? failure = null)
    {
        try
        {
            new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp).Dispose();
            return null;
        }
        catch (SocketException none) when (none.SocketErrorCode == SocketError.TooManyOpenSockets)
        {
            return new ResourceExhaustedException(NoDescriptor, failure ?? none);
        }
    }
}
