using Google.Protobuf;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Begins, continues and cancels backfills. The proposer has judged the runs of the chain, so a new backfill is refused
/// if one of its tasks has changed since.
/// </summary>
internal static class BackfillHandler
{
    public static ApplyResult Apply(StateTables tables, StartBackfill command)
    {
        if (tables.Find(new TaskId(command.TaskId)) is not { } first)
            return new ApplyResult(ResultCode.UnknownTask);
        if (command.Backfill is not { } backfill)
            return new ApplyResult(ResultCode.Invalid);

        if (backfill.Times.Count == 0)
        {
            if (first.Backfill?.Active is not { } active || active.Plan != backfill.Plan)
                return new ApplyResult(ResultCode.Changed);
            tables.Backfills.GoOn(first.Id, command.NowMs);
            backfill = active;
        }
        else
        {
            if (Refuse(tables, command) is not ResultCode.Ok and var code)
                return new ApplyResult(code);
            tables.Backfills.Start(first, backfill, command.NowMs);
        }

        var entry = new ChangeEntry
        {
            ScheduledMs = backfill.SinceMs, UntilMs = backfill.UntilMs, RunSequence = backfill.FirstSequence,
        };
        tables.Changes.Note(ChangeAction.Backfill, first, entry);
        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>The data of the result is the backfill as it was, which says what is not sent.</summary>
    public static ApplyResult Apply(StateTables tables, CancelBackfill command)
    {
        if (tables.Find(new TaskId(command.TaskId)) is not { } first)
            return new ApplyResult(ResultCode.UnknownTask);
        if (first.Backfill?.Active is not { } active || active.Plan != command.Plan)
            return new ApplyResult(ResultCode.Changed);

        tables.Backfills.Cancel(first, command.NowMs);
        tables.Changes.Note(
            ChangeAction.Cancel, first, new() { ScheduledMs = active.Times[0], UntilMs = active.UntilMs });
        return new ApplyResult(ResultCode.Ok, active.ToByteArray());
    }

    private static int Refuse(StateTables tables, StartBackfill command)
    {
        if (!BackfillState.IsValid(command.Backfill) || command.Backfill.Steps[0].TaskId != command.TaskId)
            return ResultCode.Invalid;
        if (command.Expected.Any(expected => tables.Find(new TaskId(expected.TaskId))?.Revision != expected.Revision))
            return ResultCode.Changed;
        return tables.Order.FindBackfill(tables.Find(new TaskId(command.TaskId))!) is null
            ? ResultCode.Ok
            : ResultCode.InBackfill;
    }
}
