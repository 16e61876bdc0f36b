using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages.Errors;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// retryRun with all: repairs the times of a task that are not done, oldest first and each with its own id, until the
/// task has no room for more open runs. The log leaves out a time that was settled or retried meanwhile.
/// </summary>
internal sealed class RetryAll(StateAccess state, SendCheck check, TaskAccount account)
{
    /// <param name="fromMs">Earlier times are left out, so that a further call does not retry the same runs.</param>
    /// <param name="isDryRun">Whether to only count.</param>
    public async Task<ApiResult<ChangeResponse>> RunAsync(long fromMs, bool isDryRun)
    {
        var task = account.Task;
        var times = UnsettledRuns.UnsettledOf(state, account).Where(timeMs => timeMs >= fromMs).Order()
            .Select(account.At).Where(IsWanted).Select(time => (Time: time, check.Of(account, time).Outcome))
            .Where(static one => one.Outcome is not (SendOutcome.Known or SendOutcome.LeftToBackfill))
            .ToLookup(static one => one.Outcome is SendOutcome.InDoubt or SendOutcome.PastDeadline, one => one.Time);
        var wanted = new Queue<TimeAccount>(times[false]);
        var (started, opened) = (0, 0);
        for (; wanted.TryPeek(out var time); wanted.Dequeue())
        {
            var plan = check.Of(account, time, opened);
            var outcome = isDryRun || plan.Command is null ? null : await state.Replica.ProposeAsync(plan.Encode());
            var code = (outcome as ProposeOutcome.Applied)?.Result.Code;
            if (plan.Outcome == SendOutcome.NoRoom || code == ResultCode.TooManyRuns)
                break;
            if (plan.Outcome == SendOutcome.Settled || code == ResultCode.Settled)
                continue;
            if ((outcome is null ? plan.Error : state.ErrorOf(outcome, new TaskKey(task.Id, null))) is { } error)
                return started == 0 || isDryRun ? error : After(error, started);
            started += (isDryRun ? plan.Command is not null : HasStarted(outcome)) ? 1 : 0;
            opened += plan.Outcome == SendOutcome.Opens ? 1 : 0;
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
        Text = ActionRefusals.SomeStarted(started, error.Text),
    };

    /// <summary>In order, the run that blocks the others gets its next attempt now. A pause keeps holding it.</summary>
    private static bool IsWanted(TimeAccount time) => time.Latest?.Open is { } open
        ? open is { State: RunState.AwaitingRetry, IsHeld: false }
        : Repair.For(time) is Repair.Retry or Repair.MakeUp;
}
