using System.Runtime.CompilerServices;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Finds a task in its shard: it maps the task's id to the location of its frame in <see cref="FramePages"/>. It is a
/// list sorted by id, cut into blocks so that an insert moves few entries. Ids usually rise, so a create appends to the
/// last block, and each task needs 22 bytes. Blocks with inserted entries are at least half full. Not thread-safe.
/// </summary>
/// <remarks>
/// Each entry also has the <see cref="ScanKeys"/> of its task. So the tasks that are due soon, periodic, paused or in
/// one queue are found without reading the other tasks.
/// </remarks>
internal sealed class LocationIndex
{
    /// <summary>A value that is not a valid location.</summary>
    public const uint None = uint.MaxValue;

    private const int BlockEntries = IndexBlock.MaxEntries;

    // Invariant: no block is empty, and the last id of each block is less than the first one of the next.
    private readonly List<IndexBlock> _blocks = [];

    // The entry that was found last, and the rest of its block. It is empty after an entry was added or removed. A
    // change looks up its task twice, and a burst takes the tasks in the order of their ids. So the wanted entry is
    // often the first or the second here, and needs no search.
    private ArraySegment<IndexEntry> _cursor;
    private IndexBlock? _cursorBlock;

    public int Count { get; private set; }

    /// <summary>The memory that it takes.</summary>
    public long Bytes { get; private set; }

    /// <summary>All entries, sorted by id.</summary>
    public IEnumerable<ArraySegment<IndexEntry>> Blocks => BlocksFor(new ScanFilter());

    /// <summary>The blocks in which an entry may pass a filter.</summary>
    public IEnumerable<ArraySegment<IndexEntry>> BlocksFor(ScanFilter filter) =>
        from block in _blocks
        where block.MayPass(filter)
        select new ArraySegment<IndexEntry>(block.Entries, 0, block.Count);

    /// <summary>The id of the last task, or 0.</summary>
    public TaskId Last => _blocks is [.., var last] ? last.Entries[last.Count - 1].Task : default;

    /// <summary>The task's location, or <see cref="None"/>.</summary>
    public uint Find(TaskId id)
    {
        ref var entry = ref EntryOf(id);
        return Unsafe.IsNullRef(ref entry) ? None : entry.Location;
    }

    /// <summary>
    /// Sets the location of a task. Returns the previous location, or <see cref="None"/> for a new task.
    /// </summary>
    public uint Set(TaskId id, uint location, ScanKeys keys)
    {
        var changed = new IndexEntry(id, location, keys);
        ref var entry = ref EntryOf(id);
        if (!Unsafe.IsNullRef(ref entry))
        {
            var before = entry.Location;
            _cursorBlock!.NoteChange(changed.Traits);
            entry = changed;
            return before;
        }

        _cursor = default;
        var blockIndex = Math.Max(0, BlockOf(id));
        if (_blocks.Count == 0)
            _blocks.Add(new IndexBlock());
        var position = ~_blocks[blockIndex].Find(id);
        if (_blocks[blockIndex].Count == BlockEntries)
            (blockIndex, position) = MakeRoom(blockIndex, position);
        Bytes += _blocks[blockIndex].Insert(position, changed);
        Count++;
        return None;
    }

    /// <summary>Changes the location of a task that is in the index.</summary>
    public void Move(TaskId id, uint location)
    {
        ref var entry = ref EntryOf(id);
        entry = entry with { Location = location };
    }

    /// <summary>Removes a task. Returns its location, or <see cref="None"/>.</summary>
    public uint Remove(TaskId id)
    {
        var blockIndex = BlockOf(id);
        var position = blockIndex < 0 ? -1 : _blocks[blockIndex].Find(id);
        if (position < 0)
            return None;

        _cursor = default;
        var location = _blocks[blockIndex].Entries[position].Location;
        _blocks[blockIndex].RemoveAt(position);
        Count--;
        if (_blocks[blockIndex].Count == 0)
            RemoveBlock(blockIndex);
        else if (!TryMerge(blockIndex))
            TryMerge(blockIndex - 1);
        return location;
    }

