using System.Runtime.InteropServices;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Handles the oldest debts when a ledger has no room to list them all (<see cref="Ledger.MaxDebts"/>). The ledger then
/// only counts them, and its first entry stands for all of them. For example, if Monday and Tuesday do not fit, the
/// first entry is Monday, OlderCount is 2, and OlderUntilMs is Tuesday. <see cref="DebtRules"/> and
/// <see cref="EachTimeDebts"/> call these functions.
/// </summary>
internal static class OlderDebts
{
    /// <summary>Counts one more time among the older debts, which the ledger must already have.</summary>
    public static Ledger Count(Ledger ledger, long timeMs)
    {
        var first = ledger.Debts[0];
        return ledger with
        {
            OlderCount = ledger.OlderCount + 1,
            Debts = ledger.Debts.SetItem(0, first with { ScheduledMs = Math.Min(timeMs, first.ScheduledMs) }),
        };
    }

    /// <summary>
    /// Counts times that were too many for a command to list, and all debts before them. In <paramref name="debts"/>,
    /// it replaces their entries by a single entry.
    /// </summary>
    public static Ledger Add(Ledger ledger, List<Debt> debts, SkippedTimes older)
    {
        // The single entry is that of the oldest owed time. If the ledger does not list that time, it gets a new one.
        var earlier = debts.FindAll(debt => debt.ScheduledMs < older.FirstMs && debt.State != DebtState.Dismissed);
        var first = earlier.Count > 0 ? earlier[0] : debts.Find(debt => debt.ScheduledMs == older.FirstMs);
        if (first == default || first.State == DebtState.Dismissed)
            first = new Debt(older.FirstMs, older.FirstMs + ledger.Spec.WithinMs);

        debts.RemoveAll(debt => debt.ScheduledMs <= older.LastMs);
        debts.Insert(0, first);
        return ledger with { OlderCount = earlier.Sum(ledger.TimesOf) + older.Count, OlderUntilMs = older.LastMs };
    }

    /// <summary>Returns the ledger with the newest of these debts, and counts the others.</summary>
    public static Ledger TakeOverflow(Ledger ledger, List<Debt> debts)
    {
        // The entry that stands for the older debts does not count towards the limit.
        var hasOlderEntry = ledger.OlderCount != 0;
        var start = hasOlderEntry ? 1 : 0;
        if (debts.Count - start <= Ledger.MaxDebts)
            return ledger with { Debts = [.. debts] };

        var kept = CollectionsMarshal.AsSpan(debts)[^Ledger.MaxDebts..];
        var dropped = debts[start..^Ledger.MaxDebts];
        var lastDroppedMs = dropped[^1].ScheduledMs;
        var droppedOwed = dropped.FindAll(static debt => debt.State != DebtState.Dismissed);

        // If only dismissed times are dropped, there is nothing to count. They must not become debts again.
        if (!hasOlderEntry && droppedOwed.Count == 0)
        {
            var freeMs = Math.Max(ledger.FreeUntilMs, lastDroppedMs);
            return ledger with { Debts = [.. kept], OlderUntilMs = 0, FreeUntilMs = freeMs };
        }

        var olderEntry = hasOlderEntry ? debts[0] : droppedOwed[0];
        return ledger with
        {
            Debts = [olderEntry, .. kept],
            OlderCount = ledger.OlderCount + droppedOwed.Count,
            OlderUntilMs = lastDroppedMs,
            FreeUntilMs = Math.Max(ledger.FreeUntilMs, 0),
        };
    }
}
