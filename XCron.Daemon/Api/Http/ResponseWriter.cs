using System.Buffers;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.State;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Http;

/// <summary>Writes the responses of the API.</summary>
internal static class ResponseWriter
{
    private const string RequestIdHeader = "X-Request-Id";
    private const string RetryAfterSeconds = "1";

    public static Task ErrorAsync(HttpContext context, Guid requestId, ApiError error) =>
        ErrorAsync(context, requestId, error, ApiCode.HttpStatus(error.Code));

    public static Task ErrorAsync(HttpContext context, Guid requestId, ApiError error, int httpStatus)
    {
        if (error.Code == ApiCode.NoKey)
            context.Response.Headers.WWWAuthenticate = "Bearer";
        return WriteAsync(context, httpStatus, EnvelopeOf(context, requestId, error, data: null));
    }

    /// <summary>
    /// Writes a response with data, which is the record that <see cref="ApiCall.Data"/> names. It is a success unless
    /// an error is given. Give a long list as a query that has not run yet, so that only one of its records is in
    /// memory at a time.
    /// </summary>
    /// <exception cref="InsufficientMemoryException">It is a GET, and clients use all their memory.</exception>
    public static Task DataAsync(HttpContext context, Guid requestId, object data, ApiError? error = null)
    {
        var envelope = EnvelopeOf(context, requestId, error, data);
        return WriteAsync(context, ApiCode.HttpStatus(envelope.Code), envelope);
    }

    /// <summary>
    /// A <see cref="CreateResponse"/> with only an id. Written without the serializer, because this must be fast.
    /// </summary>
    public static Task CreatedAsync(HttpContext context, Guid requestId, TaskId task)
    {
        const int MaxBytes = 160;
        var uuid = HexText.Of(requestId);
        Span<byte> json = stackalloc byte[MaxBytes];
        var length = Put(json, 0, "{\"uuid\":\""u8);
        Ascii.FromUtf16(uuid, json[length..], out _);
        length = Put(json, length + uuid.Length, "\",\"code\":0,\"data\":{\"task_id\":\""u8);
        task.Value.TryFormat(json[length..], out var digits);
        length = Put(json, length + digits, "\"}}"u8);

        context.Response.StatusCode = StatusCodes.Status200OK;
        Describe(context.Response.Headers, uuid, length);
        var start = context.Response.StartAsync();
        if (!start.IsCompletedSuccessfully)
            return WriteStartedAsync(start, context.Response, json[..length].ToArray());
        context.Response.BodyWriter.Write(json[..length]);
        return Task.CompletedTask;
    }

    /// <summary>Success with a document that has no envelope.</summary>
    public static Task DocumentAsync(HttpContext context, Guid requestId, ReadOnlyMemory<byte>[] json) =>
        WriteAsync(context, requestId, StatusCodes.Status200OK, json);

    /// <summary>Success, followed by an unknown number of JSON lines.</summary>
    public static Task BeginLinesAsync(HttpContext context, Guid requestId)
    {
        context.Response.ContentType = "application/x-ndjson";
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers[RequestIdHeader] = requestId.ToString();
        return context.Response.StartAsync(context.RequestAborted);
    }

    /// <summary>Success, followed by server-sent events.</summary>
    public static async Task BeginEventsAsync(HttpContext context, Guid requestId)
    {
        context.Response.ContentType = "text/event-stream";
        context.Response.Headers["X-Accel-Buffering"] = "no"; // otherwise nginx holds the events back
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers[RequestIdHeader] = requestId.ToString();

        // Send a comment, so that the client immediately knows that it is connected.
        await context.Response.StartAsync(context.RequestAborted);
        context.Response.BodyWriter.Write(": open\n\n"u8);
        await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
    }

    private static Envelope EnvelopeOf(HttpContext context, Guid requestId, ApiError? error, object? data)
    {
        if (error is null)
            return new() { Uuid = requestId, Code = ApiCode.Ok, Data = data };

        var isChinese = HttpCaller.LanguageOf(context.Request) == Language.Chinese;
        var message = error.Text.Write(isChinese);
        var forForm = error.Text.Write(isChinese, isForForm: true);
        return new()
        {
            Uuid = requestId,
            Code = error.Code,
            Reason = error.Reason,
            Message = message,
            Field = error.Field,
            FormMessage = forForm == message ? null : forForm,
            Data = data,
        };
    }

    private static int Put(Span<byte> json, int position, ReadOnlySpan<byte> text)
    {
        text.CopyTo(json[position..]);
        return position + text.Length;
    }

    private static async Task WriteAsync(HttpContext context, int httpStatus, Envelope envelope)
    {
        if (envelope.Code is ApiCode.NoLeader or ApiCode.Overloaded)
            context.Response.Headers.RetryAfter = RetryAfterSeconds;

        // A POST has already made its change. If its response were refused, the client would make the change again.
        var mayRefuse = envelope.Data is not null && HttpMethods.IsGet(context.Request.Method);
        using var buffer = new ResponseBuffer(mayRefuse);
        using (var json = new Utf8JsonWriter(buffer, ResponseJson.WriterOptions))
        {
            if (HttpCaller.LanguageOf(context.Request) == Language.Chinese)
                ChineseJson.Write(json, envelope);
            else
                ResponseJson.Write(json, envelope);
        }

        await WriteAsync(context, envelope.Uuid, httpStatus, buffer.ToParts());
    }

    /// <summary>Writes in pieces as fast as the client reads, so that the server does not keep a second copy.</summary>
    private static async Task WriteAsync(
        HttpContext context, Guid requestId, int httpStatus, ReadOnlyMemory<byte>[] json)
    {
        context.Response.StatusCode = httpStatus;
        Describe(context.Response.Headers, HexText.Of(requestId), json.Sum(static part => part.Length));
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.StartAsync();
        foreach (var part in json)
        {
            for (var start = 0; start < part.Length; start += ClientMemory.UncountedBytes)
            {
                var piece = part.Slice(start, Math.Min(part.Length - start, ClientMemory.UncountedBytes));
                if ((await context.Response.BodyWriter.WriteAsync(piece)).IsCompleted)
                    return;
            }
        }
    }

    private static void Describe(IHeaderDictionary headers, string requestId, int length)
    {
        headers.ContentType = "application/json";
        headers.ContentLength = length;
        headers[RequestIdHeader] = requestId;
    }

    /// <remarks>
    /// Kestrel provides its own output buffer only after the response has started. Before that, it would copy the data.
    /// It still sends headers and body together.
    /// </remarks>
    private static async Task WriteStartedAsync(Task start, HttpResponse response, ReadOnlyMemory<byte> json)
    {
        await start;
        response.BodyWriter.Write(json.Span);
    }
}
