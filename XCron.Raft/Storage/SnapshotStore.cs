namespace XCron.Raft.Storage;

/// <summary>
/// The snapshots in a data directory. Only one thread at a time may create and delete files. Any thread can read them.
/// </summary>
internal sealed class SnapshotStore
{
    private readonly IDisk _disk;
    private readonly Guid _clusterId;
    private readonly Lock _gate = new();
    private readonly List<Held> _held = []; // by index
    private readonly List<LogDamagedException> _damaged = [];
    private string? _receiving;
    private string? _writing;

    /// <summary>Finds the snapshots in a directory, and removes incomplete files of the last process.</summary>
    /// <exception cref="UnsupportedFormatException">A newer version wrote one.</exception>
    public SnapshotStore(IDisk disk, LogIdentity identity)
    {
        _disk = disk;
        _clusterId = identity.ClusterId;
        foreach (var name in disk.List().Order(StringComparer.Ordinal))
        {
            if (SnapshotName.TryParse(name, SnapshotName.BeingWritten, out _, out _))
                disk.TryDelete(name);
            else if (SnapshotName.TryParse(name, "", out var index, out var term))
                Examine(name, index, term);
        }

        // The last process may not have synced a rename. This must not be lost when the log before the snapshot is
        // deleted.
        disk.SyncDirectory();
    }

    /// <summary>The newest snapshot with a valid header and footer, or null.</summary>
    public SnapshotMark? Latest
    {
        get
        {
            lock (_gate)
                return _held.Count == 0 ? null : _held[^1].Mark;
        }
    }

    /// <summary>Damaged snapshots that were found at start. They are not used.</summary>
    public IReadOnlyList<LogDamagedException> Damaged => _damaged;

    /// <summary>A snapshot turned out to be damaged. The previous one is now the latest.</summary>
    public void Distrust(SnapshotMark mark, LogDamagedException damage)
    {
        lock (_gate)
        {
            _held.RemoveAll(held => held.Mark == mark);
            _damaged.Add(damage);
        }
    }

    /// <summary>Starts a new snapshot. With a pace, it pauses between writes to leave the disk to others.</summary>
    public SnapshotWriter Create(SnapshotMark mark, SnapshotPace? pace = null)
    {
        _writing = SnapshotName.For(mark.Index, mark.Term) + SnapshotName.BeingWritten;
        return new(this, _disk, _clusterId, mark, pace);
    }

    /// <summary>Opens the content of a snapshot. Each block is checked when it is read.</summary>
    /// <exception cref="FileNotFoundException">There is no such snapshot any more.</exception>
    /// <exception cref="LogDamagedException">The header is damaged. Reading can also throw this.</exception>
    public Stream OpenRead(SnapshotMark mark)
    {
        var source = Require(mark);
        var name = SnapshotName.For(mark.Index, mark.Term);
        try
        {
            var header = SnapshotHeader.Read(source.File, name, _clusterId);
            return new SnapshotReadStream(source, new(source.File, name, header));
        }
        catch
        {
            source.Dispose();
            throw;
        }
    }

    /// <summary>Reads a whole snapshot to check it.</summary>
    /// <exception cref="LogDamagedException">It is damaged.</exception>
    public void Verify(SnapshotMark mark) =>
        SnapshotCheck.Verify(_disk, SnapshotName.For(mark.Index, mark.Term), _clusterId);

    /// <summary>
    /// Opens the file of a snapshot for another node, and keeps it until it is closed. Null if it does not exist.
    /// </summary>
    public SnapshotSource? OpenRaw(LogIndex index, Term term)
    {
        SnapshotMark mark;
        lock (_gate)
        {
            var held = Find(index, term);
            if (held is null)
                return null;

            held.Pins++;
            mark = held.Mark;
        }

        try
        {
            return new(this, mark, _disk.Open(SnapshotName.For(index, term)));
        }
        catch
        {
            Release(mark);
            throw;
        }
    }

    /// <summary>
    /// Like <see cref="OpenRaw"/>, but first checks the whole file, so that other nodes never load damaged data. An
    /// earlier check is not enough: a file that was damaged since then would be loaded again and again.
    /// </summary>
    /// <exception cref="LogDamagedException">It is damaged.</exception>
    public SnapshotSource? OpenToServe(LogIndex index, Term term)
    {
        var source = OpenRaw(index, term);
        if (source is null)
            return null;

        try
        {
            Verify(source.Mark);
            return source;
        }
        catch
        {
            source.Dispose();
            throw;
        }
    }

    /// <summary>The length of a snapshot file in bytes.</summary>
    /// <exception cref="FileNotFoundException">There is no such snapshot any more.</exception>
    public long RawLength(SnapshotMark mark)
    {
        using var source = Require(mark);
        return source.Length;
    }

