using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies cancelRun. If a worker has the run or may have it, the run becomes <see cref="RunState.Stopping"/>. It keeps
/// its slot until the worker has stopped, or until a second cancel. Any other run ends at once, and the result of a
/// request in progress is ignored.
/// </summary>
internal static class CancelHandler
{
    public static ApplyResult Apply(StateTables tables, CancelRun command, LogIndex index)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);

        var answer = new ChangeResult(record.Id, command.RunSequence);
        if (record.Runs.Find(command.RunSequence) is not { } run)
        {
            var endedRun = new RecordRunsView(record).Rows.Find(ended => ended.Sequence == command.RunSequence);
            return endedRun?.Status switch
            {
                null => new ApplyResult(ResultCode.UnknownRun),
                RunStatus.Cancelled => new ApplyResult(ResultCode.Ok, (answer with { Existing = true }).Encode()),
                _ => new ApplyResult(ResultCode.RunIsOver),
            };
        }

        var waitsForWorker = run.State != RunState.Stopping && run.MayBeAtWork;
        var cancelled = WorkRules.AsCancelled(run, command.NowMs);
        var after = waitsForWorker
            ? record.WithRun(run.Stop(command.NowMs, record.Queue?.Name ?? ""))
            : RunEnding.End(record, cancelled, command.ExpireAtMs);
        tables.Change(record, after);
        tables.Changes.Note(
            ChangeAction.Cancel, record, new() { RunSequence = run.Sequence, ScheduledMs = run.ScheduledMs });

        // The session that has claimed the attempt may not have sent it yet, and must learn that it is cancelled.
        if (run.State == RunState.Claimed)
            tables.Owners.RaiseSendBarrier(session => session == run.ClaimedBy, index);
        return new ApplyResult(ResultCode.Ok, (answer with { Running = waitsForWorker }).Encode());
    }
}
