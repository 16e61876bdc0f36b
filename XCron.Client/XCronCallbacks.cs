using System.Globalization;
using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>Receives the callbacks of xcron.</summary>
public static class XCronCallbacks
{
    internal const string TestAnswer = "The signature is valid. The job did not run, because this is a test.";

    /// <summary>Returns why a request is refused, or null.</summary>
    private delegate Task<string?> Guard(HttpRequest request);

    /// <summary>
    /// Maps a group of endpoints that only xcron can call. Requests without a valid signature, or with one that is
    /// older than 5 minutes, get 401 and do not reach your handlers. Add handlers to the group with <c>MapPost</c>.
    /// They can take an <see cref="XCronRun"/> and return an <see cref="XCronOutcome"/>. A test callback gets 200 and
    /// reaches no handler, unless that has <see cref="AcceptTests"/>.
    /// </summary>
    /// <param name="endpoints">The application.</param>
    /// <param name="prefix">The beginning of all paths in the group, such as <c>/jobs</c>.</param>
    /// <exception cref="InvalidOperationException">No signing secret is configured.</exception>
    public static RouteGroupBuilder MapXCron(this IEndpointRouteBuilder endpoints, string prefix)
    {
        var options = endpoints.ServiceProvider.GetRequiredService<IOptions<XCronOptions>>().Value;
        if (options is { Enabled: true, SigningSecrets: [] })
        {
            throw new InvalidOperationException(
                "XCron:SigningSecrets is empty; must have the [callback] signing_secrets of the server, which are " +
                CallbackSignature.ExpectedSecret);
        }

        var services = endpoints.ServiceProvider;
        var full = options is { Enabled: true, RequireFullSignature: true }
            ? new FullSignature(options.CallbackUrl)
            : null;
        Guard signature = options.Enabled
            ? new CallbackSignature(options.SigningSecrets, services.GetRequiredService<TimeProvider>(), full)
                .FindFaultAsync
            : services.GetRequiredService<LocalCalls>().FindFaultAsync;

        var order = services.GetRequiredService<JobCatalog>().Watch(endpoints);

        // A group of its own keeps it from the filters and jobs that the application adds to all its handlers.
        MapSigned(endpoints, prefix, signature).MapPost(CallbackCheck.Path, CallbackCheck.AnswerAsync)
            .AcceptTests().WithOrder(order).ExcludeFromDescription();
        return MapSigned(endpoints, prefix, signature);
    }

    /// <summary>
    /// Makes a handler of a <see cref="MapXCron"/> group a long job. The callback gets 202 at once, and the handler
    /// runs in the background, with its own scope of services. xcron gets heartbeats, and then the handler's result.
    /// A run that arrives again does not start twice in this process. The task needs a
    /// <see cref="XCronTaskOptions.JobTimeout"/>. Otherwise the handler runs within the request, like any other.
    /// </summary>
    /// <remarks>
    /// The handler's <see cref="CancellationToken"/> is cancelled when xcron says stop, and shortly before a stopping
    /// application's deadline. After that, the attempt succeeds only if the handler returns
    /// <see cref="XCronOutcome.Done"/>.
    /// </remarks>
    /// <param name="builder">A handler, or a group of them.</param>
    public static TBuilder AsLongJob<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder
    {
        builder.Add(static endpoint => endpoint.Metadata.Add(new LongJobMetadata()));
        builder.Finally(static endpoint =>
        {
            if (!endpoint.Metadata.OfType<SignedMetadata>().Any())
            {
                throw new InvalidOperationException(
                    $"{endpoint.DisplayName} is a long job but is not mapped on the group that MapXCron returns. Map "
                    + "it there.");
            }
        });
        return builder;
    }

