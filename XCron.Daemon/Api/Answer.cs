using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using XCron.Daemon.Tasks;

namespace XCron.Daemon.Api;

/// <summary>Writes the responses of the API.</summary>
internal static class Answer
{
    private const string RequestIdHeader = "X-Request-Id";
    private const string RetryAfterSeconds = "1";
    private const int InitialBytes = 512;

    /// <summary>
    /// The fields of every response. If the code is 0, there is also data. Otherwise there is a message.
    /// </summary>
    public static readonly Field[] Envelope =
    [
        new("uuid", FieldType.Text, "") { Doc = "The request's id, also in X-Request-Id.", IsRequired = true },
        new("code", FieldType.Integer, "") { Doc = "0 for success, otherwise an error code.", IsRequired = true },
    ];

    public static readonly FieldTable Refusal = new(
        "",
        [
            .. Envelope,
            new("message", FieldType.Text, "") { Doc = "The error in words.", IsRequired = true },
            new("data", FieldType.Object, "")
            {
                Doc = "Only for an import: what happened to its lines.",
                Fields = static () => AnswerFields.Imported,
            },
        ])
    {
        Schema = "Refusal",
    };

    /// <summary>
    /// Escapes only what JSON requires. Responses have a JSON content type and are never used as markup.
    /// </summary>
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static Task ErrorAsync(HttpContext context, Guid requestId, ApiError error) =>
        ErrorAsync(context, requestId, error, ApiCode.HttpStatus(error.Code));

    public static Task ErrorAsync(HttpContext context, Guid requestId, ApiError error, int httpStatus)
    {
        if (error.Code is ApiCode.NoLeader or ApiCode.Overloaded)
            context.Response.Headers.RetryAfter = RetryAfterSeconds;
        if (error.Code == ApiCode.NoKey)
            context.Response.Headers.WWWAuthenticate = "Bearer";
        return WriteAsync(context, requestId, httpStatus, ErrorJson(requestId, error));
    }

    /// <summary>The envelope of a refusal.</summary>
    public static ReadOnlyMemory<byte> ErrorJson(Guid requestId, ApiError error)
    {
        var buffer = new ArrayBufferWriter<byte>(InitialBytes);
        using var json = new Utf8JsonWriter(buffer, Options);
        Open(json, requestId, error.Code);
        json.WriteString("message"u8, error.Message);
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    /// <summary>The headers of a response that must not be cached.</summary>
    public static void Describe(IHeaderDictionary headers, Guid requestId, int length)
    {
        DescribeCreated(headers, requestId, length);
        headers.CacheControl = "no-store";
    }

    /// <summary>Success. <paramref name="write"/> writes the value of data.</summary>
    /// <param name="context">The request's.</param>
    /// <param name="requestId">The id of the request.</param>
    /// <param name="state">For <paramref name="write"/>.</param>
    /// <param name="write">Writes one value.</param>
    /// <param name="error">The error of a response that nevertheless has data.</param>
    /// <exception cref="InsufficientMemoryException">It is a GET, and clients use all their memory.</exception>
    public static async Task DataAsync<TState>(
        HttpContext context,
        Guid requestId,
        TState state,
        Action<Utf8JsonWriter, TState> write,
        ApiError? error = null)
    {
        // A POST has already made its change. If its response were refused, the client would make the change again.
        using var buffer = new AnswerBuffer(mayRefuse: HttpMethods.IsGet(context.Request.Method));
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            Open(json, requestId, error?.Code ?? ApiCode.Ok);
            if (error is not null)
                json.WriteString("message"u8, error.Message);
            json.WritePropertyName("data"u8);
            write(json, state);
            json.WriteEndObject();
        }

        await WriteAsync(context, requestId, ApiCode.HttpStatus(error?.Code ?? ApiCode.Ok), buffer.Written);
    }

