using System.Diagnostics;
using System.Numerics;

namespace XCron.Daemon.Platform.Timing;

/// <summary>
/// A hierarchical timing wheel (Varghese and Lauck 1987, scheme 7) with seven levels of 64 slots. A slot of level 0
/// covers one millisecond. A slot of every higher level covers as much time as the whole level below it, so the top
/// level covers 139 years. Entries that are due even later wait in its last slot and are placed again from there. The
/// level of an entry is the highest six-bit digit in which its due time differs from the wheel's position. When the
/// position enters the slot, the entry moves to a lower level. The wheel has no clock and no thread of its own. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// A slot is emptied step by step, so a million entries in one slot do not hold up the caller.
/// </remarks>
internal sealed class TimingWheel
{
    private const int LevelBits = 6;
    private const int SlotsPerLevel = 1 << LevelBits;
    private const int TopLevel = 6;
    private const int TopShift = TopLevel * LevelBits;
    private const int None = WheelEntries.None;

    /// <summary>The slot for entries that the position has reached. They expire, or move to a lower level.</summary>
    private const int Reached = (TopLevel + 1) * SlotsPerLevel;

    private readonly WheelEntries _entries;

    // One bit for each slot that has entries. Invariant: all occupied slots of the levels begin after the position.
    private readonly ulong[] _occupied = new ulong[(Reached / SlotsPerLevel) + 1];

    // Each slot is a doubly linked list. At both ends, the link is ~slot, which is negative. So an entry can be
    // unlinked without knowing its slot.
    private readonly int[] _first = new int[Reached + 1];
    private readonly int[] _last = new int[Reached + 1];

    // It never goes back.
    private long _positionMs;

    /// <param name="nowMs">The wheel's first position, in Unix milliseconds.</param>
    /// <param name="entries">Where it keeps its timers. Others may keep entries with negative keys there.</param>
    public TimingWheel(long nowMs, WheelEntries? entries = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(nowMs);
        _entries = entries ?? new WheelEntries();
        Array.Fill(_first, None);
        Array.Fill(_last, None);
        _positionMs = nowMs;
    }

    public int Count { get; private set; }

    /// <summary>
    /// Sets the timer of a key and replaces an existing one. If it is already due, it expires at the next <see
    /// cref="Advance"/>.
    /// </summary>
    public void Set(long key, long dueMs)
    {
        Cancel(key);
        var handle = _entries.Take(key, dueMs);
        Count++;
        if (dueMs <= _positionMs)
            Append(Reached, handle);
        else
            Place(handle, dueMs);
    }

    /// <summary>Cancels the timer of a key. Returns false if it has none.</summary>
    public bool Cancel(long key)
    {
        var handle = _entries.Find(key);
        if (handle != None)
            Remove(handle);
        return handle != None;
    }

    /// <summary>Cancels the timers of all matching keys. This checks every timer.</summary>
    public void CancelAll(Func<long, bool> isCancelled)
    {
        var keys = new List<long>();
        _entries.Find(key => key >= 0 && isCancelled(key), keys);
        foreach (var key in keys)
            Cancel(key);
    }

    /// <summary>
    /// Returns the earliest time at which <see cref="Advance"/> has something to do: entries expire, or move to a lower
    /// level. It is never later than the earliest due time. Returns long.MaxValue if the wheel is empty.
    /// </summary>
    public long NextExpiryMs() => _first[Reached] != None ? _positionMs : FindNextSlot(out _);

    /// <summary>
    /// Removes the entries that are due at or before <paramref name="nowMs"/>, and appends their keys in the order of
    /// their due times. One that was due when it was set counts as due at that time. The cost does not depend on the
    /// time that has passed.
    /// </summary>
    /// <param name="nowMs">Must not go back; see <see cref="WheelClock"/>.</param>
    /// <param name="expiredKeys">Gets the keys.</param>
    /// <param name="maxSteps">How many entries may expire or move to a lower level.</param>
    /// <returns>Whether more is left to do.</returns>
    public bool Advance(long nowMs, List<long> expiredKeys, int maxSteps = int.MaxValue)
    {
        for (; _first[Reached] != None || ReachNextSlot(nowMs); maxSteps--)
        {
            if (maxSteps == 0)
                return true;
            var handle = _first[Reached];
            ref var entry = ref _entries[handle];
            if (entry.DueMs <= _positionMs)
            {
                expiredKeys.Add(entry.Key);
                Remove(handle);
            }
            else
            {
                Unlink(handle);
                Place(handle, entry.DueMs);
            }
        }

        return false;
    }

    /// <summary>Moves the position to the next occupied slot. False if it stops at this time before that.</summary>
    private bool ReachNextSlot(long nowMs)
    {
        var startMs = FindNextSlot(out var slot);
        Debug.Assert(slot == None || startMs > _positionMs, "occupied slots begin after the position");
        _positionMs = Math.Max(_positionMs, Math.Min(startMs, nowMs));
        if (slot == None || startMs > nowMs)
            return false;

        // The whole list of the slot becomes the list of Reached, which is empty here.
        _first[Reached] = _first[slot];
        _last[Reached] = _last[slot];
        _entries[_first[slot]].Previous = _entries[_last[slot]].Next = ~Reached;
        _first[slot] = _last[slot] = None;
        MarkEmpty(slot);
        return true;
    }

    private void Remove(int handle)
    {
        Unlink(handle);
        _entries.Release(handle);
        Count--;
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

            // The slot begins at the position's higher digits, followed by the slot's digit and zeros.
            return (_positionMs >> (shift + LevelBits) << (shift + LevelBits)) | ((long)digit << shift);
        }

        if (_occupied[TopLevel] == 0)
        {
            slot = None;
            return long.MaxValue;
        }

        // The top level is circular. slotsSince1970 counts its slots without wrapping around: first up to the position,
        // and then on to the next occupied slot. The rotation moves the bit of the position's slot to bit 0.
        var slotsSince1970 = _positionMs >> TopShift;
        var occupiedFromPosition = BitOperations.RotateRight(_occupied[TopLevel], (int)slotsSince1970);
        slotsSince1970 += BitOperations.TrailingZeroCount(occupiedFromPosition);
        slot = TopSlot(slotsSince1970);
        return slotsSince1970 << TopShift;
    }

    /// <summary>Puts an entry that is due at or after the position into its slot.</summary>
    private void Place(int handle, long dueMs)
    {
        // The highest bit in which the two times differ gives the level, and the due time's digit of that level gives
        // the slot. In the circular top level, an entry is placed at most 63 slots ahead of the position.
        var level = BitOperations.Log2((ulong)(dueMs ^ _positionMs) | 1) / LevelBits;
        if (level < TopLevel)
            Append(level * SlotsPerLevel + (int)(dueMs >> (level * LevelBits) & (SlotsPerLevel - 1)), handle);
        else
            Append(TopSlot(Math.Min(dueMs >> TopShift, (_positionMs >> TopShift) + SlotsPerLevel - 1)), handle);
    }

    private static int TopSlot(long slotsSince1970) =>
        TopLevel * SlotsPerLevel + (int)(slotsSince1970 & (SlotsPerLevel - 1));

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
        var previous = entry.Previous;
        var next = entry.Next;

        // If the neighbour is the other end of the list, its link is negative, and Math.Max turns it into None.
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

    private void MarkEmpty(int slot) => _occupied[slot / SlotsPerLevel] &= ~(1UL << (slot % SlotsPerLevel));
}
