using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Gives runs two of their <see cref="RunFlags"/>: Dismissed, and Extra for a run that the ledger does not track. For
/// example, a person dismisses Tuesday on Monday. The ledger has that dismissal only until the schedule passes Tuesday.
/// In that log entry, Tuesday's run or its row of skipped times gets the flag. <c>RecordChange</c> calls
/// <see cref="Carry"/> after every change. Pure functions.
/// </summary>
internal static class RunFlagRules
{
    /// <summary>Marks as dismissed all runs and skips from one scheduled time up to and including another.</summary>
    public static TaskRecord Dismiss(TaskRecord task, long firstMs, long lastMs)
    {
        var after = task with
        {
            Runs = task.Runs.Map(run => firstMs <= run.ScheduledMs && run.ScheduledMs <= lastMs
                ? run with { Flags = run.Flags | RunFlags.Dismissed }
                : run),
            History = task.History?.Map(run => IsMeant(run) ? Dismiss(run) : run),
            OwnBodies = task.OwnBodies?.MapFailures(run => IsMeant(run) ? null : run), // Null ends the failure.
            Unresolved = task.Unresolved?.Dismiss(firstMs, lastMs),
            Backfill = task.Backfill is { StoppedRun: { } stopped } && IsMeant(stopped)
                ? task.Backfill with { StoppedRun = Dismiss(stopped) }
                : task.Backfill,
        };
        var dismissesOpenFailure = task.ScheduledFailure?.Touches(firstMs, lastMs) == true;
        return dismissesOpenFailure ? FailureRules.ReplaceDismissed(after) : after;

        // One row can have Monday and Tuesday as skipped, and a person dismisses Monday. A watched task marks the row,
        // because its ledger still shows that Tuesday is owed. Any other task marks it only if both are dismissed.
        bool IsMeant(FinishedRun run) =>
            task.IsWatched ? run.Touches(firstMs, lastMs) : firstMs <= run.ScheduledMs && run.LastScheduledMs <= lastMs;
    }

    /// <summary>
    /// Whether a task has just got a ledger. In a watched task, a time without a debt counts as settled. The earlier
    /// runs have no debts, so even their failures would look settled unless <see cref="MarkExtra(TaskRecord)"/> marks
    /// them.
    /// </summary>
    public static bool BeginsLedger(TaskRecord before, TaskRecord after, ClusterVersion version) =>
        !before.IsWatched && after.Ledger is { Spec.OnlyLatest: false } && version.Has(Rule.WatchSettlesNothing);

    /// <summary>Marks all runs that may still need a success as unknown to the ledger.</summary>
    public static TaskRecord MarkExtra(TaskRecord task) => task with
    {
        Runs = task.Runs.Map(static run => run with { Flags = run.Flags | RunFlags.Extra }),
        History = task.History?.Map(MarkExtra),
        KeptFailure = task.KeptFailure is { } kept ? MarkExtra(kept) : null,
        Backfill = task.Backfill is { StoppedRun: { } stopped }
            ? task.Backfill with { StoppedRun = MarkExtra(stopped) }
            : task.Backfill,
    };

    /// <summary>Marks the runs that a rule has just opened, and the times that it has skipped.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after, ClusterVersion version) =>
        after.Ledger is { } ledger ? CarryWatched(before, after, ledger, version) : after;

    private static TaskRecord CarryWatched(TaskRecord before, TaskRecord after, Ledger ledger, ClusterVersion version)
    {
        after = after with
        {
            Runs = after.Runs.Map(run => before.Runs.Find(run.Sequence) is null
                ? run with { Flags = run.Flags | FlagsOf(run, ledger, version) }
                : run),
        };
        return after.JustEnded.Any(SkipsDismissed)
            ? after with { History = after.History!.Map(row => SkipsDismissed(row) ? Dismiss(row) : row) }
            : after;

        bool SkipsDismissed(FinishedRun row) => row.Status == RunStatus.Skipped && HasDismissedTime(row, ledger);
    }

    private static bool HasDismissedTime(FinishedRun row, Ledger ledger) =>
        ledger.Dismisses(row.ScheduledMs)
        || (ledger.ListsDismissals && ledger.Debts.Any(debt =>
            debt.State == DebtState.Dismissed && row.Touches(debt.ScheduledMs, debt.ScheduledMs)));

    private static FinishedRun Dismiss(FinishedRun run) =>
        run.Status == RunStatus.Ok ? run : run with { Flags = run.Flags | RunFlags.Dismissed };

    private static FinishedRun MarkExtra(FinishedRun run) =>
        run.Status is RunStatus.Ok or RunStatus.Skipped ? run : run with { Flags = run.Flags | RunFlags.Extra };

    /// <summary>The flag that a new run of a watched task gets.</summary>
    private static RunFlags FlagsOf(OpenRun run, Ledger ledger, ClusterVersion version)
    {
        if (!run.IsByHand && ledger.Dismisses(run.ScheduledMs))
            return RunFlags.Dismissed;

        // A time up to FreeUntilMs has no debt, for example because it was due before the task was watched. With
        // only_latest, or before release 0.7, it counts as settled. Otherwise it still needs a success, and gets Extra.
        var isFreeTime = !run.IsByHand && run.ScheduledMs <= ledger.FreeUntilMs;
        var areFreeTimesSettled = ledger.Spec.OnlyLatest || !version.Has(Rule.WatchSettlesNothing);
        if (isFreeTime && areFreeTimesSettled)
            return RunFlags.None;

        return ledger.Find(run.ScheduledMs) is null ? RunFlags.Extra : RunFlags.None;
    }
}
