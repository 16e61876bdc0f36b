using System.Collections;

namespace XCron.Daemon.State.Tables;

/// <summary>Ended runs, oldest first. A run can be found and taken out by its id at once. Not thread-safe.</summary>
/// <param name="idOf">Null for a run that nobody will look for, which then costs less.</param>
internal sealed class RunQueue<T>(Func<T, (TaskId Task, long Sequence)?> idOf) : IReadOnlyCollection<T>
{
    private readonly LinkedList<T> _runs = new();

    // An id can end twice, for example after a restore.
    private readonly Dictionary<(TaskId, long), LinkedListNode<T>[]> _byId = [];

    // A full queue drops a run for each new one, and so allocates nothing.
    private LinkedListNode<T>? _spare;

    public int Count => _runs.Count;

    public T Oldest => _runs.First!.Value;

    public void Enqueue(T run)
    {
        var node = _spare ?? new(run);
        node.Value = run;
        _spare = null;
        _runs.AddLast(node);
        if (idOf(run) is { } id)
            _byId[id] = [.. Find(id.Task, id.Sequence), node];
    }

    public T Dequeue()
    {
        _spare = _runs.First!;
        _runs.RemoveFirst();
        if (idOf(_spare.Value) is { } id && _byId.Remove(id, out var same) && same.Length > 1)
            _byId[id] = same[1..];
        return _spare.Value;
    }

    /// <summary>The entries of a run, oldest first. Their values can be replaced.</summary>
    public LinkedListNode<T>[] Find(TaskId task, long sequence) => _byId.GetValueOrDefault((task, sequence), []);

    public T[] Remove(TaskId task, long sequence)
    {
        if (!_byId.Remove((task, sequence), out var nodes))
            return [];

        Array.ForEach(nodes, _runs.Remove);
        return Array.ConvertAll(nodes, static node => node.Value);
    }

    public void Clear()
    {
        _runs.Clear();
        _byId.Clear();
    }

    public IEnumerator<T> GetEnumerator() => _runs.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
