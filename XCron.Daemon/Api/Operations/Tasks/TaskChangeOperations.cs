using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>POST /xcron/deleteTask.</summary>
internal sealed class DeleteTaskOperation(StateAccess state) : IBodyOperation<TaskKey, ChangeResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out TaskKey request) => TaskKeyBody.Read(body, out request);

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(TaskKey request, ICaller caller)
    {
        caller.Audit?.AddTask(request, state.Tasks);
        var warnings = DebtWarnings.OfDelete(request.FindIn(state.Tasks));
        var outcome = await state.Replica.ProposeAsync(
            request.Name is null ? TaskCommands.EncodeDelete(request.Id) : TaskCommands.EncodeDelete(request.Name));
        if (outcome is not ProposeOutcome.Applied)
            return WriteOutcome.Of(outcome)!;

        // Wait even if the task does not exist: an earlier request may have just deleted it, and its response was lost.
        await state.AwaitRecalls(caller.Aborted);
        return state.ResultOf(request, outcome, warnings);
    }
}

/// <summary>POST /xcron/pauseTask.</summary>
internal sealed class PauseTaskOperation(StateAccess state) : IBodyOperation<TaskKey, ChangeResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out TaskKey request) => TaskKeyBody.Read(body, out request);

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(TaskKey request, ICaller caller)
    {
        caller.Audit?.AddTask(request, state.Tasks);
        return await state.ChangeAsync(request, TaskCommands.EncodePause(request.Id, request.Name));
    }
}

/// <summary>POST /xcron/resumeTask.</summary>
internal sealed class ResumeTaskOperation(StateAccess state, ApiSettings settings)
    : IBodyOperation<TaskKey, ChangeResponse>
{
    /// <summary>How often the command is computed again because the task has changed in the meantime.</summary>
    private const int MaxAttempts = 8;

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, StateErrors.Restless);

    public ApiError? Read(ReadOnlyMemory<byte> body, out TaskKey request) => TaskKeyBody.Read(body, out request);

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(TaskKey request, ICaller caller)
    {
        caller.Audit?.AddTask(request, state.Tasks);
        return await _change.RunAsync(() => TryAsync(request), caller.Aborted);
    }

    /// <summary>Returns null if the task has changed before the command was applied.</summary>
    private async Task<ApiResult<ChangeResponse>?> TryAsync(TaskKey key)
    {
        if (key.FindIn(state.Tasks) is not { } record)
            return key.NotFound();
        if (record.Phase != TaskPhase.Paused)
            return state.ErrorOf(ResultCode.NotPaused, key)!;

        var resume = TaskResume.Make(record, state, settings);
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeResume(resume.Command));
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        var (response, error) = state.ResultOf(key, outcome, resume.Warnings);
        return error is not null
            ? error
            : response! with { Missed = resume.Missed, RunsNow = Moment.OrNull(resume.RunsNowMs) };
    }
}