    /// <summary>
    /// Makes a handler of a <see cref="MapXCron"/> group a <see cref="AsLongJob">long job</see> with a task of its own,
    /// which is declared in the background once the application listens. Other tasks can give the name of the job in
    /// place of a path, and then get its URL and its options for callbacks and retries.
    /// </summary>
    /// <param name="builder">A handler whose route has no parameters.</param>
    /// <param name="name">The name of its task, with 1 to 128 characters of <c>A-Za-z0-9._:/-</c>.</param>
    /// <param name="schedule">A cron expression, or <c>@after NAME</c>. Null: it runs only when it is started.</param>
    /// <param name="options">The defaults differ from the server's: <c>JobTimeout</c> is 2 hours, <c>JobHeartbeat</c>
    /// 1 minute, <c>MaxAttempts</c> 30 and <c>MinBackoff</c> 10 seconds. A one-time task that names the job gets the
    /// last two only if you set the attempts or a backoff.</param>
    public static TBuilder AsJob<TBuilder>(
        this TBuilder builder, string name, string? schedule = null, XCronTaskOptions? options = null)
        where TBuilder : IEndpointConventionBuilder
    {
        if (!XCronTask.IsName(name) || XCronTask.IsPathOrUrl(name))
        {
            throw new ArgumentException(
                $"The name of a job is '{name}'; must be 1 to 128 of A-Za-z0-9._:/-, and not a path or a URL.",
                nameof(name));
        }

        var job = new JobMetadata(name, schedule ?? XCronTask.ManualSchedule, options ?? new XCronTaskOptions());
        builder.Add(endpoint => endpoint.Metadata.Add(job));
        return builder.AsLongJob();
    }

    /// <summary>
    /// Lets test callbacks reach a handler of a <see cref="MapXCron"/> group. The handler must then check
    /// <see cref="XCronRun.IsTest"/> to leave out its work. A long job runs a test within the request.
    /// </summary>
    /// <param name="builder">A handler, or a group of them.</param>
    public static TBuilder AcceptTests<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new AcceptTestsMetadata());

    /// <summary>
    /// Lets a job serve its former route too. One-time tasks keep the URL that they were scheduled with, so leave this
    /// in until the last of them has run.
    /// </summary>
    /// <param name="endpoints">The application, and not the group of <see cref="MapXCron"/>.</param>
    /// <param name="route">The whole former route, such as <c>/jobs/expire</c>.</param>
    /// <param name="job">The name from <see cref="AsJob"/>.</param>
    public static void MapFormerJobRoute(this IEndpointRouteBuilder endpoints, string route, string job)
    {
        var jobs = endpoints.ServiceProvider.GetRequiredService<JobCatalog>();

        // The job's own endpoint checks the signature.
        var former = endpoints.Map(route, context =>
        {
            var current = jobs.EndpointOf(job);
            context.SetEndpoint(current);
            return current.RequestDelegate!(context);
        });
        former.AllowAnonymous().ExcludeFromDescription().WithMetadata(new FormerRouteMetadata(job));
        former.Finally(endpoint =>
        {
            if (endpoint.Metadata.OfType<SignedMetadata>().Any())
                throw new InvalidOperationException($"The former route {route} must be mapped on the application.");
        });
    }

    private static RouteGroupBuilder MapSigned(IEndpointRouteBuilder endpoints, string prefix, Guard signature)
    {
        // The signature authenticates the caller, so the application's authorization policies for users do not apply.
        var group = endpoints.MapGroup(prefix).AllowAnonymous();
        ((IEndpointConventionBuilder)group).Add(endpoint =>
        {
            var handler = endpoint.RequestDelegate!;
            endpoint.Metadata.Add(new SignedMetadata());
            endpoint.RequestDelegate = context => ReceiveAsync(context, signature, handler);
        });
        return group;
    }

    private static async Task ReceiveAsync(HttpContext context, Guard signature, RequestDelegate handler)
    {
        if (await signature(context.Request) is { } fault)
        {
            context.Response.StatusCode = StatusCodes.Status401Unauthorized;
            await context.Response.WriteAsync(fault, context.RequestAborted);
            return;
        }

        var run = XCronRun.Of(context.Request.Headers);
        var metadata = context.GetEndpoint()?.Metadata;
        if (run.IsTest && metadata?.GetMetadata<AcceptTestsMetadata>() is null)
        {
            context.Response.Headers[XCronRun.TestHeader] = "skipped";
            context.Response.ContentType = "text/plain; charset=utf-8";
            await context.Response.WriteAsync(TestAnswer, context.RequestAborted);
            return;
        }

        if (context.Features.Get<Objection>() is { } objection)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await context.Response.WriteAsync(objection.Text, context.RequestAborted);
            return;
        }

        context.Features.Set(run);
        if (!run.IsTest && metadata?.GetMetadata<LongJobMetadata>() is not null)
        {
            await context.RequestServices.GetRequiredService<LongJobs>().ReceiveAsync(context, handler);
            return;
        }

        using (run.BeginScope(context.RequestServices.GetRequiredService<ILogger<XCronRun>>()))
            await handler(context);
    }

    private sealed class SignedMetadata;

    private sealed class LongJobMetadata;

    private sealed class AcceptTestsMetadata;
}

