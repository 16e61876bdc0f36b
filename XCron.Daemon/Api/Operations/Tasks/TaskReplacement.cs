using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Finishes a create with if_exists = replace that has found its name taken. An existing task that has yet to run is
/// updated, and so is a one-time task that keeps its run. Otherwise a new task replaces it, with a new id and so with
/// new run ids.
/// </summary>
internal sealed class TaskReplacement(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator,
    bool isDryRun)
{
    /// <summary>How often the command is computed again because the task has changed in the meantime.</summary>
    private const int MaxAttempts = OptimisticChange.MaxQueuedAttempts;

    /// <summary>How many tasks of one createTasks are replaced at the same time.</summary>
    private const int MaxAtOnce = 100;

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, StateErrors.KeptChanging);
    private readonly TaskPlanner _planner = new(state, settings, validator);

    /// <summary>Corrects the outcomes of a call. Of several tasks with one name, the last one stays.</summary>
    public async Task ReplaceAsync(IEnumerable<ReplacingCreate> asked, CreateOutcome[] outcomes, AuditNotes? audit)
    {
        var byName = asked.Where(one => IsNeeded(outcomes[one.Index])).GroupBy(static one => one.Name);
        foreach (var some in byName.Chunk(MaxAtOnce))
        {
            await Task.WhenAll(some.Select(async sameName =>
            {
                foreach (var (index, name, json) in sameName)
                {
                    var (outcome, error) = await _change.RunQueuedAsync(
                        new TaskKey(default, name), () => TryAsync(json, audit), CancellationToken.None);
                    outcomes[index] = error is null ? outcome : CreateOutcome.Of(error);
                }
            }));
        }
    }

    /// <summary>Whether the outcome of the plain create may be due to a task with the name.</summary>
    private static bool IsNeeded(CreateOutcome outcome) =>
        outcome is { IsNameTaken: true } or { IsExisting: true } or { Error.MayBeRepeatedCreate: true };

    /// <summary>Returns null if the task has changed before the command was applied.</summary>
    private async Task<ApiResult<CreateOutcome>?> TryAsync(byte[] json, AuditNotes? audit)
    {
        using var memory = new MemoryReservation(budget);
        var (planned, batch, error) = await PrepareAsync(json, memory);
        if (error is not null)
            return error;
        if (batch is null)
            return OfUnchanged(planned!);

        var effects = ChangeEffects.OfOnly(state, planned!);
        if (isDryRun)
            return OfChanged(planned!, default, effects) with { Plan = planned };

        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeBatch(batch));
        var mayBeApplied = outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Ok } or ProposeOutcome.Unknown;
        if (planned!.Before is { } before && mayBeApplied)
            audit?.AddUpdate(before, planned.Definition.Memory);
        if (outcome is not ProposeOutcome.Applied { Result: var result })
            return WriteOutcome.Of(outcome)!;

        // The log refuses an atomic batch as a whole. The next attempt plans again, and finds the reason.
        if (result.Code != ResultCode.Ok)
            return null;

        var newId = planned.IsNew ? ItemResults.DecodeSingle(result.Data.Span).Id : default;
        return OfChanged(planned, newId, effects);
    }

    /// <summary>The batch is null if nothing changes.</summary>
    private async Task<(PlannedTask?, Batch?, ApiError?)> PrepareAsync(byte[] json, MemoryReservation memory)
    {
        if (Plan(json, out var name, out var planned) is { } error)
            return (null, null, error);
        planned = planned! with { IsReplacement = true };
        if (planned.Steps.Count == 0)
            return (planned, null, null);

        var growthBytes = GrowthEstimate.OfOnly(state.Tasks, planned.Before, planned.Definition.Span);
        var refusal = memory.AddAll(growthBytes, isRepair: GrowthEstimate.IsInTrouble(planned.Before));
        var batch = new Batch
        {
            Atomic = true, Steps = { planned.Steps }, Expected = { Expectations.OfTask(name, planned.Before) },
        };
        return (planned, batch, refusal);
    }

    private CreateOutcome OfUnchanged(PlannedTask planned) =>
        CreateOutcome.OfExisting(planned.Before!.Id).WithWarnings(state, warningLog, planned.Definition.Span);

    private CreateOutcome OfChanged(PlannedTask planned, TaskId newId, Wording[] effects)
    {
        var id = planned.IsNew ? newId : planned.Before!.Id;
        if (planned is { IsNew: false, Before: { Definition.Type: TaskType.OneShot, NextDueMs: 0 } before })
        {
            // A batch is applied even if the run has gone on since it was planned.
            if (before.Run is not { } run)
                effects = [ChangeWarnings.NotRunAgain, .. effects];
            else if (state.Tasks.Find(id)?.Runs.Find(run.Sequence)?.Attempt != run.Attempt)
                effects = [ChangeWarnings.OldBodyMayBeDone(RunId.Format(id, run.Sequence)), .. effects];
        }

        return new CreateOutcome(id, IsExisting: false, Error: null)
        {
            IsReplaced = planned.Before is not null,
            Warnings = [.. effects, .. warningLog.Report(id, planned.Definition.Span, planned.Before?.DefinitionBytes)],
        };
    }

    private ApiError? Plan(byte[] json, out string name, out PlannedTask? planned)
    {
        var task = new TaskDraft();
        TaskJson.Read(json, ref task);
        name = task.Text(TaskFields.Name);
        var nowMs = state.NowMs;
        var error = state.Tasks.FindHolder(name) is { } record
            ? PlanForExisting(ref task, record, nowMs, out planned)
            : _planner.Create(ref task, former: null, nowMs, out planned);
        if (error is not null || planned!.Steps.Count == 0)
            return error;

        var code = new BatchCheck(state.Tasks).Next(planned.Steps[0]);
        return StateErrors.ErrorWithoutState(code, planned.Definition.Span)
            ?? OrderFaults.Refuse(state, planned.Before, planned.Definition.Span);
    }

    private ApiError? PlanForExisting(ref TaskDraft task, TaskRecord record, long nowMs, out PlannedTask? planned)
    {
        planned = null;
        var hasSameType = task.Type == record.Definition.Type;
        var hasYetToRun = task.IsOneShot ? record.NextDueMs != 0 : !record.IsFinished;
        var keepsId = hasSameType && hasYetToRun;

        // A format such as "+1h" means another time in each request.
        var givesDelay = task.IsOneShot && OneShotTime.IsDelay(task.Bytes(TaskFields.Format));
        var isRepeated = !givesDelay && validator.Repeats(task, record);
        if (!isRepeated && !givesDelay && KeepsRun(ref task, record))
        {
            return validator.CompleteLike(ref task, record, record.CreateTimeMs)
                ?? _planner.Update(ref task, record, nowMs, out planned);
        }

        if (keepsId && validator.CompleteLike(ref task, record, isRepeated ? record.CreateTimeMs : nowMs) is { } error)
            return error;

        // A default may have changed since the create. A task that has yet to run gets the new one. For a task that has
        // run, that would mean a new task and a second run.
        if (isRepeated && (!keepsId || SameDefinition.Is(task.Encode(), record.Definition)))
        {
            planned = new PlannedTask(record, record, []);
            return null;
        }

        if (!hasSameType && KeptBacklog.Of(record, state.Tasks, nowMs) is { } backlog)
            return backlog.ErrorOf(TaskFields.Type);
        if (!record.Runs.IsEmpty && (task.IsOneShot || !keepsId))
            return new ApiError(ApiCode.Conflict, TaskRefusals.ReplacedIsRunning(record.Id), ApiReason.RunInProgress);

        return keepsId
            ? _planner.Update(ref task, record, nowMs, out planned)
            : _planner.Create(ref task, record, nowMs, out planned);
    }

    /// <summary>
    /// Whether the request gives a one-time task the time that it had, and its run either waits for an attempt or has
    /// ended with the same body. The draft then gets that time in the words of the task, so that no run moves.
    /// </summary>
    private static bool KeepsRun(ref TaskDraft task, TaskRecord record)
    {
        if (!task.IsOneShot || record is not { Definition.Type: TaskType.OneShot, NextDueMs: 0 }
            || record.Runs.Any(static run => run.IsUnderWay && !run.IsWaiting))
            return false;

        var stored = TaskDraft.Decode(record.DefinitionBytes);
        var zone = (task.IsSet(TaskFields.Timezone) ? task : stored).Text(TaskFields.Timezone);
        var dueMs = OneShotTime.DueMs(task.Bytes(TaskFields.Format), zone, record.CreateTimeMs);
        var formerMs =
            OneShotTime.DueMs(stored.Bytes(TaskFields.Format), stored.Text(TaskFields.Timezone), record.CreateTimeMs);
        if (dueMs != formerMs || (record.Runs.IsEmpty && !task.IsSame(TaskFields.Body, in stored)))
            return false;

        task.Take(TaskFields.Format, in stored);
        if (stored.IsSet(TaskFields.Timezone))
            task.Take(TaskFields.Timezone, in stored);
        else
            task.Reset(TaskFields.Timezone);
        return true;
    }
}
