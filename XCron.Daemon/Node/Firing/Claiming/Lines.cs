using System.Diagnostics;
using System.Runtime.InteropServices;
using XCron.Daemon.Basics.Timing;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The tasks that are due or will soon be, each in its line. Times are those of the wheel. Only for the thread of the
/// timing loop.
/// </summary>
internal sealed class Lines(WheelEntries entries)
{
    private const int ManyLines = 1024;

    // Invariant: each line has tasks or turns. An index in the list is null if it is on the stack.
    private readonly Dictionary<LineKey, Line> _lines = [];
    private readonly List<Line?> _byNumber = [];
    private readonly Stack<int> _freeNumbers = [];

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

    /// <summary>Adds a task that is in no line. False if that would need more than this many lines.</summary>
    public bool TryAdd(long id, in LineKey key, long dueMs, long maxLines)
    {
        if (!_lines.TryGetValue(key, out var line))
        {
            if (_lines.Count >= maxLines)
                return false;
            line = Open(key);
        }

        line.Add(entries, entries.Take(~id, dueMs));
        Count++;
        if (dueMs <= _nowMs)
        {
            AddDue(line, 1);
            return true;
        }

        CollectionsMarshal.GetValueRefOrAddDefault(_coming, (line, dueMs), out var isKnown)++;
        if (!isKnown)
            _comingOrder.Enqueue(line, dueMs);
        return true;
    }

    /// <summary>Removes a task if it is in a line.</summary>
    public void Remove(long id)
    {
        if (Count > 0 && entries.Find(~id) is not WheelEntries.None and var handle)
            Remove(LineOf(handle), handle);
    }

    /// <summary>Removes the matching tasks that are not in the line of a queue. This checks every entry.</summary>
    public void RemoveAll(Func<long, bool> isRemoved)
    {
        List<long> keys = [];
        entries.Find(key => key < 0 && isRemoved(~key) && LineOf(entries.Find(key)).Key.Queue is null, keys);
        foreach (var key in keys)
            Remove(~key);
    }

    /// <summary>Takes the first due task out of its line. <see cref="EndTurn"/> must follow.</summary>
    public (long Id, long DueMs) BeginTurn(Line line)
    {
        var first = entries[line.First];
        line.Turns++;
        Remove(line, line.First);
        return (~first.Key, first.DueMs);
    }

    public void EndTurn(Line line)
    {
        line.Turns--;
        CloseIfIdle(line);
    }

    /// <summary>Since when the oldest task has been due that waits for no queue. The maximum for none.</summary>
    public long OldestDueMs()
    {
        var oldestMs = long.MaxValue;
        foreach (var line in Ring)
        {
            if (line is { Due: > 0, Key.Queue: null })
                oldestMs = Math.Min(oldestMs, entries[line.First].DueMs);
        }

        return oldestMs;
    }

    private Line LineOf(int handle) => _byNumber[entries[handle].Previous]!;

    private Line Open(in LineKey key)
    {
        if (!_freeNumbers.TryPop(out var number))
        {
            number = _byNumber.Count;
            _byNumber.Add(null);
        }

        Debug.Assert(_byNumber[number] is null && _lines.Count + _freeNumbers.Count == _byNumber.Count - 1);
        key.Queue?.Lines += 1;
        return _lines[key] = _byNumber[number] = new Line(number, key);
    }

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
    }

    private void AddDue(Line line, int count)
    {
        line.Due += count;
        line.Key.Queue?.Due += count;
        DueCount += count;
        QueuedCount += line.Key.Target == default ? count : 0;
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
        _coming.TrimExcess();
        _comingOrder.TrimExcess();
        Ring.TrimExcess();
    }
}
