using System.Buffers.Binary;

namespace XCron.Raft.Storage;

/// <summary>
/// Writes the content of a snapshot to a temporary file. <see cref="Complete"/> makes it a valid snapshot. If this is
/// disposed before, the file is removed. For one thread at a time.
/// </summary>
internal sealed class SnapshotWriter : Stream
{
    private readonly SnapshotStore _store;
    private readonly IDisk _disk;
    private readonly string _name;
    private readonly SnapshotMark _mark;
    private readonly IDiskFile _file;
    private readonly SnapshotPace? _pace;
    private readonly byte[] _block = new byte[SnapshotBlocks.HeadBytes + SnapshotHeader.BlockBytes];
    private int _filled;
    private long _position;
    private long _blocks;
    private long _contentBytes;
    private uint _chain;
    private bool _isOver;

    /// <param name="store">The store, which is informed when the snapshot is complete.</param>
    /// <param name="disk">Where it is written.</param>
    /// <param name="clusterId">The cluster of the snapshot.</param>
    /// <param name="mark">The position in the log that the snapshot covers.</param>
    /// <param name="pace">Pauses between asynchronous writes. Null: no pauses.</param>
    public SnapshotWriter(SnapshotStore store, IDisk disk, Guid clusterId, SnapshotMark mark, SnapshotPace? pace)
    {
        _pace = pace;
        _store = store;
        _disk = disk;
        _mark = mark;
        _name = SnapshotName.For(mark.Index, mark.Term) + SnapshotName.BeingWritten;
        if (disk.Exists(_name))
            disk.Delete(_name);
        var header = SnapshotHeader.Encode(clusterId, mark, out _chain);
        _file = disk.Create(_name);
        try
        {
            Put(header);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => !_isOver;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => _contentBytes;
        set => throw new NotSupportedException();
    }

    /// <exception cref="DiskFullException">There is no disk space. Abort the snapshot.</exception>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        ObjectDisposedException.ThrowIf(_isOver, this);
        while (!buffer.IsEmpty)
        {
            var taken = Math.Min(buffer.Length, SnapshotHeader.BlockBytes - _filled);
            buffer[..taken].CopyTo(_block.AsSpan(SnapshotBlocks.HeadBytes + _filled));
            buffer = buffer[taken..];
            _filled += taken;
            _contentBytes += taken;
            if (_filled == SnapshotHeader.BlockBytes)
                PutBlock();
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Write(buffer.Span);
        return _pace?.WroteAsync(_file, buffer.Length, cancellationToken) ?? ValueTask.CompletedTask;
    }

    /// <summary>Does nothing. Blocks are written when they are full, and the rest by Complete.</summary>
    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Completes the file, makes it durable, and gives it its final name. It is then the newest snapshot.
    /// </summary>
    public void Complete()
    {
        ObjectDisposedException.ThrowIf(_isOver, this);
        if (_filled > 0)
            PutBlock();
        var footer = new byte[SnapshotFooter.Bytes];
        new SnapshotFooter(_contentBytes, _blocks, _mark.Index, _mark.Term, _chain).Encode(footer);
        Put(footer);
        _file.Sync();
        _file.Dispose();
        _disk.Rename(_name, SnapshotName.For(_mark.Index, _mark.Term));
        _isOver = true;
        _disk.SyncDirectory();
        _store.Register(_mark);
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing && !_isOver)
        {
            _isOver = true;
            _file.Dispose();
            _disk.TryDelete(_name);
        }

        base.Dispose(disposing);
    }

    private void PutBlock()
    {
        var block = _block.AsSpan(0, SnapshotBlocks.HeadBytes + _filled);
        BinaryPrimitives.WriteInt32LittleEndian(block, _filled);
        _chain = SnapshotBlocks.Seal(block, _chain);
        BinaryPrimitives.WriteUInt32LittleEndian(block[4..], _chain);
        Put(block);
        _blocks++;
        _filled = 0;
    }

    private void Put(ReadOnlySpan<byte> content)
    {
        _file.Write(_position, content);
        _position += content.Length;
    }
}

/// <summary>
/// Limits the writing of a snapshot to half of the disk's and of a processor's time. Syncs each megabyte and then
/// pauses for as long as this took. A single sync at the end would take as long as writing the whole file, and would
/// block every sync of the log. For one thread at a time.
/// </summary>
internal sealed class SnapshotPace(TimeProvider time)
{
    private const int RestEveryBytes = 1 << 20;

    // If the disk has hung, do not pause for the same time again.
    private static readonly TimeSpan LongestRest = TimeSpan.FromMilliseconds(100);

    private long _workingSince = time.GetTimestamp();
    private long _bytesSince;

    /// <summary>Call this after each write. Pauses if necessary.</summary>
    /// <exception cref="OperationCanceledException">The snapshot was aborted.</exception>
    public async ValueTask WroteAsync(IDiskFile file, int bytes, CancellationToken cancellationToken)
    {
        _bytesSince += bytes;
        if (_bytesSince < RestEveryBytes)
            return;

        file.Sync();
        var worked = time.GetElapsedTime(_workingSince);
        await Task.Delay(worked < LongestRest ? worked : LongestRest, time, cancellationToken).ConfigureAwait(false);
        _bytesSince = 0;
        _workingSince = time.GetTimestamp();
    }
}
