using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Tls;

namespace XCron.Daemon.Firing;

/// <summary>
/// Opens connections for callbacks. The rules are checked for the exact IP address of the connection, so a host name
/// that resolves to a different address the second time cannot get around them.
/// </summary>
internal sealed class CallbackConnector(
    CallbackRules rules, NameLookups names, CallbackTls tls, TimeProvider time)
{
    /// <summary>If a name has several addresses, tries the next one after this time.</summary>
    private static readonly TimeSpan OneOfSeveral = TimeSpan.FromSeconds(2);

    // The number of open connections, including idle ones. Changed when a connection is opened or closed, and read
    // before each request.
    private int _open;

    /// <summary>
    /// Creates the HTTP handler for these connections. Idle connections are kept for their target, and there can be
    /// thousands of targets. Above the limit, connections are closed after each request to save file descriptors.
    /// </summary>
    public HttpMessageHandler Bound(SocketsHttpHandler handler, int mostKept)
    {
        handler.ConnectCallback = ConnectAsync;
        return new BoundHandler(handler, () => Volatile.Read(ref _open) > mostKept);
    }

    /// <summary>For https with the handshake done.</summary>
    /// <exception cref="ShortageException">This machine has no free port or file descriptor.</exception>
    public async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var endPoint = context.DnsEndPoint;
        var isEncrypted = context.InitialRequestMessage.RequestUri!.Scheme == Uri.UriSchemeHttps;
        if (isEncrypted && !OpenSsl.IsThere)
            throw new ShortageException($"https needs {OpenSsl.Missing}");
        try
        {
            var connection = await ConnectAsync(endPoint, cancellationToken);
            return isEncrypted ? await tls.SecureAsync(connection, endPoint.Host, cancellationToken) : connection;
        }
        catch (Exception failure) when (ShortageException.Behind(failure) is { } shortage)
        {
            throw shortage;
        }
    }

    private async ValueTask<Stream> ConnectAsync(DnsEndPoint endPoint, CancellationToken cancellationToken)
    {
        var addresses = IPAddress.TryParse(endPoint.Host, out var literal)
            ? [literal]
            : await names.FindAsync(endPoint.Host, cancellationToken);
        var allowed = Array.FindAll(addresses, rules.Allows);
        if (allowed.Length == 0)
            throw new CallbackRefusedException(addresses.Length == 0
                ? $"host {endPoint.Host} has no address"
                : $"address {addresses[0]} is not allowed");

        for (var i = 0; i < allowed.Length - 1; i++)
        {
            using var patience = new CancellationTokenSource(OneOfSeveral, time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
            try
            {
                return await ConnectAsync(allowed[i], endPoint.Port, linked.Token);
            }
            catch (SocketException)
            {
                // The next address may work. The error of the last one is reported.
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                // Silent; likewise.
            }
        }

        return await ConnectAsync(allowed[^1], endPoint.Port, cancellationToken);
    }

    private async ValueTask<Stream> ConnectAsync(
        IPAddress address, int port, CancellationToken cancellationToken)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(new IPEndPoint(address, port), cancellationToken);
            Interlocked.Increment(ref _open);
            return new CountedStream(socket, () => Interlocked.Decrement(ref _open));
        }
        catch (SocketException none)
            when (none.SocketErrorCode == SocketError.AddressNotAvailable && IsWithinReach(address))
        {
            socket.Dispose();
            throw new ShortageException("this node has no local port left to connect from", none);
        }
        catch
        {
            socket.Dispose();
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

    private sealed class BoundHandler(HttpMessageHandler inner, Func<bool> areMany) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (areMany())
                request.Headers.ConnectionClose = true;
            return base.SendAsync(request, cancellationToken);
        }
    }

    private sealed class CountedStream(Socket socket, Action closed) : NetworkStream(socket, ownsSocket: true)
    {
        private int _isClosed;

        protected override void Dispose(bool disposing)
        {
            if (Interlocked.Exchange(ref _isClosed, 1) == 0)
                closed();
            base.Dispose(disposing);
        }
    }
}

/// <summary>
/// The rules for callbacks do not allow the connection. The HTTP client wraps this exception in its own.
/// </summary>
internal sealed class CallbackRefusedException(string message) : IOException(message);

/// <summary>
/// A connection to a target, with two safeguards that have to see the bytes of each request.
/// <para>Right before the first byte, it makes the last check whether the callback may be sent. Looking up the name and
/// connecting can take seconds, and the right to send can end in the meantime.</para>
/// <para>It never sends a request twice. If a connection closes before the first byte of the response, .NET assumes
/// that it was idle for too long. It then sends a request without a body again, up to three times, although the target
/// may have processed it. So a single attempt could send a GET four times. This stream reports an error instead.</para>
/// </summary>
internal sealed class CallbackStream(Stream inner) : Stream
{
    // Belongs to the request, not to its connection, which many requests use.
    private static readonly AsyncLocal<Func<bool>?> LastCheck = new();

    // Set by writes and cleared by reads, because a read can be in progress while the request is sent.
    private volatile bool _isAwaited;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>
    /// Sets the last check for the request that the caller sends next. If the check returns false, the request fails
    /// with a <see cref="WithheldException"/>, and nothing is sent.
    /// </summary>
    public static void CheckBeforeFirstByte(Func<bool> maySend) => LastCheck.Value = maySend;

    public override int Read(byte[] buffer, int offset, int count) =>
        Judge(inner.Read(buffer, offset, count), count);

    public override Task<int> ReadAsync(
        byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var read = inner.ReadAsync(buffer, cancellationToken);
        return read.IsCompletedSuccessfully
            ? new ValueTask<int>(Judge(read.Result, buffer.Length))
            : AwaitAsync(read, buffer.Length);
    }

    public override void Write(byte[] buffer, int offset, int count)
    {
        Begin();
        inner.Write(buffer, offset, count);
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Begin();
        return inner.WriteAsync(buffer, cancellationToken);
    }

    public override void Flush() => inner.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            inner.Dispose();
        base.Dispose(disposing);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> AwaitAsync(ValueTask<int> read, int wanted) => Judge(await read, wanted);

    private void Begin()
    {
        if (!_isAwaited && LastCheck.Value?.Invoke() == false)
            throw new WithheldException();
        _isAwaited = true;
    }

    /// <summary>A read of zero bytes only checks whether there is data.</summary>
    private int Judge(int read, int wanted)
    {
        if (read > 0)
            _isAwaited = false;
        else if (wanted > 0 && _isAwaited)
            throw new HttpIOException(HttpRequestError.ResponseEnded, "The connection was closed before the response.");
        return read;
    }
}

/// <summary>A request was not sent, because this node no longer has the right to.</summary>
internal sealed class WithheldException() : IOException("not to be sent any more");
