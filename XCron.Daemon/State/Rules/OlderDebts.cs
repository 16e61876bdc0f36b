using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The debts for which a ledger has no room. They are only counted, and its first debt stands for them. Pure functions.
/// </summary>
internal static class OlderDebts
{
    /// <summary>Counts one more time among them.</summary>
    public static Ledger Count(Ledger ledger, long timeMs) => ledger with
    {
        OlderCount = ledger.OlderCount + 1,
        Debts = ledger.Debts.SetItem(
            0, ledger.Debts[0] with { ScheduledMs = Math.Min(timeMs, ledger.Debts[0].ScheduledMs) }),
    };

    /// <summary>Counts times that were too many to name, and all debts before them. Changes the list.</summary>
    public static Ledger Add(Ledger ledger, List<Debt> debts, SkippedTimes older)
    {
        var earlier = debts.FindAll(debt => debt.ScheduledMs < older.FirstMs && debt.State != DebtState.Dismissed);
        var first = earlier.Count > 0 ? earlier[0] : debts.Find(debt => debt.ScheduledMs == older.FirstMs);
        debts.RemoveAll(debt => debt.ScheduledMs <= older.LastMs);
        debts.Insert(
            0,
            first == default || first.State == DebtState.Dismissed
                ? new Debt(older.FirstMs, older.FirstMs + ledger.Terms.WithinMs)
                : first);
        return ledger with { OlderCount = earlier.Sum(ledger.TimesOf) + older.Count, OlderUntilMs = older.LastMs };
    }

    /// <summary>Returns the ledger with the newest of these debts, and counts the others.</summary>
    public static Ledger TakeOverflow(Ledger ledger, List<Debt> debts)
    {
        var start = ledger.OlderCount == 0 ? 0 : 1;
        if (debts.Count - start <= Ledger.MaxDebts)
            return ledger with { Debts = [.. debts] };

        var dropped = debts[start..^Ledger.MaxDebts];
        var owed = dropped.FindAll(static debt => debt.State != DebtState.Dismissed);
        Debt[] first = start == 1 ? [debts[0]] : [.. owed.Take(1)];
        return ledger with
        {
            Debts = [.. first, .. debts[^Ledger.MaxDebts..]],
            OlderCount = ledger.OlderCount + owed.Count,
            OlderUntilMs = first.Length == 0 ? 0 : dropped[^1].ScheduledMs,
            FreeUntilMs = Math.Max(ledger.FreeUntilMs, first.Length == 0 ? dropped[^1].ScheduledMs : 0),
        };
    }
}