    /// <summary>The response to a create. Written without a JSON writer, because this must be fast.</summary>
    public static Task CreatedAsync(HttpContext context, Guid requestId, TaskId task, bool isExisting)
    {
        const int MaxBytes = 160;
        const int UuidBytes = 36;
        Span<byte> json = stackalloc byte[MaxBytes];
        var length = Put(json, 0, "{\"uuid\":\""u8);
        requestId.TryFormat(json[length..], out _);
        length = Put(json, length + UuidBytes, "\",\"code\":0,\"data\":{\"task_id\":\""u8);
        task.Value.TryFormat(json[length..], out var digits);
        length = Put(json, length + digits, isExisting ? "\",\"existing\":true}}"u8 : "\"}}"u8);

        context.Response.StatusCode = StatusCodes.Status200OK;
        DescribeCreated(context.Response.Headers, requestId, length);
        var start = context.Response.StartAsync();
        if (!start.IsCompletedSuccessfully)
            return WriteStartedAsync(start, context.Response, json[..length].ToArray());
        context.Response.BodyWriter.Write(json[..length]);
        return Task.CompletedTask;
    }

    /// <summary>Success with a document that all requests share.</summary>
    public static Task DocumentAsync(HttpContext context, Guid requestId, ReadOnlyMemory<byte> json) =>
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
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers[RequestIdHeader] = requestId.ToString();

