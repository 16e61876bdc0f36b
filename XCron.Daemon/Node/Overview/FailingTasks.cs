using System.Runtime.InteropServices;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The tasks whose last run failed, for <see cref="RecentRuns"/>. Each task has the time of that failure, and the time
/// of the first failure after its last success. Not thread-safe.
/// </summary>
internal sealed class FailingTasks
{
    private readonly Dictionary<TaskId, FailingTask> _failures = [];

    // The task that has been failing longest, and since when. The default value means that it must be determined again.
    private (TaskId Task, long SinceMs) _first;

    public int Count => _failures.Count;

    /// <summary>Since when at least one task has been failing without a break; 0 if none is failing.</summary>
    public long SinceMs
    {
        get
        {
            if (_first == default && _failures.Count > 0)
            {
                var first = _failures.MinBy(static task => task.Value.SinceMs);
                _first = (first.Key, first.Value.SinceMs);
            }

            return _first.SinceMs;
        }
    }

    /// <summary>Returns the tasks of one type, or all tasks for null, in any order.</summary>
    public FailingTask[] ToArray(TaskType? type) =>
        [.. _failures.Values.Where(task => type is null || task.Type == type)];

    /// <summary>
    /// Notes the first and the last failure of a task. They are the same for a run that has just ended.
    /// </summary>
    public void Add(TaskRecord task, long sinceMs, long lastMs)
    {
        ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(_failures, task.Id, out var isKnown);
        known = new(task.Id, task.Definition.Type, isKnown ? Math.Min(known.SinceMs, sinceMs) : sinceMs, lastMs);
        if (sinceMs < _first.SinceMs)
            _first = default;
    }

    public void Remove(TaskId task)
    {
        if (_failures.Remove(task) && task == _first.Task)
            _first = default;
    }

    public void Clear()
    {
        _failures.Clear();
        _first = default;
    }
}

/// <summary>A failing task with the times of its first and its last failure.</summary>
internal readonly record struct FailingTask(TaskId Task, TaskType Type, long SinceMs, long LastMs);
