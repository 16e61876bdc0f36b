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
    public const int MaxQueues = 1000;

    private const int MaxNameBytes = 128;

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

    /// <summary>
    /// Whether the queue that a definition names exists. For the default queue, this returns true and null.
    /// </summary>
    public bool TryFind(EncodedDefinition definition, out TaskQueue? queue)
    {
        queue = null;
        var name = definition.Queue;
        if (name.IsEmpty)
            return true;

        Span<char> text = stackalloc char[MaxNameBytes];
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
        var jobsAfter = CountJobsInFormerQueues(after, sign: 1);
        if (before?.Queue == after?.Queue)
        {
            after?.Queue?.Count(before, after);
        }
        else
        {
            after?.Queue?.Count(before: null, after);
            before?.Queue?.Count(before, after: null);
        }

        var jobsBefore = CountJobsInFormerQueues(before, sign: -1);
        return jobsBefore > jobsAfter;
    }

    /// <summary>Adds a queue with the lowest number that is free.</summary>
    public TaskQueue Add(string name, QueueLimits limits)
    {
        // A null in the array is a free number. If no number is free, the array gets one more.
        TaskQueue?[] numbered = _numbered.Length == Count ? [.. _numbered, null] : [.. _numbered];
        var queue = new TaskQueue(name, Array.IndexOf(numbered, null)) { Limits = limits };
        numbered[queue.Number] = queue;
        Replace(numbered);
        return queue;
    }

    public void Remove(TaskQueue queue) => Replace([.. _numbered.Select(other => other == queue ? null : other)]);

    /// <summary>Returns a table that keeps the present queues under their numbers, even if they are deleted.</summary>
    public QueueTable Copy() => new() { _queues = _queues, _numbered = _numbered };

    /// <summary>
    /// A long job keeps its slot in the queue where it started, even if an update moves its task to another queue. This
    /// adds such slots to their queues (sign 1) or subtracts them (sign -1). Returns the number of these jobs.
    /// </summary>
    private int CountJobsInFormerQueues(TaskRecord? task, int sign)
    {
        var count = 0;
        foreach (var run in task?.Runs ?? default)
        {
            if (run is not { IsWithWorker: true, Job: { } job })
                continue;

            var currentQueue = task!.Queue?.Name ?? "";
            if (job.Queue == currentQueue)
                continue;
            Find(job.Queue)?.CountWorkers(sign);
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
