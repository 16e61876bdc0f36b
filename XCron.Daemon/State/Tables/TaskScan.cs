using System.Buffers;
using System.Runtime.InteropServices;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Enumerates all tasks while the state changes, sorted by shard and id, for lists and reports. Each task comes as a
/// frame, the bytes in which the store keeps it. The scan copies a piece with several frames at a time. Every task that
/// exists during the whole scan is returned exactly once, as it was when its piece was copied. The scan can pause for
/// any time. Not thread-safe.
/// </summary>
/// <param name="tasks">The state. If it is replaced during the scan, the scan continues at the same position.</param>
/// <param name="after">Return only tasks after this id.</param>
internal sealed class TaskScan(ITaskReader tasks, TaskId after = default) : IDisposable
{
    // The first piece of a shard is small, for callers that need only a few tasks. Each further one is twice as large.
    private const int FirstBytes = 4 * 1024;
    private const int MaxBytes = 64 * 1024;

    private readonly TaskId _after = after;
    private readonly TaskId[]? _listed;
    private byte[] _piece = ArrayPool<byte>.Shared.Rent(MaxBytes);
    private int _pieceBytes = FirstBytes;
    private TaskId _last = after;
    private int _shard;
    private int _nextListed;

    // The tasks of this shard that an index has chosen, and whether the scan reads only those. Null before it decides.
    private readonly List<TaskId> _chosen = [];
    private bool? _readsChosen;

    // Offsets in the piece: where the current frame starts, where the next frame starts, and where the last frame ends.
    private int _start;
    private int _next;
    private int _end;

    /// <summary>Enumerates only these tasks, in the given order.</summary>
    public TaskScan(ITaskReader tasks, TaskId[] only)
        : this(tasks) => _listed = only;

    /// <summary>Skips the other tasks, at next to no cost. It can be narrowed during the scan.</summary>
    public ScanFilter Filter { get; set; } = new();

    /// <summary>Tasks with other names may be skipped. It can be narrowed during the scan.</summary>
    public NameRange? Names { get; set; }

    /// <summary>
    /// Lets the caller count a task from its index entry alone. If it returns true, the scan skips that task. The scan
    /// calls it under the lock of a shard, and only if the reader exposes its index.
    /// </summary>
    public Predicate<IndexEntry>? TryCount { get; init; }

    /// <inheritdoc cref="ScanFilter.DueByMs"/>
    public long DueByMs
    {
        get => Filter.DueByMs;
        set => Filter = Filter with { DueByMs = value };
    }

    public bool OnlyPeriodic
    {
        get => Filter.Traits.HasFlag(TaskTraits.Periodic);
        init => Filter = value ? Filter with { Traits = Filter.Traits | TaskTraits.Periodic } : Filter;
    }

    /// <summary>The frame of the current task. Valid until the next call.</summary>
    public ReadOnlySpan<byte> Frame => _piece.AsSpan(_start.._next);

    /// <summary>Moves to the next task. False if there is none.</summary>
    public bool MoveNext()
    {
        if (_next == _end && !Fill())
            return false;
        _start = _next;
        _next += TaskFrame.LengthOf(_piece.AsSpan(_start));
        return true;
    }

    /// <summary>Skips the rest of the shard. Not for tasks that were given as a list.</summary>
    public void SkipShard()
    {
        _shard++;
        _last = _after;
        _chosen.Clear();
        _readsChosen = null;
        _nextListed = 0;
        _pieceBytes = FirstBytes;
        _start = 0;
        _next = 0;
        _end = 0;
    }

    public void Dispose()
    {
        if (_piece.Length > 0)
            ArrayPool<byte>.Shared.Return(_piece);
        _piece = [];
    }

    private bool Fill()
    {
        if (_listed is not null)
            return FillFromList(_listed);

        // If a piece of this shard has been read, the next piece begins after its last task.
        if (_end > 0)
            _last = TaskFrame.IdOf(Frame);
        for (; _shard < ShardId.Count; SkipShard())
        {
            var shard = new ShardId(_shard);
            _readsChosen ??= TryChoose(shard);
            if (_readsChosen.Value ? FillFromList(CollectionsMarshal.AsSpan(_chosen)) : FillFrom(shard, _last, Filter))
                return true;
        }

        return false;
    }

    private bool TryChoose(ShardId shard)
    {
        var hasCounted = TryCount is not null && tasks.TryOfferEntries(shard, Filter, TryCount, _chosen);
        if (!hasCounted && !tasks.TryFindNamed(shard, _after, Filter, Names, _chosen))
            return false;
        _chosen.RemoveAll(id => id.Value <= _after.Value || id.Value > Filter.LastId.Value);
        _chosen.Sort();
        return true;
    }

    private bool FillFromList(ReadOnlySpan<TaskId> ids)
    {
        while (_nextListed < ids.Length)
        {
            var id = ids[_nextListed++];
            if (FillFrom(ShardId.Of(id), new TaskId(id.Value - 1), Filter with { LastId = id }))
                return true;
        }

        return false;
    }

    private bool FillFrom(ShardId shard, TaskId last, in ScanFilter filter)
    {
        int copied;
        while ((copied = tasks.CopyFrames(shard, last, _piece.AsSpan(0, _pieceBytes), filter)) < 0)
            Grow(~copied);
        if (copied == 0)
            return false;

        _start = 0;
        _next = 0;
        _end = copied;
        _pieceBytes = Math.Min(_pieceBytes * 2, _piece.Length);
        return true;
    }

    /// <summary>
    /// Makes room for a frame that did not fit. CopyFrames reports its size as a negative number, ~size.
    /// </summary>
    private void Grow(int bytes)
    {
        _pieceBytes = bytes;
        if (bytes <= _piece.Length)
            return;
        ArrayPool<byte>.Shared.Return(_piece);
        _piece = ArrayPool<byte>.Shared.Rent(bytes);
    }
}
