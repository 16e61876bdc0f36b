using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Accounts;

/// <summary>
/// Answers the questions for which the record of a task is enough. It is the only reader of the history. It decodes
/// only what is asked for, and once. Not thread-safe.
/// </summary>
internal class RecordAccount(TaskRecord task)
{
    public TaskRecord Task => task;

    /// <summary>The history: ended runs and skipped times, newest first.</summary>
    public List<FinishedRun> Rows => field ??= task.History?.ToList() ?? [];

    /// <summary>The runs that the task remembers, open or ended. The highest number comes first.</summary>
    public List<RunAccount> Runs => field ??= JoinRuns();

    /// <summary>The debts whose deadline has passed, oldest first.</summary>
    public IEnumerable<Debt> Outstanding => task.Ledger?.Outstanding ?? [];

    public long OutstandingCount => task.Ledger?.CountOutstanding().Count ?? 0;

    /// <summary>How many times the ledger owes, whether or not their deadline has passed.</summary>
    public long DebtCount => task.Ledger?.CountDebts() ?? 0;

    /// <summary>How many of the oldest debts are only counted, and the last of them. The first has their row.</summary>
    public (long Count, long UntilMs) OlderDebts => (task.Ledger?.OlderCount ?? 0, task.Ledger?.OlderUntilMs ?? 0);

    /// <summary>
    /// The oldest due time that is not settled, which can be in the future; the maximum if none is known. A follower
    /// knows only the times that have reached it. This reads no history.
    /// </summary>
    public long FirstUnsettledMs
    {
        get
        {
            if (task.Ledger is not { } ledger)
                return long.MaxValue;

            // Behind a dismissed time that stays due, the ledger knows how far it has named the times.
            var nextMs = task.NextDueMs != 0 && ledger.Dismisses(task.NextDueMs) && !task.Ordering.DismissalStopsSending
                ? Math.Max(ledger.NextOwedMs, Math.Max(task.NextDueMs, ledger.DismissedUntilMs) + 1)
                : task.NextDueMs;
            var firstMs = long.MaxValue;
            Note(nextMs);
            Note(ledger.Dismisses(task.QueuedDueMs) ? 0 : task.QueuedDueMs);
            Note(ledger.Debts.FirstOrDefault(static debt => debt.State != DebtState.Dismissed).ScheduledMs);

            // A run that began before the watch has no debt.
            foreach (var run in task.Runs)
                Note(run is { IsByHand: false, Marks: RunMarks.None } ? run.ScheduledMs : 0);
            return firstMs;

            void Note(long timeMs) => firstMs = timeMs == 0 ? firstMs : Math.Min(firstMs, timeMs);
        }
    }

    /// <summary>The times that the ledger lists, oldest first. Dismissed ones are still to come.</summary>
    public IReadOnlyList<Debt> Debts => task.Ledger?.Debts ?? [];

    public long DismissedUntilMs => task.Ledger?.DismissedUntilMs ?? 0;

    /// <summary>When the newest failed run ended that the task knows; 0 if there is none.</summary>
    public long LastFailureMs => Math.Max(
        (task.LastRun is { IsFailure: true } last ? last : Rows.Find(static run => run.IsFailure))?.EndMs ?? 0,
        Math.Max(task.KeptFailure?.EndMs ?? 0, task.OwnBodies?.LatestFailure?.EndMs ?? 0));

    /// <summary>The latest due time that was used: by an open or ended run, by the waiting one, or by a skip.</summary>
    public long LastDueMs => UsedTimes.Max();

    /// <summary>The latest used time before the next due one. A clock that was ahead can have left later ones.
    /// </summary>
    public long PassedDueMs => UsedTimes.Where(timeMs => task.NextDueMs == 0 || timeMs < task.NextDueMs)
        .DefaultIfEmpty().Max();

    /// <summary>
    /// The latest scheduled time or end that a forgotten run can have, or 0 if none is forgotten. For runs that were
    /// dropped before 0.5, the end of the oldest row stands in.
    /// </summary>
    public long ForgottenUntilMs
    {
        get
        {
            var hasForgotten = task.HasForgotten || task.RunCount > Rows.Count - Skips.Count
                || (task.MissedCount > Skips.Count && Rows.Count >= task.Definition.KeptRuns);
            return Math.Max(task.ForgottenMs, !hasForgotten ? 0 : Rows.Count == 0 ? long.MaxValue : Rows[^1].EndMs);
        }
    }

    /// <summary>The rows of skipped times, newest first.</summary>
    public List<FinishedRun> Skips => field ??= Rows.FindAll(static row => row.Status == RunStatus.Skipped);

    /// <summary>All runs of a one-time task do the same work, whatever their scheduled time.</summary>
    public bool IsOneTime => task.Definition.Type == TaskType.OneShot;

    private IEnumerable<long> UsedTimes => Runs.Where(static run => run.Open is { IsByHand: false })
        .Select(static run => run.ScheduledMs).Concat(Rows.Select(static row => row.LastScheduledMs))
        .Append(task.QueuedDueMs);

    protected IEnumerable<FinishedRun> KeptFailures =>
        (task.OwnBodies?.Failures ?? []).Prepend(task.KeptFailure).Append(task.Backfill?.StoppedRun)
            .OfType<FinishedRun>();

    /// <summary>The newest rows, without decoding the others.</summary>
    public List<FinishedRun> NewestRows(int count) => task.History?.ToList(count) ?? [];

    /// <summary>The log that an open failure keeps for a run whose row has lost it, or empty.</summary>
    public string KeptLogOf(long sequence) => KeptFailures.FirstOrDefault(run => run.Sequence == sequence)?.Log ?? "";

    /// <summary>Whether the task remembers a run of its own work with exactly this time.</summary>
    public bool Remembers(long timeMs) => Runs.Exists(run => run.ScheduledMs == timeMs && !run.HasOwnBody);

    public bool Owes(long timeMs) => task.Ledger?.Owes(timeMs) == true;

    private List<RunAccount> JoinRuns()
    {
        var runs = new List<RunAccount>();
        foreach (var run in task.Runs)
            runs.Add(new(run, null));
        runs.AddRange(from row in Rows where row.Status != RunStatus.Skipped select new RunAccount(null, row));
        foreach (var failure in task is not { HasAnyFailure: false, KeptFailure: null, Backfill: null }
            ? KeptFailures
            : [])
        {
            if (!runs.Exists(run => run.Sequence == failure.Sequence))
                runs.Add(new(null, failure));
        }

        runs.Sort(static (one, other) => other.Sequence.CompareTo(one.Sequence));
        return runs;
    }
}
