using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Knows the services that refuse one connection after another. In the HTTP client, each refusal throws a dozen times,
/// which costs more than several successful runs. So an attempt first tries such a port with a bare socket.
/// Thread-safe.
/// </summary>
internal sealed class ClosedPorts(TimeProvider time)
{
    private const int MaxServices = 1024;

    /// <summary>A load balancer with one bad instance does not refuse so many in a row.</summary>
    private const int MinRefusals = 16;

    /// <summary>A slower answer is left to the HTTP client, with its time limits.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<(string Host, int Port), int> _refusals = [];

    public bool Has(Uri url) => _refusals.GetValueOrDefault((url.IdnHost, url.Port)) >= MinRefusals;

    public void NoteRefusal(string host, int port)
    {
        var inRow = _refusals.AddOrUpdate((host, port), 1, static (_, count) => Math.Min(count + 1, MinRefusals));
        if (inRow == 1 && _refusals.Count > MaxServices)
            _refusals.Clear();
    }

    public void Forget(string host, int port) => _refusals.TryRemove((host, port), out _);

    /// <summary>Whether the address refuses a connection now. One that it accepts is closed at once.</summary>
    public async ValueTask<bool> RefusesAsync(IPAddress address, int port, CancellationToken cancellationToken)
    {
        using var connecting = new SocketAsyncEventArgs { RemoteEndPoint = new IPEndPoint(address, port) };
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        connecting.Completed += (_, _) => ended.SetResult();
        if (socket.ConnectAsync(connecting))
        {
            await ended.Task.WaitAsync(Patience, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return connecting.SocketError == SocketError.ConnectionRefused;
    }
}

/// <summary>Stands for the response to an attempt whose connection was refused.</summary>
internal sealed class ClosedPortResponse : HttpResponseMessage;
