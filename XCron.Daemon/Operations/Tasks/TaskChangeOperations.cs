using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Operations.Tasks;

/// <summary>POST /xcron/deleteTask.</summary>
internal sealed class DeleteTaskOperation(StateAccess state) : IBodyOperation<TaskKey, ChangeResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out TaskKey request) => TaskKeyBody.Read(body, out request);

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(TaskKey request, ICaller caller)
    {
        caller.Audit?.AddTask(request, state.Tasks);
        var outcome = await state.Replica.ProposeAsync(
            request.Name is null ? TaskCommands.EncodeDelete(request.Id) : TaskCommands.EncodeDelete(request.Name));
        if (outcome is not ProposeOutcome.Applied)
            return WriteOutcome.Of(outcome)!;

        // Wait even if the task does not exist: an earlier request may have just deleted it, and its response was lost.
        await state.AwaitRecalls(caller.Aborted);
        return state.ResultOf(request, outcome);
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
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeResume(resume));
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        return state.ResultOf(key, outcome);
    }
}

/// <summary>
/// Creates the command that ends a pause. The owner of the task handles missed due times, as after an outage. Only
/// misfire = skip is handled here, because the owner would still start runs that are only a little late.
/// </summary>
internal static class TaskResume
{
    /// <exception cref="InvalidDataException">This machine does not have the time zone of the task.</exception>
    public static ResumeTask Make(TaskRecord record, StateAccess state, ApiSettings settings)
    {
        var nowMs = state.NowMs;
        var resume = new ResumeTask { TaskId = record.Id.Value, Revision = record.Revision, NowMs = nowMs };
        var definition = EncodedDefinition.Decode(record.Definition);
        if (definition.Type != TaskType.Periodic)
            return resume;

        // The state finds the next due time of @delay itself, or finishes the task.
        if (record is { NextDueMs: 0, QueuedDueMs: 0, HasFuture: true })
        {
            resume.ReplacesDue = true;
            resume.ExpireAtMs = settings.ExpireAtMs(nowMs);
            return resume;
        }

        // A task may have been imported paused, with nothing left to do but an open run.
        var isLost = record is { NextDueMs: 0, QueuedDueMs: 0 };
        var isSkipped = definition.Misfire == Misfire.Skip && record.NextDueMs != 0 && record.NextRunMs <= nowMs;
        if (!isLost && !isSkipped)
            return resume;

        // If the calendar has changed, the owner first plans the task again, and then handles what was missed.
        var calendar = CalendarPlanner.Of(record, state.Tasks.Calendars);
        if (calendar?.HasPlanned(record) == false)
            return resume;

        var due = DueTimesOf(definition, record, calendar?.Schedule);
        var lastMs = isLost ? nowMs : due.LatestBegun(record.NextDueMs, nowMs);
        resume.Plan = isLost ? CalendarPlanner.Outdate(record.Plan) : calendar?.Use(record.Plan!, lastMs);
        resume.ReplacesDue = true;
        resume.NextDueMs = due.NextAfter(lastMs);
        resume.NextDelayMs = due.DelayMs(resume.NextDueMs);
        resume.Missed = isLost ? 0 : 1 + due.Count(record.NextDueMs, lastMs);
        if (resume.NextDueMs == 0)
            resume.ExpireAtMs = settings.ExpireAtMs(nowMs);
        return resume;
    }

    private static DueTimes DueTimesOf(TaskDefinition definition, TaskRecord record, ISchedule? byCalendar)
    {
        // An interval keeps the phase of its next due time.
        var anchorMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
        var parse = ScheduleParser.Parse(definition.Format, definition.Timezone, anchorMs);
        return parse is ScheduleParse.Parsed parsed
            ? new DueTimes(
                byCalendar ?? parsed.Schedule,
                record.Id.Value, definition.StartAtMs, definition.EndAtMs, definition.JitterMs)
            : throw new InvalidDataException(
                $"No schedule can be made of '{definition.Format}' in '{definition.Timezone}'.");
    }
}
