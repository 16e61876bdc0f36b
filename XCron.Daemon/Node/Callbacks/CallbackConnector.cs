using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Platform;
using XCron.Daemon.Platform.Network;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Opens connections for callbacks. The rules are checked for the exact IP address of the connection, so a host name
/// that resolves to a different address the second time cannot get around them.
/// </summary>
internal sealed class CallbackConnector(
    CallbackRules rules, NameLookups names, CallbackTls tls, CallbackProxy? proxy, TimeProvider time,
    Action<TaskDefinition>? connectsSlowly)
{
    /// <summary>How long to wait for the address of a host behind the proxy. Often, only the proxy knows it.</summary>
    private static readonly TimeSpan LookupLimitBehindProxy = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProbeListens = TimeSpan.FromMilliseconds(100);

    // The address of each connection that goes through no proxy.
    private readonly ConditionalWeakTable<Stream, IPAddress> _addresses = [];
    private readonly ClosedPorts _closed = new(time);

    // The number of open connections, including idle ones. Changed when a connection is opened or closed, and read
    // before each request.
    private int _open;

    public static CallbackConnector Of(SenderOptions options, TimeProvider time, ILogger logger) => new(
        new CallbackRules(options.AllowedNetworks, options.DeniedNetworks),
        new NameLookups(options.LookUp, time, logger),
        options.Tls,
        options.Proxy,
        time,
        options.ConnectsSlowly);

    /// <summary>A plain connection for another protocol than HTTP.</summary>
    public ValueTask<Stream> OpenAsync(Uri server, CancellationToken cancellationToken) => proxy?.Serves(server) == true
        ? ConnectByProxyAsync(proxy, server, cancellationToken)
        : ConnectToHostAsync(
            new DnsEndPoint(server.IdnHost, server.Port), rules.Allows, attempt: null, cancellationToken);

    /// <summary>
    /// Creates the HTTP handler for these connections. Idle connections are kept for their target, and there can be
    /// thousands of targets. Above the limit, connections are closed after each request to save file descriptors.
    /// </summary>
    /// <param name="newHandler">Makes a pool of connections. Each <see cref="ServiceAccount"/> gets its own.</param>
    /// <param name="mostKept">The limit for all pools together.</param>
    public HttpMessageHandler Bound(Func<SocketsHttpHandler> newHandler, int mostKept) => new BoundHandler(
        () =>
        {
            var handler = newHandler();
            handler.ConnectCallback = (context, token) => ConnectAsync(context.InitialRequestMessage, token);
            handler.PlaintextStreamFilter = (made, _) => ValueTask.FromResult<Stream>(new CallbackStream(
                made.PlaintextStream, _addresses.TryGetValue(made.PlaintextStream, out var address) ? address : null));
            handler.UseProxy = proxy is not null;
            handler.Proxy = proxy;
            return handler;
        },
        proxy,
        () => Volatile.Read(ref _open) > mostKept,
        this);

    /// <summary>Opens the connection for a request. For https, it also completes the TLS handshake.</summary>
    /// <exception cref="ResourceExhaustedException">This machine has no free port or file descriptor.</exception>
    private async ValueTask<Stream> ConnectAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var target = request.RequestUri!;
        var endPoint = new DnsEndPoint(target.IdnHost, target.Port);
        var isEncrypted = target.Scheme == Uri.UriSchemeHttps;
        if (isEncrypted && !OpenSsl.IsThere)
            throw new ResourceExhaustedException($"https needs {OpenSsl.Missing}");
        var own = request.Options.TryGetValue(ServiceAccount.Option, out var account)
            ? account.Tls.Value
            : tls;
        try
        {
            var attempt = request as AttemptRequest;
            await using var slow = attempt is null || connectsSlowly is null
                ? null
                : time.CreateTimer(_ => connectsSlowly(attempt.Definition), null, SlowAfter, Timeout.InfiniteTimeSpan);
            var isDirect = proxy is null || !proxy.Serves(target);
            var connection = isDirect
                ? await ConnectToHostAsync(endPoint, rules.Allows, attempt, cancellationToken)
                : await ConnectByProxyAsync(proxy!, target, cancellationToken);
            var stream = isEncrypted
                ? await ((CountedStream)connection).SecureAsync(own, endPoint, cancellationToken)
                : connection;
            if (isDirect)
                _addresses.Add(stream, ((CountedStream)connection).Address);
            return stream;
        }
        catch (Exception failure) when (ResourceExhaustedException.Behind(failure) is { } shortage)
        {
            throw shortage;
        }
    }

    /// <summary>
    /// Listens for a moment. TLS 1.3 refuses a client only after the handshake, and so does a sidecar proxy.
    /// </summary>
    private async Task<HttpResponseMessage> ProbeAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        await using var connection = await ConnectAsync(request, cancellationToken);
        using var moment = new CancellationTokenSource(ProbeListens, time);
        try
        {
            if (await connection.ReadAsync(new byte[1], moment.Token) == 0)
                throw new CallbackRefusedException(RunErrors.ClosedAtOnce.English);
        }
        catch (OperationCanceledException)
        {
            // The service waits for a request.
        }

        return new HttpResponseMessage();
    }

    /// <summary>
    /// Whether the request is a retry to a host that may have several addresses. It then gets a connection of its own,
    /// because one from the pool may lead to the address that has just failed. This includes a retry without a
    /// preference: its last attempt may have waited for the handshake of another, and so learned no address.
    /// </summary>
    private bool HasChoice(HttpRequestMessage request)
    {
        if (request is not AttemptRequest { IsRetry: true, RequestUri: { } url } retry)
            return false;
        if (url.HostNameType is UriHostNameType.IPv4 or UriHostNameType.IPv6 || proxy?.Serves(url) == true)
            return false;

        // If the addresses of the host are not known, only a retry with a preference for an address counts.
        return names.LastOf(url.IdnHost) is { } known ? known.Count(rules.Allows) > 1 : retry.Preference is not null;
    }

    /// <summary>Tries one of the <see cref="ClosedPorts"/>. Unless it refuses again, it is no longer one.</summary>
    private async ValueTask<bool> IsStillClosedAsync(AttemptRequest attempt, CancellationToken cancellationToken)
    {
        var host = attempt.RequestUri!.IdnHost;
        var port = attempt.RequestUri.Port;
        try
        {
            if (Array.FindAll(await FindAsync(host, cancellationToken), rules.Allows) is [var address]
                && await _closed.RefusesAsync(address, port, cancellationToken))
            {
                attempt.Route?.NoteDialed(address);
                return true;
            }
        }
        catch (SocketException)
        {
            // The usual way meets the same failure, and knows what it means.
        }

        _closed.Forget(host, port);
        return false;
    }

    /// <summary>The rules apply to the target. The proxy can have any address, because the operator chose it.</summary>
    private async ValueTask<Stream> ConnectByProxyAsync(
        CallbackProxy through, Uri target, CancellationToken cancellationToken)
    {
        // The proxy may choose any of the addresses.
        var addresses = await FindBehindProxyAsync(target.IdnHost, cancellationToken);
        if (Array.Find(addresses, address => !rules.Allows(address)) is { } denied)
            throw new CallbackRefusedException(RunErrors.AddressDenied.With(denied));

        Stream? connection = null;
        try
        {
            connection = await ConnectToHostAsync(through.EndPoint, static _ => true, attempt: null, cancellationToken);
            if (target.Scheme != Uri.UriSchemeHttp)
                await through.OpenTunnelAsync(connection, target, cancellationToken);
            return connection;
        }
        catch (Exception failure)
        {
            if (connection is not null)
                await connection.DisposeAsync();
            if (failure.GetBaseException() is SocketException socket
                && ResourceExhaustedException.Behind(failure) is null)
                throw new CallbackRefusedException(RunErrors.Proxy.With(FailureText.OfSocket(socket)));
            throw;
        }
    }

    /// <summary>Empty if this machine cannot resolve the name.</summary>
    private async ValueTask<IPAddress[]> FindBehindProxyAsync(string host, CancellationToken cancellationToken)
    {
        using var patience = new CancellationTokenSource(LookupLimitBehindProxy, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        try
        {
            return await FindAsync(host, linked.Token);
        }
        catch (Exception unknown) when (unknown is SocketException or OperationCanceledException
            && !cancellationToken.IsCancellationRequested)
        {
            return [];
        }
    }

    private async ValueTask<IPAddress[]> FindAsync(string host, CancellationToken cancellationToken) =>
        IPAddress.TryParse(host, out var literal) ? [literal] : await names.FindAsync(host, cancellationToken);

    private async ValueTask<Stream> ConnectToHostAsync(
        DnsEndPoint endPoint, Predicate<IPAddress> allows, AttemptRequest? attempt, CancellationToken cancellationToken)
    {
        var addresses = await FindAsync(endPoint.Host, cancellationToken);
        var allowed = Array.FindAll(addresses, allows);
        if (allowed.Length == 0)
            throw new CallbackRefusedException(addresses.Length == 0
                ? RunErrors.NoAddress.With(endPoint.Host)
                : RunErrors.AddressDenied.With(addresses[0]));

        // If all addresses stay silent, the attempt names the first one.
        attempt?.Route?.NoteDialed((attempt.Preference?.Order(allowed) ?? allowed)[0]);
        try
        {
            var connection = await AddressRace.RunAsync(
                allowed, attempt?.Preference, (address, token) => DialAsync(address, endPoint.Port, token), time,
                cancellationToken);
            _closed.Forget(endPoint.Host, endPoint.Port);
            attempt?.Route?.NoteDialed(((CountedStream)connection).Address);
            return connection;
        }
        catch (SocketException failure) when (failure.Data[nameof(IPAddress)] is IPAddress address)
        {
            if (attempt is not null && allowed.Length == 1 && failure.SocketErrorCode == SocketError.ConnectionRefused)
                _closed.NoteRefusal(endPoint.Host, endPoint.Port);
            attempt?.Route?.NoteDialed(address);
            throw;
        }
    }

    private async Task<Stream> DialAsync(IPAddress address, int port, CancellationToken cancellationToken)
    {
        try
        {
            var socket = await Dialer.ConnectAsync(address, port, cancellationToken);
            Interlocked.Increment(ref _open);
            return new CountedStream(socket, address, () => Interlocked.Decrement(ref _open));
        }
        catch (SocketException none)
            when (none.SocketErrorCode == SocketError.AddressNotAvailable && IsWithinReach(address))
        {
            throw new ResourceExhaustedException(RunErrors.NoPort.English, none);
        }
        catch (Exception failure)
        {
            failure.Data[nameof(IPAddress)] = address;
            throw;
        }
    }

    /// <summary>
    /// Whether this machine can reach the address at all. For example, many containers do not have ::1.
    /// </summary>
    private static bool IsWithinReach(IPAddress address)
    {
        const int AnyPort = 9;
        try
        {
            using var probe = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            probe.Connect(address, AnyPort); // sends nothing
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private sealed class BoundHandler(
        Func<HttpMessageHandler> newPool, CallbackProxy? proxy, Func<bool> areMany, CallbackConnector connector)
        : DelegatingHandler(newPool())
    {
        // The pool of an account that a reload has replaced closes its idle connections, and is then collected.
        private readonly ConditionalWeakTable<ServiceAccount, HttpMessageInvoker> _pools = [];

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request is ConnectionProbe)
                return connector.ProbeAsync(request, cancellationToken);
            return request is AttemptRequest attempt && connector._closed.Has(attempt.RequestUri!)
                ? SendIfOpenAsync(attempt, cancellationToken)
                : SendInPoolAsync(request, cancellationToken);
        }

        private async Task<HttpResponseMessage> SendIfOpenAsync(
            AttemptRequest request, CancellationToken cancellationToken) =>
            await connector.IsStillClosedAsync(request, cancellationToken)
                ? new ClosedPortResponse()
                : await SendInPoolAsync(request, cancellationToken);

        private Task<HttpResponseMessage> SendInPoolAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (areMany())
                request.Headers.ConnectionClose = true;
            proxy?.Authorize(request);
            if (connector.HasChoice(request))
                return SendAloneAsync(request, cancellationToken);
            return request.Options.TryGetValue(ServiceAccount.Option, out var account)
                ? _pools.GetOrAdd(account, static (_, make) => new HttpMessageInvoker(make()), newPool)
                    .SendAsync(request, cancellationToken)
                : base.SendAsync(request, cancellationToken);
        }

        /// <summary>A shared pool would take any of its connections. This one closes when its response ends.</summary>
        private async Task<HttpResponseMessage> SendAloneAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.ConnectionClose = true;
            using var pool = new HttpMessageInvoker(newPool());
            return await pool.SendAsync(request, cancellationToken);
        }
    }

    private sealed class CountedStream(Socket socket, IPAddress address, Action closed)
        : NetworkStream(socket, ownsSocket: true)
    {
        private int _isClosed;

        // Null except during the handshake. Awaiting it waits for a turn, so that handshakes do not use all cores.
        private HandshakeLimiter? _handshakes;

        public IPAddress Address => address;

        public async Task<Stream> SecureAsync(CallbackTls tls, DnsEndPoint service, CancellationToken cancellationToken)
        {
            await (_handshakes = HandshakeLimiter.Of(service));
            var secured = await tls.SecureAsync(this, service.Host, cancellationToken);
            _handshakes = null;
            return secured;
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _handshakes is null
                ? base.ReadAsync(buffer, cancellationToken)
                : ReadInTurnAsync(buffer, cancellationToken);

        protected override void Dispose(bool disposing)
        {
            if (Interlocked.Exchange(ref _isClosed, 1) == 0)
                closed();
            base.Dispose(disposing);
        }

        private async ValueTask<int> ReadInTurnAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            var reading = base.ReadAsync(buffer, cancellationToken);

            // A read that had to wait goes on in the thread pool, so the handshake must queue for a turn again.
            var keepsTurn = reading.IsCompleted;
            var read = await reading;
            if (!keepsTurn)
                await _handshakes!;
            return read;
        }
    }
}

/// <summary>
/// The rules or the proxy refuse the connection. The HTTP client wraps this exception in its own.
/// </summary>
internal sealed class CallbackRefusedException(string message) : IOException(message);
