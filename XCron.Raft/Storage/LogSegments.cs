namespace XCron.Raft.Storage;

/// <summary>
/// The segments of the log in order. Changed by the writer's thread and read by any thread. Has the only lock of the
/// log. There is no disk access under this lock.
/// </summary>
internal sealed class LogSegments : IDisposable
{
    private readonly Lock _gate = new();
    private readonly List<LogSegment> _segments = [];
    private long _cuts;

    public int Count
    {
        get
        {
            lock (_gate)
                return _segments.Count;
        }
    }

    /// <summary>The segment that is being written. Only for the writer's thread.</summary>
    public LogSegment Active => _segments[^1];

    /// <summary>The size of all durable batches in bytes, including headers.</summary>
    public long DurableBytes
    {
        get
        {
            lock (_gate)
            {
                var bytes = 0L;
                foreach (var segment in _segments)
                    bytes += segment.Position;
                return bytes;
            }
        }
    }

    /// <summary>The first entry that is in force; Zero: none.</summary>
    public LogIndex FirstIndex
    {
        get
        {
            lock (_gate)
            {
                foreach (var segment in _segments)
                {
                    if (segment.HasEntries)
                        return segment.First;
                }

                return LogIndex.Zero;
            }
        }
    }

    public void Add(LogSegment segment)
    {
        lock (_gate)
            _segments.Add(segment);
    }

    /// <summary>A frame of the active segment has become durable.</summary>
    public void Advance(in BatchExtent extent, long offset, long end)
    {
        lock (_gate)
        {
            var cutFrom = extent.Reset ? new LogIndex(1) : extent.CutFrom;
            if (cutFrom is { } from)
            {
                _cuts++;
                foreach (var segment in _segments)
                    segment.CutFrom(from);
            }

            Active.Position = end;
            if (extent.HasEntries)
                Active.Note(extent.First, extent.Last, offset);
        }
    }

    /// <summary>
    /// Finds the position of an entry and keeps its segment. Null if the entry does not exist, or if the log was
    /// truncated since the earlier read that returned <paramref name="cuts"/>.
    /// </summary>
    public LogChunk? Pin(LogIndex index, long? cuts)
    {
        lock (_gate)
        {
            if (cuts is { } earlier && earlier != _cuts)
                return null;

            foreach (var segment in _segments)
            {
                if (!segment.HasEntries || index < segment.First || index > segment.Last)
                    continue;

                segment.Pins++;
                segment.Locate(index, out var offset, out var end, out var last);
                return new(segment, offset, end, last, _cuts);
            }

            return null;
        }
    }

    public void Unpin(LogSegment segment)
    {
        lock (_gate)
            segment.Pins--;
    }

    /// <summary>
    /// Removes the oldest segment if all its entries are before an index. Never removes the active segment. A segment
    /// that is being read is removed by a later call.
    /// </summary>
    public LogSegment? TakeOldestBefore(LogIndex keepFrom)
    {
        lock (_gate)
        {
            if (_segments.Count < 2 || _segments[0].Pins > 0)
                return null;

            var oldest = _segments[0];
            if (oldest.HasEntries && oldest.Last >= keepFrom)
                return null;

            _segments.RemoveAt(0);
            return oldest;
        }
    }

    /// <summary>Undoes <see cref="TakeOldestBefore"/>.</summary>
    public void PutBack(LogSegment oldest)
    {
        lock (_gate)
            _segments.Insert(0, oldest);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (var segment in _segments)
                segment.File.Dispose();
        }
    }
}

/// <summary>A range of frames that contains entries. Its segment is kept until the read has ended.</summary>
/// <param name="Segment">The segment, to be unpinned.</param>
/// <param name="Offset">Where the first frame begins.</param>
/// <param name="End">Where the last one ends.</param>
/// <param name="Last">The last entry to read from this range. Later ones are void or belong to the next range.</param>
/// <param name="Cuts">The number of truncations of the log so far.</param>
internal readonly record struct LogChunk(LogSegment Segment, long Offset, long End, LogIndex Last, long Cuts);
