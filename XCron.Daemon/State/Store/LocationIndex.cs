using System.Runtime.CompilerServices;

namespace XCron.Daemon.State.Store;

/// <summary>
/// The place of each task's record in a shard, sorted by id. Ids usually rise, so a create appends to the last block,
/// and each task needs 16 bytes. Blocks with inserted entries are at least half full. Not thread-safe.
/// </summary>
/// <remarks>
/// Each entry also has the second before which its task has no run. So the tasks that are due soon are found without
/// reading the others.
/// </remarks>
internal sealed class LocationIndex
{
    /// <summary>A value that is not a valid place.</summary>
    public const uint None = uint.MaxValue;

    private const int BlockEntries = 512;

    // Invariant: no block is empty, and the last id of each block is less than the first one of the next.
    private readonly List<Block> _blocks = [];

    // The entries of a block from the one that was found last, or none after an entry was added or removed. A change
    // finds its task twice, and a burst takes the tasks in the order of their ids. Both then need no search.
    private ArraySegment<Entry> _near;

    public int Count { get; private set; }

    /// <summary>The memory that it takes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The id of the last task, or 0.</summary>
    public TaskId Last => _blocks is [.., var last] ? last.Entries[last.Count - 1].Task : default;

    /// <summary>The task's place, or <see cref="None"/>.</summary>
    public uint Find(TaskId id)
    {
        ref var entry = ref EntryOf(id);
        return Unsafe.IsNullRef(ref entry) ? None : entry.Place;
    }

    /// <summary>Sets the place of a task. Returns the previous place, or <see cref="None"/> for a new task.</summary>
    public uint Set(TaskId id, uint place, long earliestRunMs)
    {
        var changed = new Entry(id, place, (uint)Math.Clamp(earliestRunMs / 1000, 0, uint.MaxValue));
        ref var entry = ref EntryOf(id);
        if (!Unsafe.IsNullRef(ref entry))
        {
            var before = entry.Place;
            entry = changed;
            return before;
        }

        _near = default;
        var number = Math.Max(0, BlockOf(id));
        if (_blocks.Count == 0)
            _blocks.Add(new Block());
        var position = ~_blocks[number].Find(id);
        if (_blocks[number].Count == BlockEntries)
            (number, position) = MakeRoom(number, position);
        Bytes += _blocks[number].Insert(position, changed);
        Count++;
        return None;
    }

    /// <summary>Changes the place of a task that is in the index.</summary>
    public void Move(TaskId id, uint place)
    {
        ref var entry = ref EntryOf(id);
        entry = entry with { Place = place };
    }

    /// <summary>Removes a task. Returns its place, or <see cref="None"/>.</summary>
    public uint Remove(TaskId id)
    {
        var number = BlockOf(id);
        var position = number < 0 ? -1 : _blocks[number].Find(id);
        if (position < 0)
            return None;

        _near = default;
        var place = _blocks[number].Entries[position].Place;
        _blocks[number].RemoveAt(position);
        Count--;
        if (_blocks[number].Count == 0)
            RemoveBlock(number);
        else if (!TryMerge(number))
            TryMerge(number - 1);
        return place;
    }

    /// <summary>
    /// Copies the places of the next tasks after an id that may be due by a time, as many as fit. Advances the id to
    /// the last of them.
    /// </summary>
    public int CopyAfter(ref TaskId after, Span<uint> places, long dueByMs)
    {
        var dueBySecond = dueByMs / 1000;
        var number = Math.Max(0, BlockOf(after));
        var position = _blocks.Count == 0 ? 0 : _blocks[number].Find(after);
        position = position < 0 ? ~position : position + 1;
        var copied = 0;
        for (; number < _blocks.Count; number++, position = 0)
        {
            var rest = _blocks[number].Entries.AsSpan(position, _blocks[number].Count - position);
            foreach (ref readonly var entry in rest)
            {
                if (entry.DueSecond > dueBySecond)
                    continue;
                places[copied++] = entry.Place;
                after = entry.Task;
                if (copied == places.Length)
                    return copied;
            }
        }

        return copied;
    }

    /// <summary>Returns all places, sorted by task id.</summary>
    public uint[] ToArray()
    {
        var places = new uint[Count];
        var copied = 0;
        foreach (var block in _blocks)
        {
            foreach (ref readonly var entry in block.Entries.AsSpan(0, block.Count))
                places[copied++] = entry.Place;
        }

        return places;
    }

    /// <summary>Whether the invariant of the blocks holds.</summary>
    public bool IsSound()
    {
        var lastId = long.MinValue;
        foreach (var block in _blocks)
        {
            if (block.Count == 0 || block.Entries[0].Id <= lastId)
                return false;
            lastId = block.Entries[block.Count - 1].Id;
        }

        return true;
    }

