using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The model of debts for a task with only_latest, in which a success also pays for all earlier times. If Monday fails
/// and Tuesday succeeds, the task owes nothing. So the ledger lists at most three debts: the oldest, the newest, and
/// the debt with the earliest deadline. <see cref="DebtRules"/> uses this model.
/// </summary>
internal sealed class LatestDebts : IDebtModel
{
    public static readonly LatestDebts Model = new();

    public long DeadlineOf(Ledger ledger, FinishedRun success, long nextDueMs)
    {
        var timeMs = success.ScheduledMs;
        var paid = ledger.Debts.LastOrDefault(debt => debt.State != DebtState.Dismissed && debt.ScheduledMs <= timeMs);
        if (paid != default)
            return paid.DeadlineMs;
        if (timeMs <= ledger.SettledUntilMs)
            return 0;

        // No listed debt is paid, but the ledger does not list every owed time. It drops those between its oldest and
        // its newest, and has not yet got those that the schedule has not reached, as in a pause. If the task is paused
        // before Monday and a person runs Tuesday, that pays for Monday, so Monday's deadline counts.
        var firstUnnamedMs = Math.Max(nextDueMs, ledger.NextOwedMs);
        var paysUnnamedTime = firstUnnamedMs > ledger.SettledUntilMs && firstUnnamedMs <= timeMs;
        return (paysUnnamedTime ? firstUnnamedMs : timeMs) + ledger.Spec.WithinMs;
    }

    public Ledger Pay(Ledger ledger, FinishedRun success) => ledger.Free(success.ScheduledMs, success.EndMs);

    /// <summary>Users see all debts as a single debt, so a dismissal ends all of them.</summary>
    public Ledger Dismiss(Ledger ledger, Debt debt, long nowMs)
    {
        // A clock that was ahead can have made Friday a debt on Monday. Dismissing Monday must not settle the days
        // until Friday, so the limit is now, unless the person has named a later time.
        var untilMs = Math.Max(debt.ScheduledMs, Math.Min(ledger.Debts[^1].ScheduledMs, nowMs));
        return ledger.Free(untilMs, nowMs) with { Debts = [], NextOwedMs = 0 };
    }

    public Ledger Limit(Ledger ledger, List<Debt> debts)
    {
        // All dismissed entries are dropped. Those before the oldest debt move FreeUntilMs forward, so that they do not
        // become debts again.
        var lastDismissed = debts.TakeWhile(static debt => debt.State == DebtState.Dismissed).LastOrDefault();
        debts.RemoveAll(static debt => debt.State == DebtState.Dismissed);

        // A follower's deadline can depend on when its predecessor has succeeded. So a time between the oldest and the
        // newest can have the first deadline.
        var oldest = debts.FirstOrDefault();
        var newest = debts.LastOrDefault();
        var earliest = debts.DefaultIfEmpty().MinBy(static debt => debt.DeadlineMs);
        debts.RemoveAll(debt => debt != oldest && debt != earliest && debt != newest);
        var freeMs = Math.Max(ledger.FreeUntilMs, lastDismissed.ScheduledMs);
        return ledger with { Debts = [.. debts], FreeUntilMs = freeMs, OlderCount = 0, OlderUntilMs = 0 };
    }
}
