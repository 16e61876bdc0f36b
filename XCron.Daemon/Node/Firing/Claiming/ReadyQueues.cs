using System.Diagnostics;
using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// All tasks of this session that are due or will soon be, each in its <see cref="ReadyQueue"/>. This opens and closes
/// the ready queues, and counts their due tasks. Times are those of the wheel. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// The tasks are stored in the entries of the timing wheel. A timer of the wheel has the task's id as its key, and a
/// task in a ready queue has ~id, which is negative. Such an entry is in no list of the wheel, so its field Previous
/// holds the number of its ready queue.
/// </remarks>
internal sealed class ReadyQueues(WheelEntries entries, Endpoints endpoints)
{
    private const int ManyReadyQueues = 1024;

    // Invariant: each ready queue has tasks, or tasks that are being claimed. _byNumber is null at free numbers.
    private readonly Dictionary<ReadyKey, ReadyQueue> _byKey = [];
    private readonly List<ReadyQueue?> _byNumber = [];
    private readonly Stack<int> _freeNumbers = [];

    // By the key of their ready queues, with 0 failures. Invariant: none is empty.
    private readonly Dictionary<ReadyKey, RetryReadyQueues> _retryGroups = [];

    // How many tasks of a ready queue become due in each future millisecond. _comingOrder sorts them by time.
    private readonly Dictionary<(ReadyQueue ReadyQueue, long DueMs), int> _coming = [];
    private readonly PriorityQueue<ReadyQueue, long> _comingOrder = new();
    private long _nowMs;

    /// <summary>
    /// The order in which ready queues are served. Each one with due tasks is here once. One that has lost its due
    /// tasks stays until it is visited.
    /// </summary>
    public Queue<ReadyQueue> Ring { get; } = [];

    /// <summary>The number of tasks, due or not.</summary>
    public int Count { get; private set; }

    public int DueCount { get; private set; }

    /// <summary>Those of the due tasks that wait for a queue with limits.</summary>
    public int QueuedCount { get; private set; }

    public long NextDueMs => _comingOrder.TryPeek(out _, out var dueMs) ? dueMs : long.MaxValue;

    public void Advance(long nowMs)
    {
        _nowMs = nowMs;
        while (_comingOrder.TryPeek(out var ready, out var dueMs) && dueMs <= nowMs)
        {
            _comingOrder.Dequeue();
            _coming.Remove((ready, dueMs), out var count);
            AddDue(ready, count);
        }

        if (_byKey.Count == 0 && _byNumber.Count > ManyReadyQueues)
            Shrink();
    }

    public ReadyQueue? Find(in ReadyKey key) => _byKey.GetValueOrDefault(key);

    /// <summary>
    /// Opens a ready queue for a new key. It must get a task at once, and takes over the caller's use of the lane.
    /// Returns null if there are already <paramref name="maxCount"/> ready queues.
    /// </summary>
    public ReadyQueue? TryOpen(in ReadyKey key, Lane? lane, long maxCount)
    {
        if (_byKey.Count >= maxCount)
            return null;
        if (!_freeNumbers.TryPop(out var number))
        {
            number = _byNumber.Count;
            _byNumber.Add(null);
        }

        Debug.Assert(_byNumber[number] is null && _byKey.Count + _freeNumbers.Count == _byNumber.Count - 1);
        key.Queue?.ReadyQueueCount += 1;
        var ready = new ReadyQueue(number, key, lane) { Group = key.Kind == ReadyKind.Retry ? GroupOf(key) : null };
        ready.Group?.Add(ready);
        _byNumber[number] = ready;
        _byKey[key] = ready;
        return ready;
    }

    /// <summary>Adds a task that is in no ready queue.</summary>
    public void Add(ReadyQueue ready, long id, long dueMs)
    {
        ready.Add(entries, entries.Take(~id, dueMs));
        Count++;
        if (dueMs <= _nowMs)
        {
            AddDue(ready, 1);
            return;
        }

        CollectionsMarshal.GetValueRefOrAddDefault(_coming, (ready, dueMs), out var isKnown)++;
        if (!isKnown)
            _comingOrder.Enqueue(ready, dueMs);
    }

