using System.Diagnostics;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies retryRun as <see cref="ManualRunCheck"/> decides. A failed or cancelled run is opened again with its id, and
/// waits for its turn like a manual run. A run that is open and waits for a retry can get its next attempt now.
/// </summary>
internal static class RetryRunHandler
{
    public static ApplyResult Apply(StateTables tables, RetryRun command)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);

        switch (tables.ManualRuns.Of(tables.ViewOf(record), command))
        {
            case ManualRunVerdict.Refused refused:
                return new ApplyResult(refused.Code);
            case ManualRunVerdict.Known { Run: var run }:
                return Ok(new ChangeResult(record.Id, run.Sequence) { Running = run.IsOpen, Existing = true });
            case ManualRunVerdict.Reopen { Run: var run }:
                tables.WithdrawEndedRun(record.Id, run);
                Store(ReopenRules.Reopen(record, run, command.NowMs, tables.Version));
                return Retried(run.Sequence, run.ScheduledMs);
            case ManualRunVerdict.Hasten { Run: var run }:
                Store(OrderRules.Hasten(record, run, command.NowMs, tables.Version));
                return Retried(run.Sequence, run.ScheduledMs);
            case var verdict:
                throw new UnreachableException($"No verdict on a retry: {verdict}.");
        }

        // A person's retry does not wait for the timeout of a lost contact.
        void Store(TaskRecord after) =>
            tables.Change(record, RetryWindow.Retry(after with { BusyUntilMs = 0 }, command, tables.Version));

        ApplyResult Retried(long sequence, long scheduledMs)
        {
            tables.Changes.Note(
                ChangeAction.Retry, record, new() { RunSequence = sequence, ScheduledMs = scheduledMs });
            return Ok(new ChangeResult(record.Id, sequence) { Running = true });
        }
    }

    private static ApplyResult Ok(ChangeResult answer) => new(ResultCode.Ok, answer.Encode());
}
