using Google.Protobuf;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Queues;

/// <summary>
/// POST /xcron/setQueue: creates a queue, or changes the given fields. The role operate can only pause and resume.
/// </summary>
internal sealed class SetQueueOperation(StateAccess state, ApiSettings settings)
    : IBodyOperation<SetQueue, QueueResponse>
{
    /// <summary>How often a pause or a resume is tried again because the queue has changed in the meantime.</summary>
    private const int MaxAttempts = 32;

    private readonly OptimisticChange _change = new(
        state.Replica, MaxAttempts, new(ApiCode.Conflict, ActionRefusals.RestlessQueue, ApiReason.ConcurrentChange));

    public ApiError? Read(ReadOnlyMemory<byte> body, out SetQueue request)
    {
        request = new SetQueue();
        return QueueJson.ReadInto(body, request);
    }

    public async ValueTask<ApiResult<QueueResponse>> RunAsync(SetQueue request, ICaller caller)
    {
        if (caller.Role >= ApiRole.Write)
        {
            var before = state.FindQueue(request.Name)?.Limits;
            var after = QueueHandlers.LimitsAfter(request, before);
            var ofSets = new DeclaringSets(state).OfQueue(request.Name, before, after);
            var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeQueue(request));
            return await AnswerAsync(request, outcome, ofSets, caller);
        }

        // A lower role may only pause or resume a queue that exists.
        if (request.HasMaxConcurrent || request.HasMaxPerSecond)
            return caller.Role.Lacks(ApiRole.Write, ActionRefusals.ChangingLimits)!;
        if (!request.HasPaused)
            return caller.Role.Lacks(ApiRole.Write, ActionRefusals.QueueWithoutPause)!;
        if (state.Guard?.RefuseName("name", request.Name) is { } outside)
            return outside;
        return await _change.RunAsync(() => TryOnExistingAsync(request, caller), caller.Aborted);
    }

    /// <summary>
    /// SetQueue alone would create a queue that has just been deleted. So it goes in a batch that expects the queue.
    /// Returns null if the queue has changed before the batch was applied.
    /// </summary>
    private async Task<ApiResult<QueueResponse>?> TryOnExistingAsync(SetQueue request, ICaller caller)
    {
        if (state.Tasks.Queues.Find(request.Name) is not { } queue)
            return caller.Role.Lacks(ApiRole.Write, ActionRefusals.CreatingQueue(request.Name))!;
        var batch = new Batch
        {
            Atomic = true,
            Steps = { new TaskCommand { SetQueue = request } },
            Expected = { Expectations.OfQueue(request.Name, queue.Limits) },
        };
        var outcome = await state.Replica.ProposeAsync(new TaskCommand { Batch = batch }.ToByteArray());
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        return await AnswerAsync(request, outcome, ofSets: [], caller);
    }

    private async Task<ApiResult<QueueResponse>> AnswerAsync(
        SetQueue request, ProposeOutcome outcome, Wording[] ofSets, ICaller caller)
    {
        if (state.ErrorOf(outcome, default) is { } error)
            return error;
        if (request.Paused)
            await state.AwaitSendBarrier(caller.Aborted);

        // This node has applied the command, so the queue exists unless another command has deleted it since.
        var warnings = SlotWarnings.OfQueue(settings.Slots, (int)request.MaxConcurrent);
        return ResponseOf(request.Name) with { Warnings = [.. warnings, .. ofSets] };
    }

    /// <summary>A queue that has been deleted in the meantime is shown as empty and without limits.</summary>
    private QueueResponse ResponseOf(string name) =>
        QueuePresenter.Of(state.FindQueue(name) ?? new TaskQueue(name, number: 0));
}

/// <summary>POST /xcron/deleteQueue.</summary>
internal sealed class DeleteQueueOperation(StateAccess state) : IBodyOperation<string, DeleteQueueResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out string request) => NameBody.Read(body, out request);

    public async ValueTask<ApiResult<DeleteQueueResponse>> RunAsync(string request, ICaller caller)
    {
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeDeleteQueue(request));
        var error = state.ErrorOf(outcome, new Subject { Name = request });
        return error is null ? new DeleteQueueResponse { Name = request } : error;
    }
}

/// <summary>GET /xcron/listQueues: returns all queues with their limits and counts.</summary>
internal sealed class ListQueuesOperation(StateAccess state, IRecentRuns recentRuns, ApiSettings settings)
    : IQueryOperation<ReadConsistency, QueueListResponse>
{
    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<QueueListResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        if (await request.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        return List();
    }

    private QueueListResponse List()
    {
        var queues = state.AllQueues().ToList();
        var ends = recentRuns.FindBacklogs(new(settings.LateAfter))
            .ToDictionary(static backlog => backlog.Name, static backlog => Moment.OrNull(backlog.EndMs ?? 0));
        var open = new OpenRunCounts(state.Tasks);
        var shown = queues.Select(queue => QueuePresenter.Of(queue) with
        {
            ExpectedEnd = ends.GetValueOrDefault(queue.Name),
            Retrying = open.RetryingIn(queue.Name),
        });

        // A team does not get the default queue.
        return new() { Queues = state.Guard is null ? shown.Prepend(DefaultQueue(queues, open)) : shown };
    }

    /// <summary>
    /// The default queue is not in the table. Its tasks are all those that are in no other queue.
    /// </summary>
    private QueueResponse DefaultQueue(List<TaskQueue> others, OpenRunCounts open)
    {
        var counters = state.Tasks.Counters;
        return new QueueResponse
        {
            Name = TaskQueue.Default,
            MaxConcurrent = null,
            MaxPerSecond = null,
            Paused = false,
            Tasks = Math.Max(0, counters.Tasks - others.Sum(static queue => queue.Tasks)),
            Waiting = 0,
            Running = open.RunningWithoutQueue,
            Retrying = open.RetryingIn(TaskQueue.Default),
            Failed = Math.Max(0, recentRuns.ReadFailing().Tasks - others.Sum(static queue => queue.Failed)),
        };
    }
}
