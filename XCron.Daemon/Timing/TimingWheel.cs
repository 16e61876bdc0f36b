using System.Numerics;
using System.Runtime.InteropServices;

namespace XCron.Daemon.Timing;

/// <summary>
/// A hierarchical timing wheel (Varghese and Lauck 1987, scheme 7) with seven levels of 64 slots. A slot of level 0
/// covers one millisecond. A slot of every higher level covers as much time as the whole level below it, so the top
/// level covers 139 years. Entries that are due even later wait in its last slot and are placed again from there. The
/// level of an entry is the highest six-bit digit in which its due time differs from the wheel's position. When the
/// position enters the slot, the entry moves to a lower level. The wheel has no clock and no thread of its own. Not
/// thread-safe.
/// </summary>
internal sealed class TimingWheel
{
    private const int LevelBits = 6;
    private const int SlotsPerLevel = 1 << LevelBits;
    private const int TopLevel = 6;
    private const int TopShift = TopLevel * LevelBits;
    private const int None = WheelEntries.None;

    private readonly WheelEntries _entries = new();
    private readonly OverdueHeap _overdue;

    // Invariant: all occupied slots begin after NowMs.
    private readonly ulong[] _occupied = new ulong[TopLevel + 1];
    private readonly int[] _first = new int[(TopLevel + 1) * SlotsPerLevel];
    private readonly int[] _last = new int[(TopLevel + 1) * SlotsPerLevel];

