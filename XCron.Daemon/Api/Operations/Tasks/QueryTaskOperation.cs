using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>GET /xcron/queryTask: returns one task, with the logs of its workers.</summary>
internal sealed class QueryTaskOperation(StateAccess state, IClusterView clusterView, ApiSettings settings)
    : IQueryOperation<QueryTaskRequest, TaskResponse>
{
    public static readonly FieldTable Parameters =
        new("", [TaskKey.IdField, TaskKey.NameField, ReadConsistency.Parameter]);

    private readonly TaskPresenter _presenter = new(state, clusterView, settings);

    public ApiError? Read(QueryValues query, out QueryTaskRequest request)
    {
        var consistency = default(ReadConsistency);
        var error = TaskKey.Read(query[TaskKey.IdField.Name], query[TaskKey.NameField.Name], out var key)
            ?? ReadConsistency.Read(query, out consistency);
        request = new QueryTaskRequest(key, consistency);
        return error;
    }

    public async ValueTask<ApiResult<TaskResponse>> RunAsync(QueryTaskRequest request, ICaller caller)
    {
        if (await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        if (request.Key.FindIn(state.Tasks) is not { } record)
            return request.Key.NotFound();

        // With the revision, a reader could check guesses at the values of the headers.
        var task = _presenter.Of(record, caller.Audience, showsLogs: true);
        return caller.Audience.SeesSecrets ? task with { Revision = TaskRevision.Of(record) } : task;
    }
}

internal readonly record struct QueryTaskRequest(TaskKey Key, ReadConsistency Consistency);
