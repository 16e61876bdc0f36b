using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// An index of the watched tasks. It follows from their ledgers, so it is not in snapshots. Only the applier changes
/// it. Any thread can read it.
/// </summary>
internal sealed class DebtTable
{
    // Several threads add the tasks of a snapshot.
    private readonly Lock _lock = new();
    private readonly Dictionary<TaskId, Entry> _tasks = [];
    private (long Runs, int Tasks) _outstanding;

    // No task has an earlier deadline. It spares most calls of FindOver their walk.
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
    public TaskId[] FindOver(long nowMs)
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
        return [.. over.Select(static one => one.Task)];
    }

    /// <summary>All watched tasks, in the order of their ids.</summary>
    public IEnumerable<TaskId> FindWatched() => Find(static _ => 0).Select(static one => one.Task);

    /// <summary>Those with a failed run that has not been retried, in the same order.</summary>
    public IEnumerable<TaskId> FindWithFailures() =>
        Find(static entry => entry.HasHadFailure ? 0 : null).Select(static one => one.Task);

    public IEnumerable<TaskId> FindPausedByRestore() =>
        Find(static entry => entry.IsPausedByRestore ? 0 : null).Select(static one => one.Task);

    /// <summary>The tasks that have outstanding times, each with its oldest, in that order.</summary>
    public List<(long OldestMs, TaskId Task)> FindOutstanding() =>
        Find(static entry => entry.Outstanding > 0 ? entry.OldestMs : null);

    /// <summary>The tasks in order that have a due time which is not settled, in the same form.</summary>
    public List<(long OldestMs, TaskId Task)> FindBehind(long nowMs) =>
        Find(entry => entry.UnsettledMs <= nowMs ? entry.UnsettledMs : null);

    /// <summary>Follows a change. Null means that the task did not exist before, or is gone.</summary>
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
                after.Ordering.WaitsForEarlierTimes ? new RecordAccount(after).FirstUnsettledMs : long.MaxValue;
            _tasks.Add(id, new Entry(deadlineMs, count, oldestMs, unsettledMs, ledger.HasDebts)
            {
                HasHadFailure = after.FailCount != 0,
                IsPausedByRestore = after.Phase == TaskPhase.Paused && !after.IsPausedOnPurpose,
            });
            _earliestMs = Math.Min(_earliestMs, deadlineMs);
        }
    }

    private List<(long OldestMs, TaskId Task)> Find(Func<Entry, long?> oldestOf)
    {
        List<(long OldestMs, TaskId Task)> found = [];
        lock (_lock)
        {
            foreach (var (task, entry) in _tasks)
            {
                if (oldestOf(entry) is { } oldestMs)
                    found.Add((oldestMs, task));
            }
        }

        found.Sort();
        return found;
    }

    private readonly record struct Entry(
        long DeadlineMs, long Outstanding, long OldestMs, long UnsettledMs, bool HasDebts)
    {
        public bool HasHadFailure { get; init; }

        public bool IsPausedByRestore { get; init; }
    }
}
