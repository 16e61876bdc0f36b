using System.Text;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Holds all tasks in memory, in 256 shards that each have their own lock. A task is kept as encoded bytes, its
/// <em>frame</em>, and is decoded to a <see cref="TaskRecord"/> when somebody reads it. Only large tasks are kept as
/// objects. Only the applier changes the store. Any thread can read it.
/// </summary>
/// <remarks>
/// A <em>freeze</em> is a view of all tasks at one moment (<see cref="FrozenTasks"/>). It copies nothing at first. The
/// index of a shard is copied only before the shard's next change, if the freeze still needs that shard.
/// </remarks>
internal sealed class TaskStore
{
    private readonly TaskShard[] _shards = new TaskShard[ShardId.Count];
    private readonly Lock _freezesLock = new();

    // Volatile: read by the applier for each change, and replaced when a freeze ends. Almost always empty.
    private volatile FrozenTasks[] _freezes = [];

    // The sum over all shards. Written by the applier, read by any thread.
    private long _shardBytes;

    public TaskStore()
    {
        for (var shard = 0; shard < _shards.Length; shard++)
            _shards[shard] = new TaskShard(new ShardId(shard), this);
        Names = new NameIndex(this);
    }

    public NameIndex Names { get; }

    /// <summary>Stored tasks refer to these queues. So a queue can only be removed when it has no tasks.</summary>
    public QueueTable Queues { get; } = new();

    /// <summary>The number of tasks. Exact on the applier's thread.</summary>
    public int Count
    {
        get
        {
            var count = 0;
            foreach (var shard in _shards)
                count += shard.Count;
            return count;
        }
    }

    /// <summary>The memory of all tasks, including names and indexes.</summary>
    public long Bytes => Names.Bytes + Volatile.Read(ref _shardBytes);

    public TaskRecord? Find(TaskId id) => ShardOf(id).Find(id);

    public TaskRecord? FindByName(string name)
    {
        // The task may have been deleted or renamed between the two reads.
        var utf8 = Encoding.UTF8.GetBytes(name);
        var record = Names.Find(utf8) is { } id ? Find(id) : null;
        return record is not null && record.Definition.Utf8Name.SequenceEqual(utf8)
            ? record
            : null;
    }

    /// <summary>Whether the task exists and has this name.</summary>
    public bool HasName(TaskId id, ReadOnlySpan<byte> name) => ShardOf(id).HasName(id, name);

    /// <summary>Whether the invariants hold for the shard's index, and for the cached record of this task.</summary>
    public bool IsSoundAt(TaskId id) => ShardOf(id).IsSoundAt(id);

    /// <summary>
    /// Copies the frames of the next tasks after an id that may be due by a time, as many as fit. Returns the number of
    /// copied bytes. If not even the first frame fits, returns the bitwise complement of its length.
    /// </summary>
    public int CopyFrames(ShardId shard, TaskId after, Span<byte> frames, long dueByMs, bool onlyPeriodic) =>
        _shards[shard.Value].CopyFrames(after, frames, dueByMs, onlyPeriodic);

    public void Put(TaskRecord record) => ShardOf(record.Id).Put(record, _freezes);

    public void Remove(TaskId id) => ShardOf(id).Remove(id, _freezes);

    /// <summary>Adds a frame from a snapshot. False if its id is not higher than all others in the shard.</summary>
    public bool TryAppend(TaskId id, ReadOnlySpan<byte> frame, TaskQueue? queue, ScanKeys keys) =>
        ShardOf(id).TryAppend(id, frame, queue, keys);

    /// <summary>
    /// Freezes all tasks as they are now, until the result is disposed. Can be called from any thread. A change in
    /// progress may or may not be included. The number of tasks is exact only on the applier's thread.
    /// </summary>
    public FrozenTasks Freeze()
    {
        var freeze = new FrozenTasks(this, _shards, Count);
        lock (_freezesLock)
            _freezes = [.. _freezes, freeze];
        return freeze;
    }

    /// <summary>Stops keeping data for a freeze. Only <see cref="FrozenTasks.Dispose"/> calls this.</summary>
    public void End(FrozenTasks freeze)
    {
        lock (_freezesLock)
            _freezes = [.. _freezes.Where(other => other != freeze)];
    }

    /// <summary>Adds to the memory of all shards. A shard calls this when it has grown or shrunk.</summary>
    public void CountBytes(long more) => Volatile.Write(ref _shardBytes, _shardBytes + more);

    private TaskShard ShardOf(TaskId id) => _shards[ShardId.Of(id).Value];
}

/// <summary>
/// One of the 256 shards of a <see cref="TaskStore"/>, with its lock. The pages hold the frames of its tasks, and the
/// index says at which location in the pages each task is.
/// </summary>
internal sealed class TaskShard(ShardId shard, TaskStore store)
{
    private readonly Lock _lock = new();
    private readonly LocationIndex _locations = new();
    private readonly FramePages _pages = new(store.Queues);

