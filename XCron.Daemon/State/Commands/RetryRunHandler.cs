using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Opens a failed or cancelled run again. It waits for its turn like a manual run. Only the latest run of a scheduled
/// time can be retried. For any other, nothing changes, and the result names the latest. An open run in order gets
/// its next attempt now.
/// </summary>
internal static class RetryRunHandler
{
    public static ApplyResult Apply(StateTables tables, RetryRun command)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);
        var account = new TaskAccount(record, tables.Version.Has(Rule.ListedRunsCanBeRetried) ? tables.Failures : IFailedRuns.None);
        if (account.FindRun(command.RunSequence) is not { } named)
            return new ApplyResult(ResultCode.NothingToRetry);

        var time = account.At(named.ScheduledMs);
        if (named.HasOwnBody && time is not { HasOwnBody: true, IsBodyForgotten: false })
            return new ApplyResult(ResultCode.BodyForgotten);
        var latest = account.RunsAt(named.ScheduledMs)[0];
        if (command.UnlessSettled && time.IsSettled)
            return new ApplyResult(ResultCode.Settled);

        var result = new ChangeResult(record.Id, latest.Sequence) { Running = latest.IsOpen, Existing = true };
        if (latest.Sequence != named.Sequence || (command.Attempt != 0 && command.Attempt != latest.Attempt)
            || latest.Ended?.Status == RunStatus.Ok || (latest.IsOnlyListed && time.Standing == Standing.Succeeded)
            || (latest.IsOpen && !OrderRules.CanHasten(record, latest.Open!, tables.Version)))
            return new ApplyResult(ResultCode.Ok, result.Encode());

        if (latest.Ended is { } ended)
        {
            if (record.Backfill?.StoppedRun?.Sequence != ended.Sequence
                && Backfills.HasYetToDo(record, ended.ScheduledMs, tables))
                return new ApplyResult(ResultCode.InBackfill);
            if (record.Runs.Count >= OpenRuns.Most
                && !OrderRules.HasSpareRoom(record, ended.ScheduledMs, tables.Version))
                return new ApplyResult(ResultCode.TooManyRuns);
            tables.Reopen(record.Id, ended.Sequence);
            tables.Change(record, ReopenRules.Reopen(record, ended, command.NowMs, tables.Version));
        }
        else
        {
            tables.Change(record, OrderRules.Hasten(record, latest.Open!, command.NowMs, tables.Version));
        }

        tables.Changes.Note(
            ChangeAction.Retry, record, new() { RunSequence = latest.Sequence, ScheduledMs = latest.ScheduledMs });
        return new ApplyResult(ResultCode.Ok, (result with { Running = true, Existing = false }).Encode());
    }
}
