using Google.Protobuf;
using XCron.Daemon.Api.Definitions;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// createTask with dry_run. It takes the way of the real call, and asks the log's checks in place of it.
/// </summary>
internal sealed class CreateTrial(StateAccess state, ApiSettings settings, MemoryBudget budget, TaskValidator validator)
{
    private readonly RepeatedCreate _repeated = new(state, WarningLog.Silent, validator);
    private readonly TaskReplacement _replacement = new(state, settings, budget, WarningLog.Silent, validator);

    /// <param name="json">A task that could be read.</param>
    public async Task<ApiResult<CreateResponse>> RunAsync(byte[] json)
    {
        if (!await state.Replica.ReadBarrierAsync(CancellationToken.None))
            return WriteOutcome.OfBarrier;

        var (planned, replaces, error) = Plan(json);
        using var memory = new MemoryReservation(budget);
        error ??= memory.Add(GrowthEstimate.OfOnly(state.Tasks, null, planned!.Definition.Span))
            ?? await state.RefuseUnknownAsync(planned.Steps[0].ToByteArray());
        memory.ReleaseAll();
        var outcome = error is null ? Judge(planned!.Steps[0])
            : error.MayBeRepeatedCreate && !replaces
                ? (await _repeated.FindAsync([new LateCreate(json, error)], CancellationToken.None))[0]
            : CreateOutcome.Of(error);
        if (replaces && TaskReplacement.IsNeeded(outcome))
            return await _replacement.PreviewAsync(json);
        return outcome.Error is not null
            ? outcome.Error
            : outcome.ToResponse() with
            {
                DryRun = true, Changes = outcome.IsExisting ? [] : TaskDifference.OfOnly(planned!),
            };
    }

    private (PlannedTask? Planned, bool Replaces, ApiError? Error) Plan(byte[] json)
    {
        var task = new TaskDraft();
        TaskJson.Read(json, ref task);
        var error = new TaskPlanner(state, settings, validator).Create(ref task, null, state.NowMs, out var planned);
        return (planned, task.IsSet(TaskFields.IfExists), error);
    }

    private CreateOutcome Judge(TaskCommand command)
    {
        var task = command.Create.Tasks[0];
        var entry = new CreateEntry
        {
            CreateTimeMs = task.CreateTimeMs, FirstDueMs = task.FirstDueMs, Definition = task.Definition.Span,
        };

        // The next step finds out whether a task with this name is the same one.
        var holder = entry.Definition.Name is not "" and var name ? state.Tasks.FindByName(name) : null;
        var code = holder is not null
            ? ResultCode.NameTaken
            : CreateTasksHandler.Refuse(state.Tasks, entry, state.Tasks.Order, out _);
        var outcome = CreateOutcome.Of(new StepResult(code, holder?.Id ?? default, false));
        _repeated.Complete(command.ToByteArray(), new Span<CreateOutcome>(ref outcome));
        return outcome;
    }
}
