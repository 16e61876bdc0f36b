using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Views;

/// <summary>
/// Answers the questions about a task for which its record is enough, such as "which runs does it remember?" and "which
/// times does it owe?". The rules and the API read the history through this class. It decodes the history only when
/// asked, and only once. <see cref="TaskRunsView"/> adds the log of failures. Not thread-safe.
/// </summary>
internal class RecordRunsView(TaskRecord task)
{
    public TaskRecord Task => task;

    /// <summary>The history: ended runs and skipped times, newest first.</summary>
    public List<FinishedRun> Rows => field ??= task.History?.ToList() ?? [];

    /// <summary>The runs that the task remembers, open or ended. The highest number comes first.</summary>
    public List<RunView> Runs => field ??= JoinRuns();

    /// <summary>The debts whose deadline has passed, oldest first.</summary>
    public IEnumerable<Debt> Outstanding => task.Ledger?.Outstanding ?? [];

    public long OutstandingCount => task.Ledger?.CountOutstanding().Count ?? 0;

    /// <summary>How many times the ledger owes, whether or not their deadline has passed.</summary>
    public long DebtCount => task.Ledger?.CountDebts() ?? 0;

    /// <summary>
    /// The debts for which the ledger has no room: how many there are, and the last of their times. The first entry of
    /// <see cref="Debts"/> stands for all of them.
    /// </summary>
    public (long Count, long UntilMs) OlderDebts => (task.Ledger?.OlderCount ?? 0, task.Ledger?.OlderUntilMs ?? 0);

    /// <summary>
    /// The oldest due time that is not settled, which can be in the future. It is long.MaxValue if the task is not
    /// watched or no such time is known. A follower knows only the times that its predecessor has passed on. For
    /// example, if Monday is owed and Tuesday is due next, the result is Monday. This reads no history.
    /// </summary>
    public long FirstUnsettledMs
    {
        get
        {
            if (task.Ledger is not { } ledger)
                return long.MaxValue;

            var firstMs = long.MaxValue;
            Consider(NextUndismissedMs(ledger));
            if (!ledger.Dismisses(task.QueuedDueMs))
                Consider(task.QueuedDueMs);
            Consider(ledger.Debts.FirstOrDefault(static debt => debt.State != DebtState.Dismissed).ScheduledMs);

            // An open run of the schedule is unsettled even without a debt. It has none if it began before the task was
            // watched. A run with any mark is left out, such as a dismissed one or the run of a backfill.
            foreach (var run in task.Runs)
            {
                if (run is { IsByHand: false, Flags: RunFlags.None })
                    Consider(run.ScheduledMs);
            }

            return firstMs;

            void Consider(long timeMs)
            {
                if (timeMs != 0)
                    firstMs = Math.Min(firstMs, timeMs);
            }
        }
    }

    /// <summary>The entries of the ledger, oldest first. They include dismissed times that are still to come.</summary>
    public IReadOnlyList<Debt> Debts => task.Ledger?.Debts ?? [];

    public long DismissedUntilMs => task.Ledger?.DismissedUntilMs ?? 0;

    /// <summary>When the newest failed run that the task remembers has ended, or 0 if there is none.</summary>
    public long LastFailureMs
    {
        get
        {
            var inHistory = task.LastRun is { IsFailure: true } last ? last : Rows.Find(static run => run.IsFailure);
            var keptEndMs = Math.Max(task.KeptFailure?.EndMs ?? 0, task.OwnBodies?.LatestFailure?.EndMs ?? 0);
            return Math.Max(inHistory?.EndMs ?? 0, keptEndMs);
        }
    }

    /// <summary>The latest due time that has had a run, is queued or was skipped. 0 if there is none.</summary>
    public long LastDueMs => UsedTimes.Max();

    /// <summary>
    /// Like <see cref="LastDueMs"/>, but only among the times before the next due time. The two differ if a clock that
    /// was ahead has used later times.
    /// </summary>
    public long PassedDueMs => UsedTimes.Where(timeMs => task.NextDueMs == 0 || timeMs < task.NextDueMs)
        .DefaultIfEmpty().Max();

