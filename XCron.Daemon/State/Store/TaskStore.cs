using System.Text;

namespace XCron.Daemon.State.Store;

/// <summary>
/// All tasks as bytes in 256 shards, each with its own lock. Only large tasks are objects. Only the applier changes
/// the store. Any thread can read it. A freeze copies nothing at first. The index of a shard is copied only before its
/// next change, if the frozen state is still needed.
/// </summary>
internal sealed class TaskStore
{
    private readonly TaskShard[] _shards = new TaskShard[ShardId.Count];
    private readonly Lock _freezing = new();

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

    /// <summary>Whether the invariants of the shard hold where it has, or had, this task.</summary>
    public bool IsSoundAt(TaskId id) => ShardOf(id).IsSoundAt(id);

    /// <summary>See <c>ITaskReader.CopyFrames</c>.</summary>
    public int CopyFrames(ShardId shard, TaskId after, Span<byte> frames, long dueByMs) =>
        _shards[shard.Value].CopyFrames(after, frames, dueByMs);

    public void Put(TaskRecord record) => ShardOf(record.Id).Put(record, _freezes);

    public void Remove(TaskId id) => ShardOf(id).Remove(id, _freezes);

    /// <summary>Adds a frame from a snapshot. False if its id is not higher than all others in the shard.</summary>
    public bool TryAppend(TaskId id, ReadOnlySpan<byte> frame, TaskQueue? queue, long earliestRunMs) =>
        ShardOf(id).TryAppend(id, frame, queue, earliestRunMs);

    /// <summary>
    /// Freezes all tasks as they are now, until the result is disposed. Can be called from any thread. A change in
    /// progress may or may not be included. The number of tasks is exact only on the applier's thread.
    /// </summary>
    public FrozenTasks Freeze()
    {
        var freeze = new FrozenTasks(this, _shards, Count);
        lock (_freezing)
            _freezes = [.. _freezes, freeze];
        return freeze;
    }

    /// <summary>For <see cref="FrozenTasks.Dispose"/>.</summary>
    public void End(FrozenTasks freeze)
    {
        lock (_freezing)
            _freezes = [.. _freezes.Where(other => other != freeze)];
    }

    /// <summary>For a shard whose memory has changed.</summary>
    public void CountBytes(long more) => Volatile.Write(ref _shardBytes, _shardBytes + more);

    private TaskShard ShardOf(TaskId id) => _shards[ShardId.Of(id).Value];
}

/// <summary>One of the 256 shards with its lock. Creates records when they are needed.</summary>
internal sealed class TaskShard(ShardId shard, TaskStore store)
{
    private readonly Lock _lock = new();
    private readonly LocationIndex _places = new();
    private readonly FramePages _pages = new(store.Queues);
    private readonly ClaimedRecords _claimed = new();

    // Written under the lock, read without it.
    private int _count;

    // What the store has counted for this shard.
    private long _bytes;

    public int Count => Volatile.Read(ref _count);

    public TaskRecord? Find(TaskId id)
    {
        // Read this under the lock, because the page can be reused soon.
        lock (_lock)
        {
            if (_claimed.Find(id) is { } record)
                return record;
            var place = _places.Find(id);
            return place == LocationIndex.None ? null : _pages[place].ToRecord();
        }
    }

    public bool HasName(TaskId id, ReadOnlySpan<byte> name)
    {
        lock (_lock)
        {
            var place = _places.Find(id);
            return place != LocationIndex.None
                && _pages[place].Definition.Utf8Name.SequenceEqual(name);
        }
    }

    public bool IsSoundAt(TaskId id)
    {
        lock (_lock)
        {
            return _places.IsSound() && (_claimed.Find(id) is not { } cached
                || (_places.Find(id) is not LocationIndex.None and var place && cached == _pages[place].ToRecord()));
        }
    }

    public int CopyFrames(TaskId after, Span<byte> frames, long dueByMs)
    {
        Span<uint> places = stackalloc uint[64];
        var copied = 0;
        lock (_lock)
        {
            while (true)
            {
                var count = _places.CopyAfter(ref after, places, dueByMs);
                foreach (var place in places[..count])
                {
                    var frameBytes = _pages[place].CopyTo(frames[copied..]);
                    if (frameBytes > frames.Length - copied)
                        return copied == 0 ? ~frameBytes : copied;
                    copied += frameBytes;
                }

                if (count < places.Length)
                    return copied;
            }
        }
    }

    public void Put(TaskRecord record, ReadOnlySpan<FrozenTasks> freezes)
    {
        lock (_lock)
        {
            Keep(freezes);
            _claimed.Put(record);
            var before = _places.Set(record.Id, _pages.Add(record), TaskFrame.EarliestRunOf(record));
            if (before != LocationIndex.None)
                Drop(before);
            ShowFigures();
        }
    }

    public void Remove(TaskId id, ReadOnlySpan<FrozenTasks> freezes)
    {
        lock (_lock)
        {
            Keep(freezes);
            _claimed.Remove(id);
            var place = _places.Remove(id);
            if (place != LocationIndex.None)
                Drop(place);
            ShowFigures();
        }
    }

    /// <summary>Adds a frame. False if its id is not higher than all others.</summary>
    public bool TryAppend(TaskId id, ReadOnlySpan<byte> frame, TaskQueue? queue, long earliestRunMs)
    {
        lock (_lock)
        {
            if (id.CompareTo(_places.Last) <= 0)
                return false;
            _places.Set(id, _pages.Add(frame, queue), earliestRunMs);
            ShowFigures();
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

    private void Keep(ReadOnlySpan<FrozenTasks> freezes)
    {
        foreach (var freeze in freezes)
        {
            if (freeze.Needs(shard))
                freeze.Keep(shard, Copy());
        }
    }

    private FrozenShard Copy() => new(_places.ToArray(), _pages.Hold());

    private void Drop(uint place)
    {
        _pages.Drop(place);
        var page = _pages.FindPageToClear();
        if (page >= 0)
            Clear(page);
    }

    /// <summary>Moves all frames that are in use out of a page, so that the page can be freed.</summary>
    private void Clear(int page)
    {
        for (var offset = 0; _pages.Next(page, ref offset, out var place, out var stored);)
        {
            // Only frames in the index are in use. Others are old versions of a task, or belong to a deleted one.
            var id = PackedFrame.IsPacked(stored) ? PackedFrame.IdOf(stored) : TaskFrame.IdOf(stored);
            if (_places.Find(id) == place)
                _places.Move(id, _pages.Move(place, stored));
        }
    }

    private void ShowFigures()
    {
        Volatile.Write(ref _count, _places.Count);
        var bytes = _places.Bytes + _pages.Bytes;
        store.CountBytes(bytes - _bytes);
        _bytes = bytes;
    }
}
