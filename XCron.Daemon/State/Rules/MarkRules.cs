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

    /// <summary>Marks the runs that a rule has just opened, and the times that it has skipped.</summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after)
    {
        if (after.Ledger is not { } ledger)
            return after;

        after = after with
        {
            Runs = after.Runs.Map(run =>
                before.Runs.Find(run.Sequence) is null ? run with { Marks = run.Marks | MarksOf(run, ledger) } : run),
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

    private static RunMarks MarksOf(OpenRun run, Ledger ledger) =>
        !run.IsByHand && ledger.Dismisses(run.ScheduledMs) ? RunMarks.Dismissed
        : ledger.Find(run.ScheduledMs) is null && (run.IsByHand || run.ScheduledMs > ledger.FreeUntilMs)
            ? RunMarks.Extra
            : RunMarks.None;
}
