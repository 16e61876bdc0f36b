using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Sends attempts over HTTP/1.1 and evaluates the responses. Never throws because of the behaviour of a target. Reads
/// each response to its end, because many servers end a script when its client hangs up.
/// </summary>
internal sealed class CallbackSender(
    HttpMessageHandler handler, SenderOptions options, TimeProvider time, ILogger logger)
    : IDisposable
{
    private static readonly CallbackAnswer Ok = new() { IsOk = true, HttpStatus = (int)HttpStatusCode.OK };

    private static readonly CallbackAnswer ConnectionRefused =
        new() { IsOk = false, Error = RunErrors.ConnectionRefused.English, ErrorType = "connection_error" };

    private readonly HttpMessageInvoker _invoker = new(handler, disposeHandler: true);

    private readonly LogThrottle _warnings = new(time);
    private readonly AttemptTimeouts _timeouts = new(time);
    private readonly Lazy<MailSender> _mail = new(() => new(options, time, logger));

    /// <summary>The handler for real targets: no redirects, cookies, decompression or system proxy.</summary>
    public static HttpMessageHandler CreateHandler(SenderOptions options, TimeProvider time, ILogger logger) =>
        CallbackConnector.Of(options, time, logger).Bound(() => HandlerOf(options), options.MaxKeptConnections);

    private static SocketsHttpHandler HandlerOf(SenderOptions options) => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        AutomaticDecompression = DecompressionMethods.None,
        ActivityHeadersPropagator = null,
        MaxConnectionsPerServer = options.MaxPerHost,
        MaxResponseDrainSize = 0,
        MaxResponseHeadersLength = ResponseHead.MaxBytes / 1024,
        ConnectTimeout = options.ConnectTimeout,

        // Many servers close idle connections after 2 to 5 seconds. A callback that is sent at that moment fails, and
        // nobody knows whether the server has read it. So this side closes them first. .NET checks idle connections
        // only once a second, so one lives for up to a second more than this.
        PooledConnectionIdleTimeout = TimeSpan.FromMilliseconds(250),
        PooledConnectionLifetime = TimeSpan.FromMinutes(2),
    };

    /// <param name="record">The task, with the run to send as its <see cref="TaskRecord.Run"/>.</param>
    /// <param name="route">Makes the last check, and learns the address.</param>
    public ValueTask<CallbackAnswer> SendAsync(
        TaskRecord record, TaskDefinition definition, string traceParent, AttemptRoute route,
        CancellationToken stopping) =>
        SendAsync(
            new Call { Record = record, Definition = definition, TraceParent = traceParent, Route = route },
            keepsText: definition.Type == TaskType.Periodic, stopping);

    /// <summary>Like an attempt, but has the <see cref="TestMark"/>, and also keeps the text of a success.</summary>
    public Task<CallbackAnswer> SendTestAsync(
        TaskRecord record, TaskDefinition definition, string traceParent, CancellationToken stopping)
    {
        var call = new Call { Record = record, Definition = TestMark.AddTo(definition), TraceParent = traceParent };
        return SendAsync(call, keepsText: true, stopping).AsTask();
    }

    /// <summary>Uses the same rules as for callbacks. Keeps the text of the response.</summary>
    public Task<CallbackAnswer> SendAsync(Notice notice, CancellationToken stopping) => notice.Mail is { } mail
        ? _mail.Value.SendAsync(notice.Url, mail, notice.Id, stopping)
        : SendAsync(new Call { Notice = notice }, keepsText: true, stopping).AsTask();

    /// <summary>Does all that an attempt does before its first byte, on a new connection.</summary>
    /// <returns>Empty if that works, or else the error. Null if this node could not try.</returns>
    public async Task<string?> ProbeAsync(Service service, TimeSpan limit, CancellationToken stopping)
    {
        using var late = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
        try
        {
            var account = options.Accounts.Find(service.Origin, service.NamePrefix);
            if (service.UsesToken && account?.Tokens is null)
                return "no credentials";
            if (service.UsesToken
                && await GetTokenAsync(account!, service.Origin, either.Token, stopping) is { Token: null } refusal)
                return refusal.Error;

            using var request = new ConnectionProbe(WrittenUrl.Parse(service.Origin));
            using var response = await SendAsync(request, account, either.Token);
            return "";
        }
        catch (Exception failure)
        {
            var hasTried = !stopping.IsCancellationRequested && CauseOf<ResourceExhaustedException>(failure) is null;
            return hasTried ? FailureText.Of(failure, limit) : null;
        }
    }

    public void Dispose() => _invoker.Dispose();

    /// <summary>Pooled, so that an attempt does not allocate this method's state machine.</summary>
    /// <param name="keepsText">Whether a success keeps the start of its body. A failure always does.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<CallbackAnswer> SendAsync(Call call, bool keepsText, CancellationToken stopping)
    {
        var record = call.Record;
        var definition = call.Definition;
        AttemptRoute.Current = call.Route;
        var timeoutMs = definition?.TimeoutMs ?? Notice.TimeoutMs;
        using var attempt = _timeouts.Begin(TimeSpan.FromMilliseconds(timeoutMs), stopping);
        var started = time.GetTimestamp();
        try
        {
            var account = definition is null ? null : options.Accounts.Find(definition.Url, definition.Name);
            var token = account?.Tokens is null || Service.HasAuthorization(definition!)
                ? null
                : await GetTokenAsync(account, definition!.Url, attempt.Token, stopping);
            if (token is { Token: null }) // the token server has given none
            {
                var waitMs = (long)token.RetryAfter.TotalMilliseconds;
                return new CallbackAnswer { IsOk = false, Error = token.Error, RetryAfterMs = waitMs };
            }

            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            using var request = call.Notice is { } notice
                ? CallbackRequest.Build(notice, nowMs, options)
                : CallbackRequest.Build(record!, definition!, nowMs, options, call.TraceParent!);
            if (token is not null)
                definition = Authorize(request, definition!, token.Token);
            var response = await SendAsync(request, account, attempt.Token);
            if (response is ClosedPortResponse)
                return ConnectionRefused;

            // After 401 or 403, a later attempt may get a new token.
            if (token is not null)
                account!.Tokens!.Note(token, definition!.Url, response.StatusCode, time);
            var answer = Judge(request, response, definition);

            // A long job is accepted as soon as its 202 arrives. The rest of the response is read afterwards.
            var hasReportToken = record?.Run!.Job is { IsRevoked: false };
            if (hasReportToken && response.StatusCode == HttpStatusCode.Accepted)
            {
                var leftMs = Math.Max(0, timeoutMs - (long)time.GetElapsedTime(started).TotalMilliseconds);
                return answer with { Rest = DiscardAsync(response, leftMs, stopping) };
            }

            if (hasReportToken && response.IsSuccessStatusCode && definition!.AsyncMustReport)
                answer = answer.Unreported();
            using (response)
                answer = await ReadAsync(answer, response, definition, keepsText, attempt.Token, stopping);

            // The body may quote the token. It is masked in parts, so it is also found without its padding of "=".
            return token is null
                ? answer
                : answer with { Text = FailureText.WithoutSecrets(answer.Text, token.Token.Split('=')) };
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return new CallbackAnswer { IsOk = false, IsCutOff = true, ErrorType = "aborted" };
        }
        catch (OperationCanceledException) when (attempt.Token.IsCancellationRequested)
        {
            return new CallbackAnswer { IsOk = false, Error = FailureText.OfTimeout(timeoutMs), ErrorType = "timeout" };
        }
        catch (Exception exception) when (CauseOf<WithheldException>(exception) is not null)
        {
            return new CallbackAnswer { IsOk = false, IsWithheld = true };
        }
        catch (Exception exception) when (CauseOf<ResourceExhaustedException>(exception) is { } shortage)
        {
            if (_warnings.MaySay("shortage"))
                logger.CallbacksLackSomething(shortage.Message);
            return new CallbackAnswer { IsOk = false, IsShortage = true, Error = shortage.Message };
        }
        catch (Exception exception) when (exception is HttpRequestException or SocketException or IOException
            or OperationCanceledException or UriFormatException or FormatException or NotSupportedException)
        {
            var error = FailureText.Of(exception, options.ConnectTimeout);
            return new CallbackAnswer { IsOk = false, Error = error, ErrorType = FailureText.TypeOf(exception) };
        }
        catch (Exception exception)
        {
            // Unexpected exceptions only fail this attempt and do not stop the node.
            logger.AttemptDefect(exception, record?.Id ?? default);
            return new CallbackAnswer { IsOk = false, Error = FailureText.Of(exception, options.ConnectTimeout) };
        }
    }

    private Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, ServiceAccount? account, CancellationToken cancellationToken)
    {
        if (account is not null)
            request.Options.Set(ServiceAccount.Option, account);
        return _invoker.SendAsync(request, cancellationToken);
    }

    private async Task<TokenReply> GetTokenAsync(
        ServiceAccount account, string url, CancellationToken attempt, CancellationToken stopping)
    {
        try
        {
            return await account.Tokens!.GetAsync(url, AskAsync, time, attempt);
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            var error = TokenRequest.ErrorOf(account.Credentials.Client!, RunErrors.NoResponse.English);
            return new TokenReply { Error = error };
        }

        Task<HttpResponseMessage> AskAsync(HttpRequestMessage request, CancellationToken limit)
        {
            request.Headers.TryAddWithoutValidation("User-Agent", options.UserAgent);
            return SendAsync(request, account, limit);
        }
    }

    /// <summary>Returns the definition with the token among its headers, which errors do not quote.</summary>
    private static TaskDefinition Authorize(HttpRequestMessage request, TaskDefinition definition, string token)
    {
        var header = new Header { Name = "Authorization", Value = $"Bearer {token}" };
        request.Headers.TryAddWithoutValidation(header.Name, header.Value);
        return new TaskDefinition(definition) { Headers = { header } };
    }

    /// <summary>Reads the body, and returns what becomes of the answer that the status alone would mean.</summary>
    private static async ValueTask<CallbackAnswer> ReadAsync(
        CallbackAnswer answer, HttpResponseMessage response, TaskDefinition? definition, bool keepsText,
        CancellationToken attempt, CancellationToken stopping)
    {
        var isSuccess = answer.IsOk && response.IsSuccessStatusCode;
        var isExpecting = isSuccess && definition is { Expect.IsEmpty: false }
            && !TestMark.IsSkipped(definition, response);
        var shownBytes = keepsText || !answer.IsOk ? ResponseBody.MaxShownBytes : 0;
        var keptBytes = isExpecting ? ResponseBody.MaxBytes : shownBytes;
        var body = await ResponseBody.ReadAsync(response, keptBytes, attempt);
        var isStopped = body.End == ResponseEnd.Abandoned && stopping.IsCancellationRequested;
        var hasHungUp = body.End == ResponseEnd.Abandoned && !isStopped;

        // A script can send 2xx before it works. For an alert, and for ok_status, the status says everything.
        var needsEnd = (isSuccess || answer.IsUnreported) && definition is not null;
        if (needsEnd && hasHungUp)
        {
            answer = answer.InDoubt(RunErrors.HungUp.With(definition!.TimeoutMs / 1000.0));
        }
        else if (isExpecting)
        {
            // Without its body, such a response has said nothing yet, so the next owner makes the attempt again.
            if (isStopped)
                throw new OperationCanceledException(stopping);
            answer = ExpectedResponse.Judge(answer, body, definition!);
            if (!answer.IsOk && IsNoRetry(response))
                answer = answer with { IsFinal = true };
        }
        else if (needsEnd && body.End != ResponseEnd.Complete)
        {
            var cause = isStopped ? "the node stopped" : "the connection broke";
            answer = answer.InDoubt($"{cause} before the end of the response");
        }

        var text = keepsText || !answer.IsOk ? body.Show() : "";
        return text.Length > 0 || hasHungUp ? answer with { Text = text, HasHungUp = hasHungUp } : answer;
    }

    private async Task DiscardAsync(HttpResponseMessage response, long leftMs, CancellationToken stopping)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(leftMs), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stopping);
        using (response)
            await ResponseBody.ReadAsync(response, maxKeptBytes: 0, either.Token);
    }

    private static T? CauseOf<T>(Exception? exception)
        where T : Exception =>
        exception as T ?? (exception is null ? null : CauseOf<T>(exception.InnerException));

    private CallbackAnswer Judge(HttpRequestMessage request, HttpResponseMessage response, TaskDefinition? definition)
    {
        var status = (int)response.StatusCode;
        if (response.IsSuccessStatusCode
            || (definition is not null && OkStatuses.Contain(definition.OkStatus.Span, status)))
            return status == Ok.HttpStatus ? Ok : Ok with { HttpStatus = status };
        var mayAskToWait = response.StatusCode
            is HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable;
        return new CallbackAnswer
        {
            IsOk = false,
            HttpStatus = status,
            Error = status is >= 300 and < 400
                ? FailureText.OfRedirect(status, LocationOf(response), request)
                : FailureText.OfStatus(status),
            RetryAfterMs = mayAskToWait ? RetryAfterMs(response) : 0,
            IsGone = response.StatusCode == HttpStatusCode.Gone,
            IsFinal = response.StatusCode == HttpStatusCode.Gone || IsNoRetry(response),
        };
    }

    private static string LocationOf(HttpResponseMessage response) =>
        response.Headers.NonValidated.TryGetValues("Location", out var values) ? values.ToString() : "";

    private long RetryAfterMs(HttpResponseMessage response)
    {
        var wait = response.Headers.RetryAfter switch
        {
            { Delta: { } delta } => delta,
            { Date: { } date } => date - time.GetUtcNow(),
            _ => IsEndless(response) ? TimeSpan.MaxValue : TimeSpan.Zero,
        };
        return Math.Max(0, (long)wait.TotalMilliseconds);
    }

    /// <summary>The header has more seconds than its type can hold, which is 68 years.</summary>
    private static bool IsEndless(HttpResponseMessage response) =>
        response.Headers.NonValidated.TryGetValues("Retry-After", out var values)
        && values.Any(static value => value.Length > 0 && !value.AsSpan().ContainsAnyExceptInRange('0', '9'));

    private static bool IsNoRetry(HttpResponseMessage response) =>
        response.Headers.NonValidated.TryGetValues("X-Xcron-No-Retry", out var values)
        && values.Any(static value => value.Trim().Equals("true", StringComparison.OrdinalIgnoreCase));

    /// <summary>What to send: either a notice, or a run with its definition and trace.</summary>
    private readonly record struct Call(
        Notice? Notice, TaskRecord? Record, TaskDefinition? Definition, string? TraceParent, AttemptRoute? Route);
}