    // A cache of decoded records, for some tasks with an attempt in progress. The pages have these tasks too.
    private readonly ClaimedRecords _claimed = new();

    // Written under the lock, read without it.
    private int _count;

    // The memory of this shard that is included in the store's sum.
    private long _bytes;

    public int Count => Volatile.Read(ref _count);

    public TaskRecord? Find(TaskId id)
    {
        // Read this under the lock, because the page can be reused soon.
        lock (_lock)
        {
            if (_claimed.Find(id) is { } record)
                return record;
            var location = _locations.Find(id);
            return location == LocationIndex.None ? null : _pages[location].ToRecord();
        }
    }

    public bool HasName(TaskId id, ReadOnlySpan<byte> name)
    {
        lock (_lock)
        {
            var location = _locations.Find(id);
            return location != LocationIndex.None
                && _pages[location].Definition.Utf8Name.SequenceEqual(name);
        }
    }

    public bool IsSoundAt(TaskId id)
    {
        lock (_lock)
        {
            if (!_locations.IsSound())
                return false;
            if (_claimed.Find(id) is not { } cached)
                return true;

            var location = _locations.Find(id);
            return location != LocationIndex.None && cached == _pages[location].ToRecord();
        }
    }

    public int CopyFrames(TaskId after, Span<byte> frames, long dueByMs, bool onlyPeriodic)
    {
        Span<uint> locations = stackalloc uint[64];
        var copied = 0;
        lock (_lock)
        {
            while (true)
            {
                var count = _locations.CopyAfter(ref after, locations, dueByMs, onlyPeriodic);
                foreach (var location in locations[..count])
                {
                    var frameBytes = _pages[location].CopyTo(frames[copied..]);
                    if (frameBytes > frames.Length - copied)
                        return copied == 0 ? ~frameBytes : copied;
                    copied += frameBytes;
                }

                if (count < locations.Length)
                    return copied;
            }
        }
    }

    public void Put(TaskRecord record, ReadOnlySpan<FrozenTasks> freezes)
    {
        lock (_lock)
        {
            CopyForFreezes(freezes);
            _claimed.Put(record);
            var before = _locations.Set(record.Id, _pages.Add(record), ScanKeys.Of(record));
            if (before != LocationIndex.None)
                Drop(before);
            PublishCountAndBytes();
        }
    }

    public void Remove(TaskId id, ReadOnlySpan<FrozenTasks> freezes)
    {
        lock (_lock)
        {
            CopyForFreezes(freezes);
            _claimed.Remove(id);
            var location = _locations.Remove(id);
            if (location != LocationIndex.None)
                Drop(location);
            PublishCountAndBytes();
        }
    }

    /// <summary>Adds a frame. False if its id is not higher than all others.</summary>
    public bool TryAppend(TaskId id, ReadOnlySpan<byte> frame, TaskQueue? queue, ScanKeys keys)
    {
        lock (_lock)
        {
            if (id.CompareTo(_locations.Last) <= 0)
                return false;
            _locations.Set(id, _pages.Add(frame, queue), keys);
            PublishCountAndBytes();
            return true;
        }
    }

    /// <summary>The shard as it was when it was frozen. Can be taken only once.</summary>
    public FrozenShard Take(FrozenTasks freeze)
    {
        lock (_lock)
            return freeze.TakeKept(shard) ?? Copy();
    }

    /// <summary>Releases the data of a freeze that was not taken.</summary>
    public void Forget(FrozenTasks freeze)
    {
        lock (_lock)
            freeze.Forget(shard);
    }

    /// <summary>
    /// Before a change: gives a copy of the shard to each freeze that still needs the shard as it is.
    /// </summary>
    private void CopyForFreezes(ReadOnlySpan<FrozenTasks> freezes)
    {
        foreach (var freeze in freezes)
        {
            if (freeze.Needs(shard))
                freeze.Keep(shard, Copy());
        }
    }

    private FrozenShard Copy() => new(_locations.ToArray(), _pages.Hold());

    /// <summary>Marks a frame as outdated. If too much of the pages is outdated, the worst page is compacted.</summary>
    private void Drop(uint location)
    {
        _pages.Drop(location);
        var page = _pages.FindPageToCompact();
        if (page >= 0)
            Compact(page);
    }

    /// <summary>Moves all frames that are in use out of a page, so that the page can be freed.</summary>
    private void Compact(int page)
    {
        for (var offset = 0; _pages.Next(page, ref offset, out var location, out var stored);)
        {
            // Only frames in the index are in use. Others are old versions of a task, or belong to a deleted one.
            var id = PackedFrame.IsPacked(stored) ? PackedFrame.IdOf(stored) : TaskFrame.IdOf(stored);
            if (_locations.Find(id) == location)
                _locations.Move(id, _pages.Move(location, stored));
        }
    }

    private void PublishCountAndBytes()
    {
        Volatile.Write(ref _count, _locations.Count);
        var bytes = _locations.Bytes + _pages.Bytes;
        store.CountBytes(bytes - _bytes);
        _bytes = bytes;
    }
}
