using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>Names the due times of tasks that do not move, and makes debts outstanding.</summary>
internal static class WatchHandler
{
    /// <summary>Returns Changed if a task has changed since it was read. Its times are then not named.</summary>
    public static ApplyResult Apply(StateTables tables, WatchDebts command)
    {
        tables.Observers.DeadlinesJudged(command.NowMs);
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
}
