using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Overview;

/// <summary>The figures of single tasks, for task_metrics. It reads only watched tasks. Thread-safe.</summary>
internal sealed class WatchedFigures(ITaskReader tasks)
{
    public const int MaxTasks = 1000;

    /// <summary>
    /// When the latest success has ended, in Unix seconds. A task that has had no run yet is left out. One that
    /// remembers no success has 0, so that an alert about its age does not end when the history drops that run.
    /// </summary>
    public IEnumerable<(string Name, long Seconds)> LastSuccesses() =>
        from one in Named() where one.Task.LastRun is not null select (one.Name, LastSuccessMs(one.Task) / 1000);

    public IEnumerable<(string Name, long Count)> Outstanding() =>
        from one in Named() select (one.Name, new RecordAccount(one.Task).OutstandingCount);

    private static long LastSuccessMs(TaskRecord task) =>
        (IsSuccess(task.LastRun!) ? task.LastRun : new RecordAccount(task).Rows.Find(IsSuccess))?.EndMs ?? 0;

    /// <summary>A run with its own body has not done the work of the schedule.</summary>
    private static bool IsSuccess(FinishedRun run) => run is { Status: RunStatus.Ok, HasOwnBody: false };

    /// <summary>The oldest tasks come first, so a new one never pushes another out.</summary>
    private IEnumerable<(string Name, TaskRecord Task)> Named() =>
        tasks.Debts.FindWatched().Select(tasks.Find).OfType<TaskRecord>()
            .Select(static task => (Name: task.Definition.Name, Task: task))
            .Where(static one => one.Name.Length > 0).Take(MaxTasks);
}
