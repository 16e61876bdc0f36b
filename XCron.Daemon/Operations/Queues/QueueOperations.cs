using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Json;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Operations.Queues;

/// <summary>POST /xcron/setQueue: creates a queue, or changes the given fields.</summary>
internal sealed class SetQueueOperation(ApiServices services) : IBodyOperation<SetQueue, QueueResponse>
{
    public static readonly ApiError TooMany = new(
        ApiCode.Conflict,
        $"there are already {QueueTable.Most} queues, which is the limit; delete one first",
        ApiReason.LimitReached);

    public ApiError? Read(ReadOnlyMemory<byte> body, out SetQueue request) =>
        QueueJson.ReadInto(body, request = new SetQueue());

    public async ValueTask<ApiResult<QueueResponse>> RunAsync(SetQueue request, ICaller caller)
    {
        var outcome = await services.Replica.ProposeAsync(TaskCommands.EncodeQueue(request));
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.TooManyQueues })
            return TooMany;
        if (WriteOutcome.Of(outcome) is { } error)
            return error;
        if (request.Paused)
            await services.AwaitRecalls(caller.Aborted);

        // This node has applied the command, so the queue exists unless another command has deleted it since.
        return ResponseOf(request.Name);
    }

    private QueueResponse ResponseOf(string name) =>
        QueuePresenter.Of(QueuePresenter.Find(services, name) ?? new TaskQueue(name, number: 0));
}

/// <summary>POST /xcron/deleteQueue.</summary>
internal sealed class DeleteQueueOperation(ApiServices services) : IBodyOperation<string, DeleteQueueResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out string request) => NameBody.Read(body, out request);

    public async ValueTask<ApiResult<DeleteQueueResponse>> RunAsync(string request, ICaller caller)
    {
        var outcome = await services.Replica.ProposeAsync(TaskCommands.EncodeDeleteQueue(request));
        var error = outcome is ProposeOutcome.Applied applied
            ? Refusal(applied.Result.Code, request)
            : WriteOutcome.Of(outcome);
        return error is null ? new DeleteQueueResponse { Name = request } : error;
    }

    private ApiError? Refusal(long code, string name) => code switch
    {
        ResultCode.Ok => null,
        ResultCode.NoSuchQueue => QueuePresenter.NotFound(name),
        ResultCode.QueueInUse => new ApiError(
            ApiCode.Conflict,
            QueuePresenter.Find(services, name) is { Tasks: > 0 and var tasks }
                ? $"the queue \"{name}\" still has {tasks} tasks, including finished ones; move them to another queue "
                    + "or delete them first"
                : $"the queue \"{name}\" is still used by {ChainRefusal.UnseenTasks}",
            ApiReason.InUse),
        _ => throw new InvalidDataException($"The state machine answered the delete of a queue with code {code}."),
    };
}

/// <summary>GET /xcron/listQueues: returns all queues with their limits and counts.</summary>
internal sealed class ListQueuesOperation(ApiServices services) : IQueryOperation<ReadConsistency, QueueListResponse>
{
    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<QueueListResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        if (await request.AwaitAsync(services, caller.Aborted) is { } error)
            return error;
        return List();
    }

    private QueueListResponse List()
    {
        if (services.Guard is { } guard)
            return new QueueListResponse { Queues = guard.CountQueues().Select(QueuePresenter.Of) };
        var queues = services.Tasks.Queues.All.ToList();
        return new QueueListResponse { Queues = queues.Select(QueuePresenter.Of).Prepend(DefaultBeside(queues)) };
    }

    /// <summary>The default queue is not in the table. Its counts are those that no other queue has.</summary>
    private QueueResponse DefaultBeside(List<TaskQueue> others)
    {
        var counters = services.Tasks.Counters;
        var tasks = counters.Scheduled + counters.Running + counters.Paused + counters.Completed + counters.Failed
            + counters.Expired;
        return new QueueResponse
        {
            Name = TaskQueue.Default,
            MaxConcurrent = null,
            MaxPerSecond = null,
            Paused = false,
            Tasks = Math.Max(0, tasks - others.Sum(static queue => queue.Tasks)),
            Waiting = 0,
            Running = Math.Max(0, counters.Running - others.Sum(static queue => queue.Open)),
            Failed = Math.Max(0, services.Runs.ReadFailing().Tasks - others.Sum(static queue => queue.Failed)),
        };
    }
}
