using Google.Protobuf;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>POST /xcron/deleteTask: deletes one task, or says in a dry run what the delete would cause.</summary>
internal sealed class DeleteTaskOperation(StateAccess state) : IBodyOperation<TaskKeyBody, ChangeResponse>
{
    private static readonly ObjectReader<TaskKeyBody> Reader = TaskKeyBody.NewReader().Flag(
        "dry_run", "Deletes nothing, and returns the changes and warnings of the real call.",
        static (request, value) => request.IsDryRun = value);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out TaskKeyBody request)
    {
        request = new TaskKeyBody();
        return request.Read(Reader, body);
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(TaskKeyBody request, ICaller caller)
    {
        var key = request.Key;
        if (request.IsDryRun)
            return await state.Replica.ReadBarrierAsync(caller.Aborted) ? Preview(key) : WriteOutcome.NoMajority;

        caller.Audit?.AddTask(key, state.Tasks);
        var warnings = key.FindIn(state.Tasks) is { } task && task.Definition.Type == TaskType.Periodic
            ? ChangeEffects.OfOnly(state, PlannedTask.OfDelete(task))
            : null;
        var outcome = await state.Replica.ProposeAsync(
            key.Name is null ? TaskCommands.EncodeDelete(key.Id) : TaskCommands.EncodeDelete(key.Name));
        if (outcome is not ProposeOutcome.Applied)
            return WriteOutcome.Of(outcome)!;

        // Wait even if the task does not exist: an earlier request may have just deleted it, and its response was lost.
        await state.AwaitSendBarrier(caller.Aborted);
        return state.ResultOf(key, outcome, warnings);
    }

    private ApiResult<ChangeResponse> Preview(TaskKey key)
    {
        if (key.FindIn(state.Tasks) is not { } task)
            return key.NotFound();
        if (state.ErrorOf(DeleteTaskHandler.Refuse(state.Tasks, task, state.Tasks.Order), key) is { } error)
            return error;
        var planned = PlannedTask.OfDelete(task);
        var result = task.ToChangeResult() with { Running = task.Runs.CountUnderWay() > 0 };
        return ChangePresenter.ResponseOf(result, ChangeEffects.OfOnly(state, planned)) with
        {
            DryRun = true, Changes = TaskDifference.OfOnly(planned),
        };
    }
}

/// <summary>POST /xcron/pauseTask: pauses one task, until a given time or until somebody resumes it.</summary>
internal sealed class PauseTaskOperation(StateAccess state, MemoryBudget budget)
    : IBodyOperation<TaskKeyBody, ChangeResponse>
{
    private static readonly ObjectReader<TaskKeyBody> Reader = TaskKeyBody.NewReader().Add(
        PauseUntil.Field,
        static (ref json, table, field, request) =>
            PauseUntil.Read(ref json, table, field, request.NowMs, out request.UntilMs));

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out TaskKeyBody request)
    {
        request = new TaskKeyBody { NowMs = state.NowMs };
        return request.Read(Reader, body);
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(TaskKeyBody request, ICaller caller)
    {
        var key = request.Key;
        caller.Audit?.AddTask(key, state.Tasks);
        if (request.UntilMs != 0 && budget.RefuseGrowth(TaskGrowth.PauseEnd) is { } noMemory)
            return noMemory;

        // The warnings are about the pause that the task has now, which another node may just have written.
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        var warnings = key.FindIn(state.Tasks) is { } task ? PauseUntil.WarningsOf(task, request.UntilMs, state) : [];

        var pause = new PauseTask { TaskId = key.Id.Value, Name = key.Name ?? "", UntilMs = request.UntilMs };
        var outcome = await state.Replica.ProposeAsync(new TaskCommand { Pause = pause }.ToByteArray());
        return state.ResultOf(key, outcome, warnings.Length == 0 ? null : warnings);
    }
}

/// <summary>POST /xcron/resumeTask: ends the pause of one task. <see cref="TaskResume"/> makes the command.</summary>
internal sealed class ResumeTaskOperation(StateAccess state, ApiSettings settings)
    : IBodyOperation<TaskKey, ChangeResponse>
{
    /// <summary>How often the command is computed again because the task has changed in the meantime.</summary>
    private const int MaxAttempts = 8;

    private static readonly ObjectReader<TaskKeyBody> Reader = TaskKeyBody.NewReader();

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, StateErrors.KeptChanging);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out TaskKey request)
    {
        var read = new TaskKeyBody();
        var error = read.Read(Reader, body);
        request = read.Key;
        return error;
    }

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
