using System.Diagnostics;
using System.Runtime.InteropServices;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Finds tasks by name. To save memory, it holds only a hash of each name and the id of the task. A lookup compares the
/// name with that in the task's record. The index is split into parts by hash, so that the growth of one large table
/// does not delay the applier. Only the applier and the loading of a snapshot change the index. Any thread can read it.
/// Hashes differ in each process, so the order of the entries has no meaning.
/// </summary>
/// <remarks>Always take the lock of a part before the lock of a shard.</remarks>
internal sealed class NameIndex
{
    private const int PartCount = 256;

    private readonly TaskStore _tasks;
    private readonly Part[] _parts = new Part[PartCount];

    // The sum over all parts. A part never shrinks.
    private long _bytes;

    public NameIndex(TaskStore tasks)
    {
        _tasks = tasks;
        for (var part = 0; part < _parts.Length; part++)
            _parts[part] = new Part();
    }

    /// <summary>The memory that it takes.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    public TaskId? Find(ReadOnlySpan<byte> name)
    {
        var hash = HashOf(name);
        var part = PartOf(hash);
        lock (part.Lock)
            return Find(part, hash, name);
    }

    /// <summary>Adds the name of a task whose record exists.</summary>
    /// <returns>The task that already has this name, or null.</returns>
    public TaskId? TryAdd(ReadOnlySpan<byte> name, TaskId id)
    {
        var hash = HashOf(name);
        var part = PartOf(hash);
        lock (part.Lock)
        {
            if (Find(part, hash, name) is { } holder)
                return holder;
            var otherPartsBytes = _bytes - part.Ids.Bytes;
            part.Ids.Add(hash, id);
            Volatile.Write(ref _bytes, otherPartsBytes + part.Ids.Bytes);
            return null;
        }
    }

    /// <summary>Adds a name that is free.</summary>
    public void Add(ReadOnlySpan<byte> name, TaskId id)
    {
        if (TryAdd(name, id) is { } holder)
            throw new InvalidOperationException($"The name of task {id} is that of task {holder}.");
    }

    public void Remove(ReadOnlySpan<byte> name, TaskId id)
    {
        var hash = HashOf(name);
        var part = PartOf(hash);
        lock (part.Lock)
            part.Ids.Remove(hash, id);
    }

    private TaskId? Find(Part part, uint hash, ReadOnlySpan<byte> name)
    {
        for (var position = -1; part.Ids.Next(hash, ref position, out var id);)
        {
            if (_tasks.HasName(id, name))
                return id;
        }

        return null;
    }

    private static uint HashOf(ReadOnlySpan<byte> name)
    {
        var hash = new HashCode();
        hash.AddBytes(name);
        return (uint)hash.ToHashCode();
    }

    /// <summary>Uses the lowest bits, because the highest ones decide the position in the part.</summary>
    private Part PartOf(uint hash) => _parts[hash % PartCount];

    private sealed class Part
    {
        public Lock Lock { get; } = new();

        public HashIndex Ids { get; } = new();
    }
}

/// <summary>
/// A hash table from a 32-bit hash to task ids. The caller must check whether a found id is the right one. Uses open
/// addressing with linear probing. After it has grown, at least 64 % of the slots are used. Not thread-safe.
/// </summary>
internal sealed class HashIndex
{
    // The hash of an empty slot. A real hash of 0 is stored as 1.
    private const uint Empty = 0;
    private const int MinSlots = 8;
    private const int SlotBytes = 12;

    // The home of a hash is the slot where its search begins. Invariant: at least one slot is empty, and there is no
    // empty slot between the home of a hash and its position.
    private Slot[] _slots = [];

    public int Count { get; private set; }

    /// <summary>The memory that it takes.</summary>
    public long Bytes => (long)_slots.Length * SlotBytes;

    /// <summary>Finds the next id with a hash. Start with a position of -1. Do not continue after a change.</summary>
    public bool Next(uint hash, ref int position, out TaskId id)
    {
        id = default;
        if (Count == 0)
            return false;
        hash = Math.Max(hash, 1);
        for (position = position < 0 ? HomeOf(hash) : Following(position); _slots[position].Hash != Empty;
            position = Following(position))
        {
            if (_slots[position].Hash != hash)
                continue;
            id = _slots[position].Id;
            return true;
        }

        return false;
    }

    public void Add(uint hash, TaskId id)
    {
        // Grows by a quarter when 80 % of the slots are used. Afterwards, 64 % are used.
        if ((Count + 1L) * 5 > _slots.Length * 4L)
            Resize(Math.Max(MinSlots, _slots.Length + (_slots.Length / 4)));
        Insert(new Slot { Hash = Math.Max(hash, 1), Id = id });
        Count++;
        Debug.Assert(Count < _slots.Length, "a slot is empty");
    }

    /// <summary>Removes an id with a hash. False if it does not exist.</summary>
    public bool Remove(uint hash, TaskId id)
    {
        for (var position = -1; Next(hash, ref position, out var found);)
        {
            if (found != id)
                continue;
            FillGap(position);
            Count--;
            return true;
        }

        return false;
    }

    /// <summary>Empties a slot. Later entries move into the gap if that brings them closer to their home.</summary>
    private void FillGap(int position)
    {
        for (var next = Following(position); _slots[next].Hash != Empty; next = Following(next))
        {
            // The entry stays if its home is between the gap and the entry. The table is a ring, so the second case is
            // for a range that wraps around its end.
            var home = HomeOf(_slots[next].Hash);
            var stays = position <= next ? position < home && home <= next : position < home || home <= next;
            if (stays)
                continue;
            _slots[position] = _slots[next];
            position = next;
        }

        _slots[position] = default;
    }

    private void Resize(int slots)
    {
        var old = _slots;
        _slots = new Slot[slots];
        foreach (ref readonly var slot in old.AsSpan())
        {
            if (slot.Hash != Empty)
                Insert(in slot);
        }
    }

    private void Insert(in Slot slot)
    {
        var position = HomeOf(slot.Hash);
        while (_slots[position].Hash != Empty)
            position = Following(position);
        _slots[position] = slot;
    }

    /// <summary>Scales the hash to the table: a hash in the middle of all 32-bit values has the middle slot.</summary>
    private int HomeOf(uint hash) => (int)(((ulong)hash * (uint)_slots.Length) >> 32);

    private int Following(int position) => position + 1 == _slots.Length ? 0 : position + 1;

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private struct Slot
    {
        public uint Hash;
        public TaskId Id;
    }
}
