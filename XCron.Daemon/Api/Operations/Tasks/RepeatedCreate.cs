using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Answers a create that repeats an earlier one, for <see cref="CreateFlow"/>. A client that got no response repeats
/// its call. It must then get the existing task, even if the task's time has passed or the memory is full by then.
/// </summary>
internal sealed class RepeatedCreate(StateAccess state, WarningLog warningLog, TaskValidator validator)
{
    /// <summary>A client repeats a lost call within this time. A later "+30m" asks for another run.</summary>
    private const long MaxRepeatOfDelayMs = 10 * 60 * 1000;

    /// <summary>
    /// Looks at the creates that were refused before they reached the log. For each, it returns the task that an
    /// earlier call has created, or else an error.
    /// </summary>
    public async ValueTask<CreateOutcome[]> FindAsync(
        IReadOnlyList<RefusedCreate> refused, CancellationToken cancellationToken)
    {
        // Another node may have acknowledged the first create, and this node may not have applied it yet. The barrier
        // waits for that, and is needed only if there is a name to look up.
        var isFreshEnough = refused.All(static create => create.Json is null)
            || await state.Replica.ReadBarrierAsync(cancellationToken);
        return [.. refused.Select(create => Find(create, isFreshEnough))];
    }

    /// <summary>
    /// The log compares only bytes, so this decides about each task whose name it has found. Also adds the errors for
    /// missing queues and calendars, and the warnings.
    /// </summary>
    /// <param name="batch">A batch whose command was applied.</param>
    /// <param name="outcomes">One for each task of that command, in order.</param>
    public void Complete(CreateBatch batch, Span<CreateOutcome> outcomes)
    {
        var index = 0;
        foreach (var entry in new CreateCommand(batch.Command))
        {
            var outcome = outcomes[index];
            var definition = entry.Definition;
            var holder = outcome.IsNameTaken || outcome.IsExisting ? state.Tasks.Find(outcome.Task) : null;
            var isRepeated = holder is not null && SameDefinition.Is(
                definition, holder.Definition, batch.ChosenAt(index), entry.CreateTimeMs - holder.CreateTimeMs);
            if (isRepeated)
                outcome = OfRepeat(holder!);
            else if (outcome.Unexplained == ResultCode.BreaksOrder)
                outcome = CreateOutcome.Of(ExplainOrder(definition));
            else if (outcome.Unexplained != 0)
                outcome = CreateOutcome.Of(StateErrors.ErrorWithoutState(outcome.Unexplained, definition)!);

            outcome = outcome.WithWarnings(state, warningLog, definition);
            if (definition.Type == TaskType.Periodic && outcome.Warnings is { } warnings)
            {
                var dropped = DroppedPeriods.Of(definition, entry.FirstDueMs, state.Tasks.Calendars, state.NowMs);
                outcome = outcome with { Warnings = [.. warnings, .. dropped] };
            }

            outcomes[index] = outcome;
            index++;
        }
    }

    private CreateOutcome OfRepeat(TaskRecord task)
    {
        var asksForAnotherRun = task is { IsFinished: true, Definition.Type: TaskType.OneShot }
            && OneShotTime.IsDelay(task.Definition.Utf8Format)
            && state.NowMs - task.CreateTimeMs > MaxRepeatOfDelayMs;
        if (!asksForAnotherRun)
            return CreateOutcome.OfExisting(task.Id);
        return CreateOutcome.Of(new ApiError(ApiCode.Conflict, TaskRefusals.NameHasRun(task.Id), ApiReason.NameTaken));
    }

    /// <summary>The fault may be gone, because a later task of the same command has mended it.</summary>
    private ApiError ExplainOrder(EncodedDefinition definition) => OrderFaults.Refuse(state, null, definition)
        ?? ApiError.BadRequest(TaskRefusals.NeededCameLater);

    private CreateOutcome Find(RefusedCreate create, bool isFreshEnough)
    {
        var task = new TaskDraft();
        if (create.Json is null || TaskJson.Read(create.Json, ref task) is not null)
            return CreateOutcome.Of(create.Error);
        if (!isFreshEnough)
            return CreateOutcome.Of(WriteOutcome.NoMajority);
        return state.Tasks.FindHolder(task.Text(TaskFields.Name)) is { } holder && validator.Repeats(task, holder)
            ? OfRepeat(holder).WithWarnings(state, warningLog, holder.Definition)
            : CreateOutcome.Of(create.Error);
    }
}
