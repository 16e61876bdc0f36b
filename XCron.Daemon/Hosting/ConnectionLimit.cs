using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Limits the connections of one port, so that clients leave enough file descriptors for the log, the peers and the
/// callbacks. At the limit, a new connection replaces the one that has been idle longest. If all connections are busy,
/// the new one waits a moment and is then refused. Thread-safe.
/// </summary>
internal sealed class ConnectionLimit(int port, string name, int most, TimeProvider time, ILogger logger)
{
    /// <summary>
    /// A connection counts as idle after this time. Pauses between the requests of a busy client are shorter.
    /// </summary>
    private static readonly TimeSpan MinIdle = TimeSpan.FromMilliseconds(100);

    /// <summary>A connection also counts as idle if a request has waited this long for its body.</summary>
    private static readonly TimeSpan BodyPatience = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly HashSet<Connection> _open = [];
    private readonly LogThrottle _warnings = new(time);

    // How many more connections are accepted to get an error response. Further ones are closed without a response.
    private readonly int _maxRefused = most / 8;

    // Set by the stop, and read by each request.
    private volatile bool _endsKeepAlive;

    public int Port => port;

    public string Name => name;

    public int Most => most;

    /// <summary>The highest number of accepted connections. The 16 are room for those that are being closed.</summary>
    public int MostAccepted => most + _maxRefused + 16;

    public int Open
    {
        get
        {
            lock (_gate)
                return _open.Count;
        }
    }

    /// <summary>
    /// Call this before any other configuration of the port, so that connections in a TLS handshake also count.
    /// </summary>
    public void Watch(ListenOptions listen) => listen.Use(next => connection => ServeAsync(connection, next));

    /// <summary>Tracks which connections are busy. Map this first, because it must see every request.</summary>
    /// <param name="refuse">Responds to a request on a refused connection.</param>
    public static void Map(IApplicationBuilder app, RequestDelegate refuse) =>
        app.Use(next => context => context.Features.Get<Connection>() switch
        {
            null => next(context),
            { IsRefused: true } => refuse(context),
            { } connection => connection.AnswerAsync(context, next),
        });

    /// <summary>
    /// Treats the whole request as a wait for its client, so that it does not keep its connection busy. This is for
    /// ports whose requests are all quick: if one takes long, its client does not read the response.
    /// </summary>
    public static async Task AsIdleAsync(HttpContext context, RequestDelegate next)
    {
        var connection = context.Features.Get<Connection>();
        connection?.BeginWait();
        try
        {
            await next(context);
        }
        finally
        {
            connection?.EndWait();
        }
    }

    public async Task ServeAsync(ConnectionContext context, ConnectionDelegate next)
    {
        // In a burst of new connections none of them is idle yet, but many soon are.
        if (!HasSlot())
            await Task.Delay(MinIdle, time);
        var connection = new Connection(this, context, time);
        if (!TryEnter(connection))
            return;

        context.Features.Set(connection);
        context.Features.Set<IClientConnection>(connection);
        try
        {
            await next(context);
        }
        finally
        {
            lock (_gate)
                _open.Remove(connection);
        }
    }

    /// <summary>From now on, each response tells its client that it is the last one on its connection.</summary>
    public void EndKeepAlive() => _endsKeepAlive = true;

    /// <summary>Closes the connections that have had no request for this long.</summary>
    public void CloseIdle(TimeSpan idle)
    {
        foreach (var connection in CopyOpen().Where(one => !one.HasRequest && one.IdleFor >= idle))
            connection.Close();
    }

    public void AbortAll() => Array.ForEach(CopyOpen(), static connection => connection.Abort());

    private Connection[] CopyOpen()
    {
        lock (_gate)
            return [.. _open];
    }

    private bool HasSlot()
    {
        lock (_gate)
            return _open.Count < most || _open.Any(static connection => connection.IdleFor >= MinIdle);
    }

    private bool TryEnter(Connection connection)
    {
        Connection? idle = null, another = null;
        bool isLetIn;
        int count;
        lock (_gate)
        {
            // An idle connection makes room for the new one. The count can be above the limit, because refused
            // connections are let in to get their error. Then a second one is closed, so that the count falls.
            if (_open.Count >= most)
                idle = TakeLongestIdle();
            if (_open.Count >= most)
                another = TakeLongestIdle();
            connection.IsRefused = _open.Count >= most && idle is null;
            isLetIn = !connection.IsRefused || _open.Count < most + _maxRefused;
            if (isLetIn)
                _open.Add(connection);
            count = _open.Count;
        }

        idle?.Close();
        another?.Close();
        if (connection.IsRefused && _warnings.MaySay("full"))
            logger.ConnectionsRefused(name, most);
        else if (count > most / 5 * 4 && _warnings.MaySay("near"))
            logger.ConnectionsNearLimit(name, count, most);
        return isLetIn;
    }

    /// <summary>
    /// Returns the connection that has been idle longest. It does not count any more: the caller closes it, at once or
    /// after a request that has just arrived.
    /// </summary>
    private Connection? TakeLongestIdle()
    {
        Connection? longest = null;
        var idleFor = MinIdle;
        foreach (var connection in _open)
        {
            if (connection.IdleFor is not { } idle || idle < idleFor)
                continue;
            longest = connection;
            idleFor = idle;
        }

        if (longest is not null)
            _open.Remove(longest);
        return longest;
    }

