using System.Runtime.InteropServices;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Counts the tasks that each pause still holds. One call can pause many tasks, and they all get its time. This follows
/// from the tasks, so it is not in snapshots, and no command reads it. The applier changes it, and so do the threads
/// that load a snapshot. Any thread can read it.
/// </summary>
internal sealed class SharedPauses
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, int> _tasksByTime = [];

    /// <summary>
    /// The time that identifies the pause of a task. It is 0 unless a person has paused the task, and for a pause from
    /// before 0.4.
    /// </summary>
    public static long TimeOf(TaskRecord? task) =>
        task?.Pause is { By: not (TaskWords.PausedByRestore or TaskWords.PausedBy410) } pause ? pause.TimeMs : 0;

    public int CountTasks(long pauseMs)
    {
        lock (_lock)
            return _tasksByTime.GetValueOrDefault(pauseMs);
    }

    /// <summary>Follows a change. Before is null for a new task, and after is null for a removed task.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        var formerMs = TimeOf(before);
        var timeMs = TimeOf(after);
        if (formerMs == timeMs)
            return;
        lock (_lock)
        {
            Add(formerMs, -1);
            Add(timeMs, 1);
        }
    }

    private void Add(long pauseMs, int tasks)
    {
        if (pauseMs == 0)
            return;
        ref var count = ref CollectionsMarshal.GetValueRefOrAddDefault(_tasksByTime, pauseMs, out _);
        count += tasks;
        if (count == 0)
            _tasksByTime.Remove(pauseMs);
    }
}
