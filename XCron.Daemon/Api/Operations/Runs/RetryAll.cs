using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// retryRun with all: repairs the times of a task that are not done, oldest first and each with its own id, until the
/// task has no room for more open runs. The log leaves out a time that was settled or retried meanwhile.
/// </summary>
internal sealed class RetryAll(StateAccess state, MemoryBudget budget, TaskAccount account)
{
    private readonly RepairCommands _commands = new(state, unlessSettled: true);

    /// <param name="fromMs">Earlier times are left out, so that a further call does not retry the same runs.</param>
    /// <param name="isDryRun">Whether to only count.</param>
    public async Task<ApiResult<ChangeResponse>> RunAsync(long fromMs, bool isDryRun)
    {
        var task = account.Task;
        var times = UnsettledRuns.UnsettledOf(state, account).Where(timeMs => timeMs >= fromMs).Order()
            .Select(account.At).Where(IsWanted).ToLookup(IsInDoubt);
        var wanted = new Queue<TimeAccount>(times[false]);
        var (started, opened) = (0, 0);
        while (wanted.TryPeek(out var time))
        {
            var command = CommandOf(time);
            var verdict = command.Judge(opened);
            if (verdict is SendVerdict.Refused { Code: ResultCode.TooManyRuns })
                break;

            // The memory that is counted for a task includes only its first open run.
            var opens = time.Latest is not { IsOpen: true };
            var error = opens && task.Runs.Count + started > 0 ? budget.RefuseGrowth(0) : null;
            if (isDryRun && verdict is SendVerdict.Refused { Code: not ResultCode.Settled and var code })
                error ??= state.ErrorOf(code, new TaskKey(task.Id, null));
            var outcome = isDryRun || error is not null ? null : await state.Replica.ProposeAsync(command.Bytes);
            if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.TooManyRuns })
                break;
            if (outcome is not (null or ProposeOutcome.Applied { Result.Code: ResultCode.Settled }))
                error = state.ErrorOf(outcome, new TaskKey(task.Id, null));
            if (error is not null)
                return started == 0 || isDryRun ? error : After(error, started);
            var hasStarted = isDryRun ? verdict is not (SendVerdict.Known or SendVerdict.Refused) : HasStarted(outcome);
            (started, opened) = (started + (hasStarted ? 1 : 0), opened + (opens ? 1 : 0));
            wanted.Dequeue();
        }

        return new ChangeResponse
        {
            TaskId = task.Id.ToString(),
            Running = started > 0 || !task.Runs.IsEmpty,
            Started = started,
            Remaining = wanted.Count,
            LeftOut = times[true].Count(),
            ScheduledTime = wanted.TryPeek(out var next) ? new Moment(next.ScheduledMs) : null,
        };
    }

    private static bool HasStarted(ProposeOutcome? outcome) =>
        outcome is ProposeOutcome.Applied { Result: { Code: ResultCode.Ok } result }
        && !ChangeResult.Decode(result.Data.Span).Existing;

    private static ApiError After(ApiError error, int started) => error.AfterEarlierWrites() with
    {
        Message = $"{started} runs were started; repeat the call for the others. It stopped at: {error.Message}",
    };

    /// <summary>In order, the run that blocks the others gets its next attempt now. A pause keeps holding it.</summary>
    private bool IsWanted(TimeAccount time) => time.Latest?.Open is { } open
        ? open is { State: RunState.AwaitingRetry, IsHeld: false }
            && OrderRules.CanHasten(account.Task, open, state.Tasks.Version)
        : Repair.For(time) is Repair.Retry or Repair.MakeUp
            && !state.Tasks.ManualRuns.IsLeftToBackfill(account.Task, time);

    private bool IsInDoubt(TimeAccount time) =>
        time.Latest is not { IsOpen: true } && Repair.IsInDoubt(account.Task, time, keepsId: true);

    private RepairCommand CommandOf(TimeAccount time) => time.Latest is { } run
        ? _commands.Retry(account, run.Sequence, run.Attempt)
        : _commands.MakeUp(account, time.ScheduledMs);
}
