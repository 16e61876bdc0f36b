using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;
using Google.Protobuf;

namespace XCron.Daemon.Tasks.Commands;

/// <summary>The commands that change only the ledger of a task.</summary>
internal static class DebtHandlers
{
    /// <summary>Returns Changed if a task has changed since it was read. Its times are then not named.</summary>
    public static ApplyResult Apply(StateTables tables, WatchDebts command)
    {
        var code = ResultCode.Ok;
        foreach (var watch in command.Tasks)
        {
            if (tables.Tasks.Find(new TaskId(watch.TaskId)) is not { Ledger: { } ledger } record)
                continue;

            var hasTimes = watch is { Owed: not null } or { NextOwedMs: not 0 };
            if (hasTimes && record.Revision == watch.Revision)
                ledger = DebtRules.Name(record, watch.Owed).Ledger! with { NextOwedMs = watch.NextOwedMs };
            else if (hasTimes)
                code = ResultCode.Changed;

            // A deadline holds whatever has happened since.
            ledger = DebtRules.Mark(ledger, command.NowMs);
            if (!ReferenceEquals(ledger, record.Ledger))
                tables.Change(record, record with { Revision = record.Revision + 1, Ledger = ledger });
        }

        return new ApplyResult(code);
    }

    /// <summary>The data of the result is a DismissResult.</summary>
    public static ApplyResult Apply(StateTables tables, DismissRun command)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);
        if (record.Revision != command.Revision)
            return new ApplyResult(ResultCode.Changed);
        if (DebtRules.Name(record, command.Owed).Ledger is not { } before)
            return new ApplyResult(ResultCode.NotWatched);

        var after = command.UntilMs != 0
            ? DebtRules.DismissUntil(before, command.UntilMs, command.NowMs)
            : DebtRules.Dismiss(before, command.ScheduledMs, command.NowMs);
        if (!ReferenceEquals(after, before))
            tables.Change(record, record with { Revision = record.Revision + 1, Ledger = after });
        var dismissed = before.Terms.OnlyLatest
            ? before.Debts.Length == after.Debts.Length ? 0 : 1
            : before.CountDebts() - after.CountDebts();
        if (dismissed > 0 || before.DismissedUntilMs != after.DismissedUntilMs)
        {
            tables.Changes.NoteEndedDebts(dismissed);
            tables.Changes.Note(
                ChangeAction.Dismiss, record, new() { ScheduledMs = command.ScheduledMs, UntilMs = command.UntilMs });
        }

        var result = new DismissResult { Dismissed = dismissed, Outstanding = after.CountOutstanding().Count };
        return new ApplyResult(ResultCode.Ok, result.ToByteArray());
    }
}
