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
        var runs = record.KnownRuns();
        var named = runs.Find(run => run.Sequence == command.RunSequence);
        if (named == default)
            return new ApplyResult(ResultCode.NothingToRetry);

        // All runs of a one-time task do the same work.
        var isOneShot = EncodedDefinition.TypeOf(record.Definition) == TaskType.OneShot;
        var latest = runs.Find(run => isOneShot || run.ScheduledMs == named.ScheduledMs);
        var result = new ChangeResult(record.Id, latest.Sequence) { Running = latest.IsOpen, Existing = true };
        if (latest != named || latest.IsOpen)
            return new ApplyResult(ResultCode.Ok, result.Encode());
        var ended = record.History?.ToList().Find(run => run.Sequence == named.Sequence
            && run.Status != RunStatus.Skipped) ?? record.KeptFailure!;
        if (ended.Status == RunStatus.Ok || (command.Attempt != 0 && command.Attempt != ended.Attempt))
            return new ApplyResult(ResultCode.Ok, result.Encode());
        if (record.Runs?.Count >= OpenRuns.Most)
            return new ApplyResult(ResultCode.TooManyRuns);

        tables.Reopen(record.Id, ended.Sequence);
        tables.Change(record, ReopenRules.Reopen(record, ended, command.NowMs));
        tables.Changes.Note(
            ChangeAction.Retry, record, new() { RunSequence = ended.Sequence, ScheduledMs = ended.ScheduledMs });
        return new ApplyResult(ResultCode.Ok, (result with { Running = true, Existing = false }).Encode());
    }
}
