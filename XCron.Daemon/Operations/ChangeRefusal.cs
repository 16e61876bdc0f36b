using XCron.Daemon.Contract;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Runs;

namespace XCron.Daemon.Operations;

/// <summary>Converts the result codes of the state machine to errors of the API.</summary>
internal static class ChangeRefusal
{
    private static readonly ApiError NoOwner = new(
        ApiCode.NoLeader,
        "no running node owns the task at the moment; nothing was written, try again",
        ApiReason.NotWritten);

    /// <summary>The task changed every time before the command was applied.</summary>
    public static ApiError Restless { get; } = new(
        ApiCode.Conflict,
        "the task kept changing during this call; nothing was written, try again",
        ApiReason.ConcurrentChange);

    /// <summary>The time of a one-time task can no longer change. Clients can start another run with runTask.</summary>
    public static ApiError TimeIsOver(ChangeResult task)
    {
        var why = task.RunSequence == 0
            ? "has passed without a run"
            : $"has come: run {RunId.Format(task.Id, task.RunSequence)} {(task.Running ? "has started" : "has ended")}";
        return Conflict(
            $"you can no longer change the time of this one-time task, because it {why}; nothing was changed. To run "
            + "it again, call runTask");
    }

    /// <exception cref="InvalidDataException">The code is not possible for a valid command.</exception>
    public static ApiError Of(long code, TaskKey key) => code switch
    {
        ResultCode.UnknownTask => key.NotFound(),
        ResultCode.NoOwner => NoOwner,
        ResultCode.NothingToPause => Conflict("the task has no future run, so it cannot be paused"),
        ResultCode.NotPaused => Conflict("the task is not paused", ApiReason.NotPaused),
        ResultCode.RunGoingOn => Conflict(
            "a run of the task is in progress; wait until it has ended, or set overlap to \"allow\"",
            ApiReason.RunInProgress),
        ResultCode.StillDue => Conflict(
            "the schedule has yet to run this time, as set by misfire; if the task is paused, this happens after you "
            + "resume it"),
        ResultCode.UnknownRun => Conflict(
            "only runs that the task remembers (keep_runs) can be repeated, and this is none of them. It may already "
            + "have been repeated; only if you know that it was not, call runTask with its scheduled_time"),
        ResultCode.TooManyRuns => Conflict(
            $"the task has {OpenRuns.Most} runs in progress, which is the limit", ApiReason.LimitReached),
        _ => throw new InvalidDataException($"The state machine answered the change of a task with code {code}."),
    };

    private static ApiError Conflict(string message, string? reason = null) => new(ApiCode.Conflict, message, reason);
}
