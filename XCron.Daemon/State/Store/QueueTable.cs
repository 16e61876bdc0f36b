using System.Text;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.State.Store;

/// <summary>The queues by name. Only the applier changes the table. Any thread can read it.</summary>
internal sealed class QueueTable
{
    /// <summary>
    /// The highest number of queues. It is limited because each queue is a label in metrics and is checked once a
    /// second.
    /// </summary>
    public const int Most = 1000;

    private const int MostNameBytes = 128;

    // Volatile: both are replaced as a whole if a queue is created or deleted.
    private volatile Dictionary<string, TaskQueue> _queues = new(StringComparer.Ordinal);
    private volatile TaskQueue?[] _numbered = [];

    /// <summary>All queues sorted by name, so that equal states have the same order.</summary>
    public IEnumerable<TaskQueue> All => _queues.Values.OrderBy(static queue => queue.Name, StringComparer.Ordinal);

    public int Count => _queues.Count;

    /// <summary>The queue with this <see cref="TaskQueue.Number"/>, which must exist.</summary>
    public TaskQueue this[int number] => _numbered[number]!;

    public TaskQueue? Find(string name) => _queues.GetValueOrDefault(name);

    /// <summary>The queue that a definition names. Null for the default queue, or if it does not exist.</summary>
    public TaskQueue? Of(EncodedDefinition definition) => TryFind(definition, out var queue) ? queue : null;

    /// <summary>Whether the queue that a definition names exists. The default queue does, and is null.</summary>
    public bool TryFind(EncodedDefinition definition, out TaskQueue? queue)
    {
        queue = null;
        var name = definition.Queue;
        if (name.IsEmpty)
            return true;

        Span<char> text = stackalloc char[MostNameBytes];
        return Encoding.UTF8.TryGetChars(name, text, out var length)
            && _queues.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..length], out queue);
    }

    /// <summary>
    /// Updates the counts after a change of a task. Null means that the task did not exist before, or does not exist
    /// any more.
    /// </summary>
    /// <returns>Whether a long job has freed its slot in a queue that its task has left.</returns>
    public bool CountChanged(TaskRecord? before, TaskRecord? after)
    {
        // First add and then subtract, so that no reader sees a slot as free that is not.
        var added = CountElsewhere(after, 1);
        var isSameQueue = before?.Queue == after?.Queue;
        after?.Queue?.Count(isSameQueue ? before : null, after);
        if (!isSameQueue)
            before?.Queue?.Count(before, null);
        return CountElsewhere(before, -1) > added;
    }

    /// <summary>Adds a queue with the lowest number that is free.</summary>
    public TaskQueue Add(string name, QueueLimits limits)
    {
        TaskQueue?[] numbered = _numbered.Length == Count ? [.. _numbered, null] : [.. _numbered];
        var queue = new TaskQueue(name, Array.IndexOf(numbered, null)) { Limits = limits };
        numbered[queue.Number] = queue;
        Replace(numbered);
        return queue;
    }

    public void Remove(TaskQueue queue) => Replace([.. _numbered.Select(other => other == queue ? null : other)]);

    /// <summary>Returns a table that keeps the present queues under their numbers, even if they are deleted.</summary>
    public QueueTable Copy() => new() { _queues = _queues, _numbered = _numbered };

    /// <summary>Counts the long jobs of a task in the queues that it has left since. Returns their number.</summary>
    private int CountElsewhere(TaskRecord? task, int sign)
    {
        var count = 0;
        foreach (var run in task?.Runs ?? default)
        {
            if (run is not { IsWithWorker: true, Job.Queue: var name } || name == (task!.Queue?.Name ?? ""))
                continue;
            Find(name)?.CountWorkers(sign);
            count++;
        }

        return count;
    }

    private void Replace(TaskQueue?[] numbered)
    {
        _numbered = numbered;
        _queues = numbered.OfType<TaskQueue>().ToDictionary(static queue => queue.Name, StringComparer.Ordinal);
    }
}
