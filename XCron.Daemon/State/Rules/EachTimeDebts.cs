using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The usual model of debts, in which each due time needs its own success. If Monday fails and Tuesday succeeds, the
/// task still owes Monday. <see cref="DebtRules"/> uses this model unless the task has only_latest.
/// </summary>
internal sealed class EachTimeDebts : IDebtModel
{
    public static readonly EachTimeDebts Model = new();

    public long DeadlineOf(Ledger ledger, FinishedRun success, long nextDueMs) =>
        PaidBy(ledger, success) is { State: not DebtState.Dismissed } paid ? paid.DeadlineMs : 0;

    public Ledger Pay(Ledger ledger, FinishedRun success) => ledger with
    {
        Debts = PaidBy(ledger, success) is { } paid ? ledger.Debts.Remove(paid) : ledger.Debts,
        ChangedMs = success.EndMs,
    };

    public Ledger Dismiss(Ledger ledger, Debt debt, long nowMs) => ledger with
    {
        Debts = ledger.Debts.Replace(debt, debt with { State = DebtState.Dismissed }),
        ChangedMs = nowMs,
    };

    public Ledger Limit(Ledger ledger, List<Debt> debts) => OlderDebts.TakeOverflow(ledger, debts);

    /// <summary>
    /// The entry for the time of a success. A success cannot pay the entry that stands for all the
    /// <see cref="OlderDebts"/>.
    /// </summary>
    private static Debt? PaidBy(Ledger ledger, FinishedRun success) =>
        ledger.Find(success.ScheduledMs) is { } debt && !ledger.StandsForOlderTimes(debt) ? debt : null;
}
