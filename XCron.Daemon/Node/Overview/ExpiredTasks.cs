using XCron.Daemon.State;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Remembers the tasks that have skipped a run at its deadline, so that status need not read all tasks to find them.
/// Status shows such a skip for a day, or without a time limit if the task has retry.for. Not thread-safe.
/// </summary>
internal sealed class ExpiredTasks
{
    private readonly Dictionary<TaskId, long> _shownUntilMs = [];

    public void Add(TaskRecord task, long skippedMs)
    {
        var untilMs = task.RetriesForTime ? long.MaxValue : skippedMs + IncompleteRuns.ExpiryIsShownMs;
        _shownUntilMs[task.Id] = Math.Max(untilMs, _shownUntilMs.GetValueOrDefault(task.Id));
    }

    public void Remove(TaskId task) => _shownUntilMs.Remove(task);

    public void Clear() => _shownUntilMs.Clear();

    public TaskId[] ShownAt(long nowMs) => [.. from one in _shownUntilMs where one.Value > nowMs select one.Key];
}
