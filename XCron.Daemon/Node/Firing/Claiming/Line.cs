using XCron.Daemon.Basics.Timing;
using XCron.Daemon.Node.Firing.Sending;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The tasks that wait for the same endpoint or queue: a binary heap by time and id. Only <see cref="Lines"/> adds and
/// removes tasks.
/// </summary>
/// <remarks>
/// A task is an entry of <see cref="WheelEntries"/>, and so takes the memory that its timer had, and four bytes here.
/// Its Key is the complement of its id, Previous is the number of its line, and Next is its index in the heap.
/// </remarks>
internal sealed class Line(int number, LineKey key, Lane? lane)
{
    /// <summary>Tasks that have just come are at the end of the heap, so only so many are searched for the newest.
    /// </summary>
    private const int MaxSearched = 65_536;

    private int[] _heap = new int[2];

    public int Number => number;

    public LineKey Key => key;

    /// <summary>Null unless the line is of an endpoint.</summary>
    public Lane? Lane => lane;

    public int Count { get; private set; }

    /// <summary>How many of its tasks are due. These are the first ones.</summary>
    public int Due { get; set; }

    /// <summary>How many tasks have had their turn, and are being claimed.</summary>
    public int Turns { get; set; }

    public bool IsInRing { get; set; }

    /// <summary>Null until its target has more runs than places.</summary>
    public TargetWindow? Window { get; set; }

    /// <summary>The entry of the first task. The line must not be empty.</summary>
    public int First => _heap[0];

    /// <summary>The entry of the last task that is due. The line must have one.</summary>
    public int FindNewest(WheelEntries entries, long nowMs)
    {
        var newest = First;
        for (var index = Math.Max(1, Count - MaxSearched); index < Count; index++)
        {
            if (entries[_heap[index]].DueMs <= nowMs && IsBefore(entries[newest], entries[_heap[index]]))
                newest = _heap[index];
        }

        return newest;
    }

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
        var (gap, last) = (entries[handle].Next, _heap[--Count]);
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

    private void Rise(WheelEntries entries, int gap, int handle)
    {
        for (; gap > 0 && IsBefore(entries[handle], entries[_heap[(gap - 1) / 2]]); gap = (gap - 1) / 2)
            Put(entries, gap, _heap[(gap - 1) / 2]);
        Put(entries, gap, handle);
    }

    private void Put(WheelEntries entries, int index, int handle) =>
        (_heap[index], entries[handle].Next) = (handle, index);
}

/// <summary>What the tasks of a line wait for.</summary>
/// <param name="Queue">The queue whose limits apply, or null.</param>
/// <param name="Endpoint">Default in the line of a queue with limits, which keeps its order across endpoints.</param>
/// <param name="NeedsPlace">False for claims that must not wait until other attempts have ended.</param>
/// <param name="Kind">Which runs these are.</param>
internal readonly record struct LineKey(QueueTurns? Queue, EndpointId Endpoint, bool NeedsPlace, LineKind Kind);

internal enum LineKind
{
    Plain,

    /// <summary>Retries of one-time tasks that wait for no pace.</summary>
    Retry,

    /// <summary>With retry.for: runs that have waited in a paced line until their time was over.</summary>
    TooLate,

    /// <summary>With retry.for: runs that were never tried.</summary>
    PacedFirst,

    /// <summary>With retry.for: retries. They go after the first attempts.</summary>
    PacedRetry,

    /// <summary>Retries that have used half of their time. They go first, or a backlog could let them fail.</summary>
    PacedUrgent,
}

internal static class LineKinds
{
    public static bool IsPaced(this LineKind kind) => kind >= LineKind.PacedFirst;
}
