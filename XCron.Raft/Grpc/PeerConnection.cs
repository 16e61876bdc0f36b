using Grpc.Core;
using Grpc.Net.Client;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Grpc;

/// <summary>
/// A gRPC channel whose calls all reach the process in <see cref="Node"/>. An ordinary channel reconnects unnoticed,
/// and the address may lead to another node by then. Thread-safe.
/// </summary>
internal sealed class PeerConnection : IDisposable
{
    private const int WindowBytes = 1024 * 1024;
    private const string Ended = "the connection has ended";

    private static readonly TimeSpan KeepAliveDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan KeepAliveTimeout = TimeSpan.FromSeconds(2);

    // The callers already wait between attempts, so the channel must not add a long wait of its own.
    private static readonly TimeSpan ReconnectBackoff = TimeSpan.FromMilliseconds(50);

    private readonly GrpcChannel _channel;
    private readonly Lock _gate = new();

    // The calls in progress, and one for the creator. Changed by all of them.
    private int _holders = 1;

    // Written by attempts to connect and by calls, read by later ones. The gate orders the last two.
    private volatile bool _hasConnected;
    private volatile bool _hasEnded;
    private volatile IdentifyReply? _node;

    public PeerConnection(string address, PeerDialer dialer, MemberOptions options, GrpcTransportOptions transport)
    {
        Dialer = dialer;
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = options.ConnectTimeout,
            ConnectCallback = ConnectOnceAsync,
            KeepAlivePingDelay = KeepAliveDelay,
            KeepAlivePingTimeout = KeepAliveTimeout,
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            EnableMultipleHttp2Connections = true,
            InitialHttp2StreamWindowSize = WindowBytes,
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
        };
        _channel = GrpcChannel.ForAddress($"{(transport.PeerTls is null ? "http" : "https")}://{address}", new()
        {
            HttpHandler = handler,
            DisposeHttpClient = true,
            ThrowOperationCanceledOnCancellation = true,
            MaxRetryAttempts = 1,
            InitialReconnectBackoff = ReconnectBackoff,
            MaxReconnectBackoff = ReconnectBackoff,
        });
    }

    public PeerDialer Dialer { get; }

    public CallInvoker Invoker => _channel.CreateCallInvoker();

    /// <summary>Whether the connection takes no more calls, because it is closed or has too many.</summary>
    public bool HasEnded => _hasEnded;

    /// <summary>Who is at the other end. Null if nobody has asked yet.</summary>
    public IdentifyReply? Node => _node;

    /// <summary>Whether a call was not sent, because its connection had ended.</summary>
    public static bool HadEnded(RpcException failure) =>
        failure.Status.DebugException?.GetBaseException() is EndedException;

    public async Task<IdentifyReply> IdentifyAsync(IdentifyRequest request, CancellationToken cancellationToken)
    {
        var node = await new ClusterPeer.ClusterPeerClient(Invoker)
            .IdentifyAsync(request, cancellationToken: cancellationToken).ConfigureAwait(false);
        lock (_gate)
        {
            return _hasEnded
                ? throw new RpcException(new Status(StatusCode.Unavailable, Ended, new EndedException()))
                : _node = node;
        }
    }

    public void Hold() => Interlocked.Increment(ref _holders);

    /// <summary>The last holder closes the connection.</summary>
    public void Release()
    {
        if (Interlocked.Decrement(ref _holders) == 0)
            Dispose();
    }

    public void Dispose() => _channel.Dispose();

    private async ValueTask<Stream> ConnectOnceAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        // While no node is known, let the handler try again. Only its last attempt says why a server refuses.
        lock (_gate)
        {
            _hasEnded = _hasConnected;
            if (_node is not null)
                throw new EndedException();
        }

        var stream = await Dialer.ConnectAsync(context, cancellationToken).ConfigureAwait(false);
        _hasConnected = true;
        return stream;
    }

    private sealed class EndedException() : IOException(Ended);
}
