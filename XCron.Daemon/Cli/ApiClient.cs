using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>
/// Sends calls to the first node that works, and stays with that node. A change that a node may have carried out goes
/// to no other node, unless it is repeatable. The warnings of a response are shown on the terminal.
/// </summary>
internal sealed class ApiClient(
    ConnectionSettings settings, Terminal terminal, TimeProvider time, CancellationToken interrupt) : IDisposable
{
    private const string TwoClusters = "these nodes belong to different clusters, so xcron does not fail over";

    private readonly HttpClient[] _clients = [.. settings.Nodes.Select(node => NodeConnection.Open(node, settings))];
    private int _current;

    private NodeChoice Choice => field ??= new NodeChoice(settings.Nodes, _clients, time);

    private string Advice => $"Name the nodes with --url or {ConnectionSettings.UrlVariable}."
        + (settings.Concern == AddressConcern.MayBeCallback
            ? " To change what the task calls, use --callback-url."
            : "");

    /// <summary>The URL of the node that responded last.</summary>
    public string Node => settings.Nodes[_current];

    public int NodeCount => _clients.Length;

    /// <summary>Makes the next call begin with another node, because a stream of this one has broken off.</summary>
    public void SkipNode() => _current = (_current + 1) % _clients.Length;

    /// <summary>Limits the wait for the reads of a stream that was just opened.</summary>
    public NodeMonitor Watch(TimeSpan maxSilence) => Watch(_current, maxSilence);

    /// <exception cref="ApiException">The node responded with an error.</exception>
    /// <exception cref="CommandException">No node works, or the outcome is unknown.</exception>
    public Task<ApiReply<TData>> SendAsync<TData>(ApiRequest request)
        where TData : class =>
        TryNodesAsync(request, async (response, cancellationToken) =>
        {
            using var envelope = await ReadEnvelopeAsync(request, response, cancellationToken);
            var json = DataOf(envelope).Clone();
            return new ApiReply<TData>(json.Deserialize(ResponseJson.TypeOf<TData>())!, json);
        });

    /// <summary>For large responses: the caller disposes the envelope, so that its memory is used again.</summary>
    /// <inheritdoc cref="SendAsync" path="/exception"/>
    public Task<JsonDocument> ReadAsync(ApiRequest request) =>
        TryNodesAsync(request, (response, token) => ReadEnvelopeAsync(request, response, token));

    /// <summary>The data of an envelope from <see cref="ReadAsync"/>.</summary>
    public static JsonElement DataOf(JsonDocument envelope) => envelope.RootElement.GetProperty("data");

    /// <summary>
    /// Opens a response that has no envelope: a backup, an export or events. The caller disposes the stream, limits the
    /// time of its reads, and gets an <see cref="IOException"/> if it breaks off.
    /// </summary>
    public Task<Stream> OpenAsync(ApiRequest request) => TryNodesAsync(request, async (response, cancellationToken) =>
    {
        if (response.Content.Headers.ContentType?.MediaType is "application/x-ndjson" or "text/event-stream")
            return await response.Content.ReadAsStreamAsync(cancellationToken);
        using var envelope = await ReadEnvelopeAsync(request, response, cancellationToken);
        throw NotOfXCron(response);
    });

    public void Dispose()
    {
        foreach (var client in _clients)
            client.Dispose();
    }

    /// <summary>
    /// Tries one node after another, and returns the first result. If none works, the error says, in this order of
    /// preference: that the outcome is unknown, what a node has refused, or that no node was reached.
    /// </summary>
    private async Task<TResult> TryNodesAsync<TResult>(
        ApiRequest request, Func<HttpResponseMessage, CancellationToken, Task<TResult>> read)
    {
        request = settings.Note is { } note && request.Body is not null ? request.With(note) : request;
        var failures = new List<string>();
        ApiException? refusal = null;

        // Whether a node that has failed may have made the change.
        var isInDoubt = false;
        List<int> untried = [.. Enumerable.Range(_current, NodeCount).Select(index => index % NodeCount)];
        while (untried.Count > 0)
        {
            var index = await Choice.ChooseAsync(untried, interrupt);
            untried.Remove(index);
            var node = settings.Nodes[index];

            // The nodes have named different clusters, so no further node gets the call.
            if (Choice.Conflict is [_, ..] clusters)
            {
                failures.AddRange([.. clusters, "Name only the nodes of one cluster."]);
                if (isInDoubt)
                    break;
                throw new CommandException(ExitCode.Unavailable, TwoClusters)
                    { Details = refusal is null ? failures : [.. failures, $"The refusal was: {refusal.Message}"] };
            }

            await using var watch = Watch(index, request.Timeout);
            var body = request.Body is { } pieces ? new WatchedBody(pieces(), watch) : null;
            if (request.IsGzip)
                body!.Headers.ContentEncoding.Add("gzip");
            using var message = new HttpRequestMessage(
                body is null ? HttpMethod.Get : HttpMethod.Post, node + request.PathAndQuery) { Content = body };
            await using var progress = request.Tasks is null
                ? null
                : new ProgressMonitor(_clients[index], message, request, watch, terminal, time);
            try
            {
                var response = await _clients[index].SendAsync(
                    message, HttpCompletionOption.ResponseHeadersRead, watch.Token);
                _current = index;
                return await read(response, watch.Token);
            }
            catch (ApiException error) when (
                error.Code == ApiCode.NoLeader && (request.IsRepeatable || SaysThatNothingWasWritten(error)))
            {
                refusal = error;
                var mayHaveWritten = body is not null && !request.IsDryRun && !SaysThatNothingWasWritten(error);
                failures.Add($"{node}: {(mayHaveWritten ? error.Message : $"code {error.Code}")}");
                isInDoubt |= mayHaveWritten;
            }
            catch (ApiException error) when (error.Code == ApiCode.NoKey && settings.ApiKey is { IsToken: true })
            {
                // A node checks a token with the public keys of its issuer. This node may lack them, while others have
                // them.
                refusal ??= error;
                failures.Add($"{node}: {error.Message}");
            }
            catch (ApiException) when (isInDoubt)
            {
                terminal.Warn($"another node may have made the change before it failed. {request.HowToCheck}");
                throw;
            }
            catch (HttpRequestException error) when (
                error.StatusCode == HttpStatusCode.RequestEntityTooLarge && !isInDoubt)
            {
                throw new CommandException(ExitCode.Failed, $"a proxy at {node} has refused this: {error.Message}")
                    { Details = ["Raise its limit (client_max_body_size in nginx), or name a node with --url."] };
            }
            catch (Exception error) when (error is HttpRequestException or SocketException or IOException
                or JsonException or OperationCanceledException)
            {
                isInDoubt |= body is { HasBegun: true } && !request.IsDryRun;
                if (interrupt.IsCancellationRequested && isInDoubt)
                    terminal.Error("interrupted; the outcome is unknown", [request.HowToCheck]);
                interrupt.ThrowIfCancellationRequested();
                failures.Add($"{node}: {watch.Failure ?? Describe(error)}");
                if (isInDoubt && !request.IsRepeatable)
                    break;
            }
        }

        if (isInDoubt)
        {
            throw new CommandException(ExitCode.Unavailable, "the outcome is unknown; check it before you try again")
            { Details = [.. failures, request.HowToCheck] };
        }

        if (refusal is not null)
            throw new ApiException(refusal.Envelope) { Details = failures.Count > 1 ? failures : [] };
        throw new CommandException(ExitCode.Unavailable, "cannot reach xcron") { Details = [.. failures, Advice] };
    }

    private NodeMonitor Watch(int index, TimeSpan maxSilence) =>
        new(token => ProbeAsync(index, token), maxSilence, time, interrupt);

    /// <summary>Returns at any sign of life. A node that is stopping refuses connections, but ends its calls.</summary>
    private async Task ProbeAsync(int index, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await _clients[index].GetAsync(
                new Uri($"{settings.Nodes[index]}/xcron/whoami"), cancellationToken);
        }
        catch (Exception error) when (error is HttpRequestException or SocketException)
        {
            // If the node is gone, the call that is waiting gets an error of its own.
        }
    }

    /// <summary>Reads a response to its end, and throws if it is an error.</summary>
    private async Task<JsonDocument> ReadEnvelopeAsync(
        ApiRequest request, HttpResponseMessage response, CancellationToken cancellationToken)
    {
        using var read = response;
        if (response.Content.Headers.ContentType?.MediaType != "application/json")
            throw NotOfXCron(response);
        var document = await JsonDocument.ParseAsync(
            await response.Content.ReadAsStreamAsync(cancellationToken),
            new() { MaxDepth = ResponseJson.MaxDepth },
            cancellationToken);
        var root = document.RootElement;
        if (FieldOf(root, "uuid", JsonValueKind.String)?.TryGetGuid(out _) != true)
            throw NotOfXCron(response);

        var data = FieldOf(root, "data", JsonValueKind.Object);
        if (!request.IsQuiet && FieldOf(data, "warnings", JsonValueKind.Array) is { } warnings)
        {
            foreach (var warning in warnings.EnumerateArray())
                terminal.Warn(warning.ToString());
        }

        if (data is not null && FieldOf(root, "code", JsonValueKind.Number)?.GetDouble() == ApiCode.Ok)
            return document;
        var envelope = root.Deserialize(ResponseJson.TypeOf<Envelope>())!;
        throw envelope.Code switch
        {
            ApiCode.Ok => NotOfXCron(response),
            ApiCode.NoKey => new ApiException(envelope)
                { Details = [$"Put the key into the variable {ConnectionSettings.KeyVariable}, or use --key-file."] },
            ApiCode.NoSuchPath => new ApiException(envelope)
                { Details = ["The node may be older than this program, or the path of its URL may be wrong."] },
            ApiCode.Conflict when envelope.Reason == ApiReason.BodyForgotten => new ApiException(envelope)
                { Details = [Words.ForgottenBodyAdvice] },
            _ => new ApiException(envelope),
        };
    }

    private static JsonElement? FieldOf(JsonElement? json, string name, JsonValueKind kind) =>
        json is { ValueKind: JsonValueKind.Object } found && found.TryGetProperty(name, out var value)
        && value.ValueKind == kind ? value : null;

    private static bool SaysThatNothingWasWritten(ApiException error) => error.Envelope.Reason == ApiReason.NotWritten;

    private static HttpRequestException NotOfXCron(HttpResponseMessage response) => new(
        response.StatusCode switch
        {
            HttpStatusCode.RequestHeaderFieldsTooLarge =>
                "the token is too long (HTTP 431); let the provider put fewer groups into it",
            HttpStatusCode.RequestEntityTooLarge => "the request is too large (HTTP 413)",
            var status => $"the response is not from xcron (HTTP {(int)status})",
        },
        inner: null, response.StatusCode);

    private string Describe(Exception error) => error switch
    {
        OperationCanceledException => $"no connection within {NodeConnection.TimeoutOf(settings).TotalSeconds} s",
        JsonException => "the response is not from xcron",
        { InnerException: AuthenticationException tls } when tls.Message.Contains("chain", StringComparison.Ordinal) =>
            $"{tls.Message.TrimEnd('.')}. For your own authority, use --ca-file",
        _ when settings.Proxy is { } proxy => $"{error.GetBaseException().Message} (proxy {proxy.Authority})",
        _ => error.GetBaseException().Message,
    };
}
