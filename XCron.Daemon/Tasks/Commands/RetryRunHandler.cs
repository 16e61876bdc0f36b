using XCron.Daemon.Tasks.Accounts;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks.Commands;

/// <summary>
/// Opens a failed or cancelled run again. It waits for its turn like a manual run. Only the latest run of a scheduled
/// time can be retried. For any other, nothing changes, and the result names the latest.
/// </summary>
internal static class RetryRunHandler
{
    public static ApplyResult Apply(StateTables tables, RetryRun command)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);
        var account = new TaskAccount(record, tables.Version.Has(Rule.ListedRunsCanBeRetried) ? tables.Failures : null);
        if (account.FindRun(command.RunSequence) is not { } named)
            return new ApplyResult(ResultCode.NothingToRetry);

        var (time, latest) = (account.At(named.ScheduledMs), account.RunsAt(named.ScheduledMs)[0]);
        if (command.UnlessSettled && time.IsSettled)
            return new ApplyResult(ResultCode.Settled);

        var result = new ChangeResult(record.Id, latest.Sequence) { Running = latest.IsOpen, Existing = true };
        if (latest.Sequence != named.Sequence || latest.Ended is not { Status: not RunStatus.Ok } ended
            || (command.Attempt != 0 && command.Attempt != ended.Attempt)
            || (latest.IsOnlyListed && time.Standing == Standing.Succeeded))
            return new ApplyResult(ResultCode.Ok, result.Encode());
        if (record.Runs?.Count >= OpenRuns.Most)
            return new ApplyResult(ResultCode.TooManyRuns);

        tables.Reopen(record.Id, ended.Sequence);
        tables.Change(record, ReopenRules.Reopen(record, ended, command.NowMs, tables.Version));
        tables.Changes.Note(
            ChangeAction.Retry, record, new() { RunSequence = ended.Sequence, ScheduledMs = ended.ScheduledMs });
        return new ApplyResult(ResultCode.Ok, (result with { Running = true, Existing = false }).Encode());
    }
}