/// <summary>
/// The run that a callback belongs to. Use it as a parameter of a handler in a <c>MapXCron</c> group.
/// </summary>
public sealed class XCronRun : IBindableFromHttpContext<XCronRun>
{
    internal const string TestHeader = "X-Xcron-Test";

    private static readonly Func<ILogger, string, string, IDisposable?> Scope =
        LoggerMessage.DefineScope<string, string>("Run {XCronRunId} of {XCronTask}");

    private JobProgress? _progress;

    /// <summary>The id of the run. It is the same for each attempt, so use it as the idempotency key.</summary>
    public required string Id { get; init; }

    /// <summary>1, 2, …</summary>
    public required int Attempt { get; init; }

    /// <summary>
    /// When the run was due, in UTC. Convert it to the task's zone to get the business date. It is in the past if the
    /// run is late or a retry.
    /// </summary>
    public required DateTimeOffset ScheduledTime { get; init; }

    /// <summary>The name of the task.</summary>
    public required string TaskName { get; init; }

    /// <summary>For a task with <c>@after</c>: the id of the run that this one follows. Otherwise null.</summary>
    public string? AfterRunId { get; init; }

    /// <summary>
    /// Whether somebody is trying the handler with a test callback. Only a handler with
    /// <see cref="XCronCallbacks.AcceptTests"/> gets one.
    /// </summary>
    public bool IsTest { get; init; }

    /// <summary>Null until the handler reports. The handler writes it, and the loop of heartbeats reads it.</summary>
    internal JobProgress? Progress => Volatile.Read(ref _progress);

    internal RunLog Lines { get; } = new();

    /// <summary>Whether the handler has returned an <see cref="XCronOutcome"/>.</summary>
    internal bool HasOutcome { get; set; }

    /// <summary>
    /// Adds a line to the log that xcron shows with the run, to all its readers. It returns at once. A long job sends
    /// its last 8 KiB about once a second. Another handler sends its last lines only with an exception. Thread-safe.
    /// </summary>
    /// <param name="line">The first 1 KiB is kept.</param>
    public void Log(string? line) => Lines.Add(line ?? "");

    /// <summary>
    /// Tells xcron how far a long job is. It returns at once, so call it as often as you like: the latest values are
    /// sent about once a second. It has no effect in other handlers.
    /// </summary>
    /// <param name="progress">From 0 to 1. Other numbers count as the nearer of the two. Null keeps the last.</param>
    /// <param name="message">What the job is doing. The first 1 KiB is sent. Null keeps the last.</param>
    public void ReportProgress(double? progress, string? message = null) => Volatile.Write(
        ref _progress,
        new JobProgress(
            progress is { } share and not double.NaN ? Math.Clamp(share, 0, 1) : Progress?.Share,
            message ?? Progress?.Message));

    static ValueTask<XCronRun?> IBindableFromHttpContext<XCronRun>.BindAsync(
        HttpContext context, ParameterInfo parameter) =>
        ValueTask.FromResult<XCronRun?>(context.Features.Get<XCronRun>() ?? throw new InvalidOperationException(
            $"{context.Request.Path} takes an XCronRun but is not mapped on the group that MapXCron returns. Map it "
            + "there."));

