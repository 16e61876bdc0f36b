using System.Buffers;
using System.IO.Pipelines;

namespace XCron.Daemon.Api;

/// <summary>
/// The whole body of a request as one piece of memory, if possible without copying. Dispose frees it.
/// </summary>
internal readonly struct RequestBody : IDisposable
{
    private readonly PipeReader? _reader;
    private readonly SequencePosition _end;
    private readonly byte[]? _rented;
    private readonly long _heldBytes;

    private RequestBody(ApiError error) => Error = error;

    private RequestBody(PipeReader reader, in ReadOnlySequence<byte> bytes, long heldBytes = 0)
    {
        _reader = reader;
        _heldBytes = heldBytes;
        _end = bytes.End;
        if (bytes.IsSingleSegment)
        {
            Json = bytes.First;
            return;
        }

        var length = (int)bytes.Length;
        _rented = ArrayPool<byte>.Shared.Rent(length);
        bytes.CopyTo(_rented);
        Json = _rented.AsMemory(0, length);
    }

    /// <summary>Valid until the body is disposed.</summary>
    public ReadOnlyMemory<byte> Json { get; }

    /// <summary>The error if there is no body, or null.</summary>
    public ApiError? Error { get; }

    public static ValueTask<RequestBody> ReadAsync(HttpRequest request, int maxBytes)
    {
        if (request.ContentLength > maxBytes)
            return ValueTask.FromResult(new RequestBody(TooLarge(maxBytes)));
        var reader = request.BodyReader;
        try
        {
            if (!reader.TryRead(out var read))
                return ReadOnAsync(request, maxBytes);
            if (read.IsCompleted && read.Buffer.Length <= maxBytes)
                return ValueTask.FromResult(new RequestBody(reader, read.Buffer));
            reader.AdvanceTo(read.Buffer.Start, read.Buffer.Length > maxBytes ? read.Buffer.Start : read.Buffer.End);
        }
        catch (IOException exception) when (IsNoHttp(exception))
        {
            return ValueTask.FromResult(new RequestBody(Unreadable(exception, maxBytes)));
        }

        return ReadOnAsync(request, maxBytes);
    }

    /// <summary>Whether the request is not valid HTTP. Kestrel has two exceptions for this.</summary>
    public static bool IsNoHttp(IOException exception) =>
        exception is BadHttpRequestException or { InnerException: OverflowException };

    public void Dispose()
    {
        _reader?.AdvanceTo(_end);
        ClientMemory.Release(_heldBytes);
        if (_rented is not null)
            ArrayPool<byte>.Shared.Return(_rented);
    }

    /// <remarks>
    /// This needs no cancellation token, because the server ends the read if the client leaves or is too slow.
    /// </remarks>
    private static async ValueTask<RequestBody> ReadOnAsync(HttpRequest request, int maxBytes)
    {
        var (reader, heldBytes) = (request.BodyReader, 0L);
        var connection = request.HttpContext.Features.Get<IClientConnection>();
        connection?.BeginWait();
        try
        {
            while (true)
            {
                var read = await reader.ReadAsync();
                var error = read.Buffer.Length > maxBytes ? TooLarge(maxBytes)
                    : ClientMemory.TryHold(read.Buffer.Length - heldBytes) ? null : ClientMemory.Refusal;
                if (error is not null)
                {
                    reader.AdvanceTo(read.Buffer.End);
                    return new RequestBody(error);
                }

                heldBytes = read.Buffer.Length;
                if (read.IsCompleted)
                {
                    var body = new RequestBody(reader, read.Buffer, heldBytes);
                    heldBytes = 0; // the body releases them
                    return body;
                }

                reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            }
        }
        catch (IOException exception) when (IsNoHttp(exception))
        {
            return new RequestBody(Unreadable(exception, maxBytes));
        }
        finally
        {
            ClientMemory.Release(heldBytes);
            connection?.EndWait();
        }
    }

    /// <summary>The limits of the server, and invalid HTTP such as a broken chunk.</summary>
    private static ApiError Unreadable(IOException exception, int maxBytes) =>
        exception is BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge }
            ? TooLarge(maxBytes)
            : ApiError.BadRequest($"the body could not be read: {exception.Message}");

    private static ApiError TooLarge(int maxBytes) =>
        new(ApiCode.TooLarge, $"the request is larger than max_request_bytes ({maxBytes})");
}

/// <summary>Tells a connection that its request is only waiting. The server may then close the connection.</summary>
internal interface IClientConnection
{
    void BeginWait();

    void EndWait();
}

/// <summary>
/// Reads a body line by line. Keeps at most one line in memory. Reports and skips lines that are too long. Always
/// dispose this, because otherwise the server cannot continue with the connection.
/// </summary>
internal sealed class LineReader(PipeReader reader, int maxLineBytes) : IDisposable
{
    private SequencePosition? _consumed;
    private bool _isPassingOver;
    private long _heldBytes;

    /// <summary>The number of the last line, starting at 1.</summary>
    public long Number { get; private set; }

