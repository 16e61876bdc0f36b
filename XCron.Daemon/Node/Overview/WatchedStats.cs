using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Supplies the metrics of single tasks, for the setting task_metrics. It reads only the tasks that have done_within
/// and a name. Thread-safe.
/// </summary>
internal sealed class WatchedStats(ITaskReader tasks)
{
    public const int MaxTasks = 1000;

    /// <summary>
    /// Returns when each task last succeeded, in Unix seconds. A task that has had no run yet is left out. A task that
    /// remembers no success has 0, so that an alert about the age does not end when the history drops that run.
    /// </summary>
    public IEnumerable<(string Name, long Seconds)> LastSuccesses() =>
        from named in Named()
        where named.Task.LastRun is not null
        select (named.Name, LastSuccessMs(named.Task) / 1000);

    public IEnumerable<(string Name, long Count)> Outstanding() =>
        from named in Named() select (named.Name, new RecordRunsView(named.Task).OutstandingCount);

    private static long LastSuccessMs(TaskRecord task)
    {
        var success = IsSuccess(task.LastRun!) ? task.LastRun : new RecordRunsView(task).Rows.Find(IsSuccess);
        return success?.EndMs ?? 0;
    }

    /// <summary>A run with its own body has not done the work of the schedule.</summary>
    private static bool IsSuccess(FinishedRun run) => run is { Status: RunStatus.Ok, HasOwnBody: false };

    /// <summary>The oldest tasks come first, so a new task never pushes an older task out of the metrics.</summary>
    private IEnumerable<(string Name, TaskRecord Task)> Named() =>
        tasks.Debts.FindWatched().Select(tasks.Find).OfType<TaskRecord>()
            .Select(static task => (Name: task.Definition.Name, Task: task))
            .Where(static named => named.Name.Length > 0).Take(MaxTasks);
}
