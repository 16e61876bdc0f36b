using System.Net;
using System.Runtime.CompilerServices;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// A connection to a target, with three safeguards that have to see the bytes of each request.
/// <para>Right before the first byte, it makes the last check whether the callback may be sent. Looking up the name and
/// connecting can take seconds, and the right to send can end in the meantime.</para>
/// <para>It never sends a request twice. If a connection closes before the first byte of the response, .NET assumes
/// that it was idle for too long. It then sends a request without a body again, up to three times, although the target
/// may have processed it. So a single attempt could send a GET four times. This stream reports an error instead.</para>
/// <para>It repairs the responses that .NET would misread: <see cref="ResponseHead"/>.</para>
/// </summary>
internal sealed class CallbackStream(Stream inner, IPAddress? address = null) : Stream
{
    // True from the first byte of a request to the first byte of its response. It is volatile, because a read can be in
    // progress while the request is sent.
    private volatile bool _awaitsResponse;

    // Whether the request asked to close the connection. Written before _awaitsResponse is set.
    private bool _isLast;

    // What was taken from the connection and not passed on yet.
    private ReadOnlyMemory<byte> _unread;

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
    public static void CheckBeforeFirstByte(Func<bool> maySend) => AttemptRoute.Current = new(maySend);

    /// <summary>Whoever writes the first byte of a request asks this first.</summary>
    public static bool PassesLastCheck(IPAddress? to = null) => AttemptRoute.Current?.MayWriteTo(to) != false;

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override Task<int> ReadAsync(
        byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_unread.IsEmpty)
        {
            // A read of zero bytes only checks whether there is data.
            var read = await inner.ReadAsync(buffer, cancellationToken);
            if (!_awaitsResponse || buffer.IsEmpty)
                return read;
            if (read == 0)
                throw new HttpIOException(HttpRequestError.ResponseEnded, "The connection ended before the response.");
            _awaitsResponse = false;
            if (!ResponseHead.MayNeedRepair(buffer.Span[..read], _isLast))
                return read;
            _unread = await ResponseHead.ReadAsync(inner, buffer[..read], _isLast, cancellationToken);
        }

        var count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_awaitsResponse)
        {
            if (!PassesLastCheck(address))
                throw new WithheldException();
            _isLast = buffer.Span.IndexOf("\r\nConnection: close\r\n"u8) >= 0;
            _awaitsResponse = true;
        }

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
}

/// <summary>A request was not sent, because this node no longer has the right to.</summary>
internal sealed class WithheldException() : IOException("not to be sent any more");
