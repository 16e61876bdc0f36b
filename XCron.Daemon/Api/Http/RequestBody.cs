using System.Buffers;
using System.IO.Pipelines;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// The whole body of a request as one piece of UTF-8, if possible without copying. Dispose frees it.
/// </summary>
internal readonly struct RequestBody : IDisposable
{
    private readonly PipeReader? _reader;
    private readonly SequencePosition _end;
    private readonly byte[]? _rented;

    // The bytes that this body has reserved in ClientMemory.
    private readonly long _heldBytes;

    private RequestBody(ApiError error) => Error = error;

    private RequestBody(ReadOnlyMemory<byte> json, long heldBytes)
    {
        Json = json;
        _heldBytes = heldBytes;
    }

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
                return ValueTask.FromResult(new RequestBody(reader, read.Buffer).Decoded(request, maxBytes));

            // Nothing is consumed, so ReadOnAsync sees these bytes again. Bytes that are marked as examined make its
            // read wait for more. A body that is too large already is not marked, so that it is refused at once.
            reader.AdvanceTo(read.Buffer.Start, read.Buffer.Length > maxBytes ? read.Buffer.Start : read.Buffer.End);
        }
        catch (IOException exception) when (BrokenBody.IsInvalidHttp(exception))
        {
            return ValueTask.FromResult(new RequestBody(Unreadable(exception, maxBytes)));
        }

        return ReadOnAsync(request, maxBytes);
    }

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
        var reader = request.BodyReader;
        var heldBytes = 0L;
        var connection = request.HttpContext.Features.Get<IClientConnection>();
        connection?.BeginWait();
        try
        {
            while (true)
            {
                var read = await reader.ReadAsync();
                ApiError? error = null;
                if (read.Buffer.Length > maxBytes)
                    error = TooLarge(maxBytes);
                else if (!ClientMemory.TryHold(read.Buffer.Length - heldBytes))
                    error = ClientMemory.Refusal;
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
                    return body.Decoded(request, maxBytes);
                }

                reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            }
        }
        catch (IOException exception) when (BrokenBody.IsInvalidHttp(exception))
        {
            return new RequestBody(Unreadable(exception, maxBytes));
        }
        finally
        {
            ClientMemory.Release(heldBytes);
            connection?.EndWait();
        }
    }

    /// <summary>This body if it is plain UTF-8. Otherwise a decoded copy, and this one is disposed.</summary>
    private RequestBody Decoded(HttpRequest request, int maxBytes)
    {
        if (BodyDecoding.IsPlain(Json.Span))
            return this;
        var json = Json.ToArray();
        var heldBytes = _heldBytes;

        // Dispose releases the reservation of this body, so the copy gets one of its own first.
        ClientMemory.Hold(heldBytes);
        Dispose();
        var error = BodyDecoding.Decode(ref json, request, maxBytes, ref heldBytes);
        if (error is null)
            return new RequestBody(json, heldBytes);
        ClientMemory.Release(heldBytes);
        return new RequestBody(error);
    }

    /// <summary>The limits of the server, and invalid HTTP such as a broken chunk.</summary>
    private static ApiError Unreadable(IOException exception, int maxBytes) =>
        exception is BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge }
            ? TooLarge(maxBytes)
            : ApiError.BadRequest(RequestRefusals.BodyUnreadable(exception.Message));

    private static ApiError TooLarge(int maxBytes) => new(ApiCode.TooLarge, NodeRefusals.RequestTooLarge(maxBytes));
}

/// <summary>Tells a connection that its request is only waiting. The server may then close the connection.</summary>
internal interface IClientConnection
{
    void BeginWait();

    void EndWait();
}
