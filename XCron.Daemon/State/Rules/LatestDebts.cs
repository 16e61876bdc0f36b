using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Rules;

/// <summary>With only_latest, a success pays for all earlier times. So the ledger lists only a few debts.</summary>
internal sealed class LatestDebts : IDebtModel
{
    public static readonly LatestDebts Model = new();

    public long DeadlineOf(Ledger ledger, FinishedRun success, long nextDueMs)
    {
        var timeMs = success.ScheduledMs;
        var paid = ledger.Debts.LastOrDefault(debt => debt.State != DebtState.Dismissed && debt.ScheduledMs <= timeMs);
        if (paid != default || timeMs <= ledger.SettledUntilMs)
            return paid.DeadlineMs;

        // The ledger lacks the times between its oldest and its newest, and those that are held back and not named
        // yet. So every success that is newer than all earlier ones counts as a payment.
        var heldMs = Math.Max(nextDueMs, ledger.NextOwedMs);
        return (heldMs > ledger.SettledUntilMs && heldMs <= timeMs ? heldMs : timeMs) + ledger.Terms.WithinMs;
    }

    public Ledger Pay(Ledger ledger, FinishedRun success) => ledger.Free(success.ScheduledMs, success.EndMs);

    /// <summary>The debt stands for all others too.</summary>
    public Ledger Dismiss(Ledger ledger, Debt debt, long nowMs)
    {
        // A clock that was ahead can have named a future time. The times until then must still be watched.
        var untilMs = Math.Max(debt.ScheduledMs, Math.Min(ledger.Debts[^1].ScheduledMs, nowMs));
        return ledger.Free(untilMs, nowMs) with { Debts = [], NextOwedMs = 0 };
    }

    public Ledger Limit(Ledger ledger, List<Debt> debts)
    {
        // Dismissed times before the oldest debt must not be named again.
        var settled = debts.TakeWhile(static debt => debt.State == DebtState.Dismissed).LastOrDefault();
        debts.RemoveAll(static debt => debt.State == DebtState.Dismissed);

        // In a follower, a time between the oldest and the newest can have the first deadline.
        var oldest = debts.FirstOrDefault();
        var newest = debts.LastOrDefault();
        var earliest = debts.DefaultIfEmpty().MinBy(static debt => debt.DeadlineMs);
        debts.RemoveAll(debt => debt != oldest && debt != earliest && debt != newest);
        var freeMs = Math.Max(ledger.FreeUntilMs, settled.ScheduledMs);
        return ledger with { Debts = [.. debts], FreeUntilMs = freeMs, OlderCount = 0, OlderUntilMs = 0 };
    }
}
