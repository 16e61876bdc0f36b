namespace XCron.Daemon.State.Store;

/// <summary>
/// A view of all tasks as they were at one moment, such as for a snapshot. It can be read while the state changes. It
/// works by copy-on-write: a shard that has not changed is read from the store itself. Before a shard changes, its
/// index is copied and its pages are retained. Dispose the view when it is no longer needed, because changed data is
/// kept twice until then.
/// </summary>
internal sealed class FrozenTasks(TaskStore store, TaskShard[] shards, int count) : IDisposable
{
    // Invariant: element i of both arrays is accessed only under the lock of shard i.
    private readonly FrozenShard?[] _copies = new FrozenShard?[shards.Length];
    private readonly bool[] _isTaken = new bool[shards.Length];

    /// <summary>The number of tasks in the view.</summary>
    public int Count => count;

    /// <summary>Returns a shard as it was. Call this once for each shard and dispose the result.</summary>
    public FrozenShard Take(ShardId shard) => shards[shard.Value].Take(this);

    /// <summary>Returns every task. The order is the same for equal states. Can be called only once.</summary>
    /// <param name="onlyOld">Whether to skip new tasks, which have not run yet. Often most tasks are new.</param>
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
    public bool Needs(ShardId shard) => !_isTaken[shard.Value] && _copies[shard.Value] is null;

    /// <summary>Stores the copy that a shard has made of itself before a change.</summary>
    public void Keep(ShardId shard, FrozenShard copy) => _copies[shard.Value] = copy;

    /// <summary>
    /// Hands out the copy of a shard. Returns null if the shard has not changed, and so has made no copy.
    /// </summary>
    public FrozenShard? TakeKept(ShardId shard)
    {
        if (_isTaken[shard.Value])
            throw new InvalidOperationException($"Shard {shard.Value} of a frozen state was read before.");

        _isTaken[shard.Value] = true;
        var kept = _copies[shard.Value];
        _copies[shard.Value] = null;
        return kept;
    }

    /// <summary>Releases the copy of a shard that nobody will read.</summary>
    public void Forget(ShardId shard)
    {
        _isTaken[shard.Value] = true;
        _copies[shard.Value]?.Dispose();
        _copies[shard.Value] = null;
    }
}

/// <summary>
/// The tasks of a shard as they were at one moment, in the order of their ids. For one thread at a time.
/// </summary>
internal sealed class FrozenShard(uint[] locations, FramePages pages) : IDisposable
{
    private bool _isDisposed;

    public int Count => locations.Length;

    /// <summary>Do not use the task after this object is disposed.</summary>
    public StoredTask this[int task]
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return pages[locations[task]];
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
