using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Overview;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Api.Operations.Teams;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>Routes requests to their endpoint, and makes sure that every request gets a JSON response.</summary>
internal sealed class ApiEndpoints
{
    public const string Prefix = "/xcron/";

    private static readonly ApiError TooManyConnections = new(
        ApiCode.Overloaded,
        NodeRefusals.NoConnections);

    private static readonly ApiError NoMemory = new(
        ApiCode.Overloaded, NodeRefusals.NoMemoryForResponse);

    private static readonly ApiError NoTime = new(
        ApiCode.NoLeader,
        NodeRefusals.ClockUnconfirmed,
        ApiReason.NotWritten);

    private static readonly ApiError ClockJumps = new(ApiCode.NoLeader, NodeRefusals.ClockJumps, ApiReason.NotWritten);

    private readonly ApiParts _parts;
    private readonly Dictionary<string, Route> _routes;

    // The routes for keys with a prefix. They are made on first use, because a reload can bring new prefixes.
    private readonly ConcurrentDictionary<NamePrefix, Dictionary<string, Route>> _limitedRoutes = new();
    private readonly StatsOperation _stats;
    private readonly Authors _authors;
    private readonly OpenListings _listings = new();
    private readonly RequestIds _requestIds;

    public ApiEndpoints(ApiParts parts)
    {
        ArgumentNullException.ThrowIfNull(parts);
        _authors = new Authors(parts.State, parts.Keys, parts.Budget);
        _requestIds = new RequestIds(parts.State.Time);

        // All operations now propose through Authors, which adds the caller to each command.
        parts = parts with { State = parts.State with { Replica = _authors } };
        _parts = parts;
        _stats = new StatsOperation(parts.State, parts.Settings, parts.Runs, parts.Cluster, parts.Rates);
        Reports = new ReportThrottle(parts.State.Replica, parts.State.Time);
        Events = new EventFeed(
            parts.State, parts.Cluster, parts.Settings, parts.Keys, _stats.Current,
            exception => parts.Observers.ReportDefect(Guid.Empty, ApiCalls.Events.Path, exception));
        _routes = RoutesOn(parts);
    }

    /// <summary>Register this as an observer of the state, and stop it before the web server.</summary>
    public EventFeed Events { get; }

    /// <summary>Run its loop while the API serves.</summary>
    public ReportThrottle Reports { get; }

    public bool Serves(string path) => _routes.ContainsKey(path);

    /// <summary>
    /// Handles all paths under /xcron/ and the OpenAPI document. Other requests continue to the next middleware.
    /// </summary>
    public void Map(IApplicationBuilder app) => app.Use(next => context => IsOwn(context.Request.Path.Value)
        ? HandleAsync(context)
        : next(context));

    /// <summary>
    /// Keeps other paths from those who may not use the API. The refusal is plain text, because a person reads it.
    /// </summary>
    public void MapGuard(IApplicationBuilder app) => app.Use(next => async context =>
    {
        var request = context.Request;
        if (!_parts.Keys.AreOff || await _parts.Keyless.RefusePageAsync(request) is not { } refusal)
        {
            await next(context);
            return;
        }

        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        context.Response.ContentType = "text/plain; charset=utf-8";
        await context.Response.WriteAsync($"{refusal.Text.In(HttpCaller.LanguageOf(request))}\n");
    });

    /// <summary>Responds to all requests that no other middleware has handled. Map this last.</summary>
    public void MapRest(IApplicationBuilder app) => app.Run(HandleAsync);

