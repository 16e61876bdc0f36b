using System.Collections.Concurrent;
using System.Net;
using Grpc.Core;
using Grpc.Net.Client;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Grpc;

/// <summary>One HTTP/2 connection to each peer's address, for all calls outside the log. Thread-safe.</summary>
internal sealed class PeerChannels(
    MemberOptions options, GrpcTransportOptions transport, AddressBook addresses, ClusterTrace trace)
    : IMemberDialer, IDisposable
{
    private const int WindowBytes = 1024 * 1024;

    /// <summary>The error code of HTTP/2 with which a server refuses callers without TLS (RFC 9113).</summary>
    private const long InadequateSecurity = 0xc;

    private static readonly TimeSpan KeepAliveDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan KeepAliveTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RemindInterval = TimeSpan.FromMinutes(1);

    // The callers already wait between attempts, so the channel must not add a long wait of its own.
    private static readonly TimeSpan ReconnectBackoff = TimeSpan.FromMilliseconds(50);

    // One entry for each address in a membership, in the configuration or in a request to add a node.
    private readonly ConcurrentDictionary<string, Lazy<GrpcChannel>> _channels = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, long> _toldAt = new(StringComparer.Ordinal);

    public Task<IdentifyReply> IdentifyAsync(
        string address, IdentifyRequest request, CancellationToken cancellationToken) => CallAsync(
        address,
        address,
        (invoker, call) => new ClusterPeer.ClusterPeerClient(invoker).IdentifyAsync(request, call),
        cancellationToken);

    public Task<MemberReply> ChangeMembersAsync(
        string address, MemberRequest request, CancellationToken cancellationToken) => CallAsync(
        address,
        (invoker, call) => new ClusterPeer.ClusterPeerClient(invoker).ChangeMembersAsync(request, call),
        cancellationToken);

    /// <summary>Calls the member that has this address in the log, even if it has moved.</summary>
    public Task<T> CallAsync<T>(
        string address, Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> start, CancellationToken cancellationToken) =>
        CallAsync(address, addresses.Of(address), start, cancellationToken);

    public void Dispose()
    {
        foreach (var channel in _channels.Values.Where(static channel => channel.IsValueCreated))
            channel.Value.Dispose();
        _channels.Clear();
    }

    private async Task<T> CallAsync<T>(
        string address, string location, Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> start,
        CancellationToken cancellationToken)
    {
        try
        {
            var channel = _channels.GetOrAdd(location, static (key, self) => new(() => self.Connect(key)), this).Value;
            return await start(channel.CreateCallInvoker(), new CallOptions(cancellationToken: cancellationToken))
                .ConfigureAwait(false);
        }
        catch (RpcException failure)
        {
            var difference = TlsDifferenceOf(failure);
            if (difference is not null)
                Remind(address, difference);
            throw PeerCallException.Of(address, failure, difference);
        }
        catch (OperationCanceledException failure) when (!cancellationToken.IsCancellationRequested)
        {
            // This is how gRPC reports the connect timeout, and a call that the peer has cancelled.
            throw new PeerCallException($"{address}: no answer", refused: false, failure);
        }
        catch (UriFormatException failure)
        {
            throw new PeerCallException($"{address}: {failure.Message}", refused: false, failure);
        }
    }

    private string? TlsDifferenceOf(RpcException failure) => failure.Status.DebugException?.GetBaseException() switch
    {
        HttpProtocolException { ErrorCode: InadequateSecurity } =>
            $"it uses TLS, and this node does not; set {options.Terms.Tls} on all nodes or on none",
        ProtocolViolationException =>
            $"it does not use TLS, and this node does; set {options.Terms.Tls} on all nodes or on none",
        _ => null,
    };

    private void Remind(string address, string difference)
    {
        var time = transport.TimeProvider;
        if (_toldAt.TryGetValue(address, out var told) && time.GetElapsedTime(told) < RemindInterval)
            return;

        _toldAt[address] = time.GetTimestamp();
        trace.TlsDiffers(address, difference);
    }

    private GrpcChannel Connect(string address)
    {
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = options.ConnectTimeout,
            ConnectCallback = new PeerDialer(transport).ConnectAsync,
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
        return GrpcChannel.ForAddress($"{(transport.PeerTls is null ? "http" : "https")}://{address}", new()
        {
            HttpHandler = handler,
            DisposeHttpClient = true,
            ThrowOperationCanceledOnCancellation = true,
            MaxRetryAttempts = 1,
            InitialReconnectBackoff = ReconnectBackoff,
            MaxReconnectBackoff = ReconnectBackoff,
        });
    }
}