    /// <summary>
    /// The latest scheduled time or end that a forgotten run can have. It is 0 if no run is forgotten, and
    /// long.MaxValue if runs are forgotten and the history is empty.
    /// </summary>
    public long ForgottenUntilMs
    {
        get
        {
            if (!HasDroppedRows)
                return Math.Max(task.ForgottenMs, 0);

            // Releases before 0.5 did not store ForgottenMs, so the end of the oldest row counts too.
            return Rows.Count == 0 ? long.MaxValue : Math.Max(task.ForgottenMs, Rows[^1].EndMs);
        }
    }

    /// <summary>The rows of skipped times, newest first.</summary>
    public List<FinishedRun> Skips => field ??= Rows.FindAll(static row => row.Status == RunStatus.Skipped);

    /// <summary>All runs of a one-time task do the same work, whatever their scheduled time.</summary>
    public bool IsOneTime => task.Definition.Type == TaskType.OneShot;

    private bool HasDroppedRows
    {
        get
        {
            if (task.HasForgotten)
                return true;

            var hasDroppedRuns = task.RunCount > Rows.Count - Skips.Count;
            if (hasDroppedRuns)
                return true;

            // One row can stand for many skipped times, so more skipped times than rows prove nothing. Rows of skips
            // are taken to be dropped only if the history is also full.
            return task.MissedCount > Skips.Count && Rows.Count >= task.Definition.KeptRuns;
        }
    }

    private IEnumerable<long> UsedTimes => Runs
        .Where(static run => run.Open is { IsByHand: false })
        .Select(static run => run.ScheduledMs)
        .Concat(Rows.Select(static row => row.LastScheduledMs))
        .Append(task.QueuedDueMs);

    /// <summary>The unsuccessful runs that the record keeps outside its history, which may drop them.</summary>
    protected IEnumerable<FinishedRun> KeptFailures =>
        (task.OwnBodies?.Failures ?? []).Prepend(task.KeptFailure).Append(task.Backfill?.StoppedRun)
            .OfType<FinishedRun>();

    /// <summary>The newest rows, without decoding the others.</summary>
    public List<FinishedRun> NewestRows(int count) => task.History?.ToList(count) ?? [];

    /// <summary>
    /// The worker's log of a failed run, if the record keeps that run outside its history. Otherwise empty.
    /// </summary>
    public string KeptLogOf(long sequence) => KeptFailures.FirstOrDefault(run => run.Sequence == sequence)?.Log ?? "";

    /// <summary>
    /// Whether the task remembers a run for exactly this time. Runs with their own body do not count.
    /// </summary>
    public bool Remembers(long timeMs) => Runs.Exists(run => run.ScheduledMs == timeMs && !run.HasOwnBody);

    public bool Owes(long timeMs) => task.Ledger?.Owes(timeMs) == true;

    /// <summary>
    /// The next due time, or 0. Without in_order, a dismissed time is still sent, so the next due time can be a
    /// dismissed one. The state cannot compute the due time after it. The result is then a lower bound: the first
    /// moment after the dismissed and the named times.
    /// </summary>
    private long NextUndismissedMs(Ledger ledger)
    {
        var isDismissed = task.NextDueMs != 0 && ledger.Dismisses(task.NextDueMs);
        if (!isDismissed || task.Ordering.DismissalStopsSending)
            return task.NextDueMs;

        var afterDismissedMs = Math.Max(task.NextDueMs, ledger.DismissedUntilMs) + 1;
        return Math.Max(ledger.NextOwedMs, afterDismissedMs);
    }

    private List<RunView> JoinRuns()
    {
        var runs = new List<RunView>();
        foreach (var run in task.Runs)
            runs.Add(new(run, Ended: null));
        runs.AddRange(from row in Rows where row.Status != RunStatus.Skipped select new RunView(Open: null, row));

        var mayKeepFailures = task.HasAnyFailure || task.KeptFailure is not null || task.Backfill is not null;
        foreach (var failure in mayKeepFailures ? KeptFailures : [])
        {
            if (!runs.Exists(run => run.Sequence == failure.Sequence))
                runs.Add(new(Open: null, failure));
        }

        runs.Sort(static (one, other) => other.Sequence.CompareTo(one.Sequence));
        return runs;
    }
}
