using System.Runtime.CompilerServices;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Takes a <see cref="CreateBatch"/> through the three steps of a create, for createTask and createTasks. A dry run has
/// only one task. It takes the same steps, but calls the checks of the log directly and proposes nothing.
/// </summary>
internal sealed class CreateFlow(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator,
    bool isDryRun = false)
{
    private readonly RepeatedCreate _repeated = new(state, warningLog, validator);
    private readonly TaskReplacement _replacement = new(state, settings, budget, warningLog, validator, isDryRun);

    /// <summary>
    /// Reads the only task of a batch. Returns false if the request has dry_run but this flow would write. The caller
    /// must then use a flow for dry runs.
    /// </summary>
    public bool TryRead(ReadOnlyMemory<byte> json, CreateBatch batch)
    {
        var nowMs = state.NowMs;
        var task = new TaskDraft();
        var error = TaskJson.Read(json, ref task);
        if (error is null && task.IsSet(TaskFields.DryRun) && !isDryRun)
            return false;

        error ??= validator.CompleteNew(ref task, nowMs);
        if (error is null)
        {
            var command = CreateCommandEncoder.EncodeOne(in task, nowMs, out var definition);
            error = batch.Memory.Add(GrowthEstimate.OfOnly(state.Tasks, null, definition));
            batch.Command = error is null ? command : [];
        }

        batch.Add(in task, error, json.Span);
        return true;
    }

    /// <summary>Returns an outcome for each task, or the error of the whole call.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ApiResult<CreateOutcome[]>> RunAsync(
        CreateBatch batch, AuditNotes? audit, CancellationToken cancellationToken)
    {
        // 1. A refused task may be the repetition of a create that was accepted.
        var refusedOutcomes =
            batch.Refused.Count == 0 ? [] : await _repeated.FindAsync(batch.Refused, cancellationToken);

        // 2. One log entry creates all others.
        CreateOutcome[] written = [];
        if (batch.Command is { Count: > 0 } command)
        {
            audit?.AddCreates(command);
            var (outcomes, error) = isDryRun
                ? new[] { Judge(TaskCommand.Parser.ParseFrom(command.AsSpan()).Create.Tasks[0]) }
                : OutcomesOf(await state.Replica.ProposeAsync(command), batch);
            batch.Memory.ReleaseAll();
            if (error is not null)
                return error;
            written = outcomes!;
            _repeated.Complete(batch, written);
        }

        // 3. A task with if_exists that has found its name taken replaces the task with that name.
        var all = batch.Merge(written, refusedOutcomes);
        if (batch.Replacing.Count > 0)
            await _replacement.ReplaceAsync(batch.Replacing, all, audit);
        batch.WarnOfBareDelays(all);
        return all;
    }

    private static ApiResult<CreateOutcome[]> OutcomesOf(ProposeOutcome outcome, CreateBatch batch)
    {
        if (outcome is not ProposeOutcome.Applied { Result.Data: var results })
            return WriteOutcome.Of(outcome)!;
        if (batch.Count == 1)
            return new[] { CreateOutcome.Of(ItemResults.DecodeSingle(results.Span)) };
        return Array.ConvertAll(ItemResults.Decode(results.Span), CreateOutcome.Of);
    }

    /// <summary>For a dry run: the outcome that the log would give.</summary>
    private CreateOutcome Judge(CreateTask task)
    {
        var entry = new CreateEntry
        {
            CreateTimeMs = task.CreateTimeMs, FirstDueMs = task.FirstDueMs, Definition = task.Definition.Span,
        };

        // RepeatedCreate finds out whether a task with this name is the same one.
        var name = entry.Definition.Name;
        var holder = name == "" ? null : state.Tasks.FindHolder(name);
        var code = holder is not null
            ? ResultCode.NameTaken
            : CreateTasksHandler.Refuse(state.Tasks, entry, state.Tasks.Order, out _);
        return CreateOutcome.Of(new ItemResult(code, holder?.Id ?? default, false)) with
        {
            Plan = PlannedTask.OfCreate(task, former: null),
        };
    }
}
