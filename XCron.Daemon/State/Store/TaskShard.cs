namespace XCron.Daemon.State.Store;

/// <summary>
/// One of the 256 shards of a <see cref="TaskStore"/>, with its lock. The pages hold the frames of its tasks, and the
/// index says at which location in the pages each task is.
/// </summary>
internal sealed class TaskShard(ShardId shard, TaskStore store)
{
    /// <summary>Reading this many tasks in each shard is fast enough without an order of names.</summary>
    private const int FewTasks = 32;

    private readonly Lock _lock = new();
    private readonly LocationIndex _locations = new();
    private readonly FramePages _pages = new(store.Queues);

    // A cache of decoded records, for some tasks with an attempt in progress. The pages have these tasks too.
    private readonly ClaimedRecords _claimed = new();

    // Null until a reader needs it.
    private NameOrder? _names;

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

    public int CopyFrames(TaskId after, Span<byte> frames, in ScanFilter filter)
    {
        Span<uint> locations = stackalloc uint[64];
        var copied = 0;
        lock (_lock)
        {
            while (true)
            {
                var count = _locations.CopyAfter(ref after, locations, filter);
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

    public bool TryFindNamed(TaskId after, in ScanFilter filter, in NameRange names, List<TaskId> ids)
    {
        lock (_lock)
        {
            if (!_locations.HasMore(FewTasks, after, filter))
                return false;
            (_names ??= new(_locations, _pages)).Find(names, out var unnamed, out var named);

            // Finding a task by its id costs about twice as much as reading the next one.
            if (!_locations.HasMore(2 * (unnamed.Length + named.Length), after, filter))
                return false;
            ids.AddRange(unnamed);
            ids.AddRange(named);
            return true;
        }
    }

    public byte[]? FindName(in NameRange names, int skipped)
    {
        lock (_lock)
            return (_names ??= new(_locations, _pages)).FindName(names, skipped);
    }

    /// <summary>Runs a reader of the index under the lock.</summary>
    public void Read(Action<LocationIndex, FramePages> read)
    {
        lock (_lock)
            read(_locations, _pages);
    }

    public void Put(TaskRecord record, ReadOnlySpan<FrozenTasks> freezes)
    {
        lock (_lock)
        {
            CopyForFreezes(freezes);
            _claimed.Put(record);
            var before = _locations.Set(record.Id, _pages.Add(record), ScanKeys.Of(record));
            _names?.NotePut(record, before);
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
            _names?.NoteChange(id);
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
            _names?.NoteChange(id);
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
