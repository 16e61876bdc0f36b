using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;

namespace XCron.Client;

/// <summary>Makes the calls of the API, on the next server if one does not respond. Thread-safe.</summary>
internal sealed class Servers(IHttpClientFactory clients, XCronOptions options, TimeProvider time, ILogger log)
    : IReportTarget
{
    public const int BadRequest = 1000;
    public const int NotFound = 1030;
    public const int Conflict = 1040;
    public const int TooLarge = 1041;

    private const int Overloaded = 1051;
    private const string ClusterHeader = "X-Xcron-Cluster";

    /// <summary>Longer than a server needs to report that there is no majority.</summary>
    public static readonly TimeSpan AttemptLimit = TimeSpan.FromSeconds(5);

    /// <summary>The wait after each server was tried once. The last attempt gets at least this much time.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(0.5);

    /// <summary>How long a server has to accept the connection while a call has others that it has not tried.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);

    private static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The last server that responded. Concurrent calls can overwrite it, which is harmless.</summary>
    private volatile int _server;

    /// <summary>The last server that has named its cluster. Any other but the first must be in that cluster.</summary>
    private volatile Member? _known;

    public ILogger Log => log;

    public string? CallbackUrl => options.CallbackUrl;

    public ForeignJobs Jobs => field ??= new(this, time);

    public static byte[] BytesOf(JsonObject body)
    {
        using var buffer = new MemoryStream();
        using (var writer = new Utf8JsonWriter(buffer, Writing))
            body.WriteTo(writer);
        return buffer.ToArray();
    }

    /// <summary>The errors of single items, each with the name of its item.</summary>
    public static string[] ErrorsIn(JsonElement data) =>
    [
        .. data.Items("errors").Select(static error =>
            $"{error.Text("name") ?? error.Text("task_id") ?? error.Text("kind")}: {error.Text("message")}"),
    ];

    /// <summary>A parameter that is an array is repeated.</summary>
    public Task<JsonElement> GetAsync(string call, JsonObject parameters, CancellationToken cancellationToken)
    {
        var pairs =
            from parameter in parameters
            from value in parameter.Value is JsonArray values ? values.ToArray() : [parameter.Value]
            select $"{parameter.Key}={Uri.EscapeDataString($"{value}")}";
        var path = $"{call}?{string.Join('&', pairs)}".TrimEnd('?');
        return InsistAsync(path, body: null, isRepeatable: true, cancellationToken);
    }

    /// <summary>Makes a repeatable call whose warnings were logged before.</summary>
    public Task<JsonElement> CallQuietlyAsync(string call, JsonObject fields, CancellationToken cancellationToken) =>
        InsistAsync(call, BytesOf(fields), isRepeatable: true, cancellationToken);

    /// <summary>Makes a call that changes something, and logs its warnings.</summary>
    /// <param name="call">The name of the call.</param>
    /// <param name="fields">Its body.</param>
    /// <param name="isRepeatable">If false, the call is sent again only if it certainly had no effect.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<JsonElement> CallAsync(
        string call, JsonObject fields, bool isRepeatable, CancellationToken cancellationToken)
    {
        var data = await InsistAsync(call, BytesOf(fields), isRepeatable, cancellationToken);

        // The caller reports the refusals of a batch, because it turns some of them into updates.
        var hasRefusal = data.Items("results").Any(static result => result.Count("code") != 0);
        var warnings = hasRefusal
            ? data.Items("results").SelectMany(static (one, at) => one.Texts("warnings").Select(
                warning => $"tasks[{at}]: {warning}"))
            : data.Texts("warnings");
        foreach (var warning in warnings)
            log.ServerWarned($"{call} {fields["name"] ?? fields["set"]}".TrimEnd(), warning);
        return data;
    }

    /// <summary>Asks each server at most once. A proxy can send any status, so only the body counts.</summary>
    public async Task<bool> ReportAsync(JsonObject report, TimeSpan attemptLimit, CancellationToken cancellationToken)
    {
        var server = _server;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var data = await SendReportAsync(server, report, attemptLimit, cancellationToken);
                return data.TryGetProperty("stop", out var stop)
                    ? stop.ValueKind == JsonValueKind.True
                    : throw new XCronException($"{options.Servers[server]} responded without a verdict of xcron");
            }
            catch (XCronException over) when (over.Code is NotFound or Conflict)
            {
                return true;
            }
            catch (XCronException) when (attempt < options.Servers.Length)
            {
                _server = server = (server + 1) % options.Servers.Length;
            }
        }
    }

    private static bool HadNoEffect(XCronException failure) =>
        failure.Code == Overloaded || failure.Reason is "not_written" or "disk_full"
        || failure.InnerException is SocketException { SocketErrorCode: SocketError.NotConnected }
        || failure.InnerException is HttpRequestException
        {
            HttpRequestError: HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError
                or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError,
        };

    private async Task<JsonElement> SendReportAsync(
        int server, JsonObject report, TimeSpan atMost, CancellationToken cancellationToken)
    {
        try
        {
            return await SendAsync(server, "reportRun", BytesOf(report), atMost, mayMoveOn: false, cancellationToken);
        }
        catch (XCronException refusal) when (refusal.Code == TooLarge)
        {
            // A server can have a low max_request_bytes.
            var plain = report.DeepClone().AsObject();
            plain.Remove("worker");
            plain.Remove("log");
            return await SendAsync(server, "reportRun", BytesOf(plain), atMost, mayMoveOn: false, cancellationToken);
        }
    }

    private async Task<JsonElement> InsistAsync(
        string call, byte[]? body, bool isRepeatable, CancellationToken cancellationToken)
    {
        if (!options.Enabled)
            return SwitchedOff.Answer(call, body, log);
        var start = time.GetTimestamp();

        // After an attempt that may have had an effect, no later one can say that nothing was written.
        XCronException? doubt = null;
        for (var attempt = 1; ; attempt++)
        {
            // Each round waits longer, so that a slow call can end.
            var server = _server;
            var left = options.Timeout - time.GetElapsedTime(start);
            var limit = AttemptLimit * (((attempt - 1) / options.Servers.Length) + 1);
            var atMost = TimeSpan.FromTicks(Math.Clamp(left.Ticks, 0, limit.Ticks));
            var mayMoveOn = attempt < options.Servers.Length && left > HeadStart + (3 * Pause);
            try
            {
                return await SendAsync(server, call, body, atMost, mayMoveOn, cancellationToken);
            }
            catch (XCronException failure) when (failure.IsPassing)
            {
                _server = (server + 1) % options.Servers.Length;
                doubt = HadNoEffect(failure) ? doubt : failure;
                var mayRepeat = isRepeatable || doubt is null;
                if (!mayRepeat || time.GetElapsedTime(start) + (2 * Pause) >= options.Timeout)
                    throw doubt ?? failure;
            }

            if (attempt % options.Servers.Length == 0)
                await Task.Delay(Pause, time, cancellationToken);
        }
    }

    private async Task<JsonElement> SendAsync(
        int server, string call, byte[]? body, TimeSpan atMost, bool mayMoveOn, CancellationToken cancellationToken)
    {
        var url = new Uri($"{options.Servers[server].TrimEnd('/')}/xcron/{call}");
        using var limit = new CancellationTokenSource(atMost, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, url);
        if (body is not null)
            request.Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } };
        if (mayMoveOn)
            request.Options.Set(ConnectLimit.Option, HeadStart);
        if (options.Servers.Length > 1)
            request.Headers.Add(ClusterHeader, ClusterExpectedOf(server));
        if (options.ApiKey is { } key)
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", key);
        try
        {
            using var http = clients.CreateClient(nameof(XCronClient));
            using var response = await http.SendAsync(request, either.Token);
            if (response.Headers.TryGetValues(ClusterHeader, out var cluster))
                _known = new Member(server, cluster.First());
            var answer = await response.Content.ReadAsByteArrayAsync(either.Token);
            return DataIn(answer, url, response.StatusCode);
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException)
        {
            // HttpClient does not wrap the error of a connection that is reset just after it was made.
            throw new XCronException($"{url}: {failure.GetBaseException().Message}", failure) { IsPassing = true };
        }
        catch (OperationCanceledException late) when (!cancellationToken.IsCancellationRequested)
        {
            throw new XCronException($"{url} did not respond within {atMost.TotalSeconds:0.#} s", late)
            {
                IsPassing = true,
            };
        }
    }

    /// <summary>A cluster that is built anew at the same addresses has a new id. Its known servers say so.</summary>
    private string ClusterExpectedOf(int server) =>
        _known is { } known && server != 0 && server != known.Server ? known.Cluster : "any";

    private static JsonElement DataIn(byte[] answer, Uri url, HttpStatusCode status)
    {
        try
        {
            using var json = JsonDocument.Parse(answer);
            var code = json.RootElement.GetProperty("code").GetInt32();
            if (code == 0 && json.RootElement.Find("data") is { ValueKind: JsonValueKind.Object } result)
                return result.Clone();
            if (code < BadRequest)
                throw new JsonException($"{code} is no code of xcron");
            var message = $"{json.RootElement.GetProperty("message").GetString()} (code {code} from {url})";
            var data = json.RootElement.Find("data") ?? default;
            var text = string.Join('\n', [message, .. ErrorsIn(data)]);
            throw new XCronException(text, code, json.RootElement.Text("reason"))
            {
                IsPassing = status is HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable,
            };
        }
        catch (Exception foreign) when (
            foreign is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            // A proxy can send any status while its node is down, also after it has passed the request on.
            throw new XCronException($"{url} returned HTTP {(int)status} without a response of xcron", foreign)
            {
                IsPassing = true,
            };
        }
    }

    private sealed record Member(int Server, string Cluster);
}