    public async Task HandleAsync(HttpContext context)
    {
        var requestId = _requestIds.Next();
        var request = context.Request;
        var route = _routes.GetValueOrDefault(request.Path.Value ?? "");
        try
        {
            // This gives the request the current keys and checks its token. RefuseOrReroute uses the result.
            await _parts.Keys.PrepareAsync(request, route?.Call.Role ?? ApiRole.None);

            // A node that is starting does not know its cluster yet. The barrier waits until it has read its log.
            if (ExpectedCluster.IsTooEarly(request, _parts.Cluster))
                await _parts.State.Replica.ReadBarrierAsync(context.RequestAborted);
            if (route is null)
                await ResponseWriter.ErrorAsync(context, requestId, UnknownPath(request));
            else if (request.Method != route.Call.Method)
                await RefuseMethodAsync(context, requestId, route.Call);
            else if (await RefuseKeylessAsync(request, route.Call) is { } stranger)
                await ResponseWriter.ErrorAsync(context, requestId, stranger);
            else if (RefuseOrReroute(request, ref route) is { } refusal)
                await ResponseWriter.ErrorAsync(context, requestId, refusal);
            else if (!_parts.AtFloor.IsCompleted && route.Call.NeedsFloor && await AwaitFloorAsync() is { } tooEarly)
                await ResponseWriter.ErrorAsync(context, requestId, tooEarly);
            else if (route.Call.NeedsTime && !_parts.TimeSettled.IsCompleted && !await EndsAsync(_parts.TimeSettled))
                await ResponseWriter.ErrorAsync(context, requestId, NoTime);
            else if (DoubtFor(route.Call) is { } doubt && !await doubt.AwaitEndAsync(context.RequestAborted))
                await ResponseWriter.ErrorAsync(context, requestId, ClockJumps);
            else if (_parts.Observers.Audit is { } audit && IsAudited(route.Call, request))
                await audit.HandleAsync(context, requestId, route.Call, route.Endpoint);
            else if (await route.Endpoint.HandleAsync(context, requestId) is { } error)
                await ResponseWriter.ErrorAsync(context, requestId, error);
        }
        catch (Exception exception) when (IsClientGone(context, exception))
        {
            // The client has left, so there is no response. Proposed commands continue.
            context.Abort();
        }
        catch (OutsidePrefixException outside) when (!context.Response.HasStarted)
        {
            await ResponseWriter.ErrorAsync(context, requestId, outside.Error);
        }

        // A GET has changed nothing, so the client can safely repeat it.
        catch (OutOfMemoryException) when (HttpMethods.IsGet(request.Method) && !context.Response.HasStarted)
        {
            context.Response.Clear();
            await ResponseWriter.ErrorAsync(context, requestId, NoMemory);
        }
        catch (Exception exception)
        {
            _parts.Observers.ReportDefect(requestId, request.Path, exception);
            await AnswerDefectAsync(context, requestId);
        }

        _parts.Observers.RequestFinished(route?.Call.Path ?? "other", context.Response.StatusCode);
    }

    /// <summary>Responds to a request on a connection that exceeds the limit.</summary>
    public async Task RefuseAsync(HttpContext context)
    {
        // With HTTP/2, the web server would log a warning about this header for each request.
        if (!HttpProtocol.IsHttp2(context.Request.Protocol))
            context.Response.Headers.Connection = "close";
        await ResponseWriter.ErrorAsync(context, _requestIds.Next(), TooManyConnections);
        _parts.Observers.RequestFinished("other", context.Response.StatusCode);
    }

    private Dictionary<string, Route> RoutesOn(ApiParts parts)
    {
        var scope = new CallScope(parts, _stats, Reports, Events, _authors, _listings);
        return ApiCalls.All.ToDictionary(
            static call => call.Path,
            call => new Route(call, EndpointOf(call), call.ServesPrefix ? null : parts.State.Guard?.WholeCluster),
            StringComparer.Ordinal);

        IApiEndpoint EndpointOf(ApiCall call)
        {
            var endpoint = call.Binding.CreateEndpoint(scope, call);
            return call.IsStream
                ? new RevocableEndpoint(endpoint, parts.Keys, parts.Keyless, parts.State.Time)
                : endpoint;
        }
    }

    private Dictionary<string, Route> RoutesOf(NamePrefix prefix)
    {
        var (state, runs) = TeamAccess.Limit(_parts.State, _parts.Runs, prefix);
        return RoutesOn(_parts with { State = state, Runs = runs, Problems = _parts.Problems.For(prefix) });
    }

    /// <summary>
    /// Returns the error, or null once the cluster version has reached the floor. If it is known what prevents that,
    /// the error comes at once, so that the client turns to another node.
    /// </summary>
    private async Task<ApiError?> AwaitFloorAsync()
    {
        if (_parts.FloorObstacle() is null && await EndsAsync(_parts.AtFloor))
            return null;
        return _parts.FloorObstacle() is { } obstacle
            ? new(ApiCode.NoLeader, NodeRefusals.BelowFloor(obstacle), ApiReason.NotWritten)
            : WriteOutcome.NoMajority;
    }

