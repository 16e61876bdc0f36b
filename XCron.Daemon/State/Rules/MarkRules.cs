using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Gives runs their <see cref="RunMarks"/>. The ledger has a dismissal only until the schedule passes its time. In that
/// log entry, the run or the row of skipped times takes it over. Pure functions.
/// </summary>
internal static class MarkRules
{
    /// <summary>Marks all that a task remembers from one time up to and including another.</summary>
    public static TaskRecord Dismiss(TaskRecord task, long firstMs, long lastMs)
    {
        var after = task with
        {
            Runs = task.Runs.Map(run => firstMs <= run.ScheduledMs && run.ScheduledMs <= lastMs
                ? run with { Marks = run.Marks | RunMarks.Dismissed }
                : run),
            History = task.History?.Map(run => IsMeant(run) ? Dismiss(run) : run),
            OwnBodies = task.OwnBodies?.MapFailures(run => IsMeant(run) ? null : run),
            Backfill = task.Backfill is { StoppedRun: { } stopped } && IsMeant(stopped)
                ? task.Backfill with { StoppedRun = Dismiss(stopped) }
                : task.Backfill,
        };
        return task.ScheduledFailure?.Touches(firstMs, lastMs) == true ? FailureRules.ReplaceDismissed(after) : after;

        // Only a ledger can tell which other times of a row are still owed.
        bool IsMeant(FinishedRun run) =>
            task.IsWatched ? run.Touches(firstMs, lastMs) : firstMs <= run.ScheduledMs && run.LastScheduledMs <= lastMs;
    }

    /// <summary>Whether a task has just got a ledger, by which its earlier runs would look settled.</summary>
    public static bool BeginsLedger(TaskRecord before, TaskRecord after, ClusterVersion version) =>
        !before.IsWatched && after.Ledger is { Terms.OnlyLatest: false } && version.Has(Rule.WatchSettlesNothing);

    /// <summary>Marks all runs that may still need a success as unknown to the ledger.</summary>
    public static TaskRecord MarkExtra(TaskRecord task) => task with
    {
        Runs = task.Runs.Map(static run => run with { Marks = run.Marks | RunMarks.Extra }),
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
                ? run with { Marks = run.Marks | MarksOf(run, ledger, version) }
                : run),
        };
        return after.JustEnded.Any(SkipsDismissed)
            ? after with { History = after.History!.Map(row => SkipsDismissed(row) ? Dismiss(row) : row) }
            : after;

        bool SkipsDismissed(FinishedRun row) => row.Status == RunStatus.Skipped
            && (ledger.Dismisses(row.ScheduledMs) || ledger.Debts.Any(debt =>
                debt.State == DebtState.Dismissed && row.Touches(debt.ScheduledMs, debt.ScheduledMs)));
    }

    private static FinishedRun Dismiss(FinishedRun run) =>
        run.Status == RunStatus.Ok ? run : run with { Marks = run.Marks | RunMarks.Dismissed };

    private static FinishedRun MarkExtra(FinishedRun run) =>
        run.Status is RunStatus.Ok or RunStatus.Skipped ? run : run with { Marks = run.Marks | RunMarks.Extra };

    private static RunMarks MarksOf(OpenRun run, Ledger ledger, ClusterVersion version)
    {
        if (!run.IsByHand && ledger.Dismisses(run.ScheduledMs))
            return RunMarks.Dismissed;

        var isFree = !run.IsByHand && run.ScheduledMs <= ledger.FreeUntilMs
            && (ledger.Terms.OnlyLatest || !version.Has(Rule.WatchSettlesNothing));
        return isFree || ledger.Find(run.ScheduledMs) is not null ? RunMarks.None : RunMarks.Extra;
    }
}
