namespace XCron.Raft.Storage;

/// <summary>
/// Receives the snapshot file of another node. After a broken stream or a restart, the transfer continues with the data
/// that is already on disk. <see cref="Complete"/> checks everything and makes it a valid snapshot. For one thread at a
/// time.
/// </summary>
internal sealed class SnapshotReceiver : IDisposable
{
    private readonly SnapshotStore _store;
    private readonly IDisk _disk;
    private readonly Guid _clusterId;
    private readonly LogIndex _index;
    private readonly Term _term;
    private readonly string _name;
    private readonly IDiskFile _file;
    private bool _isOver;

    public SnapshotReceiver(SnapshotStore store, IDisk disk, Guid clusterId, LogIndex index, Term term)
    {
        _store = store;
        _disk = disk;
        _clusterId = clusterId;
        _index = index;
        _term = term;
        _name = SnapshotName.For(index, term) + SnapshotName.BeingReceived;
        if (!disk.Exists(_name))
        {
            _file = disk.Create(_name);
            return;
        }

        _file = disk.Open(_name);
        try
        {
            Offset = WholeUpTo();
            _file.SetLength(Offset);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The number of received bytes, where the transfer continues.</summary>
    public long Offset { get; private set; }

    /// <summary>Whether all bytes were already received, and only <see cref="Complete"/> is missing.</summary>
    public bool IsWhole { get; private set; }

    /// <summary>Takes the next bytes.</summary>
    /// <exception cref="DiskFullException">There is no disk space. The same bytes can be written again
    /// later.</exception>
    public void Append(ReadOnlySpan<byte> content)
    {
        ObjectDisposedException.ThrowIf(_isOver, this);
        _file.Write(Offset, content);
        Offset += content.Length;
    }

    /// <summary>Checks every block, makes the file durable, and gives it its final name.</summary>
    /// <returns>The position of the snapshot, as stored in the file.</returns>
    /// <exception cref="LogDamagedException">The bytes are not a valid snapshot, or belong to another one. Abandon
    /// them.</exception>
    public SnapshotMark Complete()
    {
        ObjectDisposedException.ThrowIf(_isOver, this);
        if (_file.Length != Offset)
            _file.SetLength(Offset);
        var header = SnapshotHeader.Read(_file, _name, _clusterId);
        if (header.Mark.Index != _index || header.Mark.Term != _term)
        {
            throw new LogDamagedException(
                _name, 32, $"the snapshot ends at {header.Mark.Index}, not at {_index} as offered.");
        }

        var blocks = new SnapshotBlocks(_file, _name, header);
        while (!blocks.Next().IsEmpty)
        {
            // Each block is checked as it is read.
        }

        _file.Sync();
        Dispose();
        _disk.Rename(_name, SnapshotName.For(_index, _term));
        _disk.SyncDirectory();
        _store.Register(header.Mark);
        return header.Mark;
    }

    /// <summary>Throws away what arrived.</summary>
    public void Abandon()
    {
        if (_isOver)
            return;

        Dispose();
        _disk.TryDelete(_name);
    }

    /// <summary>Closes the file. The received data stays for the next receiver of the same snapshot.</summary>
    public void Dispose()
    {
        if (_isOver)
            return;

        _isOver = true;
        _file.Dispose();
        _store.ReceiverEnded(_name);
    }

    /// <summary>After a crash, the end of the file can contain anything. Keep only valid blocks.</summary>
    private long WholeUpTo()
    {
        SnapshotBlocks? blocks = null;
        try
        {
            blocks = new(_file, _name, SnapshotHeader.Read(_file, _name, _clusterId));
            while (!blocks.Next().IsEmpty)
            {
                // Each block is checked as it is read.
            }

            IsWhole = true;
        }
        catch (LogDamagedException)
        {
            // The valid part ends here. The rest is transferred again.
        }

        return blocks?.Position ?? 0;
    }
}
