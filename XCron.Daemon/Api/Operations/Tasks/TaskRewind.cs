using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Makes the command of updateTask with rewind. A clock that was ahead has sent Tuesday's run on Monday, so the task
/// now waits for Wednesday. A rewind makes Tuesday due again.
/// </summary>
internal static class TaskRewind
{
    /// <summary>Null if there is an error, or nothing to rewind.</summary>
    public static UpdateTask? Make(TaskRecord task, ITaskReader state, long nowMs, out ApiError? error)
    {
        error = Refuse(task, nowMs);
        if (error is not null || !EarlyRuns.IsAhead(task, state.Calendars, nowMs))
            return null;

        var (dueMs, delayMs) = EarlyRuns.NextRunAfter(task, state.Calendars, nowMs);
        return new UpdateTask
        {
            TaskId = task.Id.Value,
            Revision = task.Revision,
            Definition = UnsafeByteOperations.UnsafeWrap(task.DefinitionBytes),
            ReplacesDue = true,
            DropsQueued = task.QueuedDueMs > nowMs,
            NextDueMs = dueMs,
            NextDelayMs = delayMs,
            Plan = CalendarPlanner.Of(task, state.Calendars)?.Begin(nowMs, dueMs),
            CorrectedMs = nowMs,
            Rewinds = true,
        };
    }

    private static ApiError? Refuse(TaskRecord task, long nowMs)
    {
        if (task.IsFollower)
            return ApiError.BadRequest(TaskRefusals.RewindOfFollower);

        return nowMs >= EarlyRuns.FirstRightMs ? null : new ApiError(
            ApiCode.Conflict, TaskRefusals.RewindWithWrongClock);
    }
}
