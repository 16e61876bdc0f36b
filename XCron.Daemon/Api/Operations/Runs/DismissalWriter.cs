using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Writes a dismissal to the log, and makes sure that its task no longer counts as failing.</summary>
/// <remarks>
/// One command does both. Only during a rolling upgrade, before <see cref="Rule.DismissalsEndFailures"/>, a dismissal
/// that ends a run leaves the failure of that run open. A second dismissal then finds the run ended, and closes it.
/// </remarks>
internal static class DismissalWriter
{
    private const int MaxTries = 5;

    /// <summary>Returns the outcome of the first command, which has all the effects that the client sees.</summary>
    public static async Task<ProposeOutcome> ProposeAsync(StateAccess state, DismissRun command)
    {
        var needsOneCommand = state.Tasks.Version.Has(Rule.DismissalsEndFailures);
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeDismiss(command));
        if (needsOneCommand || outcome is not ProposeOutcome.Applied { Result.Code: ResultCode.Ok })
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
