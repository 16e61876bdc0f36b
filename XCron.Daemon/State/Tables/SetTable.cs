using System.Text;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The tasks of each set. It follows from their definitions, so it is not in snapshots. Only the applier changes it.
/// Any thread can read it.
/// </summary>
internal sealed class SetTable
{
    // Several threads add the tasks of a snapshot.
    private readonly Lock _lock = new();
    private readonly Dictionary<string, HashSet<TaskId>> _tasks = new(StringComparer.Ordinal);

    /// <summary>The tasks of a set, in no order.</summary>
    public TaskId[] TasksOf(string set)
    {
        lock (_lock)
            return [.. _tasks.GetValueOrDefault(set) ?? []];
    }

    public void Add(TaskId task, EncodedDefinition definition)
    {
        if (NameIn(definition) is not { } set)
            return;
        lock (_lock)
        {
            if (!_tasks.TryGetValue(set, out var tasks))
                _tasks[set] = tasks = [];
            tasks.Add(task);
        }
    }

    public void Remove(TaskId task, EncodedDefinition definition)
    {
        if (NameIn(definition) is not { } set)
            return;
        lock (_lock)
        {
            if (_tasks[set].Remove(task) && _tasks[set].Count == 0)
                _tasks.Remove(set);
        }
    }

    private static string? NameIn(EncodedDefinition definition) =>
        definition.Set is [_, ..] set ? Encoding.UTF8.GetString(set) : null;
}
