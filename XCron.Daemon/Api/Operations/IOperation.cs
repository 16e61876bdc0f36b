using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// What a call does, without HTTP. One instance serves concurrent requests. <c>Pipeline</c> reads the request
/// and writes the result.
/// </summary>
internal interface IOperation<TRequest, TResponse>
{
    ValueTask<ApiResult<TResponse>> RunAsync(TRequest request, ICaller caller);
}

/// <summary>The operation of a POST, whose request is a JSON body.</summary>
internal interface IBodyOperation<TRequest, TResponse> : IOperation<TRequest, TResponse>
{
    BodyRules Rules => default;

    /// <summary>Returns the error, or null.</summary>
    /// <param name="body">Valid only during this call, unless <see cref="BodyRules.IsKept"/>.</param>
    /// <param name="request">If it is disposable, the pipeline disposes it, also after an error or exception.</param>
    ApiError? Read(ReadOnlyMemory<byte> body, out TRequest? request);
}

/// <summary>The operation of a GET, whose request is a query.</summary>
internal interface IQueryOperation<TRequest, TResponse> : IOperation<TRequest, TResponse>
{
    /// <summary>Returns the error, or null.</summary>
    /// <param name="query">Has all required parameters, and no unknown ones.</param>
    /// <param name="request">Used only if there is no error.</param>
    ApiError? Read(QueryValues query, out TRequest? request);
}

/// <summary>What an operation may know about the client.</summary>
internal interface ICaller
{
    /// <summary>Cancelled when the client has left.</summary>
    CancellationToken Aborted { get; }

    /// <summary>Null if the call is not written to an audit log.</summary>
    AuditNotes? Audit { get; }

    /// <summary>The role of the API key. If no keys are configured, all rights.</summary>
    ApiRole Role { get; }

    /// <summary>Identifies the API key or the holder of the token. Null if the request has neither.</summary>
    string? KeyId { get; }

    /// <summary>The label of the API key. Null if the configuration gives none.</summary>
    string? KeyLabel { get; }

    /// <summary>The verified name in a token. Null for a key.</summary>
    string? Name { get; }

    Audience Audience { get; }

    /// <summary>The zone in which the caller wants to read times. Null if it names none, or an unknown one.</summary>
    Zone? Zone { get; }

    /// <summary>The id under which the caller wants to follow this call. Empty if it has sent none.</summary>
    string ProgressId { get; }

    /// <summary>
    /// Whether the URL has a query. An operation with <see cref="BodyRules.ToleratesQuery"/> then warns that it is
    /// ignored.
    /// </summary>
    bool HasSentQuery { get; }
}

/// <summary>How the body of a call differs from the usual one.</summary>
internal readonly record struct BodyRules
{
    /// <summary>Null for max_request_bytes.</summary>
    public int? MaxBytes { get; init; }

    /// <summary>Replaces the error for a larger body, which names max_request_bytes.</summary>
    public ApiError? TooLarge { get; init; }

    /// <summary>
    /// Whether the request refers to the bytes of the body. They then count in <c>ClientMemory</c> until the
    /// response is written. Otherwise they are released before the operation runs.
    /// </summary>
    public bool IsKept { get; init; }

    /// <summary>Whether a query is an error only if the body is wrong too.</summary>
    public bool ToleratesQuery { get; init; }
}

/// <summary>A response or an error. A call that has failed can have both, to show how far it got.</summary>
internal readonly record struct ApiResult<TResponse>(TResponse? Response, ApiError? Error)
{
    /// <summary>The response as JSON, instead of the record, where the serializer is too slow.</summary>
    public RawJson? Serialized { get; init; }

    public static implicit operator ApiResult<TResponse>(TResponse response) => new(response, null);

    public static implicit operator ApiResult<TResponse>(ApiError error) => new(default, error);
}

/// <summary>The request of a call that takes no parameters.</summary>
internal readonly record struct NoParameters
{
    public static ApiError? Read(out NoParameters request)
    {
        request = default;
        return null;
    }
}
