using Google.Protobuf;
using XCron.Daemon.Api.Definitions;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Formats.Input;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>POST /xcron/updateTask: changes the given fields and keeps the others.</summary>
internal sealed class UpdateTaskOperation(
    StateAccess state, MemoryBudget budget, WarningLog warningLog, TaskValidator validator)
    : IBodyOperation<UpdateTaskRequest, ChangeResponse>
{
    /// <summary>How often the command is computed again because the task has changed in the meantime.</summary>
    private const int MaxAttempts = 8;

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, StateErrors.Restless);
    private readonly TaskUpdate _update = new(validator, state.Tasks);

    public BodyRules Rules => new() { IsKept = true };

    public ApiError? Read(ReadOnlyMemory<byte> body, out UpdateTaskRequest request)
    {
        var error = TaskUpdate.ReadKey(body, out var key, out var rewinds);
        request = new UpdateTaskRequest(key, body, rewinds);
        return error;
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(UpdateTaskRequest request, ICaller caller)
    {
        caller.Audit?.AddTask(request.Key, state.Tasks);
        return await _change.RunAsync(
            () => request.Rewinds ? TryRewindAsync(request.Key) : TryAsync(request, caller.Audit), caller.Aborted);
    }

    private async Task<ApiResult<ChangeResponse>?> TryRewindAsync(TaskKey key)
    {
        if (key.FindIn(state.Tasks) is not { } record)
            return key.NotFound();
        if (TaskRewind.Make(record, state.Tasks, state.NowMs, out var error) is not { } update)
            return error is null ? ChangePresenter.Of(record.ToChangeResult(), [TaskRewind.NotNeeded]) : error;

        var outcome = await ProposeAsync(update);
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        return state.ResultOf(new() { Task = key }, outcome, [TaskRewind.Warning]);
    }

    /// <summary>Returns null if the task has changed before the command was applied.</summary>
    private async Task<ApiResult<ChangeResponse>?> TryAsync(UpdateTaskRequest request, AuditNotes? audit)
    {
        if (request.Key.FindIn(state.Tasks) is not { } record)
            return request.Key.NotFound();
        var nowMs = state.NowMs;
        var update = _update.Make(request.Json, record, nowMs, out var error);
        if (error is not null)
            return error;
        if (update is null)
            return ChangePresenter.Of(record.ToChangeResult(), TaskWarnings.Of(record.Definition));

        using var memory = new MemoryReservation(budget);
        if (memory.AddAll(GrowthEstimate.OfOnly(state.Tasks, record, update.Definition.Span)) is { } noMemory)
            return noMemory;

        var effects = ChangeWarnings.OfOnly(state, new(record, update.Definition, [new() { Update = update }])
        {
            NextDueMs = update.ReplacesDue ? update.NextDueMs : record.NextDueMs,
            IsPaused = record.Phase == TaskPhase.Paused,
        });
        var outcome = await ProposeAsync(update);
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Ok } or ProposeOutcome.Unknown)
            audit?.AddUpdate(record, update.Definition.Memory);
        string[]? warnings = outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Ok }
            ? [.. effects, .. warningLog.Report(record.Id, update.Definition.Span, record.Definition)]
            : null;
        return state.ResultOf(new() { Task = request.Key, Definition = update.Definition.Memory }, outcome, warnings);
    }

    /// <summary>Even a small request holds several copies of the whole definition until it is applied.</summary>
    private async Task<ProposeOutcome> ProposeAsync(UpdateTask update)
    {
        var bytes = 3L * update.Definition.Length;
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

/// <param name="Key">The task.</param>
/// <param name="Json">The body. Each attempt reads its fields over those that the task has then.</param>
internal readonly record struct UpdateTaskRequest(TaskKey Key, ReadOnlyMemory<byte> Json, bool Rewinds);

/// <summary>
/// Makes the command of an update. The given fields replace those of the task, and the result is validated like a new
/// task. If the schedule changes, the next due time is computed from now.
/// </summary>
internal sealed class TaskUpdate(TaskValidator validator, ITaskReader tasks)
{
    /// <summary>Reads which task is meant, and whether each field by itself is right; what is wrong, or null.</summary>
    public static ApiError? ReadKey(ReadOnlyMemory<byte> body, out TaskKey key, out bool rewinds)
    {
        (key, rewinds) = (default, false);
        var task = new TaskDraft { IsUpdate = true };
        if (TaskJson.Read(body, ref task) is { } error)
            return error;

        // With an id, a name is the new one.
        var id = task.Has(TaskFields.TaskId) ? task.Text(TaskFields.TaskId) : null;
        var name = id is null && task.Has(TaskFields.Name) ? task.Text(TaskFields.Name) : null;
        if (TaskKey.Read(id, name, out key) is { } wrong)
            return wrong;
        rewinds = task.IsSet(TaskFields.Rewind);
        if (rewinds && task.NamedFields > 2)
            return ApiError.BadRequest("rewind is true; must be the only field besides task_id or name");
        return task.NamedFields > 1
            ? null
            : ApiError.BadRequest("the request has no field to change; must have at least one besides task_id or name");
    }

    /// <summary>The command, or null: nothing is to be written, as the error says or since nothing changes.</summary>
    /// <param name="body">As <see cref="ReadKey"/> found it right.</param>
    /// <param name="record">The task as it is.</param>
    /// <param name="nowMs">The time from which a new schedule counts.</param>
    /// <param name="error">What is wrong, or null.</param>
    public UpdateTask? Make(ReadOnlyMemory<byte> body, TaskRecord record, long nowMs, out ApiError? error)
    {
        var before = TaskDraft.Decode(record.DefinitionBytes);
        var task = before with { IsUpdate = true };
        error = TaskJson.Read(body, ref task) ?? Merge(ref task, in before)
            ?? TaskValidator.CompleteTimes(ref task, nowMs);
        return error is null ? Make(ref task, in before, record, nowMs, out error) : null;
    }

    /// <summary>Like the other overload, for a task that has all its fields, and its times.</summary>
    public UpdateTask? Make(ref TaskDraft task, in TaskDraft before, TaskRecord record, long nowMs, out ApiError? error)
    {
        error = null;
        var isSameGrid = IsSameGrid(in task, in before);
        var isChanged = !isSameGrid || IsMoved(in task, in before, record);
        if (isSameGrid && task.IsSame(TaskFields.StartAt, in before))
            task.KeptDueMs = record.NextDueMs;
        var backlog = isChanged && task.IsSet(TaskFields.InOrder) ? KeptBacklog.Of(record, tasks, nowMs) : null;
        var keepsDue = backlog is not null && record.NextDueMs != 0;
        if (backlog is not null)
            error = CheckBegun(ref task, record) ?? backlog.Refuse(in task, in before);
        if (isChanged)
        {
            error ??= keepsDue
                ? CheckRuns(in task, record, isSameGrid: true)
                : FindDue(ref task, record, isSameGrid, nowMs);
        }

        if (!task.IsSame(TaskFields.Format, in before))
            error ??= TaskValidator.CheckNewFormat(in task);
        error ??= validator.CompleteRest(ref task);
        if (error is not null)
            return null;

        var update = new UpdateTask
        {
            TaskId = record.Id.Value,
            Revision = record.Revision,
            Definition = UnsafeByteOperations.UnsafeWrap(task.Encode()),
        };

        // A task that was created with a higher max_request_bytes can be updated if it does not grow.
        if (update.Definition.Length > record.DefinitionBytes.Length)
            error = validator.CheckSize(update.Definition.Length);
        error ??= TaskSize.CheckUpdate(record, update.Definition.Span);
        if (error is not null)
            return null;
        if (keepsDue)
            backlog!.Keep(update, in task, in before);
        else if (isChanged)
            SetDue(update, in task, record, isSameGrid);
        if (!task.IsOneShot && (tasks.Version.Has(Rule.RowsOfMissedTimes) || task.IsSet(TaskFields.DoneWithin)))
        {
            update.NowMs = nowMs;
            if (isChanged && !keepsDue && !(isSameGrid && update.NextDueMs == record.NextDueMs))
                PassedTimes.Settle(update, in task, record, tasks.Calendars, validator.Calendars);
        }

        if (isChanged && task.Plan is not null)
            TaskCalendar.SetPlan(update, in task, record, isSameGrid, validator.Calendars, nowMs);
        return isChanged || !update.Definition.Span.SequenceEqual(record.DefinitionBytes) ? update : null;
    }

    /// <summary>The zone and the URL that the task had count as given, unless they were given anew.</summary>
    private static ApiError? Merge(ref TaskDraft task, in TaskDraft before)
    {
        TaskValidator.CompleteType(ref task);
        if (task.Type != before.Type)
        {
            return ApiError.BadRequest(
                $"type and format are those of a task of type {(int)task.Type}; must be of type "
                + $"{(int)before.Type}, because you cannot change the type of a task");
        }

        if (before.IsSet(TaskFields.Timezone) && !BringsZone(in task, in before))
            task.MarkGiven(TaskFields.Timezone);
        if (!task.Has(TaskFields.Timezone))
            task.Reset(TaskFields.Timezone);
        if (!task.IsSet(TaskFields.DoneWithin) && !task.Has(TaskFields.OnlyLatest))
            task.Reset(TaskFields.OnlyLatest);
        task.MarkGiven(TaskFields.Url);
        return task.IsOneShot ? TaskValidator.CheckOneShot(ref task) : null;
    }

    /// <summary>Whether a new format has its own zone or offset, which replaces the zone of the task.</summary>
    private static bool BringsZone(in TaskDraft task, in TaskDraft before) => task.IsOneShot
        ? !OneShotTime.IsLocal(task.Bytes(TaskFields.Format))
        : !task.IsSame(TaskFields.Format, in before) && ScheduleParser.NamesTimezone(task.Text(TaskFields.Format));

    /// <summary>Whether the expression is due at the same times as before. A delay counts from now each time.</summary>
    private static bool IsSameGrid(in TaskDraft task, in TaskDraft before) =>
        task.IsSame(TaskFields.Format, in before) && task.IsSame(TaskFields.Timezone, in before)
        && !(task.Has(TaskFields.Format) && task.IsOneShot && OneShotTime.IsDelay(task.Bytes(TaskFields.Format)))
        && task.Has(TaskFields.Timezone) == before.IsSet(TaskFields.Timezone)
        && TaskCalendar.IsSameRule(in task, in before);

    /// <summary>Whether the same expression means other runs; of a one-shot, only one that is still to come.</summary>
    private static bool IsMoved(in TaskDraft task, in TaskDraft before, TaskRecord record)
    {
        foreach (var field in TaskFields.All)
        {
            if (field.MovesRuns && !task.IsSame(field, in before))
                return !task.IsOneShot || record.NextDueMs != 0;
        }

        return false;
    }

    /// <summary>Checks a schedule without the clock, because times can still wait after its end.</summary>
    private ApiError? CheckBegun(ref TaskDraft task, TaskRecord record)
    {
        task.DueMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
        var error = validator.CompleteSchedule(ref task, nowMs: 0);
        task.DueMs = 0;
        return error;
    }

    private ApiError? FindDue(ref TaskDraft task, TaskRecord record, bool isSameGrid, long nowMs)
    {
        // This node's clock can be behind the one that claimed the last run. That due time must not come again.
        if (!task.IsOneShot)
            nowMs = Math.Max(nowMs, new TaskAccount(record).LastDueMs);
        if (!task.IsOneShot || !isSameGrid)
            return validator.CompleteSchedule(ref task, nowMs) ?? CheckRuns(in task, record, isSameGrid);

        // A one-shot's time was judged when it was given; only jitter moves it now.
        task.FirstDueMs = record.NextDueMs;
        task.MostDelayMs = task.Number(TaskFields.Jitter);
        return null;
    }

    private static ApiError? CheckRuns(in TaskDraft task, TaskRecord record, bool isSameGrid)
    {
        // The due time that waits for the open run is a run to come that is promised already.
        var runs = record.CountedRuns + (record.QueuedDueMs != 0 && isSameGrid ? 1 : 0);
        var maxRuns = task.Number(TaskFields.MaxRuns);
        return maxRuns == 0 || maxRuns > runs
            ? null
            : ApiError.BadRequest($"max_runs is {maxRuns}; must be more than the {runs} runs so far");
    }

    /// <summary>The same expression keeps its next due time, even if that has passed.</summary>
    private static void SetDue(UpdateTask update, in TaskDraft task, TaskRecord record, bool isSameGrid)
    {
        var isKept = isSameGrid && record.NextDueMs != 0 && record.NextDueMs <= task.FirstDueMs
            && record.NextDueMs >= task.Number(TaskFields.StartAt);
        update.ReplacesDue = true;
        update.DropsQueued = !isSameGrid;
        update.NextDueMs = isKept ? record.NextDueMs : task.FirstDueMs;

        // A time that is kept is not moved past the first one after now either.
        var mostDelayMs = update.NextDueMs < task.FirstDueMs
            ? Math.Min(task.MostDelayMs, task.FirstDueMs - update.NextDueMs - 1)
            : task.MostDelayMs;
        update.NextDelayMs = Jitter.DelayMs(record.Id.Value, update.NextDueMs, mostDelayMs);
    }
}
