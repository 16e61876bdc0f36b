using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// An index of the watched tasks (those with done_within), for the check of deadlines, for status and for lists. A debt
/// is "outstanding" when its deadline has passed. The index follows from the ledgers, so it is not in snapshots. Only
/// the applier changes it. Any thread can read it.
/// </summary>
internal sealed class DebtTable
{
    // Several threads add the tasks of a snapshot.
    private readonly Lock _lock = new();
    private readonly Dictionary<TaskId, Entry> _tasks = [];
    private (long Runs, int Tasks) _outstanding;

    // No task has an earlier deadline than this. So most calls of FindPastDeadline read no task.
    private long _earliestMs = long.MaxValue;

    /// <summary>How many times are outstanding, and of how many tasks.</summary>
    public (long Runs, int Tasks) Outstanding
    {
        get
        {
            lock (_lock)
                return _outstanding;
        }
    }

    public bool HasDebts(TaskId task)
    {
        lock (_lock)
            return _tasks.GetValueOrDefault(task).HasDebts;
    }

    /// <summary>The tasks with a deadline that has come and is not handled yet, the earliest first.</summary>
    public TaskId[] FindPastDeadline(long nowMs)
    {
        List<(long DeadlineMs, TaskId Task)> over = [];
        lock (_lock)
        {
            if (_earliestMs > nowMs)
                return [];
            _earliestMs = long.MaxValue;
            foreach (var (task, entry) in _tasks)
            {
                _earliestMs = Math.Min(_earliestMs, entry.DeadlineMs);
                if (entry.DeadlineMs <= nowMs)
                    over.Add((entry.DeadlineMs, task));
            }
        }

        over.Sort();
        return [.. over.Select(static found => found.Task)];
    }

    /// <summary>All watched tasks, in the order of their ids.</summary>
    public IEnumerable<TaskId> FindWatched() => FindIds(static _ => true);

    /// <summary>The watched tasks with a failed run that has not been retried, in the order of their ids.</summary>
    public IEnumerable<TaskId> FindWithFailures() => FindIds(static entry => entry.HasFailedRun);

    /// <summary>The tasks that have outstanding times, each with its oldest such time, oldest first.</summary>
    public List<(long OldestMs, TaskId Task)> FindOutstanding() =>
        FindSorted(static entry => entry.Outstanding > 0, static entry => entry.OldestMs);

    /// <summary>
    /// The tasks with in_order that have an unsettled past time, each with its oldest such time, oldest first.
    /// </summary>
    public List<(long OldestMs, TaskId Task)> FindBehind(long nowMs) =>
        FindSorted(entry => entry.UnsettledMs <= nowMs, static entry => entry.UnsettledMs);

    /// <summary>Follows a change. Before is null for a new task, and after is null for a removed task.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        if (before?.Ledger is null && after?.Ledger is null)
            return;
        var (count, oldestMs) = after?.Ledger?.CountOutstanding() ?? default;
        var id = (after ?? before)!.Id;
        lock (_lock)
        {
            _tasks.Remove(id, out var former);
            _outstanding.Runs += count - former.Outstanding;
            _outstanding.Tasks += Math.Sign(count) - Math.Sign(former.Outstanding);
            if (after?.Ledger is not { } ledger)
                return;
            var deadlineMs = DebtRules.NextDeadlineMs(after, ledger);
            var unsettledMs =
                after.Ordering.WaitsForEarlierTimes ? new RecordRunsView(after).FirstUnsettledMs : long.MaxValue;
            _tasks.Add(id, new Entry(deadlineMs, count, oldestMs, unsettledMs, ledger.HasDebts)
            {
                HasFailedRun = after.FailCount != 0,
            });
            _earliestMs = Math.Min(_earliestMs, deadlineMs);
        }
    }

    private IEnumerable<TaskId> FindIds(Func<Entry, bool> isWanted) =>
        FindSorted(isWanted, timeOf: static _ => 0).Select(static found => found.Task);

    /// <summary>The wanted tasks, sorted by a time and then by id.</summary>
    private List<(long OldestMs, TaskId Task)> FindSorted(Func<Entry, bool> isWanted, Func<Entry, long> timeOf)
    {
        List<(long OldestMs, TaskId Task)> found = [];
        lock (_lock)
        {
            foreach (var (task, entry) in _tasks)
            {
                if (isWanted(entry))
                    found.Add((timeOf(entry), task));
            }
        }

        found.Sort();
        return found;
    }

    /// <param name="DeadlineMs">The next deadline that is not handled yet.</param>
    /// <param name="Outstanding">The number of outstanding times.</param>
    /// <param name="OldestMs">The oldest outstanding time.</param>
    /// <param name="UnsettledMs">With in_order, the oldest unsettled time. Otherwise long.MaxValue.</param>
    /// <param name="HasDebts">Whether the task owes any time, also before the deadline.</param>
    private readonly record struct Entry(
        long DeadlineMs, long Outstanding, long OldestMs, long UnsettledMs, bool HasDebts)
    {
        /// <summary>Whether the task's FailCount is not 0. A retry takes a run out of that count.</summary>
        public bool HasFailedRun { get; init; }
    }
}
