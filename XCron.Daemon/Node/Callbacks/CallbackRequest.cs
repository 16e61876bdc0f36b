using System.Globalization;
using System.Net;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>Creates the HTTP request of an attempt.</summary>
internal static class CallbackRequest
{
    private static readonly byte[] NoBody = "{}"u8.ToArray();

    /// <param name="record">The task with the open run.</param>
    /// <param name="definition">The definition of the task. The body is sent without copying it.</param>
    /// <param name="nowMs">The time of sending.</param>
    /// <param name="options">The default User-Agent, and the secrets for the signature.</param>
    /// <param name="traceParent">The default traceparent header.</param>
    /// <exception cref="UriFormatException">The URL in the definition is invalid.</exception>
    public static HttpRequestMessage Build(
        TaskRecord record, TaskDefinition definition, long nowMs, SenderOptions options, string traceParent)
    {
        var run = record.Run!;
        var body = record.BodyOf(run) ?? definition.Body.Memory;
        var contentType = StoredBody.IsText(body.Span) ? "text/plain; charset=utf-8" : "application/json";
        body = body.IsEmpty ? NoBody : StoredBody.ContentOf(body);
        var method = definition.Method.Length == 0 ? HttpMethod.Post : HttpMethod.Parse(definition.Method);
        var url = WrittenUrl.Parse(definition.Url);
        var request = new AttemptRequest(method, url)
        {
            Definition = definition,
            IsRetry = record.Run!.LastAttempt is not null,
            Preference = AddressPreference.Of(record.Run, definition.TimeoutMs),
            Version = HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = method == HttpMethod.Get ? null : new ReadOnlyMemoryContent(body),
        };
        var runId = RunId.Format(record.Id, run.Sequence);
        var headers = request.Headers;
        NameHost(request);
        headers.TryAddWithoutValidation("X-Xcron-Task-Id", record.Id.ToString());
        if (definition.Name.Length > 0)
            headers.TryAddWithoutValidation("X-Xcron-Task-Name", definition.Name);
        headers.TryAddWithoutValidation("X-Xcron-Run-Id", runId);
        headers.TryAddWithoutValidation("X-Xcron-Scheduled-Time", UnixSeconds(run.ScheduledMs));
        headers.TryAddWithoutValidation("X-Xcron-Attempt", run.Attempt.ToString(CultureInfo.InvariantCulture));
        if (ReportToken.Of(record.Id, run) is { } token)
        {
            headers.TryAddWithoutValidation("X-Xcron-Report-Token", token);
            if (run.Job!.HeartbeatMs != 0)
                headers.TryAddWithoutValidation("X-Xcron-Heartbeat", UnixSeconds(run.Job.HeartbeatMs));
        }

        if (run.AfterRun.Length > 0)
            headers.TryAddWithoutValidation("X-Xcron-After-Run-Id", run.AfterRun);
        headers.TryAddWithoutValidation("webhook-id", runId);
        var timestamp = (nowMs / 1000).ToString(CultureInfo.InvariantCulture);
        headers.TryAddWithoutValidation("webhook-timestamp", timestamp);
        foreach (var header in definition.Headers)
            Add(request, header.Name, header.Value);
        if (!HasHeader(definition, "User-Agent"))
            headers.TryAddWithoutValidation("User-Agent", options.UserAgent);
        if (!HasHeader(definition, "Accept"))
            headers.TryAddWithoutValidation("Accept", "*/*");
        if (method == HttpMethod.Get && !HasHeader(definition, "Cache-Control"))
            ForbidCaches(request);
        if (!HasHeader(definition, "traceparent"))
            headers.TryAddWithoutValidation("traceparent", traceParent);
        if (method != HttpMethod.Get && !HasHeader(definition, "Content-Type"))
            request.Content!.Headers.TryAddWithoutValidation("Content-Type", contentType);
        Signatures.Add(request, runId, timestamp, method == HttpMethod.Get ? [] : body.Span, options.SigningSecrets);
        return request;
    }

    /// <param name="nowMs">The time of sending.</param>
    /// <param name="options">The User-Agent and the secrets to sign with.</param>
    public static HttpRequestMessage Build(Notice notice, long nowMs, SenderOptions options)
    {
        var method = notice.Body.IsEmpty ? HttpMethod.Get : HttpMethod.Post;
        var request = new HttpRequestMessage(method, WrittenUrl.Parse(notice.Url.OriginalString))
        {
            Version = HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = notice.Body.IsEmpty ? null : new ReadOnlyMemoryContent(notice.Body),
        };
        NameHost(request);
        request.Content?.Headers.TryAddWithoutValidation("Content-Type", "application/json; charset=utf-8");
        request.Headers.TryAddWithoutValidation("User-Agent", options.UserAgent);
        request.Headers.TryAddWithoutValidation("Accept", "*/*");
        if (method == HttpMethod.Get)
            ForbidCaches(request);
        if (!notice.IsSigned)
            return request;
        var timestamp = (nowMs / 1000).ToString(CultureInfo.InvariantCulture);
        request.Headers.TryAddWithoutValidation("webhook-id", notice.Id);
        request.Headers.TryAddWithoutValidation("webhook-timestamp", timestamp);
        Signatures.Add(request, notice.Id, timestamp, notice.Body.Span, options.SigningSecrets);
        return request;
    }

    public static bool HasHeader(TaskDefinition definition, string header)
    {
        for (var i = 0; i < definition.Headers.Count; i++)
        {
            if (header.Equals(definition.Headers[i].Name, StringComparison.OrdinalIgnoreCase))
                return true;
        }

        return false;
    }

    /// <summary>Unix seconds, with three decimals where there are milliseconds.</summary>
    public static string UnixSeconds(long unixMs)
    {
        var (seconds, milliseconds) = Math.DivRem(unixMs, 1000);
        return milliseconds == 0
            ? seconds.ToString(CultureInfo.InvariantCulture)
            : string.Create(CultureInfo.InvariantCulture, $"{seconds}.{milliseconds:000}");
    }

    /// <summary>A cache could answer a GET with an earlier success, and the service would never get the call.</summary>
    private static void ForbidCaches(HttpRequestMessage request) =>
        request.Headers.TryAddWithoutValidation("Cache-Control", "no-cache");

    /// <summary>.NET would send the dot at the end of a name.</summary>
    private static void NameHost(HttpRequestMessage request)
    {
        if (request.RequestUri!.IdnHost.EndsWith('.'))
            request.Headers.Host = Signatures.HostOf(request.RequestUri);
    }

    private static void Add(HttpRequestMessage request, string name, string value)
    {
        if (request.Headers.TryAddWithoutValidation(name, value))
            return;

        // Headers of the content, which .NET stores there. A GET with such a header has a content of zero bytes.
        request.Content ??= new ReadOnlyMemoryContent(ReadOnlyMemory<byte>.Empty);
        request.Content.Headers.TryAddWithoutValidation(name, value);
    }
}

/// <summary>A message that does not belong to a task, such as an alert.</summary>
/// <param name="Body">JSON, or empty for a GET request.</param>
/// <param name="Id">The id of the message, which is the same for each attempt.</param>
internal sealed record Notice(Uri Url, ReadOnlyMemory<byte> Body, string Id)
{
    public const int TimeoutMs = 10_000;

    /// <summary>Whether to sign the message like a callback.</summary>
    public bool IsSigned { get; init; }

    /// <summary>Not null if the URL is that of a mail server. The body is then empty.</summary>
    public Mail? Mail { get; init; }
}
