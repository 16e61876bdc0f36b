using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Operations.Runs;

/// <summary>POST /xcron/runTask: starts one extra run.</summary>
internal sealed class RunTaskOperation(StateAccess state, MemoryBudget budget)
    : IBodyOperation<RunTaskRequest, ChangeResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out RunTaskRequest request)
    {
        var nowMs = state.NowMs;
        var error = TaskKeyBody.ReadRun(body, nowMs, out var key, out var which);
        request = new RunTaskRequest(key, which.ScheduledMs, which.Again, nowMs);
        if (error is not null || which.ScheduledMs <= nowMs)
            return error;
        return ApiError.BadRequest(
            $"scheduled_time is {UnixTime.Format(which.ScheduledMs)}; must not be later than now, " +
            UnixTime.Format(nowMs));
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(RunTaskRequest request, ICaller caller)
    {
        var (key, scheduledMs, again, nowMs) = request;

        // The memory that is counted for a task includes only its first open run.
        var task = key.FindIn(state.Tasks);
        if (task?.Runs is { } open && open.FindAt(scheduledMs) is null && budget.RefuseGrowth(0) is { } noMemory)
            return noMemory;

        caller.Audit?.AddTask(key, state.Tasks);
        var isOffSchedule = task is not null && IsOffSchedule(task, scheduledMs);
        var command = TaskCommands.EncodeRun(key.Id, key.Name, nowMs, scheduledMs, again, isOffSchedule);
        return await state.ChangeAsync(key, command);
    }

    /// <summary>
    /// Whether the time is after the next due time of a task that is behind, for example a paused one, and is not one
    /// of its due times. Clients send the current time, so that they can safely repeat the call.
    /// </summary>
    private bool IsOffSchedule(TaskRecord task, long scheduledMs)
    {
        if (task.NextDueMs == 0 || scheduledMs <= task.NextDueMs)
            return false;
        if (CalendarPlanner.Of(task, state.Tasks.Calendars) is { } calendar)
            return !calendar.IsDue(scheduledMs);
        var terms = EncodedDefinition.TermsOf(task.Definition);
        return terms.Type == TaskType.OneShot
            || (ScheduleParser.Parse(terms.Format, terms.Timezone, task.NextDueMs) is ScheduleParse.Parsed parsed
                && parsed.Schedule.NextAfter(scheduledMs - 1) != scheduledMs);
    }
}

/// <param name="Key">The task.</param>
/// <param name="ScheduledMs">The field scheduled_time, or 0.</param>
/// <param name="Again">The id of the run to repeat, or empty.</param>
/// <param name="NowMs">When the request was read.</param>
internal readonly record struct RunTaskRequest(TaskKey Key, long ScheduledMs, string Again, long NowMs);