    /// <summary>The entry of a task, or a null reference.</summary>
    private ref Entry EntryOf(TaskId id)
    {
        if (_near is [var last, ..] && last.Task == id)
            return ref _near.AsSpan()[0];
        if (_near is [_, var next, ..] && next.Task == id)
            return ref (_near = _near.Slice(1)).AsSpan()[0];
        if (id.Value > Last.Value)
            return ref Unsafe.NullRef<Entry>();

        var number = BlockOf(id);
        var position = number < 0 ? -1 : _blocks[number].Find(id);
        if (position < 0)
            return ref Unsafe.NullRef<Entry>();
        _near = new ArraySegment<Entry>(_blocks[number].Entries, position, _blocks[number].Count - position);
        return ref _near.AsSpan()[0];
    }

    /// <summary>The last block that starts at or before the id, or -1.</summary>
    private int BlockOf(TaskId id)
    {
        var least = 0;
        var end = _blocks.Count;

        // Most creates and many lookups concern the newest tasks.
        if (end > 0 && _blocks[^1].Entries[0].Id <= id.Value)
            return end - 1;
        while (least < end)
        {
            var middle = (least + end) / 2;
            if (_blocks[middle].Entries[0].Id <= id.Value)
                least = middle + 1;
            else
                end = middle;
        }

        return least - 1;
    }

    /// <summary>Makes room for an entry in a full block.</summary>
    private (int Number, int Position) MakeRoom(int number, int position)
    {
        if (position == BlockEntries)
        {
            // Start a new block after a full one and leave that one full, because ids usually rise.
            if (number + 1 == _blocks.Count || _blocks[number + 1].Count == BlockEntries)
                _blocks.Insert(number + 1, new Block());
            return (number + 1, 0);
        }

        var upper = new Block();
        Bytes += _blocks[number].MoveTo(upper, BlockEntries / 2);
        _blocks.Insert(number + 1, upper);
        return position <= BlockEntries / 2 ? (number, position) : (number + 1, position - (BlockEntries / 2));
    }

    /// <summary>Merges a block with the next one if both fit into one block.</summary>
    private bool TryMerge(int number)
    {
        if (number < 0 || number + 1 >= _blocks.Count
            || _blocks[number].Count + _blocks[number + 1].Count > BlockEntries)
        {
            return false;
        }

        Bytes += _blocks[number + 1].MoveTo(_blocks[number], 0);
        RemoveBlock(number + 1);
        return true;
    }

    private void RemoveBlock(int number)
    {
        Bytes -= _blocks[number].Bytes;
        _blocks.RemoveAt(number);
    }

    private readonly record struct Entry(TaskId Task, uint Place, uint DueSecond)
    {
        public long Id => Task.Value;
    }

    private sealed class Block
    {
        private const int FirstEntries = 8;
        private const int EntryBytes = 16;

        private Entry[] _entries = [];

        public Entry[] Entries => _entries;

        public int Count { get; private set; }

        public long Bytes => (long)_entries.Length * EntryBytes;

        /// <summary>The position of the task, or the complement of the position where it belongs.</summary>
        public int Find(TaskId id)
        {
            var least = 0;
            var end = Count;
            if (end > 0 && _entries[end - 1].Id < id.Value)
                return ~end;
            while (least < end)
            {
                var middle = (least + end) / 2;
                if (_entries[middle].Id < id.Value)
                    least = middle + 1;
                else
                    end = middle;
            }

            return least < Count && _entries[least].Id == id.Value ? least : ~least;
        }

        /// <summary>Returns how many bytes of memory were added, like <see cref="MoveTo"/>.</summary>
        public long Insert(int position, in Entry entry)
        {
            var grown = Reserve(Count + 1);
            if (position < Count)
                _entries.AsSpan(position, Count - position).CopyTo(_entries.AsSpan(position + 1));
            _entries[position] = entry;
            Count++;
            return grown;
        }

        public void RemoveAt(int position)
        {
            _entries.AsSpan(position + 1, Count - position - 1).CopyTo(_entries.AsSpan(position));
            Count--;
        }

        /// <summary>Moves all entries from a position on to the end of another block.</summary>
        public long MoveTo(Block other, int position)
        {
            var moved = _entries.AsSpan(position, Count - position);
            var grown = other.Reserve(other.Count + moved.Length);
            moved.CopyTo(other._entries.AsSpan(other.Count));
            other.Count += moved.Length;
            Count = position;
            return grown;
        }

        private long Reserve(int entries)
        {
            if (entries <= _entries.Length)
                return 0;
            var before = Bytes;
            var twice = Math.Max(FirstEntries, _entries.Length * 2);
            Array.Resize(ref _entries, Math.Min(BlockEntries, Math.Max(entries, twice)));
            return Bytes - before;
        }
    }
}
