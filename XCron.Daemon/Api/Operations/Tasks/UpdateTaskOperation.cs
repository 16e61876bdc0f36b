using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>POST /xcron/updateTask: changes the given fields and keeps the others.</summary>
internal sealed class UpdateTaskOperation(
    StateAccess state, MemoryBudget budget, WarningLog warningLog, TaskValidator validator)
    : IBodyOperation<UpdateTaskRequest, ChangeResponse>
{
    /// <summary>How often the command is computed again because the task has changed in the meantime.</summary>
    private const int MaxAttempts = OptimisticChange.MaxQueuedAttempts;

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, StateErrors.KeptChanging);
    private readonly TaskUpdate _update = new(validator, state.Tasks);

    /// <summary>The body stays in memory until the response is written, because the request refers to it.</summary>
    public BodyRules Rules => new() { IsKept = true };

    public ApiError? Read(ReadOnlyMemory<byte> body, out UpdateTaskRequest request) =>
        TaskUpdate.Read(body, out request);

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(UpdateTaskRequest request, ICaller caller)
    {
        if (!request.IsDryRun)
            caller.Audit?.AddTask(request.Key, state.Tasks);
        return await _change.RunQueuedAsync(request.Key, () => TryAsync(request, caller.Audit), caller.Aborted);
    }

    /// <summary>
    /// Returns null if the task has changed before the command was applied. So the log applies a command only to the
    /// record whose revision was checked here.
    /// </summary>
    private async Task<ApiResult<ChangeResponse>?> TryAsync(UpdateTaskRequest request, AuditNotes? audit)
    {
        if (request.Key.FindIn(state.Tasks) is not { } record)
            return request.Key.NotFound();
        if (TaskRevision.Refuse(request.Revision, record) is { } error)
            return error;
        return await (request.Rewinds
            ? TryRewindAsync(request.Key, record, request.IsDryRun)
            : TryUpdateAsync(request, record, audit));
    }

    /// <summary>Makes the times due again that a wrong clock has run early (see <see cref="TaskRewind"/>).</summary>
    private async Task<ApiResult<ChangeResponse>?> TryRewindAsync(TaskKey key, TaskRecord record, bool isDryRun)
    {
        if (TaskRewind.Make(record, state.Tasks, state.NowMs, out var error) is not { } update)
            return error is null ? ChangePresenter.Of(record.ToChangeResult(), [ChangeWarnings.NotRewound]) : error;
        if (isDryRun)
            return await PreviewAsync(key, PlanOf(record, update), [ChangeWarnings.Rewound]);

        var outcome = await ProposeAsync(update);
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        return state.ResultOf(new() { Task = key }, outcome, [ChangeWarnings.Rewound]);
    }

    private async Task<ApiResult<ChangeResponse>?> TryUpdateAsync(
        UpdateTaskRequest request, TaskRecord record, AuditNotes? audit)
    {
        var nowMs = state.NowMs;
        var update = _update.Make(request.Json, record, nowMs, out var error);
        if (error is not null)
            return error;
        if (update is null)
        {
            // The request changes nothing, so there is no command.
            var response = ChangePresenter.ResponseOf(record.ToChangeResult(), TaskWarnings.Of(record.Definition));
            return request.IsDryRun
                ? response with { DryRun = true, Changes = [], NextRuns = NextRuns.Of(state, record) }
                : response;
        }

        using var memory = new MemoryReservation(budget);
        var growthBytes = GrowthEstimate.OfOnly(state.Tasks, record, update.Definition.Span);
        if (memory.AddAll(growthBytes, isRepair: GrowthEstimate.IsInTrouble(record)) is { } noMemory)
            return noMemory;

        var planned = PlanOf(record, update);
        var effects = ChangeEffects.OfOnly(state, planned);
        if (request.IsDryRun)
            return await PreviewAsync(request.Key, planned, [.. effects, .. TaskWarnings.Of(update.Definition.Span)]);

        var outcome = await ProposeAsync(update);
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        var isApplied = outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Ok };
        if (isApplied || outcome is ProposeOutcome.Unknown)
            audit?.AddUpdate(record, update.Definition.Memory);
        Wording[]? warnings = isApplied
            ? [.. effects, .. warningLog.Report(record.Id, update.Definition.Span, record.Definition)]
            : null;
        return state.ResultOf(new() { Task = request.Key, Definition = update.Definition.Memory }, outcome, warnings);
    }

    private PlannedTask PlanOf(TaskRecord record, UpdateTask update) =>
        new(record, UpdateTaskHandler.Preview(record, update, state.Tasks.Version), [new() { Update = update }]);

    /// <summary>For a dry run: makes the checks that the proposer and the log would make.</summary>
    private async Task<ApiResult<ChangeResponse>?> PreviewAsync(TaskKey key, PlannedTask planned, Wording[] warnings)
    {
        var record = planned.Before!;
        var update = planned.Steps[0].Update;
        var error = state.Guard?.RefuseTask(update.Definition.Span, record.Definition);
        if (error is null && UpdateTaskHandler.Refuse(state.Tasks, record, update, state.Tasks.Order) is { } refusal)
        {
            error = state.ErrorOf(
                refusal.Code, new() { Task = key, Definition = update.Definition.Memory, Result = refusal.Data });
        }

        return error is not null ? error : ChangePresenter.ResponseOf(record.ToChangeResult(), warnings) with
        {
            DryRun = true, Changes = TaskDifference.OfOnly(planned), NextRuns = NextRuns.Of(state, planned.After),
        };
    }

    /// <summary>Even a small request holds several copies of the whole definition until it is applied.</summary>
    private async Task<ProposeOutcome> ProposeAsync(UpdateTask update)
    {
        const long Copies = 3;
        var bytes = Copies * update.Definition.Length;
        if (!ClientMemory.TryHold(bytes))
            return new ProposeOutcome.Rejected(RejectReason.Overloaded);
        try
        {
            return await state.Replica.ProposeAsync(TaskCommands.EncodeUpdate(update));
        }
        finally
        {
            ClientMemory.Release(bytes);
        }
    }
}

/// <summary>Keeps the JSON, because each attempt merges it into the task as it is at that moment.</summary>
internal readonly record struct UpdateTaskRequest(
    TaskKey Key, ReadOnlyMemory<byte> Json, bool Rewinds, bool IsDryRun, string? Revision);
