using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Net.Client;

namespace XCron.Raft.Grpc;

/// <summary>A separate connection to a peer over HTTP/2, with TLS if it is configured.</summary>
internal static class PeerChannel
{
    public static GrpcChannel Create(string address, Lane lane, GrpcTransportOptions options, PeerDialer dialer)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectTimeout = options.ConnectTimeout,
            ConnectCallback = dialer.ConnectAsync,
            EnableMultipleHttp2Connections = false,

            // Only pings show that a firewall drops the packets. Behind entries, they can take longer.
            KeepAlivePingDelay = TimeSpan.FromSeconds(lane == Lane.Control ? 1 : 5),
            KeepAlivePingTimeout = TimeSpan.FromSeconds(lane == Lane.Control ? 3 : 5),
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
        };

        // The handler leaves a connection alone if the dialer has already secured it.
        var scheme = options.PeerTls is null ? "http" : "https";
        return GrpcChannel.ForAddress($"{scheme}://{address}", new GrpcChannelOptions
        {
            HttpHandler = handler,
            DisposeHttpClient = true,
            MaxReceiveMessageSize = GrpcTransportOptions.MaxMessageBytes,
            MaxSendMessageSize = GrpcTransportOptions.MaxMessageBytes,

            // The lane reconnects by itself, so the channel must not add another wait.
            InitialReconnectBackoff = options.MinBackoff,
            MaxReconnectBackoff = options.MaxBackoff,
        });
    }
}

/// <summary>
/// Opens connections to one address. The system's DNS lookup blocks a thread until a DNS server responds, often for 10
/// s or more. .NET uses a thread of the thread pool for this. On a machine with two cores, two such lookups would block
/// everything else in the pool. So lookups run on a separate thread here. While DNS fails, the last known addresses are
/// used. This is safe, because the handshake checks which node has answered.
/// </summary>
internal sealed class PeerDialer(GrpcTransportOptions options)
{
    private readonly PeerAddresses _addresses = new(options.TimeProvider);

    // The current or last lookup. A channel opens one connection at a time.
    private Task<IPAddress[]>? _lookup;

    // Written by lookups, read by attempts to connect.
    private volatile IPAddress[]? _known;

    // Written by attempts to connect, read by the lane.
    private volatile string? _nameProblem;

    /// <summary>
    /// Why DNS gave the last attempt no address, or null. gRPC reports such failures without their cause.
    /// </summary>
    public string? NameProblem => _nameProblem;

    public static Task<IPAddress[]> OnOwnThreadAsync(Func<IPAddress[]> lookUp) => Task.Factory.StartNew(
        lookUp,
        CancellationToken.None,
        TaskCreationOptions.LongRunning | TaskCreationOptions.DenyChildAttach,
        TaskScheduler.Default);

    /// <summary>Whether DNS works and has no such name. Another machine may have its old address by now.</summary>
    public static bool IsNameGone(SocketException failure) =>
        failure.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData;

    public async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var (host, port) = (context.DnsEndPoint.Host, context.DnsEndPoint.Port);
        var addresses = IPAddress.TryParse(host, out var literal)
            ? [literal]
            : await FindAsync(host, cancellationToken).ConfigureAwait(false);
        var socket = await _addresses.ConnectAsync(addresses, port, cancellationToken).ConfigureAwait(false);
        Stream? stream = null;
        FirstByteStream? plain = null;
        try
        {
            if (options.PeerTls is not { } tls)
                return new NetworkStream(socket, ownsSocket: true);

            var secured = new SslStream(plain = new FirstByteStream(socket));
            stream = secured;
            var client = tls(host);
            client.ApplicationProtocols ??= [SslApplicationProtocol.Http2];
            await secured.AuthenticateAsClientAsync(client, cancellationToken).ConfigureAwait(false);
            return secured;
        }
        catch (Exception failure)
        {
            if (stream is not null)
                await stream.DisposeAsync().ConfigureAwait(false);
            socket.Dispose();
            if (failure is AuthenticationException && plain is { IsNotTls: true })
                throw new ProtocolViolationException("It does not use TLS, and this node does.");
            throw;
        }
    }

    /// <summary>If an attempt is aborted, the next one uses its lookup.</summary>
    public async Task<IPAddress[]> FindAsync(string host, CancellationToken cancellationToken)
    {
        if (_lookup is null or { IsCompleted: true })
            _lookup = OnOwnThreadAsync(() => _known = options.LookUp(host));

        var known = _known;
        var patience = known is null ? Timeout.InfiniteTimeSpan : options.ConnectTimeout / 4;
        _nameProblem = $"DNS has not answered for {host}";
        try
        {
            var found = await _lookup.WaitAsync(patience, options.TimeProvider, cancellationToken)
                .ConfigureAwait(false);
            _nameProblem = null;
            return found;
        }
        catch (TimeoutException) when (known is not null)
        {
            return known;
        }
        catch (SocketException failure)
        {
            _nameProblem = $"the DNS lookup of {host} failed: {failure.Message}";
            if (known is null || IsNameGone(failure))
                throw;
            return known;
        }
    }

    /// <summary>SslStream has the same exception for a peer without TLS as for a refused certificate.</summary>
    private sealed class FirstByteStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        private const byte AlertRecord = 0x15;
        private const byte HandshakeRecord = 0x16;

        private byte? _first;

        public bool IsNotTls => _first is not (null or AlertRecord or HandshakeRecord);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _first is null ? ReadFirstAsync(buffer, cancellationToken) : base.ReadAsync(buffer, cancellationToken);

        private async ValueTask<int> ReadFirstAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            var count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            _first = count > 0 ? buffer.Span[0] : null;
            return count;
        }
    }
}
