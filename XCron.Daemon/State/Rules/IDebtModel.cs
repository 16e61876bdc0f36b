using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// What a success and a dismissal mean for a ledger, and which debts it keeps. <see cref="DebtRules"/> uses
/// <see cref="LatestDebts"/> for a task with only_latest, and <see cref="EachTimeDebts"/> for all others. Pure
/// functions.
/// </summary>
internal interface IDebtModel
{
    static IDebtModel Of(Ledger ledger) => ledger.Spec.OnlyLatest ? LatestDebts.Model : EachTimeDebts.Model;

    /// <summary>The deadline of the debt that a success pays, or 0 if it pays none.</summary>
    long DeadlineOf(Ledger ledger, FinishedRun success, long nextDueMs);

    /// <summary>Returns the ledger without the debts that this success pays.</summary>
    Ledger Pay(Ledger ledger, FinishedRun success);

    /// <summary>Returns the ledger after a person has dismissed this debt.</summary>
    Ledger Dismiss(Ledger ledger, Debt debt, long nowMs);

    /// <summary>Returns the ledger with as many of these debts as it keeps.</summary>
    Ledger Limit(Ledger ledger, List<Debt> debts);
}
