namespace XCron.Raft.Storage;

/// <summary>
/// The replicated log on disk. It also contains the node's term and vote, so that a crash cannot reverse their order.
/// Append only stages data, and Flush makes all staged data durable with one write and one sync. One thread writes.
/// <see cref="Read"/> and the counters are thread-safe.
/// </summary>
/// <remarks>
/// Each segment begins with a frame that repeats the state of the log, so that older segments can be deleted. A new
/// segment is written and synced under a temporary name and then renamed. So a file with the name of a segment is
/// always valid.
/// </remarks>
internal sealed class WriteAheadLog : IDisposable
{
    private readonly IDisk _disk;
    private readonly LogIdentity _identity;
    private readonly LogOptions _options;
    private readonly SpareSegments _spares;
    private readonly LogSegments _segments;
    private readonly LogReader _reader;
    private readonly SegmentWriter _writer;
    private readonly StagedBatch _staged = new();
    private Watermark? _watermark; // null: there was no space for it
    private LogPosition _written;
    private bool _isConfirmed;
    private bool _hasNewSegment;
    private volatile LogWriteFailedException? _failure; // written by the writer's thread, read by Read

    private WriteAheadLog(
        IDisk disk, LogIdentity identity, LogOptions options, LogSegments segments, SpareSegments spares)
    {
        _disk = disk;
        _identity = identity;
        _options = options;
        _segments = segments;
        _spares = spares;
        _reader = new(segments);
        _writer = new(disk, identity, options.SegmentBytes, segments, spares);
        Recovery = new() { HardState = default, Entries = [], Commit = LogIndex.Zero };
    }

    /// <summary>The content of the log when it was opened.</summary>
    public LogRecovery Recovery { get; private set; }

    /// <summary>
    /// The last durable entry. If there is none, the end of the snapshot or Zero. Only for the writer's thread.
    /// </summary>
    public LogIndex LastIndex => _written.Last;

    /// <summary>The first entry that <see cref="Read"/> can return, or Zero. Thread-safe.</summary>
    public LogIndex FirstIndex => _segments.FirstIndex;

    /// <summary>The size of all durable batches in bytes. Thread-safe.</summary>
    public long DurableBytes => _segments.DurableBytes;

    /// <summary>The number of segments. Thread-safe.</summary>
    public int SegmentCount => _segments.Count;

    /// <summary>
    /// Whether the next segment is ready. If not, and if it cannot be created, only the rest of the current one is
    /// left. Only for the writer's thread.
    /// </summary>
    public bool HasSpare => _spares.IsReady;

    /// <summary>Whether half of the current segment is used. Only for the writer's thread.</summary>
    public bool IsHalfUsed => _segments.Active.Position > _segments.Active.Header.FileBytes / 2;

    /// <summary>Whether something waits for <see cref="Flush"/>.</summary>
    public bool HasStaged => !_staged.IsEmpty;