        // Send a comment, so that the client immediately knows that it is connected.
        await context.Response.StartAsync(context.RequestAborted);
        context.Response.BodyWriter.Write(": open\n\n"u8);
        await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
    }

    private static void Open(Utf8JsonWriter json, Guid requestId, int code)
    {
        json.WriteStartObject();
        json.WriteString("uuid"u8, requestId);
        json.WriteNumber("code"u8, code);
    }

    private static int Put(Span<byte> json, int position, ReadOnlySpan<byte> text)
    {
        text.CopyTo(json[position..]);
        return position + text.Length;
    }

    /// <summary>Writes in pieces as fast as the client reads, so that the server does not keep a second copy.</summary>
    private static async Task WriteAsync(HttpContext context, Guid requestId, int httpStatus, ReadOnlyMemory<byte> json)
    {
        context.Response.StatusCode = httpStatus;
        Describe(context.Response.Headers, requestId, json.Length);
        await context.Response.StartAsync();
        while (!json.IsEmpty)
        {
            var piece = json[..Math.Min(json.Length, ClientMemory.UncountedBytes)];
            json = json[piece.Length..];
            if ((await context.Response.BodyWriter.WriteAsync(piece)).IsCompleted)
                return;
        }
    }

    private static void DescribeCreated(IHeaderDictionary headers, Guid requestId, int length)
    {
        headers.ContentType = "application/json";
        headers.ContentLength = length;
        headers[RequestIdHeader] = requestId.ToString();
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

/// <summary>The codes of the API. They are public, so the meaning of a code must never change.</summary>
internal static class ApiCode
{
    public const int Ok = 0;
    public const int BadRequest = 1000;
    public const int BadTimestamp = 1001;
    public const int PastTimestamp = 1002;
    public const int BadUrl = 1003;
    public const int TargetNotAllowed = 1005;
    public const int BadExpression = 1010;
    public const int UnknownTimezone = 1011;
    public const int BadType = 1020;
    public const int NoSuchTask = 1030;
    public const int NoSuchPath = 1031;
    public const int Conflict = 1040;
    public const int TooLarge = 1041;
    public const int NoLeader = 1050;
    public const int Overloaded = 1051;
    public const int DiskFull = 1052;
    public const int NoKey = 1060;
    public const int NotAllowed = 1061;
    public const int Defect = 1099;

    /// <summary>
    /// The general meaning of a code for the OpenAPI document. The message of a response is more specific.
    /// </summary>
    public static string Meaning(int code) => code switch
    {
        Ok => "success",
        BadRequest => "not JSON, or a field is missing, unknown, of the wrong type or out of range",
        BadTimestamp => "not a 10-digit unix timestamp, a date and time, or a delay",
        PastTimestamp => "in the past",
        BadUrl => "callback.url is missing or not an absolute http(s) URL",
        TargetNotAllowed => "the [callback] rules do not allow the target of callback.url",
        BadExpression => "not a cron expression, or one that never fires",
        UnknownTimezone => "unknown time zone",
        BadType => "type is neither 1 nor 2",
        NoSuchTask => "the task or queue does not exist",
        NoSuchPath => "the path does not exist; or, with HTTP 405, the method is wrong",
        Conflict => "the name belongs to another task, or the current state does not allow the call",
        TooLarge => "larger than max_request_bytes",
        NoLeader => "no leader or no majority in time; the outcome of a write may be unknown",
        Overloaded => "overloaded; nothing was written",
        DiskFull => "the disk is full; nothing was written",
        NoKey => "the API key is missing or wrong",
        NotAllowed => "the key's role does not allow the call, or a browser sent it from another site",
        Defect => "a bug in xcron; the log has the details under the uuid",
        _ => throw new System.Diagnostics.UnreachableException($"No code: {code}."),
    };

    /// <summary>The HTTP status of a code. The only exception is a wrong method, which has 405.</summary>
    public static int HttpStatus(int code) => code switch
    {
        Ok => StatusCodes.Status200OK,
        TargetNotAllowed or NotAllowed => StatusCodes.Status403Forbidden,
        NoKey => StatusCodes.Status401Unauthorized,
        NoSuchTask or NoSuchPath => StatusCodes.Status404NotFound,
        Conflict => StatusCodes.Status409Conflict,
        TooLarge => StatusCodes.Status413PayloadTooLarge,
        NoLeader or DiskFull => StatusCodes.Status503ServiceUnavailable,
        Overloaded => StatusCodes.Status429TooManyRequests,
        Defect => StatusCodes.Status500InternalServerError,
        _ => StatusCodes.Status400BadRequest,
    };
}

/// <summary>Why a request, or one task of a batch, was refused.</summary>
/// <param name="Code">One of <see cref="ApiCode"/>.</param>
/// <param name="Message">Names the wrong field and what is allowed.</param>
internal sealed record ApiError(int Code, string Message)
{
    /// <summary>Rejected because time has passed or memory is full. It may repeat an accepted create.</summary>
    public bool MayBeRepeatedCreate { get; init; }

    public static ApiError BadRequest(string message) => new(ApiCode.BadRequest, message);
}

/// <summary>Formats times as strings of Unix seconds, and durations as numbers of seconds.</summary>
internal static class UnixTime
{
    private const int MsPerSecond = 1000;

    /// <summary>The latest time with 10 digits.</summary>
    public const long LastMs = 9_999_999_999_999;

    /// <summary>
    /// The latest time that can be read back. A schedule can have due times after the latest time with 10 digits.
    /// </summary>
    public const long LastDueMs = 99_999_999_999_999;

    /// <summary>Unix seconds, with three decimals where the milliseconds are not zero.</summary>
    public static string Format(long unixMs)
    {
        var seconds = Math.DivRem(unixMs, MsPerSecond, out var milliseconds);
        return milliseconds == 0
            ? seconds.ToString(CultureInfo.InvariantCulture)
            : string.Create(CultureInfo.InvariantCulture, $"{seconds}.{milliseconds:D3}");
    }

    /// <summary>Reads unix seconds with at most three decimals, from 0 to the last 10-digit one.</summary>
    public static bool TryParse(string text, out long unixMs) => TryParse(text, LastMs, out unixMs);

    /// <summary>Reads unix seconds with at most three decimals, from 0 on.</summary>
    public static bool TryParse(string text, long lastMs, out long unixMs)
    {
        const int MaxDigits = 15;
        unixMs = 0;
        if (text.Length is 0 or > MaxDigits || !char.IsAsciiDigit(text[0]) || !char.IsAsciiDigit(text[^1]) ||
            !decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds))
        {
            return false;
        }

        var milliseconds = seconds * MsPerSecond;
        if (milliseconds != decimal.Truncate(milliseconds) || milliseconds > lastMs)
            return false;
        unixMs = (long)milliseconds;
        return true;
    }

    /// <summary>Writes a time, or null for 0.</summary>
    public static void WriteTime(this Utf8JsonWriter json, string name, long unixMs)
    {
        if (unixMs == 0)
            json.WriteNull(name);
        else
            json.WriteString(name, Format(unixMs));
    }

    /// <summary>Writes a duration as a number of seconds without superfluous zeros.</summary>
    public static void WriteSeconds(this Utf8JsonWriter json, string name, long milliseconds)
    {
        if (milliseconds % MsPerSecond == 0)
            json.WriteNumber(name, milliseconds / MsPerSecond);
        else
            json.WriteNumber(name, (double)milliseconds / MsPerSecond);
    }
}
