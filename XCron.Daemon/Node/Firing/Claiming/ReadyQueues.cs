using System.Diagnostics;
using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The tasks that are due or will soon be, each in its ready queue. Times are those of the wheel. Only for the thread
/// of the timing loop.
/// </summary>
internal sealed class ReadyQueues(WheelEntries entries, Endpoints endpoints)
{
    private const int ManyReadyQueues = 1024;

    // Invariant: each ready queue has tasks or turns. An index in the list is null if it is on the stack.
    private readonly Dictionary<ReadyKey, ReadyQueue> _byKey = [];
    private readonly List<ReadyQueue?> _byNumber = [];
    private readonly Stack<int> _freeNumbers = [];

    // By the key of their ready queues, with 0 failures. Invariant: none is empty.
    private readonly Dictionary<ReadyKey, RetryReadyQueues> _retryGroups = [];

    // How many tasks of a ready queue become due in a millisecond that is still to come, and these in the order of
    // time.
    private readonly Dictionary<(ReadyQueue ReadyQueue, long DueMs), int> _coming = [];
    private readonly PriorityQueue<ReadyQueue, long> _comingOrder = new();
    private long _nowMs;

    /// <summary>
    /// Has each ready queue with due tasks once, in the order of their turns. It can have some others.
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

    public int DueOf(in ReadyKey key) => Find(key)?.Due ?? 0;

    /// <summary>
    /// Opens a ready queue, which must get a task at once. Null if there are this many ready queues already.
    /// </summary>
    /// <param name="key">No ready queue has it.</param>
    /// <param name="lane">The ready queue takes over one use of its endpoint.</param>
    /// <param name="maxCount">The limit.</param>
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
        return _byKey[key] = _byNumber[number] = ready;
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
        if (Count == 0 || entries.Find(~id) is not (not WheelEntries.None and var handle))
            return null;
        var ready = ReadyQueueOf(handle);
        Remove(ready, handle);
        return ready;
    }

    /// <summary>The ready queues are dropped, and use their endpoints no more.</summary>
    public void ReleaseEndpoints()
    {
        foreach (var ready in _byKey.Values)
            Release(ready);
    }

    /// <summary>
    /// Removes the matching tasks that are not in the ready queue of a queue. This checks every entry.
    /// </summary>
    public void RemoveAll(Func<long, bool> isRemoved)
    {
        List<long> keys = [];
        entries.Find(key => key < 0 && isRemoved(~key) && ReadyQueueOf(entries.Find(key)).Key.Queue is null, keys);
        foreach (var key in keys)
            Remove(~key);
    }

    /// <summary>The ready queue must not be empty.</summary>
    public (long Id, long DueMs) FirstOf(ReadyQueue ready) => (~entries[ready.First].Key, entries[ready.First].DueMs);

    /// <summary>The index of a due task, chosen by chance. The ready queue must have one.</summary>
    public int DrawDue(ReadyQueue ready, Random random)
    {
        // A parent in the heap is due no later than its child, and the root is due.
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
        if (entries[handle].DueMs is var dueMs && dueMs <= _nowMs)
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
        QueuedCount += ready.Key.Endpoint == default ? count : 0;
        if (ready.Due == 0)
            ready.Window?.HeldSinceMs = 0;
        if (ready is not { Due: > 0, IsInRing: false })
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