    /// <param name="nowMs">The wheel's first position, in Unix milliseconds.</param>
    public TimingWheel(long nowMs)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(nowMs);
        _overdue = new OverdueHeap(_entries);
        Array.Fill(_first, None);
        Array.Fill(_last, None);
        NowMs = nowMs;
    }

    public int Count => _entries.Count;

    /// <summary>
    /// The wheel's position, which is the latest time passed to <see cref="Advance"/>. It never goes back.
    /// </summary>
    public long NowMs { get; private set; }

    /// <summary>
    /// Sets the timer of a key and replaces an existing one. If it is already due, it expires at the next <see
    /// cref="Advance"/>.
    /// </summary>
    public void Set(long key, long dueMs)
    {
        Cancel(key);
        var handle = _entries.Take(key, dueMs);
        if (dueMs <= NowMs)
            _overdue.Add(handle);
        else
            Place(handle, dueMs);
    }

    /// <summary>Cancels the timer of a key. Returns false if it has none.</summary>
    public bool Cancel(long key)
    {
        var handle = _entries.Find(key);
        if (handle == None)
            return false;

        if (_entries[handle].Previous == WheelEntry.InHeap)
            _overdue.Remove(handle);
        else
            Unlink(handle);
        _entries.Release(handle);
        return true;
    }

    /// <summary>Cancels the timers of all matching keys. This checks every timer.</summary>
    public void CancelAll(Func<long, bool> isCancelled)
    {
        var keys = new List<long>();
        _entries.Find(isCancelled, keys);
        foreach (var key in keys)
            Cancel(key);
    }

    /// <summary>
    /// Returns the earliest time at which <see cref="Advance"/> has something to do: entries expire, or move to a lower
    /// level. It is never later than the earliest due time. Returns long.MaxValue if the wheel is empty.
    /// </summary>
    public long NextExpiryMs() => Math.Min(_overdue.EarliestDueMs, FindNextSlot(out _));

    /// <summary>
    /// Removes all entries due at or before <paramref name="nowMs"/> and appends their keys in the order of their due
    /// times. The cost does not depend on the time that has passed. If <paramref name="nowMs"/> is before <see
    /// cref="NowMs"/> because the clock was set back, only entries expire that were added since then and are due.
    /// </summary>
    public void Advance(long nowMs, List<long> expiredKeys)
    {
        // Overdue entries are due at or before NowMs, and therefore before all entries in the slots.
        while (_overdue.EarliestDueMs <= nowMs && !_overdue.IsEmpty)
        {
            var handle = _overdue.EarliestHandle;
            expiredKeys.Add(_entries[handle].Key);
            _overdue.Remove(handle);
            _entries.Release(handle);
        }

        while (true)
        {
            var startMs = FindNextSlot(out var slot);
            if (slot == None || startMs > nowMs)
                break;

            NowMs = startMs;
            if (slot < SlotsPerLevel)
                Expire(slot, expiredKeys);
            else
                MoveDown(slot);
        }

        NowMs = Math.Max(NowMs, nowMs);
    }

    /// <summary>
    /// Finds the occupied slot that begins first. It is in the lowest level with any entries, because a whole level
    /// lies within one slot of the level above, and therefore before all other slots there.
    /// </summary>
    private long FindNextSlot(out int slot)
    {
        for (var level = 0; level < TopLevel; level++)
        {
            if (_occupied[level] == 0)
                continue;

            var digit = BitOperations.TrailingZeroCount(_occupied[level]);
            var shift = level * LevelBits;
            slot = level * SlotsPerLevel + digit;
            return (NowMs >> (shift + LevelBits) << (shift + LevelBits)) | ((long)digit << shift);
        }

        if (_occupied[TopLevel] == 0)
        {
            slot = None;
            return long.MaxValue;
        }

        // The top level is circular, so start at its current slot.
        var turn = NowMs >> TopShift;
        turn += BitOperations.TrailingZeroCount(BitOperations.RotateRight(_occupied[TopLevel], (int)turn));
        slot = TopSlot(turn);
        return turn << TopShift;
    }

    /// <summary>Keys that are due in the same millisecond are sorted, so that the older task runs first.</summary>
    private void Expire(int slot, List<long> expiredKeys)
    {
        var first = expiredKeys.Count;
        for (var handle = TakeAll(slot); handle >= 0;)
        {
            ref var entry = ref _entries[handle];
            var next = entry.Next;
            expiredKeys.Add(entry.Key);
            _entries.Release(handle);
            handle = next;
        }

        CollectionsMarshal.AsSpan(expiredKeys)[first..].Sort();
    }

    private void MoveDown(int slot)
    {
        for (var handle = TakeAll(slot); handle >= 0;)
        {
            ref var entry = ref _entries[handle];
            var next = entry.Next;
            Place(handle, entry.DueMs);
            handle = next;
        }
    }

    /// <summary>Puts an entry that is due at or after <see cref="NowMs"/> into its slot.</summary>
    private void Place(int handle, long dueMs)
    {
        var level = BitOperations.Log2((ulong)(dueMs ^ NowMs) | 1) / LevelBits;
        if (level < TopLevel)
            Append(level * SlotsPerLevel + (int)(dueMs >> (level * LevelBits) & (SlotsPerLevel - 1)), handle);
        else
            Append(TopSlot(Math.Min(dueMs >> TopShift, (NowMs >> TopShift) + SlotsPerLevel - 1)), handle);
    }

    private static int TopSlot(long turn) => TopLevel * SlotsPerLevel + (int)(turn & (SlotsPerLevel - 1));

    /// <summary>Appends an entry to the end of a slot. Most slots are then already sorted by key.</summary>
    private void Append(int slot, int handle)
    {
        ref var entry = ref _entries[handle];
        entry.Next = ~slot;
        var last = _last[slot];
        _last[slot] = handle;
        if (last == None)
        {
            entry.Previous = ~slot;
            _first[slot] = handle;
            _occupied[slot / SlotsPerLevel] |= 1UL << (slot % SlotsPerLevel);
            return;
        }

        entry.Previous = last;
        _entries[last].Next = handle;
    }

    private void Unlink(int handle)
    {
        ref var entry = ref _entries[handle];
        var (previous, next) = (entry.Previous, entry.Next);
        if (previous >= 0)
            _entries[previous].Next = next;
        else
            _first[~previous] = Math.Max(next, None);
        if (next >= 0)
            _entries[next].Previous = previous;
        else
            _last[~next] = Math.Max(previous, None);
        if (previous < 0 && next < 0)
            MarkEmpty(~previous);
    }

    /// <summary>Empties the slot and returns its first entry, which is linked to the others.</summary>
    private int TakeAll(int slot)
    {
        var first = _first[slot];
        _first[slot] = None;
        _last[slot] = None;
        MarkEmpty(slot);
        return first;
    }

    private void MarkEmpty(int slot) => _occupied[slot / SlotsPerLevel] &= ~(1UL << (slot % SlotsPerLevel));
}