    /// <summary>
    /// Copies the locations of the next tasks after an id that pass a filter, as many as fit. Advances the id to the
    /// last copied task, and returns how many were copied.
    /// </summary>
    public int CopyAfter(ref TaskId after, Span<uint> locations, in ScanFilter filter)
    {
        var lastId = filter.LastId.Value;
        var blockIndex = Math.Max(0, BlockOf(after));
        var position = _blocks.Count == 0 ? 0 : _blocks[blockIndex].Find(after);
        position = position < 0 ? ~position : position + 1;
        var copied = 0;
        for (; blockIndex < _blocks.Count && _blocks[blockIndex].Entries[0].Id <= lastId; blockIndex++, position = 0)
        {
            if (!_blocks[blockIndex].MayPass(filter))
                continue;
            var rest = _blocks[blockIndex].Entries.AsSpan(position, _blocks[blockIndex].Count - position);
            foreach (ref readonly var entry in rest)
            {
                if (entry.Id > lastId)
                    return copied;
                if (!entry.Passes(filter))
                    continue;
                locations[copied++] = entry.Location;
                after = entry.Task;
                if (copied == locations.Length)
                    return copied;
            }
        }

        return copied;
    }

    /// <summary>Whether more than this many tasks after an id pass a filter.</summary>
    public bool HasMore(int tasks, TaskId after, in ScanFilter filter)
    {
        Span<uint> locations = stackalloc uint[64];
        while (tasks >= 0 && CopyAfter(ref after, locations, filter) is > 0 and var found)
            tasks -= found;
        return tasks < 0;
    }

    /// <summary>Returns all locations, sorted by task id.</summary>
    public uint[] ToArray()
    {
        var locations = new uint[Count];
        var copied = 0;
        foreach (var block in _blocks)
        {
            foreach (ref readonly var entry in block.Entries.AsSpan(0, block.Count))
                locations[copied++] = entry.Location;
        }

        return locations;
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
    private ref IndexEntry EntryOf(TaskId id)
    {
        if (_cursor is [var last, ..] && last.Task == id)
            return ref _cursor.AsSpan()[0];
        if (_cursor is [_, var next, ..] && next.Task == id)
            return ref (_cursor = _cursor.Slice(1)).AsSpan()[0];
        if (id.Value > Last.Value)
            return ref Unsafe.NullRef<IndexEntry>();

        var blockIndex = BlockOf(id);
        var position = blockIndex < 0 ? -1 : _blocks[blockIndex].Find(id);
        if (position < 0)
            return ref Unsafe.NullRef<IndexEntry>();
        _cursorBlock = _blocks[blockIndex];
        _cursor = new ArraySegment<IndexEntry>(_cursorBlock.Entries, position, _cursorBlock.Count - position);
        return ref _cursor.AsSpan()[0];
    }

    /// <summary>The last block that starts at or before the id, or -1.</summary>
    private int BlockOf(TaskId id)
    {
        var low = 0;
        var end = _blocks.Count;

        // Most creates and many lookups concern the newest tasks.
        if (end > 0 && _blocks[^1].Entries[0].Id <= id.Value)
            return end - 1;
        while (low < end)
        {
            var middle = (low + end) / 2;
            if (_blocks[middle].Entries[0].Id <= id.Value)
                low = middle + 1;
            else
                end = middle;
        }

        return low - 1;
    }

    /// <summary>Makes room for an entry that belongs in a full block. Returns where to insert the entry.</summary>
    private (int BlockIndex, int Position) MakeRoom(int blockIndex, int position)
    {
        if (position == BlockEntries)
        {
            // Start a new block after a full one and leave that one full, because ids usually rise.
            if (blockIndex + 1 == _blocks.Count || _blocks[blockIndex + 1].Count == BlockEntries)
                _blocks.Insert(blockIndex + 1, new IndexBlock());
            return (blockIndex + 1, 0);
        }

        var upper = new IndexBlock();
        Bytes += _blocks[blockIndex].MoveTo(upper, BlockEntries / 2);
        _blocks.Insert(blockIndex + 1, upper);
        return position <= BlockEntries / 2
            ? (blockIndex, position)
            : (blockIndex + 1, position - (BlockEntries / 2));
    }

    /// <summary>Merges a block with the next one if both fit into one block.</summary>
    private bool TryMerge(int blockIndex)
    {
        if (blockIndex < 0 || blockIndex + 1 >= _blocks.Count
            || _blocks[blockIndex].Count + _blocks[blockIndex + 1].Count > BlockEntries)
        {
            return false;
        }

        Bytes += _blocks[blockIndex + 1].MoveTo(_blocks[blockIndex], 0);
        RemoveBlock(blockIndex + 1);
        return true;
    }

    private void RemoveBlock(int blockIndex)
    {
        Bytes -= _blocks[blockIndex].Bytes;
        _blocks.RemoveAt(blockIndex);
    }
}
