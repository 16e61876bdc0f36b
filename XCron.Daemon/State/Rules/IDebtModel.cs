using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Rules;

/// <summary>What a success and a dismissal mean for a ledger, and which debts it keeps. Pure functions.</summary>
internal interface IDebtModel
{
    static IDebtModel Of(Ledger ledger) => ledger.Terms.OnlyLatest ? LatestDebts.Model : EachTimeDebts.Model;

    /// <summary>The deadline of the debt that a success pays, or 0 if it pays none.</summary>
    long DeadlineOf(Ledger ledger, FinishedRun success, long nextDueMs);

    Ledger Pay(Ledger ledger, FinishedRun success);

    Ledger Dismiss(Ledger ledger, Debt debt, long nowMs);

    /// <summary>Returns the ledger with as many of these debts as it keeps.</summary>
    Ledger Limit(Ledger ledger, List<Debt> debts);
}
