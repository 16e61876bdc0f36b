using System.Diagnostics;
using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The tasks that are due or will soon be, each in its line. Times are those of the wheel. Only for the thread of the
/// timing loop.
/// </summary>
internal sealed class Lines(WheelEntries entries, Endpoints endpoints)
{
    private const int ManyLines = 1024;

    // Invariant: each line has tasks or turns. An index in the list is null if it is on the stack.
    private readonly Dictionary<LineKey, Line> _lines = [];
    private readonly List<Line?> _byNumber = [];
    private readonly Stack<int> _freeNumbers = [];

    // By the key of their lines, with 0 failures. Invariant: none is empty.
    private readonly Dictionary<LineKey, RetryLines> _retryGroups = [];

    // How many tasks of a line become due in a millisecond that is still to come, and these in the order of time.
    private readonly Dictionary<(Line Line, long DueMs), int> _coming = [];
    private readonly PriorityQueue<Line, long> _comingOrder = new();
    private long _nowMs;

    /// <summary>Has each line with due tasks once, in the order of their turns. It can have some others.</summary>
    public Queue<Line> Ring { get; } = [];

    /// <summary>The number of tasks, due or not.</summary>
    public int Count { get; private set; }

    public int DueCount { get; private set; }

    /// <summary>Those of the due tasks that wait for a queue with limits.</summary>
    public int QueuedCount { get; private set; }

    public long NextDueMs => _comingOrder.TryPeek(out _, out var dueMs) ? dueMs : long.MaxValue;

    public void Advance(long nowMs)
    {
        _nowMs = nowMs;
        while (_comingOrder.TryPeek(out var line, out var dueMs) && dueMs <= nowMs)
        {
            _comingOrder.Dequeue();
            _coming.Remove((line, dueMs), out var count);
            AddDue(line, count);
        }

        if (_lines.Count == 0 && _byNumber.Count > ManyLines)
            Shrink();
    }

    public Line? Find(in LineKey key) => _lines.GetValueOrDefault(key);

    public int DueOf(in LineKey key) => Find(key)?.Due ?? 0;

    /// <summary>Opens a line, which must get a task at once. Null if there are this many lines already.</summary>
    /// <param name="key">No line has it.</param>
    /// <param name="lane">The line takes over one use of its endpoint.</param>
    /// <param name="maxLines">The limit.</param>
    public Line? TryOpen(in LineKey key, Lane? lane, long maxLines)
    {
        if (_lines.Count >= maxLines)
            return null;
        if (!_freeNumbers.TryPop(out var number))
        {
            number = _byNumber.Count;
            _byNumber.Add(null);
        }

        Debug.Assert(_byNumber[number] is null && _lines.Count + _freeNumbers.Count == _byNumber.Count - 1);
        key.Queue?.Lines += 1;
        var line = new Line(number, key, lane) { Group = key.Kind == LineKind.Retry ? GroupOf(key) : null };
        line.Group?.Add(line);
        return _lines[key] = _byNumber[number] = line;
    }

    /// <summary>Adds a task that is in no line.</summary>
    public void Add(Line line, long id, long dueMs)
    {
        line.Add(entries, entries.Take(~id, dueMs));
        Count++;
        if (dueMs <= _nowMs)
        {
            AddDue(line, 1);
            return;
        }

        CollectionsMarshal.GetValueRefOrAddDefault(_coming, (line, dueMs), out var isKnown)++;
        if (!isKnown)
            _comingOrder.Enqueue(line, dueMs);
    }

    /// <summary>Removes a task, and returns its line. Null if it is in none.</summary>
    public Line? Remove(long id)
    {
        if (Count == 0 || entries.Find(~id) is not (not WheelEntries.None and var handle))
            return null;
        var line = LineOf(handle);
        Remove(line, handle);
        return line;
    }

    /// <summary>The lines are dropped, and use their endpoints no more.</summary>
    public void ReleaseEndpoints()
    {
        foreach (var line in _lines.Values)
            Release(line);
    }

    /// <summary>Removes the matching tasks that are not in the line of a queue. This checks every entry.</summary>
    public void RemoveAll(Func<long, bool> isRemoved)
    {
        List<long> keys = [];
        entries.Find(key => key < 0 && isRemoved(~key) && LineOf(entries.Find(key)).Key.Queue is null, keys);
        foreach (var key in keys)
            Remove(~key);
    }

    /// <summary>The line must not be empty.</summary>
    public (long Id, long DueMs) FirstOf(Line line) => (~entries[line.First].Key, entries[line.First].DueMs);

    /// <summary>The index of a due task, chosen by chance. The line must have one.</summary>
    public int DrawDue(Line line, Random random)
    {
        // A parent in the heap is due no later than its child, and the root is due.
        var index = random.Next(line.Count);
        while (entries[line[index]].DueMs > _nowMs)
            index = (index - 1) / 2;
        return index;
    }

    /// <summary>Takes a task out of its line, by default the first. <see cref="EndTurn"/> must follow.</summary>
    public (long Id, long DueMs) BeginTurn(Line line, int index = 0)
    {
        var handle = line[index];
        var taken = entries[handle];
        line.Turns++;
        Remove(line, handle);
        return (~taken.Key, taken.DueMs);
    }

    public void EndTurn(Line line)
    {
        line.Turns--;
        CloseIfIdle(line);
    }

    private Line LineOf(int handle) => _byNumber[entries[handle].Previous]!;

    private RetryLines GroupOf(in LineKey key) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_retryGroups, key with { Failures = 0 }, out _) ??= new();

    private void Remove(Line line, int handle)
    {
        if (entries[handle].DueMs is var dueMs && dueMs <= _nowMs)
            AddDue(line, -1);
        else
            _coming[(line, dueMs)]--;
        line.Remove(entries, handle);
        entries.Release(handle);
        Count--;
        CloseIfIdle(line);
    }

    private void CloseIfIdle(Line line)
    {
        if (line.Count + line.Turns > 0)
            return;
        _lines.Remove(line.Key);
        _byNumber[line.Number] = null;
        _freeNumbers.Push(line.Number);
        line.Key.Queue?.Lines -= 1;
        line.Group?.Remove(line);
        if (line.Group is { IsEmpty: true })
            _retryGroups.Remove(line.Key with { Failures = 0 });
        Release(line);
    }

    private void Release(Line line)
    {
        if (line.Lane is { } lane)
            endpoints.Release(lane);
    }

    private void AddDue(Line line, int count)
    {
        line.Due += count;
        line.Group?.Due += count;
        line.Key.Queue?.Due += count;
        DueCount += count;
        QueuedCount += line.Key.Endpoint == default ? count : 0;
        if (line.Due == 0)
            line.Window?.HeldSinceMs = 0;
        if (line is not { Due: > 0, IsInRing: false })
            return;
        line.IsInRing = true;
        Ring.Enqueue(line);
    }

    /// <summary>Frees the memory of a burst with many targets.</summary>
    private void Shrink()
    {
        _byNumber.Clear();
        _freeNumbers.Clear();
        _byNumber.TrimExcess();
        _freeNumbers.TrimExcess();
        _lines.TrimExcess();
        _retryGroups.TrimExcess();
        _coming.TrimExcess();
        _comingOrder.TrimExcess();
        Ring.TrimExcess();
    }
}