    /// <summary>Returns false if the wait takes longer than the timeout of a request.</summary>
    private async Task<bool> EndsAsync(Task wait)
    {
        await wait.WaitAsync(_parts.Settings.RequestTimeout, _parts.State.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return wait.IsCompleted;
    }

    /// <summary>Null unless the call depends on the present time, and this node doubts it.</summary>
    private TimeDoubt? DoubtFor(ApiCall call)
    {
        var wouldWait = (call.NeedsTime || call.UsesTime) && !call.KeepsOldTime;
        return wouldWait && _parts.TimeDoubt is { Exists: true } doubt ? doubt : null;
    }

    private static bool IsAudited(ApiCall call, HttpRequest request) =>
        call.Role >= ApiRole.Operate && HttpMethods.IsPost(request.Method);

    private static bool IsClientGone(HttpContext context, Exception exception) => exception switch
    {
        ConnectionResetException or ConnectionAbortedException => true,
        OperationCanceledException or IOException => context.RequestAborted.IsCancellationRequested,
        _ => false,
    };

    private static Task RefuseMethodAsync(HttpContext context, Guid requestId, ApiCall call)
    {
        context.Response.Headers.Allow = call.Method;
        var inputs = PathSuggestions.InputsOf(call);
        var error = new ApiError(
            ApiCode.NoSuchPath,
            RequestRefusals.WrongMethod(context.Request.Method, call.Method, inputs),
            ApiReason.MethodNotAllowed);
        return ResponseWriter.ErrorAsync(context, requestId, error, StatusCodes.Status405MethodNotAllowed);
    }

    private static async Task AnswerDefectAsync(HttpContext context, Guid requestId)
    {
        if (context.Response.HasStarted)
        {
            // Abort the connection, so that the client does not mistake a partial response for a complete one.
            context.Abort();
            return;
        }

        context.Response.Clear();
        await ResponseWriter.ErrorAsync(
            context, requestId, new ApiError(ApiCode.Defect, NodeRefusals.Defect));
    }

    private static bool IsOwn(string? path) =>
        path?.StartsWith(Prefix, StringComparison.Ordinal) == true || path == ApiCalls.OpenApi.Path;

    private ValueTask<ApiError?> RefuseKeylessAsync(HttpRequest request, ApiCall call) =>
        call.Role != ApiRole.None && _parts.Keys.IsKeyless(request)
            ? _parts.Keyless.RefuseCallAsync(request, call)
            : default;

    /// <summary>Returns the error, or null. For a key with a prefix, changes to the route of that prefix.</summary>
    private ApiError? RefuseOrReroute(HttpRequest request, ref Route route)
    {
        if (HttpMethods.IsPost(request.Method) && CrossSite.Refuses(request))
            return CrossSite.Refusal;
        var leastRole = route.Call.LetsReadersPlan ? ApiRole.Read : route.Call.Role;
        if (_parts.Keys.Refuse(request, leastRole, out var prefix) is { } error)
            return error;
        if (ExpectedCluster.Refuse(request, _parts.Cluster) is { } other)
            return other;
        if (prefix is not null)
            route = _limitedRoutes.GetOrAdd(prefix, static (team, api) => api.RoutesOf(team), this)[route.Call.Path];
        if (route.Refusal is not null)
            return route.Refusal;

        // An empty node that may belong to another cluster refuses all calls that need the cluster. These are the calls
        // that declare the code NoLeader.
        var refusal = _parts.RefuseAll() ?? (HttpMethods.IsPost(request.Method) ? _parts.RefuseWrites() : null);
        return refusal is not null && route.Call.Codes.Contains(ApiCode.NoLeader) ? refusal : null;
    }

    private ApiError UnknownPath(HttpRequest request) => PathSuggestions.Refuse(request, _parts.Settings.MonitorPort);

    /// <summary>The refusal is set if the key has a prefix and the call is about the whole cluster.</summary>
    private sealed record Route(ApiCall Call, IApiEndpoint Endpoint, ApiError? Refusal);
}
