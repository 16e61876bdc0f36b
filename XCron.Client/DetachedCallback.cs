using System.Diagnostics;
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace XCron.Client;

/// <summary>
/// A copy of a callback, which its handler gets after the real request has left the middleware. The response stays in
/// memory and becomes the outcome, so binding, filters and results work as in any handler.
/// </summary>
internal sealed class DetachedCallback : IHttpRequestBodyDetectionFeature
{
    private readonly DefaultHttpContext _context = new();
    private readonly TaskCompletionSource _responded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RequestDelegate _handler;

    /// <param name="original">A request whose signature was checked, so its body is in memory.</param>
    /// <param name="handler">The handler of its endpoint.</param>
    public DetachedCallback(HttpContext original, RequestDelegate handler)
    {
        _handler = handler;
        Run = original.Features.GetRequiredFeature<XCronRun>();
        _ = ActivityContext.TryParse(original.Request.Headers.TraceParent, null, isRemote: true, out var sent);
        Trace = Activity.Current?.Context ?? sent;
        CanHaveBody = original.Request.Body.Length > 0;

        var (from, to) = (original.Request, _context.Request);
        (to.Method, to.Scheme, to.Protocol) = (from.Method, from.Scheme, from.Protocol);
        (to.PathBase, to.Path, to.QueryString, to.Body) = (from.PathBase, from.Path, from.QueryString, from.Body);
        to.RouteValues = new RouteValueDictionary(from.RouteValues);
        foreach (var (name, value) in from.Headers)
            to.Headers[name] = value;
        foreach (var (key, value) in original.Items)
            _context.Items[key] = value;
        (_context.User, _context.TraceIdentifier) = (original.User, original.TraceIdentifier);
        _context.SetEndpoint(original.GetEndpoint());
        _context.Features.Set(Run);
        _context.Features.Set<IHttpRequestBodyDetectionFeature>(this);

        original.Response.OnCompleted(() =>
        {
            Release();
            return Task.CompletedTask;
        });
    }

    public XCronRun Run { get; }

    public ActivityContext Trace { get; }

    public bool CanHaveBody { get; }

    /// <summary>The wait that the handler has asked for before the next attempt, or zero.</summary>
    public TimeSpan RetryAfter => TimeSpan.FromSeconds(
        uint.TryParse(_context.Response.Headers.RetryAfter, CultureInfo.InvariantCulture, out var seconds)
            ? Math.Min(seconds, LongJob.MaxTimeout.TotalSeconds)
            : 0);

    /// <summary>Says that the middleware has finished with the real request.</summary>
    public void Release() => _responded.TrySetResult();

    /// <summary>Calls the handler, once. Its exceptions are not caught.</summary>
    public async Task<JobOutcome> HandleAsync(IServiceScopeFactory scopes, CancellationToken stop)
    {
        // The accessor has one context for this flow, and the middleware of the real request needs it until its end.
        await _responded.Task;
        stop.ThrowIfCancellationRequested();
        await using var scope = scopes.CreateAsyncScope();
        using var body = new WholeBody();
        (_context.RequestServices, _context.RequestAborted) = (scope.ServiceProvider, stop);
        scope.ServiceProvider.GetService<IHttpContextAccessor>()?.HttpContext = _context;
        var response = _context.Response;
        response.Body = body;

        await _handler(_context);
        await response.CompleteAsync();

        var outcome = JobOutcome.Of(
            response.StatusCode, response.Headers["X-Xcron-No-Retry"], Encoding.UTF8.GetString(body.ToArray()));

        // A loop that catches each exception also catches its cancellation, and returns with its work half done.
        return outcome.IsOk && stop.IsCancellationRequested && !Run.HasOutcome
            ? throw new OperationCanceledException(stop)
            : outcome;
    }

    /// <summary>Ignores cancellations, so a result ends early only if the handler's own code does.</summary>
    private sealed class WholeBody : MemoryStream
    {
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken) =>
            base.WriteAsync(buffer, CancellationToken.None);

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
