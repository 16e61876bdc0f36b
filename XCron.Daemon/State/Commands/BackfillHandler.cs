using Google.Protobuf;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies the commands that start, resume and cancel a backfill. A backfill sends a range of past times through a
/// chain, one run after the other. The first task of the backfill stores it, and its <c>Plan</c> is a hash that
/// identifies it.
/// </summary>
internal static class BackfillHandler
{
    public static ApplyResult Apply(StateTables tables, StartBackfill command)
    {
        if (tables.Find(new TaskId(command.TaskId)) is not { } first)
            return new ApplyResult(ResultCode.UnknownTask);
        if (command.Backfill is not { } backfill)
            return new ApplyResult(ResultCode.Invalid);

        // A command without times resumes the backfill that has the same plan.
        var isResume = backfill.Times.Count == 0;
        if (isResume)
        {
            if (first.Backfill?.Active is not { } active || active.Plan != backfill.Plan)
                return new ApplyResult(ResultCode.Changed);
            tables.Backfills.GoOn(first.Id, command.NowMs);
            backfill = active;
        }
        else
        {
            var code = CheckStart(tables, command);
            if (code != ResultCode.Ok)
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

    /// <summary>
    /// The result carries the backfill as it was before, so the caller can see which times stay unsent.
    /// </summary>
    public static ApplyResult Apply(StateTables tables, CancelBackfill command)
    {
        if (tables.Find(new TaskId(command.TaskId)) is not { } first)
            return new ApplyResult(ResultCode.UnknownTask);
        if (first.Backfill?.Active is not { } active || active.Plan != command.Plan)
            return new ApplyResult(ResultCode.Changed);

        tables.Backfills.Cancel(first, command.NowMs);

        // Times has the times that are not finished, oldest first. So the journal gets the range that was cancelled.
        tables.Changes.Note(
            ChangeAction.Cancel, first, new() { ScheduledMs = active.Times[0], UntilMs = active.UntilMs });
        return new ApplyResult(ResultCode.Ok, active.ToByteArray());
    }

    /// <summary>
    /// Returns a <see cref="ResultCode"/>. The proposer has planned the backfill from the runs of the chain, so the
    /// backfill is refused if one of these tasks has changed since.
    /// </summary>
    private static int CheckStart(StateTables tables, StartBackfill command)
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
