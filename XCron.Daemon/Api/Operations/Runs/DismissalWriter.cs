using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Writes a dismissal to the log, and makes sure that its task no longer counts as failing.</summary>
/// <remarks>
/// If a dismissal ends a run that is being retried, the log keeps the failure of that run open. That rule is released,
/// and cannot change without a new cluster version. A second dismissal finds the run ended, and closes the failure. If
/// the node dies between the two, the run stays dismissed, and the task is failing until dismissRun is repeated.
/// </remarks>
internal static class DismissalWriter
{
    private const int MaxTries = 5;

    /// <summary>Returns the outcome of the first command, which has all the effects that the client sees.</summary>
    public static async Task<ProposeOutcome> ProposeAsync(StateAccess state, DismissRun command)
    {
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeDismiss(command));
        if (outcome is not ProposeOutcome.Applied { Result.Code: ResultCode.Ok })
            return outcome;

        for (var tries = 0; tries < MaxTries; tries++)
        {
            if (PlanSecond(state, command) is not { } second)
                break;

            var secondOutcome = await state.Replica.ProposeAsync(TaskCommands.EncodeDismiss(second));
            var hasTaskChanged = secondOutcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed };
            if (!hasTaskChanged)
                break;
        }

        return outcome;
    }

    /// <summary>Null unless the task is failing because of a run that has ended and is dismissed.</summary>
    private static DismissRun? PlanSecond(StateAccess state, DismissRun first)
    {
        if (state.Tasks.Find(new TaskId(first.TaskId)) is not { ScheduledFailure: { } failure } task)
            return null;

        var time = state.AccountOf(task).At(failure.ScheduledMs);
        if (time.Standing != Standing.Dismissed || time.Latest is { IsOpen: true })
            return null;

        return new DismissRun
        {
            TaskId = first.TaskId,
            Revision = task.Revision,
            ScheduledMs = failure.ScheduledMs,
            NowMs = first.NowMs,
            ExpireAtMs = first.ExpireAtMs,
        };
    }
}
