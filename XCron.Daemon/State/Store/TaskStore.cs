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
    private readonly TaskKinds _kinds;

    // Volatile: read by the applier for each change, and replaced when a freeze ends. Almost always empty.
    private volatile FrozenTasks[] _freezes = [];

    // The sum over all shards. Written by the applier, read by any thread.
    private long _shardBytes;

    public TaskStore(int maxKinds = TaskKinds.MaxKinds)
    {
        for (var shard = 0; shard < _shards.Length; shard++)
            _shards[shard] = new TaskShard(new ShardId(shard), this);
        Names = new NameIndex(this);
        _kinds = new TaskKinds(_shards, maxKinds);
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
    /// Copies the frames of the next tasks after an id that pass a filter, as many as fit. Returns the number of copied
    /// bytes. If not even the first frame fits, returns the bitwise complement of its length.
    /// </summary>
    public int CopyFrames(ShardId shard, TaskId after, Span<byte> frames, in ScanFilter filter) =>
        _shards[shard.Value].CopyFrames(after, frames, filter);

    /// <summary>
    /// Adds the ids of a shard's tasks in a range of names to a list, in any order. Returns false instead without
    /// a range, or if it is cheaper to read all tasks after the id that pass the filter.
    /// </summary>
    public bool TryFindNamed(ShardId shard, TaskId after, in ScanFilter filter, NameRange? names, List<TaskId> ids) =>
        names is not null && _shards[shard.Value].TryFindNamed(after, filter, names.Value, ids);

    /// <summary>
    /// Skips the given number of names of the range in one shard, and returns the next one, or null. In all shards,
    /// about 256 times as many tasks come before that name.
    /// </summary>
    public byte[]? FindName(NameRange names, int skipped) => _shards[0].FindName(names, skipped);

    /// <inheritdoc cref="TaskKinds.Group(ShardId, ScanFilter, AlikeTasks)"/>
    public void GroupAlike(ShardId shard, in ScanFilter filter, AlikeTasks found) => _kinds.Group(shard, filter, found);

    /// <summary>Offers the index entry of each task that passes a filter. Lists the tasks that are not taken.</summary>
    public void OfferEntries(ShardId shard, ScanFilter filter, Predicate<IndexEntry> take, List<TaskId> others) =>
        _shards[shard.Value].Read((locations, _) =>
        {
            foreach (var block in locations.BlocksFor(filter))
            {
                foreach (ref var entry in block.AsSpan())
                {
                    if (entry.Passes(filter) && !take(entry))
                        others.Add(entry.Task);
                }
            }
        });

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