    /// <summary>Removes a task, and returns its ready queue. Null if it is in none.</summary>
    public ReadyQueue? Remove(long id)
    {
        var handle = Count == 0 ? WheelEntries.None : entries.Find(~id);
        if (handle == WheelEntries.None)
            return null;
        var ready = ReadyQueueOf(handle);
        Remove(ready, handle);
        return ready;
    }

    /// <summary>Call this before all ready queues are dropped, so that their endpoints can be forgotten.</summary>
    public void ReleaseEndpoints()
    {
        foreach (var ready in _byKey.Values)
            Release(ready);
    }

    /// <summary>Removes the matching tasks, except those of named queues. This checks every entry.</summary>
    public void RemoveAll(Func<long, bool> isRemoved)
    {
        List<long> keys = [];

        // Only the negative keys are tasks in ready queues.
        entries.Find(key => key < 0 && isRemoved(~key) && ReadyQueueOf(entries.Find(key)).Key.Queue is null, keys);
        foreach (var key in keys)
            Remove(~key);
    }

    /// <summary>The ready queue must not be empty.</summary>
    public (long Id, long DueMs) FirstOf(ReadyQueue ready) => (~entries[ready.First].Key, entries[ready.First].DueMs);

    /// <summary>The index of a due task, chosen by chance. The ready queue must have one.</summary>
    public int DrawDue(ReadyQueue ready, Random random)
    {
        // If the drawn task is not due yet, climb to its parents in the heap. They are due no later, and the root is
        // due.
        var index = random.Next(ready.Count);
        while (entries[ready[index]].DueMs > _nowMs)
            index = (index - 1) / 2;
        return index;
    }

    /// <summary>Takes a task out of its ready queue, by default the first. <see cref="EndTurn"/> must follow.</summary>
    public (long Id, long DueMs) BeginTurn(ReadyQueue ready, int index = 0)
    {
        var handle = ready[index];
        var taken = entries[handle];
        ready.Turns++;
        Remove(ready, handle);
        return (~taken.Key, taken.DueMs);
    }

    public void EndTurn(ReadyQueue ready)
    {
        ready.Turns--;
        CloseIfIdle(ready);
    }

    private ReadyQueue ReadyQueueOf(int handle) => _byNumber[entries[handle].Previous]!;

    private RetryReadyQueues GroupOf(in ReadyKey key) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_retryGroups, key with { Failures = 0 }, out _) ??= new();

    private void Remove(ReadyQueue ready, int handle)
    {
        var dueMs = entries[handle].DueMs;
        if (dueMs <= _nowMs)
            AddDue(ready, -1);
        else
            _coming[(ready, dueMs)]--;
        ready.Remove(entries, handle);
        entries.Release(handle);
        Count--;
        CloseIfIdle(ready);
    }

    private void CloseIfIdle(ReadyQueue ready)
    {
        if (ready.Count + ready.Turns > 0)
            return;
        _byKey.Remove(ready.Key);
        _byNumber[ready.Number] = null;
        _freeNumbers.Push(ready.Number);
        ready.Key.Queue?.ReadyQueueCount -= 1;
        ready.Group?.Remove(ready);
        if (ready.Group is { IsEmpty: true })
            _retryGroups.Remove(ready.Key with { Failures = 0 });
        Release(ready);
    }

    private void Release(ReadyQueue ready)
    {
        if (ready.Lane is { } lane)
            endpoints.Release(lane);
    }

    private void AddDue(ReadyQueue ready, int count)
    {
        ready.Due += count;
        ready.Group?.Due += count;
        ready.Key.Queue?.Due += count;
        DueCount += count;
        var isOfQueueWithLimits = ready.Key.Endpoint == default;
        if (isOfQueueWithLimits)
            QueuedCount += count;

        // Without due tasks, nothing waits for the target any more.
        if (ready.Due == 0)
            ready.Window?.HeldSinceMs = 0;
        if (ready.Due <= 0 || ready.IsInRing)
            return;
        ready.IsInRing = true;
        Ring.Enqueue(ready);
    }

    /// <summary>Frees the memory of a burst with many targets.</summary>
    private void Shrink()
    {
        _byNumber.Clear();
        _freeNumbers.Clear();
        _byNumber.TrimExcess();
        _freeNumbers.TrimExcess();
        _byKey.TrimExcess();
        _retryGroups.TrimExcess();
        _coming.TrimExcess();
        _comingOrder.TrimExcess();
        Ring.TrimExcess();
    }
}
