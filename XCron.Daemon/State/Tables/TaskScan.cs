using System.Buffers;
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

    // Offsets in the piece: where the current frame starts, where the next frame starts, and where the last frame ends.
    private int _start;
    private int _next;
    private int _end;

    /// <summary>Enumerates only these tasks, in the given order.</summary>
    public TaskScan(ITaskReader tasks, TaskId[] only)
        : this(tasks) => _listed = only;

    /// <summary>Tasks without a run until this time may be skipped. It can be lowered during the scan.</summary>
    public long DueByMs { get; set; } = long.MaxValue;

    /// <summary>Skips the one-time tasks, at next to no cost. Not for tasks that were given as a list.</summary>
    public bool OnlyPeriodic { get; init; }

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

    private bool Fill() => _listed is null ? FillFromShard() : FillFromList(_listed);

    private bool FillFromList(TaskId[] only)
    {
        while (_nextListed < only.Length)
        {
            // The store copies the tasks after an id. So the first frame is the listed task, unless that task is gone.
            var id = only[_nextListed];
            var copied = tasks.CopyFrames(
                ShardId.Of(id), new TaskId(id.Value - 1), _piece.AsSpan(0, _pieceBytes));
            if (copied < 0)
            {
                Grow(~copied);
                continue;
            }

            _nextListed++;
            if (copied == 0 || TaskFrame.IdOf(_piece) != id)
                continue;
            _start = 0;
            _next = 0;
            _end = TaskFrame.LengthOf(_piece);
            return true;
        }

        return false;
    }

    private bool FillFromShard()
    {
        // If a piece of this shard has been read, the next piece begins after its last task.
        if (_end > 0)
            _last = TaskFrame.IdOf(Frame);
        while (_shard < ShardId.Count)
        {
            var copied = tasks.CopyFrames(
                new ShardId(_shard), _last, _piece.AsSpan(0, _pieceBytes), DueByMs, OnlyPeriodic);
            if (copied > 0)
            {
                _start = 0;
                _next = 0;
                _end = copied;
                _pieceBytes = Math.Min(_pieceBytes * 2, _piece.Length);
                return true;
            }

            if (copied == 0)
                SkipShard();
            else
                Grow(~copied);
        }

        return false;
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
