using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Makes a chain forget the runs that a wrong clock has sent early, so that their times are sent when they come.
/// <c>ClockRules</c> corrects only what repeats no work. A rewind can repeat work, so a person asks for it in an
/// update.
/// <para>
/// Example: on Monday, a clock is a day ahead, and Tuesday's run is sent. After a rewind on Monday, no task of the
/// chain remembers that run, so it is sent again on Tuesday.
/// </para>
/// </summary>
internal static class ChainRewind
{
    /// <summary>
    /// Whether an early run is in progress. A rewind must wait, or a result would come for a forgotten run.
    /// </summary>
    public static bool IsBusy(StateTables tables, TaskRecord first, long nowMs) =>
        tables.Order.WithFollowers(first)
            .Exists(step => step.Runs.Any(run => run.ScheduledMs > nowMs && run.IsUnderWay));

    /// <summary>Rewinds a task and all tasks after it. <paramref name="nowMs"/> is the time by a right clock.</summary>
    public static void Apply(StateTables tables, TaskId first, long nowMs)
    {
        foreach (var id in tables.Order.WithFollowers(tables.Find(first)!).Select(static step => step.Id))
        {
            foreach (var (_, sequence) in tables.Failures.Between(id, nowMs + 1, long.MaxValue))
            {
                if (tables.Failures.Find(id, sequence) is { } failed)
                    tables.WithdrawEndedRun(id, failed);
            }

            var task = tables.Find(id)!;
            foreach (var run in task.Runs.Where(run => run.ScheduledMs > nowMs))
                tables.Observers.RunDropped(task, run);
            tables.Change(task, Forget(task, nowMs));
        }
    }

    private static TaskRecord Forget(TaskRecord task, long nowMs)
    {
        var early = new RecordRunsView(task).Rows.FindAll(row => row.ScheduledMs > nowMs);
        var earlyRunCount = early.Count(static row => row.Status != RunStatus.Skipped);
        return task with
        {
            Revision = task.Revision + 1,
            Runs = OpenRuns.Of([.. task.Runs.Where(run => run.ScheduledMs <= nowMs)]),
            History = early.Aggregate(task.History, static (history, row) => history!.Without(row)),
            KeptFailure = task.KeptFailure?.ScheduledMs > nowMs ? null : task.KeptFailure,
            ForgottenMs = Math.Min(task.ForgottenMs, nowMs),
            Settled = SettledRules.Rewind(task.Settled, nowMs),
            Unresolved = task.Unresolved?.Without(time => time.ScheduledMs > nowMs),
            RunCount = Math.Max(0, task.RunCount - earlyRunCount),
            FailCount = Math.Max(0, task.FailCount - early.Count(static row => row.IsFailure)),
            Ledger = task.Ledger is { } ledger ? Forget(ledger, nowMs) : null,
        };
    }

    /// <summary>Removes the debts of future times. A future time that a person has dismissed stays dismissed.</summary>
    private static Ledger Forget(Ledger ledger, long nowMs)
    {
        var debts = ledger.Debts.RemoveAll(debt => debt.ScheduledMs > nowMs && debt.State != DebtState.Dismissed);

        // A full ledger only counts its oldest times, and its first debt is the earliest of them. The count stays
        // unless even that time is in the future.
        var hasOlder = ledger.OlderCount != 0 && ledger.Debts[0].ScheduledMs <= nowMs;
        return ledger with
        {
            Debts = debts,
            FreeUntilMs = Math.Min(ledger.FreeUntilMs, nowMs),
            OlderCount = hasOlder ? ledger.OlderCount : 0,
            OlderUntilMs = hasOlder ? Math.Min(ledger.OlderUntilMs, nowMs) : 0,

            // These two were computed by the wrong clock. Later commands count and name the times again.
            LaterCount = 0,
            NextOwedMs = 0,
            ChangedMs = nowMs,
        };
    }
}
