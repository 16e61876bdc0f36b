using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Counts the tasks that a restore has paused, so that status need not search for them. It keeps no ids, because one
/// restore can pause millions of tasks. The counts follow from the tasks, so they are not in snapshots. The applier
/// changes them, and so do the threads that load a snapshot. Any thread can read them.
/// </summary>
internal sealed class RestorePauses
{
    private readonly int[] _byShard = new int[ShardId.Count];

    public long Count => _byShard.Sum();

    public bool HasTasksIn(ShardId shard) => Volatile.Read(ref _byShard[shard.Value]) > 0;

    /// <summary>Follows a change. Before is null for a new task, and after is null for a removed task.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        var wasPaused = before is { IsPausedByRestore: true };
        var isPaused = after is { IsPausedByRestore: true };
        if (wasPaused != isPaused)
            Interlocked.Add(ref _byShard[ShardId.Of((after ?? before)!.Id).Value], isPaused ? 1 : -1);
    }
}
