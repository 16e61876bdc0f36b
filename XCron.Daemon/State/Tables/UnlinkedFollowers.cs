using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The followers that no predecessor knows, by the name that they follow. Only an import makes such tasks. The table
/// follows from the tasks, so it is not in snapshots. Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class UnlinkedFollowers
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, HashSet<TaskId>> _followers = new(StringComparer.Ordinal);

    // Written under the lock. Every create reads it without the lock.
    private volatile int _count;

    public int Count => _count;

    /// <summary>The names that they follow, sorted.</summary>
    public string[] Names()
    {
        lock (_lock)
            return [.. _followers.Keys.Order(StringComparer.Ordinal)];
    }

    /// <summary>All of them, in no order.</summary>
    public TaskId[] All()
    {
        lock (_lock)
            return [.. _followers.Values.SelectMany(static some => some)];
    }

    /// <summary>Those that follow this name, sorted.</summary>
    public TaskId[] Of(string name)
    {
        lock (_lock)
            return _followers.TryGetValue(name, out var followers) ? [.. followers.Order()] : [];
    }

    public int CountOf(string name)
    {
        lock (_lock)
            return _followers.GetValueOrDefault(name)?.Count ?? 0;
    }

    public bool Contains(string name, TaskId follower)
    {
        lock (_lock)
            return _followers.GetValueOrDefault(name)?.Contains(follower) == true;
    }

    public bool Contains(TaskRecord task) => _count > 0 && NameAfter(task) is { } name && Contains(name, task.Id);

    public void Add(TaskRecord follower)
    {
        if (NameAfter(follower) is not { } name)
            return;
        lock (_lock)
        {
            if (!_followers.TryGetValue(name, out var followers))
                _followers[name] = followers = [];
            _count += followers.Add(follower.Id) ? 1 : 0;
        }
    }

    /// <summary>Does nothing for a task that is not in the table.</summary>
    public void Remove(TaskRecord task)
    {
        if (_count == 0 || NameAfter(task) is not { } name)
            return;
        lock (_lock)
        {
            if (!_followers.TryGetValue(name, out var followers) || !followers.Remove(task.Id))
                return;
            _count--;
            if (followers.Count == 0)
                _followers.Remove(name);
        }
    }

    private static string? NameAfter(TaskRecord task) =>
        task.IsFollower ? task.Definition.After?.Name : null;
}
