using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State.Rules;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The tasks that are due, or soon will be, and wait for the same endpoint or named queue. This is a binary heap by
/// time and id. Only <see cref="ReadyQueues"/> adds and removes tasks.
/// </summary>
/// <remarks>
/// A task is a <see cref="WheelEntry"/>, so it reuses the memory of its timer. The heap has only the four-byte handle
/// of that entry in <see cref="WheelEntries"/>. The entry's fields mean something else here than on the wheel: its Key
/// is ~id, which is negative and so differs from the key of a timer. Its Previous is the number of its ready queue, and
/// its Next is its index in the heap.
/// </remarks>
internal sealed class ReadyQueue(int number, ReadyKey key, Lane? lane)
{
    private int[] _heap = new int[2];

    public int Number => number;

    /// <summary>What its tasks wait for.</summary>
    public ReadyKey Key => key;

    /// <summary>Null unless the ready queue is of an endpoint.</summary>
    public Lane? Lane => lane;

    /// <summary>
    /// For the kind <see cref="ReadyKind.Retry"/>: the ready queues that share its budget. Else null.
    /// </summary>
    public RetryReadyQueues? Group { get; init; }

    public int Count { get; private set; }

    /// <summary>How many of its tasks are due. These are the first ones.</summary>
    public int Due { get; set; }

    /// <summary>How many tasks have had their turn, and are being claimed.</summary>
    public int Turns { get; set; }

    /// <summary>Whether it is in <see cref="ReadyQueues.Ring"/>.</summary>
    public bool IsInRing { get; set; }

    /// <summary>Null until its target has more runs than slots.</summary>
    public TargetWindow? Window { get; set; }

    /// <summary>The handle of the first task. The ready queue must not be empty.</summary>
    public int First => _heap[0];

    /// <summary>The handle at an index of the heap.</summary>
    public int this[int index] => _heap[index];

    public void Add(WheelEntries entries, int handle)
    {
        if (Count == _heap.Length)
            Array.Resize(ref _heap, 2 * Count);
        entries[handle].Previous = number;
        Rise(entries, Count++, handle);
    }

    public void Remove(WheelEntries entries, int handle)
    {
        // The gap sinks to a leaf, and the last entry rises from there. That takes half the usual comparisons.
        var gap = entries[handle].Next;
        var last = _heap[--Count];
        if (gap == Count)
            return;
        for (var child = (2 * gap) + 1; child < Count; child = (2 * gap) + 1)
        {
            if (child + 1 < Count && IsBefore(entries[_heap[child + 1]], entries[_heap[child]]))
                child++;
            Put(entries, gap, _heap[child]);
            gap = child;
        }

        Rise(entries, gap, last);
    }

    private static bool IsBefore(in WheelEntry one, in WheelEntry other) =>
        one.DueMs != other.DueMs ? one.DueMs < other.DueMs : ~one.Key < ~other.Key;

    /// <summary>Moves the gap, a free index of the heap, up until the task fits there, and puts the task in.</summary>
    private void Rise(WheelEntries entries, int gap, int handle)
    {
        for (; gap > 0 && IsBefore(entries[handle], entries[_heap[(gap - 1) / 2]]); gap = (gap - 1) / 2)
            Put(entries, gap, _heap[(gap - 1) / 2]);
        Put(entries, gap, handle);
    }

    private void Put(WheelEntries entries, int index, int handle)
    {
        _heap[index] = handle;
        entries[handle].Next = index;
    }
}

/// <summary>What the tasks of a ready queue wait for.</summary>
/// <param name="Queue">The queue whose limits apply, or null.</param>
/// <param name="Endpoint">Default in the ready queue of a queue with limits, which keeps its order across
/// endpoints.</param>
/// <param name="NeedsSlot">False for claims that must not wait until other attempts have ended.</param>
/// <param name="Kind">Which runs these are.</param>
/// <param name="Failures">For the kind <see cref="ReadyKind.Retry"/>: how many attempts each has failed.</param>
internal readonly record struct ReadyKey(
    QueueTurns? Queue, EndpointId Endpoint, bool NeedsSlot, ReadyKind Kind, int Failures = 0)
{
    /// <summary>The ready queue of a named queue with limits. It has all runs that need no retry budget.</summary>
    public static ReadyKey OfQueue(QueueTurns queue, bool needsSlot) => new(queue, default, needsSlot, ReadyKind.Plain);
}

internal enum ReadyKind
{
    /// <summary>Everything that has no other kind.</summary>
    Plain,

    /// <summary>
    /// Retries of one-time tasks that need no budget: the task has no retry.for, a person has brought the retry
    /// forward, or a lost owner has already claimed it.
    /// </summary>
    PlainRetry,

    /// <summary>First attempts of tasks with retry.for. The kinds below also belong to such tasks.</summary>
    First,

    /// <summary>Runs that have waited for a slot until their deadline. They fail.</summary>
    TooLate,

    /// <summary>Retries. Most go after the first attempts, as far as their budget allows.</summary>
    Retry,

    /// <summary>Retries whose <see cref="LastAttempt"/> is due.</summary>
    Last,
}

internal static class ReadyKinds
{
    public static bool UsesBudget(this ReadyKind kind) => kind is ReadyKind.Retry or ReadyKind.Last;

    /// <summary>Whether its late runs count for runs_late. The others count for runs_retrying, or fail.</summary>
    public static bool CanBeLate(this ReadyKind kind) => kind is ReadyKind.Plain or ReadyKind.First;
}
