using XCron.Daemon.Api.Operations;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Connects a call to HTTP: reads the body or the query, runs the operation, and writes the response. Errors are found
/// in this order: an unreadable body, the query, the fields, the operation.
/// </summary>
internal static class Pipeline
{
    public static CallBinding Post<TRequest, TResponse>(
        FieldTable body, Func<CallScope, IBodyOperation<TRequest, TResponse>> create)
        where TResponse : class =>
        new(HttpMethods.Post, (scope, call) => new BodyEndpoint<TRequest, TResponse>(create(scope), scope, call))
        {
            Body = body,
            Data = typeof(TResponse),
        };

    public static CallBinding Get<TRequest, TResponse>(
        FieldTable query, Func<CallScope, IQueryOperation<TRequest, TResponse>> create)
        where TResponse : class =>
        new(HttpMethods.Get, (scope, _) => new QueryEndpoint<TRequest, TResponse>(query, create(scope), scope.Parts))
        {
            Query = query,
            Data = typeof(TResponse),
        };

    /// <summary>For a call that reads or writes a stream. Only its query is read here.</summary>
    public static CallBinding Stream(string method, FieldTable query, Func<CallScope, IStreamEndpoint> create) =>
        new(method, (scope, _) => new StreamEndpoint(query, create(scope))) { Query = query };

    private static async ValueTask<ApiError?> RunAsync<TRequest, TResponse>(
        IOperation<TRequest, TResponse> operation, TRequest request, HttpContext context, Guid requestId, ApiKeys keys)
        where TResponse : class
    {
        var result = await operation.RunAsync(request, new HttpCaller(context, keys));

        // A result can have both data and an error, to show how far a failed call got. Then both are written here.
        if (((object?)result.Serialized ?? result.Response) is not { } data)
            return result.Error ?? throw new InvalidOperationException("An operation has no response and no error.");
        await ResponseWriter.DataAsync(context, requestId, data, result.Error);
        return null;
    }

    private sealed class BodyEndpoint<TRequest, TResponse>(
        IBodyOperation<TRequest, TResponse> operation, CallScope scope, ApiCall call) : IApiEndpoint
        where TResponse : class
    {
        private readonly ApiParts _parts = scope.Parts;
        private readonly BodyRules _rules = operation.Rules;

        public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId)
        {
            var maxBytes = _rules.MaxBytes ?? _parts.Settings.MaxRequestBytes;
            TRequest? request = default;
            try
            {
                using (var body = await RequestBody.ReadAsync(context.Request, maxBytes))
                {
                    if (Read(body, context, out request) is { } error)
                        return error;
                    // A request that refers to the bytes of the body must run before the body is released.
                    if (_rules.IsKept)
                        return await RunAsync(operation, request!, context, requestId, _parts.Keys);
                }

                return await RunAsync(operation, request!, context, requestId, _parts.Keys);
            }
            finally
            {
                (request as IDisposable)?.Dispose();
            }
        }

        private ApiError? Read(RequestBody body, HttpContext context, out TRequest? request)
        {
            request = default;
            var bodyError = body.Error is { Code: ApiCode.TooLarge } ? _rules.TooLarge ?? body.Error : body.Error;
            var queryError = QueryParameters.ReadNone(context.Request.QueryString);
            if (!_rules.ToleratesQuery)
                return bodyError ?? queryError ?? Read(body.Json, context, out request);
            // A tolerated query is reported only if the body is wrong too.
            var error = bodyError ?? Read(body.Json, context, out request);
            return error is null ? null : queryError ?? error;
        }

        private ApiError? Read(ReadOnlyMemory<byte> json, HttpContext context, out TRequest? request)
        {
            request = default;
            if (!call.IsJournaled)
                return operation.Read(json, out request);

            // The field "note" is for the journal. Take blanks it out of the JSON, so the operation does not see it.
            if (ChangeNote.Take(ref json, out var note) is { } error)
                return error;
            scope.Authors.Begin(context, note, call.IsBulk);
            return operation.Read(json, out request);
        }
    }

    private sealed class QueryEndpoint<TRequest, TResponse>(
        FieldTable parameters, IQueryOperation<TRequest, TResponse> operation, ApiParts parts) : IApiEndpoint
        where TResponse : class
    {
        public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId) =>
            QueryParameters.Read(context.Request.QueryString, parameters, out var query)
            ?? operation.Read(query, out var request)
            ?? await RunAsync(operation, request!, context, requestId, parts.Keys);
    }

    private sealed class StreamEndpoint(FieldTable parameters, IStreamEndpoint endpoint) : IApiEndpoint
    {
        public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId) =>
            QueryParameters.Read(context.Request.QueryString, parameters, out var query)
            ?? await endpoint.HandleAsync(context, requestId, query);
    }
}

/// <summary>The request and the response of a call, and the code that serves it.</summary>
/// <param name="Method">The HTTP method.</param>
/// <param name="CreateEndpoint">Called once for the whole cluster, and once for each prefix of a key.</param>
internal sealed record CallBinding(string Method, Func<CallScope, ApiCall, IApiEndpoint> CreateEndpoint)
{
    public FieldTable Query { get; init; } = FieldTable.Empty;

    /// <summary>The fields of the JSON body, or null.</summary>
    public FieldTable? Body { get; init; }

    /// <summary>The record of the data in a successful response. Null if the response has another format.</summary>
    public Type? Data { get; init; }
}

/// <summary>Serves one call over HTTP.</summary>
internal interface IApiEndpoint
{
    /// <summary>Writes the response and returns null, or writes nothing and returns the error.</summary>
    ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId);
}

/// <summary>Serves a call that reads or writes a stream.</summary>
internal interface IStreamEndpoint
{
    /// <summary>Writes the response and returns null, or writes nothing and returns the error.</summary>
    ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId, QueryValues query);
}
