using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Finds tasks by a name in their definitions, such as that of their set. It follows from the tasks, so it is not in
/// snapshots. The applier changes it, and so do the threads that load a snapshot. Any thread can read it.
/// </summary>
internal sealed class TaskIndex
{
    private readonly Func<EncodedDefinition, string[]> _namesIn;
    private readonly Lock _lock = new();

    // Invariant: no set is empty.
    private readonly Dictionary<string, HashSet<TaskId>> _tasks = new(StringComparer.Ordinal);

    // Written under the lock. Every create reads it without the lock.
    private volatile int _count;

    private TaskIndex(Func<EncodedDefinition, string[]> namesIn) => _namesIn = namesIn;

    /// <summary>A task counts once for each of its names.</summary>
    public int Count => _count;

    public bool IsEmpty => _count == 0;

    public static TaskIndex BySet() =>
        new(static definition => definition.Set is [_, ..] set ? [Encoding.UTF8.GetString(set)] : []);

    public static TaskIndex ByQueue() =>
        new(static definition => definition.Queue is [_, ..] queue ? [Encoding.UTF8.GetString(queue)] : []);

    public static TaskIndex ByNeeds() => new(static definition => definition.Needs);

    public static TaskIndex ByPredecessor() =>
        new(static definition => definition.After is { } after ? [after.Name] : []);

    /// <summary>The names that have tasks, sorted.</summary>
    public string[] Names()
    {
        lock (_lock)
            return [.. _tasks.Keys.Order(StringComparer.Ordinal)];
    }

    /// <summary>All tasks, in no order.</summary>
    public TaskId[] All()
    {
        lock (_lock)
            return [.. _tasks.Values.SelectMany(static some => some).Distinct()];
    }

    /// <summary>The tasks with this name, sorted.</summary>
    public TaskId[] Of(string name)
    {
        lock (_lock)
            return _tasks.TryGetValue(name, out var tasks) ? [.. tasks.Order()] : [];
    }

    public int CountOf(string name)
    {
        lock (_lock)
            return _tasks.GetValueOrDefault(name)?.Count ?? 0;
    }

    public bool Contains(string name) => CountOf(name) > 0;

    public bool Contains(string name, TaskId task)
    {
        lock (_lock)
            return _tasks.GetValueOrDefault(name)?.Contains(task) == true;
    }

    /// <summary>Whether the task is listed under the first name in its definition.</summary>
    public bool Contains(TaskRecord task) =>
        !IsEmpty && _namesIn(task.Definition) is [var name, ..] && Contains(name, task.Id);

    public void Add(TaskRecord task) => Add(task.Id, task.Definition);

    public void Add(TaskId task, EncodedDefinition definition)
    {
        foreach (var name in _namesIn(definition))
        {
            lock (_lock)
            {
                if (!_tasks.TryGetValue(name, out var tasks))
                {
                    tasks = [];
                    _tasks[name] = tasks;
                }

                if (tasks.Add(task))
                    _count++;
            }
        }
    }

    /// <summary>Does nothing for a task that is not in the index.</summary>
    public void Remove(TaskRecord task)
    {
        if (IsEmpty)
            return;
        foreach (var name in _namesIn(task.Definition))
        {
            lock (_lock)
            {
                if (!_tasks.TryGetValue(name, out var tasks) || !tasks.Remove(task.Id))
                    continue;
                _count--;
                if (tasks.Count == 0)
                    _tasks.Remove(name);
            }
        }
    }

    /// <summary>
    /// Follows a change. Before is null for a new task, and after is null for a removed task. A reader never misses a
    /// name that the task keeps.
    /// </summary>
    public void Replace(TaskRecord? before, TaskRecord? after)
    {
        lock (_lock)
        {
            if (before is not null)
                Remove(before);
            if (after is not null)
                Add(after);
        }
    }
}