    /// <summary>Reads the next line, or null at the end. The line is valid until the next call.</summary>
    /// <exception cref="BadHttpRequestException">The body is not valid HTTP. With status 429, there is not enough
    /// memory for the line.</exception>
    public async ValueTask<Line?> NextAsync(CancellationToken cancellationToken)
    {
        Dispose();

        // The part that has already been searched for line breaks, so that a long line in many pieces is searched only
        // once.
        var searched = 0L;
        while (true)
        {
            var read = await reader.ReadAsync(cancellationToken);
            var buffer = read.Buffer;
            var end = buffer.Slice(searched).PositionOf((byte)'\n');
            if (end is { } lineEnd)
                return Take(buffer.Slice(0, lineEnd), buffer.GetPosition(1, lineEnd));
            if (read.IsCompleted)
            {
                _consumed = buffer.End;
                return buffer.IsEmpty && !_isPassingOver ? null : Take(buffer, buffer.End);
            }

            if (buffer.Length <= maxLineBytes && !_isPassingOver)
            {
                // Advance first. If Hold throws, the server must read the rest, or the client gets no answer.
                searched = buffer.Length;
                reader.AdvanceTo(buffer.Start, buffer.End);
                Hold(searched);
                continue;
            }

            _isPassingOver = true;
            searched = 0;
            reader.AdvanceTo(buffer.End);
        }
    }

    public void Dispose()
    {
        if (_consumed is { } consumed)
            reader.AdvanceTo(consumed);
        _consumed = null;
        ClientMemory.Release(_heldBytes);
        _heldBytes = 0;
    }

    /// <summary>A line is in memory three times: in pieces, in one piece, and as a task.</summary>
    private void Hold(long lineBytes)
    {
        var bytes = Math.Max(lineBytes, Math.Min(3 * lineBytes, ClientMemory.Most));
        if (!ClientMemory.TryHold(bytes - _heldBytes))
            throw new BadHttpRequestException(ClientMemory.Refusal.Message, StatusCodes.Status429TooManyRequests);
        _heldBytes = bytes;
    }

    private Line Take(ReadOnlySequence<byte> bytes, SequencePosition consumed)
    {
        var isTooLong = _isPassingOver || bytes.Length > maxLineBytes;
        _isPassingOver = false;
        _consumed = consumed;
        Number++;
        if (isTooLong)
            return new Line(default, IsTooLong: true);
        if (_heldBytes > 0)
            Hold(bytes.Length);
        return new Line(bytes.IsSingleSegment ? bytes.First : bytes.ToArray(), IsTooLong: false);
    }

    /// <param name="Bytes">Without the line break.</param>
    /// <param name="IsTooLong">Passed over.</param>
    internal readonly record struct Line(ReadOnlyMemory<byte> Bytes, bool IsTooLong);
}

/// <summary>
/// Limits the memory of requests and responses while clients send or read them. The limit applies to all clients
/// together. When it is reached, further requests are rejected. Thread-safe.
/// </summary>
internal static class ClientMemory
{
    private const int ShareOfMemory = 16;
    private const long LeastBytes = 8 * 1024 * 1024;

    // The instance for the whole process.
    private static readonly long Available = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public static readonly long Most = Math.Max(LeastBytes, Available / ShareOfMemory);

    /// <summary>
    /// Smaller responses are not counted. The server buffers this many bytes for every connection: 64 KiB, or less if
    /// 4000 connections would use more than a quarter of the memory.
    /// </summary>
    public static readonly int UncountedBytes = (int)Math.Clamp(Available / 16_000, 4 * 1024, 64 * 1024);

    private static long _held;

    public static ApiError Refusal { get; } = new(
        ApiCode.Overloaded,
        $"the current requests and responses use {Most} bytes of memory, which is the limit; nothing was written, try "
        + "again");

    /// <summary>Reserves memory. The caller must release it.</summary>
    public static bool TryHold(long bytes)
    {
        if (Interlocked.Add(ref _held, bytes) <= Most)
            return true;

        Release(bytes);
        return false;
    }

    /// <summary>Reserves memory even beyond the limit.</summary>
    public static void Hold(long bytes) => Interlocked.Add(ref _held, bytes);

    public static void Release(long bytes) => Hold(-bytes);
}

/// <summary>The bytes of one response. Each part is reserved in <see cref="ClientMemory"/> before it is used.</summary>
/// <param name="mayRefuse">Whether to throw <see cref="InsufficientMemoryException"/> at the limit.</param>
internal sealed class AnswerBuffer(bool mayRefuse) : IBufferWriter<byte>, IDisposable
{
    private const int LargestStepBytes = 512 * 1024;

    private byte[] _bytes = new byte[512];
    private int _written;
    private int _held;

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, _written);

    public void Advance(int count) => _written += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needed = _written + Math.Max(1, sizeHint);
        if (needed > _bytes.Length)
            Grow(Math.Max(needed, _bytes.Length + Math.Min(_bytes.Length, LargestStepBytes)));
        return _bytes.AsMemory(_written);
    }

    public void Dispose() => ClientMemory.Release(_held);

    private void Grow(int size)
    {
        var more = Math.Max(0, size - (2 * ClientMemory.UncountedBytes)) - _held;
        if (!mayRefuse)
            ClientMemory.Hold(more);
        else if (more > 0 && !ClientMemory.TryHold(more))
            throw new InsufficientMemoryException(ClientMemory.Refusal.Message);
        _held += more;
        Array.Resize(ref _bytes, size);
    }
}
