using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The tasks that need each name. It follows from their definitions, so it is not in snapshots. Only the applier
/// changes it. Any thread can read it.
/// </summary>
internal sealed class NeedsTable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, HashSet<TaskId>> _tasks = new(StringComparer.Ordinal);

    /// <summary>For the applier, which asks after each change of a watched task.</summary>
    public bool IsEmpty => _tasks.Count == 0;

    /// <summary>The names that some task needs, in no order.</summary>
    public string[] Names()
    {
        lock (_lock)
            return [.. _tasks.Keys];
    }

    public bool Contains(string name)
    {
        lock (_lock)
            return _tasks.ContainsKey(name);
    }

    /// <summary>The tasks that need a name, in no order.</summary>
    public TaskId[] Of(string name)
    {
        lock (_lock)
            return [.. _tasks.GetValueOrDefault(name) ?? []];
    }

    /// <summary>A definition is empty if the task is new, or gone.</summary>
    public void TaskRedefined(TaskId task, EncodedDefinition before, EncodedDefinition after)
    {
        var (former, names) = (before.Needs, after.Needs);
        if (former.Length + names.Length == 0)
            return;

        lock (_lock)
        {
            foreach (var name in former)
            {
                if (_tasks.TryGetValue(name, out var tasks) && tasks.Remove(task) && tasks.Count == 0)
                    _tasks.Remove(name);
            }

            foreach (var name in names)
                (_tasks[name] = _tasks.GetValueOrDefault(name) ?? []).Add(task);
        }
    }
}
