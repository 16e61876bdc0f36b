using System.Net;
using System.Net.Sockets;

namespace XCron.Raft.Grpc;

/// <summary>
/// Connects to the address of one peer that answers first. A name such as localhost has several, and some are silent.
/// </summary>
internal sealed class PeerAddresses(TimeProvider time)
{
    /// <summary>SIO_TCP_INITIAL_RTO of Windows.</summary>
    private const int InitialRetries = unchecked((int)0x98000011);

    /// <summary>How long an address can be silent before the next one is tried too. A failure does not wait.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(200);

    /// <summary>The usual time for the first packet, and no second one.</summary>
    private static readonly byte[] NoRetries = [0xFF, 0xFF, 0xFE, 0];

    // Where the peer was last reached. Written and read by attempts to connect.
    private volatile IPAddress? _reached;

    /// <exception cref="SocketException">All addresses have failed, or the one that had answered now refuses.
    /// </exception>
    public async Task<Socket> ConnectAsync(IPAddress[] addresses, int port, CancellationToken cancellationToken)
    {
        var waiting = new Queue<IPAddress>(addresses.OrderByDescending(address => address.Equals(_reached)));
        Dictionary<Task<Socket>, IPAddress> racing = [];
        var failure = new SocketException((int)SocketError.NoData);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            while (waiting.Count + racing.Count > 0)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (waiting.TryDequeue(out var next))
                    racing.Add(ConnectAsync(next, port, over.Token), next);
                var first = Task.WhenAny(racing.Keys);
                await ((Task)first)
                    .WaitAsync(waiting.Count > 0 ? HeadStart : Timeout.InfiniteTimeSpan, time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!first.IsCompleted)
                    continue;

                var ended = await first.ConfigureAwait(false);
                racing.Remove(ended, out var address);
                try
                {
                    var socket = await ended.ConfigureAwait(false);
                    _reached = address;
                    return socket;
                }
                catch (SocketException failed) when (!HasExited(address!, failed))
                {
                    failure = failed;
                }
            }

            throw failure;
        }
        finally
        {
            await over.CancelAsync().ConfigureAwait(false);
            foreach (var loser in racing.Keys)
            {
                await ((Task)loser).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (loser.IsCompletedSuccessfully)
                    (await loser.ConfigureAwait(false)).Dispose();
            }
        }
    }

    private static async Task<Socket> ConnectAsync(IPAddress address, int port, CancellationToken cancellationToken)
    {
        address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            BelieveFirstRefusal(socket);
            await socket.ConnectAsync(address, port, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Windows repeats a refused connection for 2 s. A dead leader would then be noticed no sooner than a silent one.
    /// </summary>
    private static void BelieveFirstRefusal(Socket socket)
    {
        try
        {
            if (OperatingSystem.IsWindows())
                socket.IOControl(InitialRetries, NoRetries, optionOutValue: null);
        }
        catch (SocketException)
        {
            // Older versions lack it. They wait for the election timeout.
        }
    }

    /// <summary>
    /// A refusal where the peer was shows that its process has ended, and a silent address must not delay that news.
    /// The next attempt tries all addresses again.
    /// </summary>
    private bool HasExited(IPAddress address, SocketException failure)
    {
        if (failure.SocketErrorCode != SocketError.ConnectionRefused || !address.Equals(_reached))
            return false;
        _reached = null;
        return true;
    }
}
