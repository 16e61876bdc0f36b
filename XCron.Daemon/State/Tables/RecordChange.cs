using System.Collections.Immutable;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// A rule changes only what its command is about. This carries its result into the rest of the record.
/// </summary>
/// <param name="After">The record to store.</param>
/// <param name="Ended">The runs that have ended, and the times that were skipped.</param>
/// <param name="Owed">The ledger before these runs have paid their debts.</param>
/// <param name="Corrected">The end of a run that a late report has replaced, or null.</param>
internal readonly record struct RecordChange(
    TaskRecord After, ImmutableArray<FinishedRun> Ended, Ledger? Owed, FinishedRun? Corrected)
{
    /// <summary>Each pass says why it has its place.</summary>
    public static RecordChange Of(TaskRecord before, TaskRecord after, ClusterVersion version, FailureLog failures)
    {
        // 1. The open failure, among the runs that have ended. Pass 3 may replace it.
        if (version.Has(Rule.OpenFailures))
            after = FailureRules.Carry(before, after);
        if (after is { Pause: not null, Phase: not TaskPhase.Paused })
            after = after with { Pause = null };
        if (after is { KeptUntilMs: not 0 } and ({ IsUnrepairedOneTime: false } or { IsNeverSwept: true }))
            after = after with { KeptUntilMs = 0 };

        // 2. The marks of runs and skipped times. This reads dismissals that pass 6 removes.
        if (version.Has(Rule.StoredDismissals))
            after = MarkRules.Carry(before, FormerRules.KeepDismissalsOf04(before, after, failures), version);
        if (MarkRules.BeginsLedger(before, after, version))
        {
            failures.Mark(after.Id, 0, long.MaxValue, RunMarks.Extra);
            after = MarkRules.MarkExtra(after);
        }

        // 3. In order, a run that fails stays open, so pass 1 has missed it. A pause holds such runs, and those
        // with retry.for.
        after = RetryWindow.Carry(before, OrderRules.Carry(before, after), version);

        // 4. Whether a due time had to wait for a backfill. This depends on no other pass.
        after = BackfillRules.Carry(before, after);

        // 5. The settled times. This reads the marks of pass 2, and the dismissals that pass 6 removes.
        if (after.Settled is not null)
            after = SettledRules.Carry(before, after);

        // 6. The debts. The other passes need the ledger as it was, and so do the followers.
        var owed = after.Ledger;
        after = DebtRules.Carry(after, version);
        var stored = after.JustEnded.IsEmpty ? after : AsStored(after, version);
        return new(stored, after.JustEnded, owed, after.JustCorrected);
    }

    private static TaskRecord AsStored(TaskRecord task, ClusterVersion version) => task with
    {
        JustEnded = [],
        JustCorrected = null,
        JustForgottenMs = 0,
        ForgottenMs = Math.Max(task.ForgottenMs, version.Has(Rule.ExactForgetting) ? task.JustForgottenMs : 0),
    };
}
