using System.Collections.Concurrent;
using System.Net;
using Grpc.Core;
using Grpc.Net.Client;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>One HTTP/2 connection to each peer's address, for all calls between daemons.</summary>
internal sealed class PeerChannels(
    TimeSpan connectTimeout,
    Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? tls = null,
    AddressBook? addresses = null)
    : IPeerDialer, IDisposable
{
    private static readonly TimeSpan KeepAliveDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan KeepAliveTimeout = TimeSpan.FromSeconds(2);

    // The callers already wait between attempts, so the channel must not add a long wait of its own.
    private static readonly TimeSpan ReconnectBackoff = TimeSpan.FromMilliseconds(50);
    private const int WindowBytes = 1024 * 1024;

    // One entry for each address in a membership, in the configuration or in an addPeer request.
    private readonly ConcurrentDictionary<string, Lazy<GrpcChannel>> _channels = new(StringComparer.Ordinal);

    /// <summary>Called with the address and the reason if only one side of a call uses TLS.</summary>
    public Action<string, string>? TlsDiffers { get; init; }

    public Task<IdentifyReply> IdentifyAsync(
        string address, IdentifyRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, call => ClientOf(address).IdentifyAsync(request, call), cancellationToken);

    public Task<MemberReply> ChangeMembersAsync(
        string address, MemberRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, call => ClientAt(address).ChangeMembersAsync(request, call), cancellationToken);

    public Task<StatusReply> StatusAsync(string address, StatusRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, call => ClientAt(address).StatusAsync(request, call), cancellationToken);

    public Task<ProbeReply> ProbeServiceAsync(
        string address, ProbeRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, call => ClientAt(address).ProbeServiceAsync(request, call), cancellationToken);

    public Task<TestReply> TestCallbackAsync(
        string address, TestRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, call => ClientAt(address).TestCallbackAsync(request, call), cancellationToken);

    public void Dispose()
    {
        foreach (var channel in _channels.Values.Where(static channel => channel.IsValueCreated))
            channel.Value.Dispose();
        _channels.Clear();
    }

    private async Task<T> CallAsync<T>(
        string address, Func<CallOptions, AsyncUnaryCall<T>> start, CancellationToken cancellationToken)
    {
        try
        {
            return await start(new CallOptions(cancellationToken: cancellationToken));
        }
        catch (RpcException failure)
        {
            if (PeerCallException.TlsDifferenceOf(failure) is { } difference)
                TlsDiffers?.Invoke(address, difference);
            throw PeerCallException.Of(address, failure);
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

    /// <summary>
    /// Returns a client for the member that has this address in the log, even if it has moved. IdentifyAsync must not
    /// use this: it asks who is at exactly the given address.
    /// </summary>
    private ClusterPeer.ClusterPeerClient ClientAt(string address) => ClientOf(addresses?.Of(address) ?? address);

    private ClusterPeer.ClusterPeerClient ClientOf(string address) =>
        new(_channels.GetOrAdd(address, static (key, self) => new(() => self.Connect(key)), this).Value);

    private GrpcChannel Connect(string address)
    {
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = connectTimeout,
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
        if (tls is not null)
            handler.ConnectCallback = tls;
        return GrpcChannel.ForAddress($"{(tls is null ? "http" : "https")}://{address}", new()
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

/// <summary>Calls other daemons. Thread-safe. Every failure of a call is a <see cref="PeerCallException"/>.</summary>
internal interface IPeerDialer
{
    Task<IdentifyReply> IdentifyAsync(string address, IdentifyRequest request, CancellationToken cancellationToken);

    Task<MemberReply> ChangeMembersAsync(string address, MemberRequest request, CancellationToken cancellationToken);

    Task<StatusReply> StatusAsync(string address, StatusRequest request, CancellationToken cancellationToken);

    Task<ProbeReply> ProbeServiceAsync(string address, ProbeRequest request, CancellationToken cancellationToken);

    Task<TestReply> TestCallbackAsync(string address, TestRequest request, CancellationToken cancellationToken);
}

/// <summary>The question that a member asks to learn which node is at an address.</summary>
internal static class PeerProbe
{
    /// <exception cref="OperationCanceledException">There was no answer within the connect timeout.</exception>
    public static async Task<IdentifyReply> ProbeAsync(
        this IPeerDialer dialer, string address, NodeId self, PeerOptions options, TimeProvider time,
        CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(options.ConnectTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        var request = new IdentifyRequest
        {
            NodeId = self.Value, Address = options.Address, SharedSecret = options.SharedSecret,
        };
        return await dialer.IdentifyAsync(address, request, either.Token);
    }

    /// <summary>
    /// Whether a member still runs at its address in the log. Then a node with its id at another address is a copy.
    /// </summary>
    public static async Task<bool> StillAnswersAsync(
        this IPeerDialer dialer, Member member, NodeId self, PeerOptions options, TimeProvider time,
        CancellationToken cancellationToken) =>
        await dialer.TryProbeAsync(member.Address, self, options, time, cancellationToken) is { } node
        && node.NodeId == member.Id.Value && node.Address == member.Address;

    /// <summary>Returns null if there was no answer, for whatever reason.</summary>
    public static async Task<IdentifyReply?> TryProbeAsync(
        this IPeerDialer dialer, string address, NodeId self, PeerOptions options, TimeProvider time,
        CancellationToken cancellationToken)
    {
        try
        {
            return await dialer.ProbeAsync(address, self, options, time, cancellationToken);
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }
}

/// <summary>A call to a peer failed because it was unreachable, the connection broke, or the peer refused.</summary>
internal sealed class PeerCallException(string message, bool refused, Exception? inner = null)
    : IOException(message, inner)
{
    /// <summary>The error code of HTTP/2 with which a node refuses callers without TLS.</summary>
    public const byte TlsRequired = 0xc;

    private const string TlsAdvice = "set [tls] peer_cert, peer_key and peer_ca on all nodes or on none";

    /// <summary>Whether the peer rejected this node's secret. Then somebody must correct the configuration.</summary>
    public bool Refused { get; } = refused;

    public static PeerCallException Of(string address, RpcException failure) => new(
        $"{address}: {TlsDifferenceOf(failure) ?? failure.Status.Detail}",
        failure.StatusCode is StatusCode.PermissionDenied or StatusCode.Unauthenticated,
        failure);

    public static string? TlsDifferenceOf(RpcException failure) =>
        failure.Status.DebugException?.GetBaseException() switch
        {
            HttpProtocolException { ErrorCode: TlsRequired } => $"it uses TLS, and this node does not; {TlsAdvice}",
            ProtocolViolationException => $"it does not use TLS, and this node does; {TlsAdvice}",
            _ => null,
        };
}
