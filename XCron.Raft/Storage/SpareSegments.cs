namespace XCron.Raft.Storage;

/// <summary>
/// Spare files for new segments. They have their full length, so that a sync does not change metadata. They are created
/// in small steps, or left over from deleted segments. Only for the writer's thread.
/// </summary>
internal sealed class SpareSegments : IDisposable
{
    // A snapshot frees five segments at once with the default sizes. Deleting them and filling new ones with zeros
    // delays the writes of the log. But if disk space is scarce, only two are kept.
    public const int MaxSpares = 6;
    private const int MaxSparesIfScarce = 2;
    private const int PlentySegments = 256;

    public const string Prefix = "spare-";
    private const string OversizeName = "spare-oversize";

    private static readonly byte[] Zeros = new byte[256 * 1024];
    private static readonly string[] Names = [.. Enumerable.Range(0, MaxSpares).Select(number => $"{Prefix}{number}")];

    private readonly IDisk _disk;
    private readonly long _segmentBytes;
    private readonly List<Spare> _ready = [];
    private Spare? _unfinished;
    private long _filled;

    public SpareSegments(IDisk disk, long segmentBytes)
    {
        _disk = disk;
        _segmentBytes = segmentBytes;
        foreach (var name in disk.List().Where(name => name.StartsWith(Prefix, StringComparison.Ordinal)).Order())
            Adopt(name);
    }

    /// <summary>Whether the next segment is ready.</summary>
    public bool IsReady => _ready.Count > 0;

    /// <summary>Writes a part of the next segment if none is ready. True if there is more to do.</summary>
    public bool PrepareStep(int bytes)
    {
        if (_ready.Count > 0)
            return false;

        try
        {
            if (_unfinished is null && _disk.FreeBytes < _segmentBytes)
                return false;

            FillSome(bytes);
        }
        catch (DiskFullException)
        {
            // The file is not needed yet. Give its space back until the log needs it.
            Abandon();
            return false;
        }

        if (_filled < _segmentBytes)
            return true;

        _unfinished!.File.Sync();
        FinishUnfinished();
        return false;
    }

    /// <summary>Returns a file with the normal length. Creates it if none is ready.</summary>
    /// <exception cref="DiskFullException">There is no spare file and no disk space for one.</exception>
    public Spare Take()
    {
        if (_ready.Count == 0)
        {
            try
            {
                while (_unfinished is null || _filled < _segmentBytes)
                    FillSome(Zeros.Length);
            }
            catch (DiskFullException)
            {
                Abandon();
                throw;
            }

            FinishUnfinished();
        }

        var spare = _ready[^1];
        _ready.RemoveAt(_ready.Count - 1);
        return spare;
    }

    /// <summary>Returns a file with a special length, for a batch that is too large for a normal one.</summary>
    /// <exception cref="DiskFullException">There is no disk space.</exception>
    public Spare TakeOversize(long fileBytes)
    {
        if (_disk.Exists(OversizeName))
            _disk.Delete(OversizeName);
        var spare = new Spare(OversizeName, _disk.Create(OversizeName), fileBytes, Recycled: false);
        try
        {
            for (var filled = 0L; filled < fileBytes; filled += Zeros.Length)
                spare.File.Write(filled, Zeros.AsSpan(0, (int)Math.Min(Zeros.Length, fileBytes - filled)));
            return spare;
        }
        catch (DiskFullException)
        {
            Remove(spare);
            throw;
        }
    }

    /// <summary>Returns a spare file that was not used.</summary>
    public void Return(Spare spare)
    {
        if (spare.FileBytes == _segmentBytes)
            _ready.Add(spare with { Recycled = true });
        else
            Remove(spare);
    }

    /// <summary>A file that another program holds is deleted when its name is needed again.</summary>
    public void Remove(Spare spare)
    {
        spare.File.Dispose();
        _disk.TryDelete(spare.Name);
    }

    /// <summary>
    /// Turns an old segment into a spare file. False if there are enough spare files, or if it has a different length.
    /// Do not write to the file before the directory is synced, because it could still be a segment after a crash.
    /// </summary>
    public bool TryRecycle(LogSegment segment)
    {
        var spares = _ready.Count + (_unfinished is null ? 0 : 1);
        if (spares >= MaxSparesIfScarce && _disk.FreeBytes < PlentySegments * _segmentBytes)
            return false;
        if (segment.Header.FileBytes != _segmentBytes || FreeName() is not { } name)
            return false;

        try
        {
            _disk.Rename(segment.Name, name);
        }
        catch (DiskFullException)
        {
            return false;
        }

        _ready.Add(new(name, segment.File, _segmentBytes, Recycled: true));
        return true;
    }

    public void Dispose()
    {
        foreach (var spare in _ready)
            spare.File.Dispose();
        _unfinished?.File.Dispose();
    }

    private void Adopt(string name)
    {
        var file = _disk.Open(name);
        var spare = new Spare(name, file, _segmentBytes, Recycled: true);
        if (Names.Contains(name) && file.Length == _segmentBytes)
            _ready.Add(spare);
        else
            Remove(spare);
    }

    private void FillSome(int bytes)
    {
        if (_unfinished is null)
        {
            var name = FreeName() ?? throw DiskFullException.Held($"{Prefix}*");
            _unfinished = new(name, _disk.Create(name), _segmentBytes, Recycled: false);
            _filled = 0;
        }

        var end = Math.Min(_segmentBytes, _filled + bytes);
        while (_filled < end)
        {
            var count = (int)Math.Min(Zeros.Length, end - _filled);
            _unfinished.File.Write(_filled, Zeros.AsSpan(0, count));
            _filled += count;
        }
    }

    private void FinishUnfinished()
    {
        _ready.Add(_unfinished!);
        _unfinished = null;
    }

    private void Abandon()
    {
        if (_unfinished is { } spare)
            Remove(spare);
        _unfinished = null;
    }

    private string? FreeName() => Array.Find(Names, name =>
        _unfinished?.Name != name && _ready.TrueForAll(spare => spare.Name != name)
        && (!_disk.Exists(name) || _disk.TryDelete(name)));
}

/// <summary>A file that is ready to become a segment.</summary>
/// <param name="Name">The current name of the file.</param>
/// <param name="File">The open file. The caller takes ownership.</param>
/// <param name="FileBytes">Its length.</param>
/// <param name="Recycled">Whether it contains old data instead of zeros.</param>
internal sealed record Spare(string Name, IDiskFile File, long FileBytes, bool Recycled);
