using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies the command by which <c>DebtMonitor</c> marks debts as outstanding when their deadline has passed. Usually,
/// a claim adds a due time to the ledger. A paused or waiting task has no claims, so this command also adds its due
/// times.
/// <para>
/// Example: a task is paused on Monday. At Tuesday's deadline, the command adds Tuesday as a debt, and marks it.
/// </para>
/// </summary>
internal static class WatchHandler
{
    /// <summary>
    /// Returns Changed if a task has changed since it was read. The due times of that task are then not added.
    /// </summary>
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
                ledger = DebtRules.AddDebts(record, watch.Owed).Ledger! with { NextOwedMs = watch.NextOwedMs };
            else if (hasTimes)
                code = ResultCode.Changed;

            // A deadline has passed even if the task has changed, so this does not depend on the revision.
            ledger = DebtRules.MarkOutstanding(ledger, command.NowMs);
            if (!ReferenceEquals(ledger, record.Ledger))
                tables.Change(record, record with { Revision = record.Revision + 1, Ledger = ledger });
        }

        return new ApplyResult(code);
    }
}