    private sealed class Connection(ConnectionLimit limit, ConnectionContext context, TimeProvider time)
        : IClientConnection
    {
        // Written by the requests of this connection, and read by searches for an idle one. HTTP/2 can have several
        // requests at the same time.
        private int _requests;
        private int _waitingRequests;
        private long _idleSince = time.GetTimestamp();

        // Whether the latest response had a status below 400. False before the first response.
        private bool _wasLastResponseOk;

        public bool IsRefused { get; set; }

        /// <summary>
        /// How long the connection has been idle; null if it is busy. A request that only waits for its client does not
        /// make it busy, but the idle time then begins <see cref="BodyPatience"/> later.
        /// </summary>
        public TimeSpan? IdleFor =>
            Volatile.Read(ref _waitingRequests) is var waiting && Volatile.Read(ref _requests) > waiting
                ? null
                : time.GetElapsedTime(Volatile.Read(ref _idleSince)) - (waiting > 0 ? BodyPatience : TimeSpan.Zero);

        public bool HasRequest => Volatile.Read(ref _requests) > 0;

        public void Abort() => context.Abort(new ConnectionAbortedException("The node stops."));

        public void BeginWait()
        {
            Volatile.Write(ref _idleSince, time.GetTimestamp());
            Interlocked.Increment(ref _waitingRequests);
        }

        public void EndWait() => Interlocked.Decrement(ref _waitingRequests);

        public async Task AnswerAsync(HttpContext request, RequestDelegate next)
        {
            Interlocked.Increment(ref _requests);
            if (limit._endsKeepAlive)
                request.Response.Headers.Connection = "close";
            try
            {
                await next(request);
            }
            finally
            {
                Volatile.Write(ref _wasLastResponseOk, request.Response.StatusCode < StatusCodes.Status400BadRequest);
                Volatile.Write(ref _idleSince, time.GetTimestamp());
                Interlocked.Decrement(ref _requests);
            }
        }

        /// <summary>
        /// Closes the connection gracefully, so that a request that has just arrived still gets a response. A
        /// connection without any request so far is closed at once. So is one whose last request was refused or is
        /// incomplete: the server would wait for the rest of its body, and keep new clients out.
        /// </summary>
        public void Close()
        {
            if (Volatile.Read(ref _wasLastResponseOk) && Volatile.Read(ref _waitingRequests) == 0
                && context.Features.Get<IConnectionLifetimeNotificationFeature>() is { } lifetime)
            {
                lifetime.RequestClose();
            }
            else
            {
                context.Abort(new ConnectionAbortedException("It was idle, and its place was needed."));
            }
        }
    }
}

/// <summary>
/// Limits how many connections the web server accepts at a time. By default, it accepts all of them, so a burst of
/// clients would use up the file descriptors before <see cref="ConnectionLimit"/> has closed the first connection.
/// </summary>
internal sealed class BoundedListeners(SocketTransportFactory sockets, IEnumerable<ConnectionLimit> limits)
    : IConnectionListenerFactory
{
    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var limit = limits.First(limit => limit.Port == ((IPEndPoint)endpoint).Port);
        return new Listener(await sockets.BindAsync(endpoint, cancellationToken), limit.MostAccepted);
    }

    private sealed class Listener(IConnectionListener inner, int most) : IConnectionListener
    {
        private readonly SemaphoreSlim _slots = new(most);
        private readonly CancellationTokenSource _unbound = new();

        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                await _slots.WaitAsync(_unbound.Token);
            }
            catch (OperationCanceledException)
            {
                return null; // tells the server that the listener has ended
            }

            try
            {
                var accepted = await inner.AcceptAsync(cancellationToken);
                return accepted is null ? null : new Accepted(accepted, _slots);
            }
            catch (OutOfMemoryException failure)
            {
                // The web server would never accept a connection again, while the process would look alive.
                Environment.FailFast("xcron has run out of memory.", failure);
                throw;
            }
        }

        public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            await _unbound.CancelAsync();
            await inner.UnbindAsync(cancellationToken);
        }

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }

    /// <summary>An accepted connection. It releases its slot when its socket is closed.</summary>
    private sealed class Accepted(ConnectionContext inner, SemaphoreSlim slots) : ConnectionContext
    {
        public override string ConnectionId
        {
            get => inner.ConnectionId;
            set => inner.ConnectionId = value;
        }

        public override IFeatureCollection Features => inner.Features;

        public override IDictionary<object, object?> Items
        {
            get => inner.Items;
            set => inner.Items = value;
        }

        public override IDuplexPipe Transport
        {
            get => inner.Transport;
            set => inner.Transport = value;
        }

        public override EndPoint? LocalEndPoint
        {
            get => inner.LocalEndPoint;
            set => inner.LocalEndPoint = value;
        }

        public override EndPoint? RemoteEndPoint
        {
            get => inner.RemoteEndPoint;
            set => inner.RemoteEndPoint = value;
        }

        public override CancellationToken ConnectionClosed
        {
            get => inner.ConnectionClosed;
            set => inner.ConnectionClosed = value;
        }

        public override void Abort(ConnectionAbortedException abortReason) => inner.Abort(abortReason);

        public override async ValueTask DisposeAsync()
        {
            await inner.DisposeAsync();
            await base.DisposeAsync();
            slots.Release();
        }
    }
}
