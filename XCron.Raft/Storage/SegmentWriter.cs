namespace XCron.Raft.Storage;

/// <summary>
/// Writes frames to the current segment or as the beginning of a new one. Each frame needs one write and one sync. If a
/// sync fails, throws <see cref="LogWriteFailedException"/>. After a <see cref="DiskFullException"/>, nothing has
/// changed.
/// </summary>
internal sealed class SegmentWriter(
    IDisk disk, LogIdentity identity, long segmentBytes, LogSegments segments, SpareSegments spares)
{
    // Space at the end of a segment for the marker that the log continues in another one.
    private const int ContinuedBytes = FrameHeader.Bytes + FrameHeader.TrailerBytes;
    private const int OversizeStep = 4096;

    // Invariant: every frame up to this one is durable, since each write is synced before the next.
    private long _sequence;
    private uint _chain;

    /// <summary>The newest frame, which is durable.</summary>
    public long Sequence => _sequence;

    /// <summary>
    /// Continues after the last frame of an existing log. Also makes sure that this frame is on disk, because the last
    /// process may have been killed between write and sync. For this, it writes the frame again: if the earlier sync
    /// failed, the system considers the pages clean, and another sync would write nothing.
    /// </summary>
    public void Continue(long sequence, uint chain, long lastFrame)
    {
        _sequence = sequence;
        _chain = chain;
        var active = segments.Active;
        var frame = new byte[active.Position - lastFrame];
        active.File.Read(lastFrame, frame);
        active.File.Write(lastFrame, frame);
        Sync(active.File);
        SyncDirectory();
    }

    /// <summary>Whether the batch fits into the current segment.</summary>
    public bool Fits(BatchBuffer batch)
    {
        var active = segments.Active;
        return active.Position + batch.FrameBytes + ContinuedBytes <= active.Header.FileBytes;
    }

    public void WriteToActive(BatchBuffer batch, in BatchExtent extent)
    {
        var active = segments.Active;
        var crc = batch.SealFrame(_sequence + 1, _sequence, _chain, active.Seed);
        var frame = batch.Frame;
        active.File.Write(active.Position, frame);
        Sync(active.File);

        _sequence++;
        _chain = crc;
        segments.Advance(extent, active.Position, active.Position + frame.Length);
    }

    /// <summary>Starts a new segment with this batch, unless the batch is empty.</summary>
    /// <param name="batch">The data to write.</param>
    /// <param name="before">The state of the log before the batch.</param>
    /// <param name="extent">The entries that the batch adds and removes.</param>
    public void WriteToFresh(BatchBuffer batch, in LogPosition before, in BatchExtent extent)
    {
        // Each attempt gives up one spare file that another program holds.
        for (var attempt = 0; attempt <= SpareSegments.MaxSpares; attempt++)
        {
            if (TryWriteToFresh(batch, before, extent))
                return;
        }

        throw DiskFullException.Held($"{SpareSegments.Prefix}*");
    }

    private bool TryWriteToFresh(BatchBuffer batch, in LogPosition before, in BatchExtent extent)
    {
        var opening = _sequence + 1;
        var hasBatch = batch.Records > 0;
        var sealedBytes = BatchBuffer.PrefixBytes + (hasBatch ? batch.FrameBytes : 0);
        var spare = TakeSpare(sealedBytes + ContinuedBytes);
        var header = new SegmentHeader
        {
            Identity = identity,
            FirstSequence = opening,
            FileBytes = spare.FileBytes,
            SealedBytes = checked((int)sealedBytes),
            Recycled = spare.Recycled,
        };
        var crc = batch.SealOpening(header, before, _sequence, out var seed);
        if (hasBatch)
            crc = batch.SealFrame(opening + 1, _sequence, crc, seed);

        var segment = new LogSegment(spare.File, LogSegment.NameFor(opening), header, seed);
        if (!TryPutInPlace(spare, segment, batch.FreshSegment))
            return false;

        var full = segments.Count > 0 ? segments.Active : null;
        segments.Add(segment);
        segments.Advance(default, SegmentHeader.Bytes, BatchBuffer.PrefixBytes);
        if (hasBatch)
            segments.Advance(extent, BatchBuffer.PrefixBytes, sealedBytes);
        if (full is not null)
            MarkContinued(full, opening);
        _sequence = hasBatch ? opening + 1 : opening;
        _chain = crc;
        return true;
    }

    private Spare TakeSpare(long bytes) => bytes <= segmentBytes
        ? spares.Take()
        : spares.TakeOversize((bytes + OversizeStep - 1) / OversizeStep * OversizeStep);

    /// <summary>
    /// Write the content first and rename the file afterwards, so that a file with the name of a segment is always
    /// complete.
    /// </summary>
    private bool TryPutInPlace(Spare spare, LogSegment segment, ReadOnlySpan<byte> content)
    {
        try
        {
            spare.File.Write(0, content);
            Sync(spare.File);
            disk.Rename(spare.Name, segment.Name);
        }
        catch (DiskFullException failure) when (failure.IsHeld)
        {
            spares.Remove(spare);
            return false;
        }
        catch (DiskFullException)
        {
            spares.Return(spare);
            throw;
        }

        SyncDirectory();
        return true;
    }

    /// <summary>
    /// Without a sync, because this marker only helps to notice later that the newest segment is missing.
    /// </summary>
    private void MarkContinued(LogSegment full, long nextSequence)
    {
        Span<byte> frame = stackalloc byte[ContinuedBytes];
        var mark = new FrameHeader
        {
            BodyBytes = 0,
            Sequence = nextSequence,
            DurableUpTo = nextSequence,
            Previous = _chain,
            Kind = FrameKind.Continued,
            Records = 0,
        };
        mark.Seal(frame, full.Seed);
        try
        {
            full.File.Write(full.Position, frame);
        }
        catch (DiskFullException)
        {
            // This can happen on copy-on-write file systems. The marker is only an additional check, and the log is
            // complete without it.
        }
    }

    private static void Sync(IDiskFile file)
    {
        try
        {
            file.Sync();
        }
        catch (IOException error)
        {
            throw new LogWriteFailedException($"A sync of {file.Name}", error);
        }
    }

    private void SyncDirectory()
    {
        try
        {
            disk.SyncDirectory();
        }
        catch (IOException error)
        {
            throw new LogWriteFailedException("A sync of the data directory", error);
        }
    }
}
