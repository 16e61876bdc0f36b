using System.Collections;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// A queue of ended runs, oldest first, in which a run can also be found and removed by its id in constant time.
/// <see cref="FailureLog"/> and the list of recent runs use it. Not thread-safe.
/// </summary>
/// <param name="idOf">
/// Returns the id of a run, or null if nobody will search for the run. That saves its indexing.
/// </param>
internal sealed class EndedRunList<T>(Func<T, (TaskId Task, long Sequence)?> idOf) : IReadOnlyCollection<T>
{
    private readonly LinkedList<T> _runs = new();

    // An id can end twice, for example after a restore.
    private readonly Dictionary<(TaskId, long), LinkedListNode<T>[]> _byId = [];

    // The node of the last dequeued run. A full queue drops a run for each new run, and reuses its node.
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

        // The dequeued run is the oldest entry of its id. Any later entries of the id stay in the index.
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
