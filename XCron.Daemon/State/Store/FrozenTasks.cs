namespace XCron.Daemon.State.Store;

/// <summary>
/// All tasks as they were at one moment. They can be read while the state changes. Unchanged shards are read from the
/// store itself. Before a shard changes, its index is copied and its pages are retained. Dispose this when it is no
/// longer needed, because changed data is kept twice until then.
/// </summary>
internal sealed class FrozenTasks(TaskStore store, TaskShard[] shards, int count) : IDisposable
{
    // Invariant: element i of both arrays is accessed only under the lock of shard i.
    private readonly FrozenShard?[] _kept = new FrozenShard?[shards.Length];
    private readonly bool[] _taken = new bool[shards.Length];

    /// <summary>The number of tasks in the view.</summary>
    public int Count => count;

    /// <summary>Returns a shard as it was. Call this once for each shard and dispose the result.</summary>
    public FrozenShard Take(ShardId shard) => shards[shard.Value].Take(this);

    /// <summary>Returns every task. The order is the same for equal states. Can be called only once.</summary>
    /// <param name="onlyOld">Skip new tasks that have not run yet. With many tasks, these are most of them.</param>
    public IEnumerable<TaskRecord> Tasks(bool onlyOld = false)
    {
        for (var shard = 0; shard < shards.Length; shard++)
        {
            using var frozen = Take(new ShardId(shard));
            for (var task = 0; task < frozen.Count; task++)
            {
                if (!onlyOld || !frozen[task].IsNew)
                    yield return frozen[task].ToRecord();
            }
        }
    }

    public void Dispose()
    {
        store.End(this);
        foreach (var shard in shards)
            shard.Forget(this);
    }

    /// <summary>
    /// Whether the shard must still be read and is not copied yet. This and the next members are called under the lock
    /// of the shard.
    /// </summary>
    public bool Needs(ShardId shard) => !_taken[shard.Value] && _kept[shard.Value] is null;

    public void Keep(ShardId shard, FrozenShard copy) => _kept[shard.Value] = copy;

    /// <summary>The copy, or null if the shard has not changed.</summary>
    public FrozenShard? TakeKept(ShardId shard)
    {
        if (_taken[shard.Value])
            throw new InvalidOperationException($"Shard {shard.Value} of a frozen state was read before.");

        _taken[shard.Value] = true;
        var kept = _kept[shard.Value];
        _kept[shard.Value] = null;
        return kept;
    }

    public void Forget(ShardId shard)
    {
        _taken[shard.Value] = true;
        _kept[shard.Value]?.Dispose();
        _kept[shard.Value] = null;
    }
}

/// <summary>
/// The tasks of a shard as they were at one moment, in the order of their ids. For one thread at a time.
/// </summary>
internal sealed class FrozenShard(uint[] places, FramePages pages) : IDisposable
{
    private bool _isDisposed;

    public int Count => places.Length;

    /// <summary>Do not use the task after this object is disposed.</summary>
    public StoredTask this[int task]
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return pages[places[task]];
        }
    }

    public void Dispose()
    {
        if (_isDisposed)
            return;
        _isDisposed = true;
        pages.Release();
    }
}
