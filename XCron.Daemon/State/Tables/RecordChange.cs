using System.Collections.Immutable;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Completes the change of a task's record. A rule changes only what its command is about: for example, it ends
/// Monday's run with a success. <see cref="Of"/> then updates the parts that depend on this: the task is no longer
/// failing, Monday is settled, and Monday's debt is paid. <see cref="StateTables"/> stores the result.
/// </summary>
/// <param name="After">The record to store.</param>
/// <param name="Ended">The runs that have ended, and the times that were skipped.</param>
/// <param name="Owed">The ledger before these runs have paid their debts.</param>
/// <param name="Corrected">The end of a run that a late report has replaced, or null.</param>
internal readonly record struct RecordChange(
    TaskRecord After, ImmutableArray<FinishedRun> Ended, Ledger? Owed, FinishedRun? Corrected)
{
    /// <summary>
    /// Runs seven passes, whose order matters. Each Carry method compares the record before and after the rule, and
    /// updates one part. Pass 2 can also mark runs in the log of failures.
    /// </summary>
    public static RecordChange Of(
        TaskRecord before, TaskRecord after, ClusterVersion version, FailureLog failures, Order order)
    {
        // 1. The open failure is the failed run that makes the task count as failing. This pass considers only runs
        // that have ended, so pass 3 may replace its result. It also clears two fields that no longer apply.
        if (version.Has(Rule.OpenFailures))
            after = FailureRules.Carry(before, after);
        if (after.Pause is not null && after.Phase != TaskPhase.Paused)
            after = after with { Pause = null };
        if (after.KeptUntilMs != 0 && !IsKeptOnlyForItsFailure(after))
            after = after with { KeptUntilMs = 0 };

        // 2. The flags of runs and skipped times. This reads dismissals that pass 6 removes.
        if (version.Has(Rule.StoredDismissals))
            after = RunFlagRules.Carry(before, FormerRules.KeepDismissalsOf04(before, after, failures), version);
        if (RunFlagRules.BeginsLedger(before, after, version))
        {
            // The task has just become watched. Its earlier failures have no debts, and a time without a debt looks
            // settled. So all of them get the flag Extra, which says that the ledger knows nothing about them.
            failures.Mark(after.Id, 0, long.MaxValue, RunFlags.Extra);
            after = RunFlagRules.MarkExtra(after);
        }

        // 3. With in_order, a run that fails stays open, so pass 1 has missed its failure. This records that failure,
        // and marks the run as held if the task is paused.
        after = OrderRules.Carry(before, after);

        // For a one-time task, this notes when its run first failed. With retry.for, it also marks the run as held if
        // the task is paused.
        after = RetryWindow.Carry(before, after, version);

        // 4. Whether a due time had to wait for a backfill. This depends on no other pass.
        after = BackfillRules.Carry(before, after);

        // 5. The settled times. This reads the flags of pass 2, and the dismissals that pass 6 removes.
        if (after.Settled is not null)
            after = SettledRules.Carry(before, after);

        // 6. The debts. The other passes need the ledger as it was, and so do the followers.
        var owed = after.Ledger;
        after = DebtRules.Carry(after, version);

        // 7. The unresolved times of a task without debts. This depends on no other pass.
        if (UnresolvedRules.MayChange(after) && version.Has(Rule.UnresolvedTimes))
            after = UnresolvedRules.Carry(before, after, order.FirstOf(after));

        var stored = after.JustEnded.IsEmpty ? after : AsStored(after, version);
        return new(stored, after.JustEnded, owed, after.JustCorrected);
    }

    /// <summary>KeptUntilMs says when a failed one-time task is removed, so it applies only to such a task.</summary>
    private static bool IsKeptOnlyForItsFailure(TaskRecord task) => task.IsUnrepairedOneTime && !task.IsNeverSwept;

    /// <summary>
    /// Clears the fields in which a rule reports what it has just done. They are never stored. JustForgottenMs, the
    /// latest time of the runs that the history has just dropped, lives on in ForgottenMs.
    /// </summary>
    private static TaskRecord AsStored(TaskRecord task, ClusterVersion version) => task with
    {
        JustEnded = [],
        JustCorrected = null,
        JustForgottenMs = 0,
        ForgottenMs = Math.Max(task.ForgottenMs, version.Has(Rule.ExactForgetting) ? task.JustForgottenMs : 0),
    };
}