    /// <summary>All log lines have the run and its task, until the result is disposed.</summary>
    internal IDisposable? BeginScope(ILogger log) => Scope(log, Id, TaskName);

    /// <summary>The id is protected by the signature.</summary>
    internal static XCronRun Of(IHeaderDictionary headers)
    {
        _ = int.TryParse(headers["X-Xcron-Attempt"], CultureInfo.InvariantCulture, out var attempt);
        _ = double.TryParse(headers["X-Xcron-Scheduled-Time"], CultureInfo.InvariantCulture, out var scheduled);
        return new XCronRun
        {
            Id = headers["webhook-id"].ToString(),
            Attempt = attempt,
            ScheduledTime = DateTimeOffset.UnixEpoch.AddMilliseconds(Math.Round(scheduled * 1000)),
            TaskName = headers["X-Xcron-Task-Name"].ToString(),
            AfterRunId = headers["X-Xcron-After-Run-Id"],
            IsTest = headers[TestHeader] == "true",
        };
    }
}

/// <summary>
/// A result that a handler can return to decide what happens to its run. After an exception, or any other result
/// without a 2xx status, xcron tries again with growing waits, as far as the options of the task allow.
/// </summary>
public sealed class XCronOutcome : IResult
{
    private XCronOutcome(bool isOk, bool mayRetry, string message = "", TimeSpan? retryAfter = null) =>
        (IsOk, MayRetry, Message, RetryAfter) = (isOk, mayRetry, message, retryAfter);

    /// <summary>The run succeeded. This is also the result of a handler that returns nothing, unless it was
    /// cancelled.</summary>
    public static XCronOutcome Done { get; } = new(isOk: true, mayRetry: false);

    /// <summary>Whether the run has succeeded.</summary>
    public bool IsOk { get; }

    /// <summary>Whether xcron tries again, if the task has attempts left.</summary>
    public bool MayRetry { get; }

    /// <summary>The reason, or an empty text.</summary>
    public string Message { get; }

    /// <summary>The wait that the handler has asked for.</summary>
    public TimeSpan? RetryAfter { get; }

    /// <summary>
    /// The attempt failed. xcron waits at least this long before the next one, but no longer than <see
    /// cref="XCronTaskOptions.MaxBackoff"/>. This counts as an attempt. A long job waits in your application instead,
    /// and stays running until the delay or its <see cref="XCronTaskOptions.JobTimeout"/> has passed.
    /// </summary>
    public static XCronOutcome TryAgainAfter(TimeSpan delay) => TryAgainAfter(delay, null);

    /// <inheritdoc cref="TryAgainAfter(TimeSpan)"/>
    /// <param name="delay">The shortest wait.</param>
    /// <param name="reason">The reason. The console shows the first 1 KiB.</param>
    public static XCronOutcome TryAgainAfter(TimeSpan delay, string? reason)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        return new XCronOutcome(isOk: false, mayRetry: true, reason ?? "", delay);
    }

    /// <summary>The run failed and is not tried again. Later runs of a periodic task are not affected.</summary>
    /// <param name="reason">The reason. The console shows the first 1 KiB.</param>
    public static XCronOutcome GiveUp(string reason) => new(isOk: false, mayRetry: false, reason);

    Task IResult.ExecuteAsync(HttpContext httpContext)
    {
        httpContext.Features.Get<XCronRun>()?.HasOutcome = true;
        var response = httpContext.Response;
        response.StatusCode = IsOk ? StatusCodes.Status200OK
            : MayRetry ? StatusCodes.Status503ServiceUnavailable
            : StatusCodes.Status422UnprocessableEntity;
        if (RetryAfter is { } delay)
            response.Headers.RetryAfter = Math.Ceiling(delay.TotalSeconds).ToString("F0", CultureInfo.InvariantCulture);
        if (!IsOk && !MayRetry)
            response.Headers["X-Xcron-No-Retry"] = "true";

        // The outcome of a long job counts also after its handler was cancelled.
        return response.WriteAsync(Message, CancellationToken.None);
    }
}