    /// <summary>
    /// Opens and reads the log in a directory, or creates a new one. All returned data is durable, even if the last
    /// process did not sync it.
    /// </summary>
    /// <param name="disk">The directory.</param>
    /// <param name="identity">The expected cluster and node of the log.</param>
    /// <param name="options">The options for new segments.</param>
    /// <param name="snapshot">The newest valid snapshot. Entries up to it are not returned.</param>
    /// <param name="apply">Receives committed entries after the snapshot while the log is read, without gaps. They are
    /// not returned either. If this method throws, discard the results. Null: all entries are returned.</param>
    /// <exception cref="LogDamagedException">Durable data is damaged.</exception>
    /// <exception cref="UnsupportedFormatException">A newer version wrote it.</exception>
    /// <exception cref="DiskFullException">There is no disk space for the first segment. Nothing was
    /// changed.</exception>
    public static WriteAheadLog Open(
        IDisk disk,
        LogIdentity identity,
        LogOptions options,
        SnapshotMark? snapshot,
        Action<LogEntry[]>? apply = null)
    {
        var names = disk.List().Where(name => LogSegment.IsName(name, out _)).Order(StringComparer.Ordinal).ToArray();
        var log = new WriteAheadLog(disk, identity, options, new(), new(disk, options.SegmentBytes));
        try
        {
            if (names.Length > 0)
                log.Recover(names, snapshot, apply);
            else if (snapshot is null)
                log.Begin();
            else
                throw new LogDamagedException(LogSegment.NameFor(1), 0, "there is a snapshot, but no log.");
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Stages one step in this order: the reset, the truncation, the entries, the hard state, the commit index. Copies
    /// the payloads. Does no I/O. Throws an <see cref="InvariantException"/> for a truncation of committed entries, a
    /// gap, a lower term, or a second vote in a term.
    /// </summary>
    public void Append(
        SnapshotMark? resetTo,
        LogIndex? truncateFrom,
        ReadOnlySpan<LogEntry> entries,
        HardState? hardState,
        LogIndex commit)
    {
        ThrowIfFailed();
        _staged.Append(resetTo, truncateFrom, entries, hardState, commit);
    }

    /// <summary>
    /// Makes all staged data durable as one batch. After a crash, either all or nothing of it exists.
    /// </summary>
    /// <exception cref="DiskFullException">The batch is not in the log, but stays staged. Call Flush again when there
    /// is space, or call <see cref="Discard"/>. You can stage more data in the meantime.</exception>
    /// <exception cref="LogWriteFailedException">The log can no longer be used. Every further call throws
    /// this.</exception>
    public void Flush()
    {
        ThrowIfFailed();
        if (!HasStaged)
            return;

        try
        {
            if (_writer.Fits(_staged.Buffer))
            {
                _writer.WriteToActive(_staged.Buffer, _staged.Extent);
            }
            else
            {
                _writer.WriteToFresh(_staged.Buffer, _written, _staged.Extent);
                _hasNewSegment = true;
            }
        }
        catch (IOException error) when (error is not DiskFullException)
        {
            throw Fail("A write of the log", error);
        }

        _written = _staged.Position;
        _staged.StartBehind(_written);
        _isConfirmed = false;
        Mark();
    }

    /// <summary>Drops the staged data. For a batch that could not be written because the disk is full.</summary>
    public void Discard() => _staged.StartBehind(_written);

    /// <summary>
    /// Writes and syncs an empty batch, so that damage to the last real batch can be distinguished from an incomplete
    /// write. Call this after a short idle time and before a stop. Does nothing if data is staged, if this was already
    /// done, or if there is no space.
    /// </summary>
    public void Confirm()
    {
        ThrowIfFailed();
        if (HasStaged || _isConfirmed || !_writer.Fits(_staged.Buffer))
            return;

        try
        {
            _writer.WriteToActive(_staged.Buffer, default);
            _watermark?.Put(_writer.Sequence, _written);
            _watermark?.Sync();
            _isConfirmed = true;
        }
        catch (DiskFullException)
        {
            // The last batch is still durable, but not confirmed.
        }
        catch (IOException error)
        {
            throw Fail("A write of the log", error);
        }
    }

    /// <summary>
    /// Prepares a part of the next segment in advance. True if it should be called again. Call this on the writer's
    /// thread after flushed data was acknowledged. Otherwise, the batch that needs the new segment has to wait for it.
    /// </summary>
    public bool PrepareSpare()
    {
        ThrowIfFailed();
        try
        {
            if (_hasNewSegment)
                _watermark?.Sync(); // so that the newest segment cannot go missing unnoticed
            _hasNewSegment = false;
            return _spares.PrepareStep(_options.SpareStepBytes);
        }
        catch (IOException error)
        {
            throw Fail("Preparing a segment", error);
        }
    }

    /// <summary>
    /// Deletes segments whose entries are all before an index. A durable snapshot must contain these entries. Only for
    /// the writer's thread.
    /// </summary>
    public void CompactTo(LogIndex keepFrom)
    {
        ThrowIfFailed();
        try
        {
            while (_segments.TakeOldestBefore(keepFrom) is { } segment)
            {
                if (!_spares.TryRecycle(segment) && !TryDelete(segment))
                    break;

                // Starts with the oldest segment, so that the log never has a gap after a crash.
                _disk.SyncDirectory();
            }
        }
        catch (IOException error)
        {
            throw Fail("Removing a segment", error);
        }

        var first = _segments.FirstIndex;
        _written.MoveBase(first == LogIndex.Zero ? _written.Last : first.Previous);
        if (!HasStaged)
            _staged.StartBehind(_written);
    }

    /// <summary>
    /// Returns durable entries from an index on, without gaps: at least one, and at most this many bytes. Empty if the
    /// entry at the index was deleted or is not durable yet. Thread-safe.
    /// </summary>
    /// <exception cref="LogDamagedException">The file is damaged.</exception>
    public LogEntry[] Read(LogIndex from, int maxBytes)
    {
        ThrowIfFailed();
        return _reader.Read(from, maxBytes);
    }

    /// <summary>Closes the files. Staged data is lost.</summary>
    public void Dispose()
    {
        _watermark?.Dispose();
        _segments.Dispose();
        _spares.Dispose();
    }

    /// <summary>A segment that another program holds stays in the log, until a later compaction.</summary>
    private bool TryDelete(LogSegment oldest)
    {
        var isHeld = false;
        try
        {
            isHeld = !_disk.TryDelete(oldest.Name);
            return !isHeld;
        }
        finally
        {
            if (isHeld)
                _segments.PutBack(oldest);
            else
                oldest.File.Dispose();
        }
    }

    private void Begin()
    {
        _written = new();
        _staged.StartBehind(_written);
        try
        {
            _writer.WriteToFresh(_staged.Buffer, _written, default);
        }
        catch (IOException error) when (error is not DiskFullException)
        {
            throw Fail("Writing the first segment", error);
        }

        OpenWatermark(Watermark.Read(_disk, _identity));
    }

    private void OpenWatermark(in WatermarkReading reading)
    {
        try
        {
            _watermark = Watermark.Open(_disk, _identity, reading);
        }
        catch (IOException error)
        {
            throw Fail("Making the watermark", error);
        }

        Mark();
    }

    private void Mark()
    {
        try
        {
            _watermark?.Put(_writer.Sequence, _written);
        }
        catch (IOException error)
        {
            throw Fail("A write of the watermark", error);
        }
    }

    private void Recover(string[] names, SnapshotMark? snapshot, Action<LogEntry[]>? apply)
    {
        var replay = new LogReplay(snapshot, apply);
        var watermark = Watermark.Read(_disk, _identity);
        var scan = new LogScan(_disk, _identity, _segments, replay, watermark);
        scan.Run(names);
        _written = replay.Position;
        _staged.StartBehind(_written);

        _writer.Continue(scan.Sequence, scan.Chain, scan.LastFrame);
        replay.ApplyCommitted();
        OpenWatermark(watermark);

        var wasReset = snapshot is not null && DoesNotLeadTo(snapshot);
        if (wasReset)
        {
            _staged.Reset(snapshot!.Index, snapshot.Term);
            Flush();
        }
        else if (replay.Position.Terms.Base > (snapshot?.Index ?? LogIndex.Zero))
        {
            throw new LogDamagedException(names[0], 0, $"the log begins behind entry {replay.Position.Terms.Base}, "
                + (snapshot is null ? "and there is no snapshot." : $"but the snapshot ends at {snapshot.Index}."));
        }

        Recovery = new()
        {
            HardState = _written.HardState,
            Applied = replay.Applied,
            Landmarks = replay.Landmarks,
            Entries = wasReset ? [] : replay.Entries,
            Commit = LogIndex.Max(_written.Commit, snapshot?.Index ?? LogIndex.Zero),
            Torn = scan.Torn,
            WasReset = wasReset,
            WatermarkUnreadableAt = watermark.UnreadableAt,
        };
    }

    /// <summary>
    /// Whether the log ends before the snapshot, or has a different entry at the end of the snapshot.
    /// </summary>
    private bool DoesNotLeadTo(SnapshotMark snapshot)
    {
        if (_written.Last < snapshot.Index)
            return true;
        if (_written.Terms.Base > snapshot.Index || _written.Terms.At(snapshot.Index) == snapshot.Term)
            return false;
        if (_written.Commit < snapshot.Index)
            return true;

        throw new LogDamagedException(_segments.Active.Name, 0, $"entry {snapshot.Index} is committed with term "
            + $"{_written.Terms.At(snapshot.Index)}, but the snapshot that ends there says {snapshot.Term}.");
    }

    private LogWriteFailedException Fail(string what, IOException cause) =>
        _failure = cause as LogWriteFailedException ?? new(what, cause);

    private void ThrowIfFailed()
    {
        if (_failure is { } failure)
            throw new LogWriteFailedException("An earlier write or sync", failure.InnerException ?? failure);
    }
}