    /// <summary>
    /// Reads a part of a snapshot file. Opens the file each time, so use OpenRaw for a whole transfer.
    /// </summary>
    /// <exception cref="FileNotFoundException">There is no such snapshot any more.</exception>
    public int ReadRaw(SnapshotMark mark, long offset, Span<byte> buffer)
    {
        using var source = Require(mark);
        return source.Read(offset, buffer);
    }

    /// <summary>Starts or continues receiving a snapshot. Removes incomplete transfers of other snapshots.</summary>
    public SnapshotReceiver Receive(LogIndex index, Term term)
    {
        Invariant.Require(_receiving is null, "one snapshot is received at a time");
        var own = SnapshotName.For(index, term) + SnapshotName.BeingReceived;
        foreach (var name in _disk.List())
        {
            if (name != own && SnapshotName.TryParse(name, SnapshotName.BeingReceived, out _, out _))
                _disk.TryDelete(name);
        }

        var receiver = new SnapshotReceiver(this, _disk, _clusterId, index, term);
        _receiving = own;
        return receiver;
    }

    /// <summary>
    /// Deletes everything that is older than a snapshot, including damaged files and incomplete transfers. Files that
    /// are being read, also by another program, are deleted by a later call.
    /// </summary>
    public void DeleteOlderThan(SnapshotMark mark)
    {
        var names = _disk.List();
        string[] doomed;
        lock (_gate)
        {
            _held.RemoveAll(held => held.Mark.Index < mark.Index && held.Pins == 0);
            doomed = [.. names.Where(IsObsolete).Order(StringComparer.Ordinal)];
            _damaged.RemoveAll(damage => doomed.Contains(damage.File));
        }

        foreach (var name in doomed)
            _disk.TryDelete(name);
        if (doomed.Length > 0)
            _disk.SyncDirectory();

        bool IsObsolete(string name) =>
            SnapshotName.TryParse(name, "", out var index, out var term)
                ? index < mark.Index && Find(index, term) is null
            : SnapshotName.TryParse(name, SnapshotName.BeingReceived, out index, out _)
                ? index <= mark.Index && name != _receiving
            : SnapshotName.TryParse(name, SnapshotName.BeingWritten, out index, out _) && index < mark.Index
                && name != _writing;
    }

    /// <summary>
    /// The older of the two is the fallback: if the newest is damaged later, the log continues from that one.
    /// </summary>
    public void DeleteAllButNewestTwo()
    {
        SnapshotMark? before;
        lock (_gate)
            before = _held.Count > 1 ? _held[^2].Mark : null;
        if (before is not null)
            DeleteOlderThan(before);
    }

    /// <summary>A new snapshot file is complete and durable.</summary>
    internal void Register(SnapshotMark mark)
    {
        lock (_gate)
        {
            var held = Find(mark.Index, mark.Term);
            if (held is null)
                _held.Add(new(mark));
            _held.Sort(static (left, right) => left.Mark.Index.CompareTo(right.Mark.Index));
            _damaged.RemoveAll(damage => damage.File == SnapshotName.For(mark.Index, mark.Term));
        }
    }

    internal void Release(SnapshotMark mark)
    {
        lock (_gate)
        {
            if (Find(mark.Index, mark.Term) is { } held)
                held.Pins--;
        }
    }

    internal void ReceiverEnded(string name)
    {
        if (_receiving == name)
            _receiving = null;
    }

    private void Examine(string name, LogIndex index, Term term)
    {
        using var file = _disk.Open(name);
        try
        {
            var header = SnapshotHeader.Read(file, name, _clusterId);
            _ = SnapshotFooter.Read(file, name, file.Length - SnapshotFooter.Bytes, header.Mark);
            if (header.Mark.Index != index || header.Mark.Term != term)
                throw new LogDamagedException(name, 32, $"this is a copy of the snapshot up to {header.Mark.Index}.");

            _held.Add(new(header.Mark));
        }
        catch (LogDamagedException damage)
        {
            _damaged.Add(damage);
        }
    }

    private SnapshotSource Require(SnapshotMark mark) => OpenRaw(mark.Index, mark.Term)
        ?? throw new FileNotFoundException($"There is no snapshot up to entry {mark.Index} of term {mark.Term}.");

    private Held? Find(LogIndex index, Term term) =>
        _held.Find(held => held.Mark.Index == index && held.Mark.Term == term);

    /// <summary>A complete snapshot and the number of its readers.</summary>
    private sealed class Held(SnapshotMark mark)
    {
        public SnapshotMark Mark { get; } = mark;

        public int Pins { get; set; }
    }
}
