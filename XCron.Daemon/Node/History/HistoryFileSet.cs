using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Node.History;

/// <summary>
/// Decides which file gets a chunk, and when a file is sealed, set aside or deleted. Its methods block, and are for one
/// thread at a time. Any thread can read its properties.
/// </summary>
internal sealed class HistoryFileSet(
    IHistoryStore store, Guid cluster, HistoryOptions options, TimeProvider time, ILogger logger)
{
    private const long DayMs = 86_400_000;

    /// <summary>A file has at most this part of the time and of the space, because only whole files expire.</summary>
    private const int MinFiles = 8;

    /// <summary>The indexes make a file up to this part larger when it is sealed.</summary>
    private const int IndexShare = 3;

    /// <summary>Age removes at most a day per hour of uptime, so a wrong clock does not erase the history.</summary>
    private const int MaxExpiryRate = 24;

    /// <summary>
    /// The history leaves this share of the disk free, so it never causes or prolongs disk_nearly_full.
    /// </summary>
    private const double FreeDiskShare = 0.13;

    /// <summary>On a disk that others have filled, the newest rows are worth this much.</summary>
    private const long MaxKeptOnFullDiskBytes = 16 * 1024 * 1024;

    private readonly long _keepMs = (long)options.Keep.TotalMilliseconds;

    // The files that get more chunks: the newest, and the one that a gap is being filled into.
    private readonly HashSet<string> _open = new(StringComparer.Ordinal);

    // Files that no longer count, and what to do with each when no other program holds it any more.
    private readonly Dictionary<string, Action<string>> _leaving = new(StringComparer.Ordinal);

    // The file that got the latest chunk, or "" if none has got one since the last Tidy.
    private string _lastWritten = "";

    // max_bytes, or less if the disk is short of space.
    private long _allowedBytes = options.MaxBytes;

    // How much history may be deleted for its age now. It grows with the uptime, by MaxExpiryRate.
    private long _expiryCreditMs;
    private long _tidied = time.GetTimestamp();
    private bool _isLoaded;

    // Whether rows were deleted for lack of space, and the history has been nearly full ever since.
    private bool _hasMadeRoom;

    // Volatile: written by the one thread, read by queries and status.
    private volatile Coverage _coverage = Coverage.None;
    private volatile FileSetCondition _condition = new();

    public Coverage Coverage => _coverage;

    public FileSetCondition Condition => _condition;

    /// <summary>Rows that have ended before this time may be deleted.</summary>
    public long KeptSinceMs => NowMs - _keepMs;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>A file has the rows of at most one such part of the time.</summary>
    private long PeriodMs => Math.Clamp(_keepMs / MinFiles, 1000, DayMs);

    /// <summary>Writes what the files lack of a chunk from the log.</summary>
    public void Record(HistoryChunk chunk)
    {
        if (!_isLoaded)
            Tidy();

        // A start applies old entries again, and their rows can fill gaps. Gaps that have expired, or will within a
        // period, are left out, so that deleted rows do not come back.
        foreach (var (gap, endMs) in FindWanted(KeptSinceMs + PeriodMs))
        {
            if (chunk.Within(gap) is { Span: var span } part)
            {
                // The chunk has the times of the replay, but its rows are no newer than the end of the gap.
                span = span with { SinceMs = Math.Min(span.SinceMs, endMs), UntilMs = Math.Min(span.UntilMs, endMs) };
                Put(part with { Span = span });
            }
        }

        if (chunk.Within(new Gap(_coverage.Until, Position.Last)) is { } newest)
            Put(newest);
    }

    /// <summary>Writes what the files lack of a chunk from another node.</summary>
    public void Fill(HistoryChunk chunk)
    {
        foreach (var (gap, _) in _coverage.Gaps)
        {
            if (chunk.Within(gap) is { } part)
                Put(part);
        }

        // The next chunk is wanted only if it fits.
        Expire(List());
    }

    /// <summary>
    /// The gaps that end after this time. The newest comes first. The gap before the oldest file, whose After is the
    /// default, is wanted only if older rows would fit.
    /// </summary>
    public IEnumerable<(Gap Gap, long UntilMs)> FindWanted(long sinceMs) =>
        _coverage.Gaps.Where(one => one.UntilMs > sinceMs && (one.Gap.After != default || _condition.HasRoom));

    public void Sync()
    {
        foreach (var file in _coverage.Files.Where(static file => !file.IsSealed))
            store.Sync(file);
    }

    public void SetAside(string name, string why)
    {
        Replace(name, null);
        logger.HistoryFileSetAside(name, why);
        _condition = _condition with { DamagedAt = time.GetTimestamp() };
        Leave(name, store.SetAside);
    }

    /// <summary>Checks for new and lost files, deletes what has expired, and seals what is finished.</summary>
    public void Tidy()
    {
        var listed = List();

        // Somebody else has deleted these files.
        foreach (var gone in _coverage.Files.ExceptBy(listed.Select(static one => one.Name), static file => file.Name))
        {
            Delete(gone.Name);
            _condition = _condition with { DamagedAt = time.GetTimestamp() };
        }

        // Load the files that are not known yet. If several fail, the last error is kept.
        string? error = null;
        foreach (var found in listed.ExceptBy(_coverage.Files.Select(static file => file.Name), static one => one.Name))
        {
            if (!found.IsAside)
                error = Try(found.Name, () => Load(found.Name)) ?? error;
        }

        _isLoaded = true;
        _condition = _condition with { HasUnread = error is not null };

        Expire(listed);

        // Only the newest file and the one that has just got a chunk stay open. The others are sealed.
        _open.RemoveWhere(name => name != _lastWritten && name != _coverage.Files[0].Name);
        foreach (var file in _coverage.Files.Where(file => !file.IsSealed && !_open.Contains(file.Name)))
            error = Try(file.Name, () => Replace(file.Name, store.Seal(file))) ?? error;
        _lastWritten = "";
        _condition = _condition with { Error = error };
    }

    private void Load(string name)
    {
        if (store.Open(name) is not { } file)
        {
            Leave(name, store.Delete);
            return;
        }

        if (file.Cluster != cluster)
            throw new DamagedHistoryException($"it belongs to the cluster {file.Cluster}");
        Replace(name, file);
        if (!file.IsSealed)
            _open.Add(name);
    }

    private void Put(HistoryChunk chunk)
    {
        var span = chunk.Span;

        // Add the chunk to a file that it touches. Otherwise it begins a new one.
        var earlier = _coverage.Files.FirstOrDefault(file => file.Span.Until == span.After);
        var later = _coverage.Files.FirstOrDefault(file => file.Span.After == span.Until);
        if (Array.Find([earlier, later], file => file is not null && CanTake(file, span)) is { } chosen)
        {
            _lastWritten = chosen.Name;
            var error = Try(chosen.Name, () => Replace(chosen.Name, store.Add(chosen, chunk)));
            if (error is null)
                return;

            // If somebody has locked the file or keeps reading it, the history goes on in a new one.
            _open.Remove(chosen.Name);
        }

        // SinceMs promises that no earlier row has ended later. This clock may have been set back, so take the times of
        // the earlier files into account. They cannot be asked once they are deleted.
        var sinceMs = _coverage.Files.Where(file => file.Span.Until <= span.After)
            .Select(static file => file.Span.UntilMs).Append(span.SinceMs).Max();
        var created = store.Create(cluster, chunk with { Span = span with { SinceMs = sinceMs } });
        _lastWritten = created.Name;
        Replace(created.Name, created);
        _open.Add(created.Name);
        Tidy();
    }

    private bool CanTake(HistoryFile file, HistorySpan added) =>
        _open.Contains(file.Name) && file.Rows < options.MaxFileRows && file.Bytes < _allowedBytes / MinFiles
        && added.UntilMs / PeriodMs == file.Span.UntilMs / PeriodMs;

    private void Expire(IReadOnlyList<ListedFile> listed)
    {
        var now = time.GetTimestamp();
        var earnedMs = (long)(MaxExpiryRate * time.GetElapsedTime(_tidied, now).TotalMilliseconds);
        _expiryCreditMs = Math.Min(DayMs, _expiryCreditMs + earnedMs);
        _tidied = now;

        var bytes = listed.Sum(static one => one.Bytes);
        var (totalBytes, freeBytes) = store.MeasureDisk();

        // The history may take its own bytes and the free ones, less the share that must stay free. Even on a full
        // disk, it keeps a minimum: 16 MiB, but at most 1% of the disk and an eighth of its own and the free bytes.
        var minBytes = Math.Min(MaxKeptOnFullDiskBytes, Math.Min(totalBytes / 100, (bytes + freeBytes) / MinFiles));
        _allowedBytes = Math.Min(
            options.MaxBytes, Math.Max(minBytes, bytes + freeBytes - (long)(FreeDiskShare * totalBytes)));

        // The newest file stays, and needs room to grow.
        var limitBytes = _allowedBytes - (_allowedBytes / MinFiles);
        foreach (var aside in listed.Where(one => one.IsAside && (bytes > limitBytes || one.ModifiedMs < KeptSinceMs)))
        {
            Delete(aside.Name);
            bytes -= aside.Bytes;
        }

        foreach (var (name, untilMs, lengthMs) in OldestFirst())
        {
            // Delete the oldest files while they have expired or the history is too large. An open file here is being
            // filled from another node. It shrinks when it is closed, so it may use the room of the newest until then.
            var isOld = untilMs < KeptSinceMs && lengthMs <= _expiryCreditMs;
            if (bytes <= (_open.Contains(name) ? _allowedBytes : limitBytes) && !isOld)
                break;
            _hasMadeRoom |= !isOld;
            _expiryCreditMs -= isOld ? lengthMs : 0;
            Delete(name);
            bytes -= listed.First(one => one.Name == name).Bytes;
        }

        // A full history goes up and down by a file or two.
        var isFull = bytes >= limitBytes - (2 * _allowedBytes / MinFiles);
        _hasMadeRoom &= isFull;

        // Older rows fit only if there is also room for the indexes that a full file gets when it is sealed.
        var indexBytes = _allowedBytes / MinFiles / IndexShare;
        _condition = _condition with
        {
            HasRoom = !_hasMadeRoom && bytes < limitBytes - indexBytes,
            IsFull = isFull,
            IsDiskShort = isFull && _allowedBytes < options.MaxBytes,
        };
    }

    /// <summary>
    /// All files but the newest. LengthMs is the time up to the end of the next file, at most a day. That much history
    /// expires with the file.
    /// </summary>
    private Stack<(string Name, long UntilMs, long LengthMs)> OldestFirst()
    {
        // A file that was written while the clock was ahead is as old as the next one. One from a clock that was behind
        // expires only after the files before it.
        var files = new Stack<(string, long, long)>();
        var nowMs = NowMs;
        var laterMs = Math.Min(nowMs, _coverage.Files.Count == 0 ? 0 : _coverage.Files[0].Span.UntilMs);
        foreach (var file in _coverage.Files.Skip(1))
        {
            var untilMs = file.Span.UntilMs > nowMs ? laterMs : file.Span.UntilMs;
            files.Push((file.Name, untilMs, Math.Clamp(laterMs - untilMs, 0, DayMs)));
            laterMs = untilMs;
        }

        return files;
    }

    private void Delete(string name)
    {
        Leave(name, store.Delete);
        Replace(name, null);
    }

    private IReadOnlyList<ListedFile> List()
    {
        foreach (var (name, remove) in _leaving.ToList())
            Leave(name, remove);
        return [.. store.List().Where(one => !_leaving.ContainsKey(one.Name))];
    }

    /// <summary>
    /// Deletes a file or sets it aside, by <paramref name="remove"/>. If that fails, each <see cref="List"/> tries
    /// again. On Windows, it fails while a viewer or a copy tool reads the file.
    /// </summary>
    private void Leave(string name, Action<string> remove)
    {
        try
        {
            remove(name);
            _leaving.Remove(name);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (_leaving.TryAdd(name, remove))
                logger.HistoryFileStays(name, failure.Message);
        }
    }

    private void Replace(string name, HistoryFile? file)
    {
        _coverage = new(_coverage.Files.Where(other => other.Name != name).Concat(file is null ? [] : [file]));
        if (file is null)
            _open.Remove(name);
    }

    /// <summary>Returns the error if the file cannot be used now, or null.</summary>
    private string? Try(string name, Action use)
    {
        try
        {
            use();
            return null;
        }
        catch (DamagedHistoryException damage)
        {
            SetAside(name, damage.Message);
            return damage.Message;
        }
        catch (IOException failure)
        {
            return failure.Message;
        }
    }
}

/// <summary>What the last scan of the files has found.</summary>
internal sealed record FileSetCondition
{
    /// <summary>Why a file cannot be opened or sealed, or null.</summary>
    public string? Error { get; init; }

    /// <summary>Whether such a file may have the rows of a gap.</summary>
    public bool HasUnread { get; init; }

    /// <summary>The timestamp at which a file was last found damaged or missing, or null.</summary>
    public long? DamagedAt { get; init; }

    /// <summary>Whether older rows would fit, without being deleted again at once.</summary>
    public bool HasRoom { get; init; }

    /// <summary>Whether the files take so much of their space that it may have cost rows.</summary>
    public bool IsFull { get; init; }

    /// <summary>Whether the free space of the disk limits the history, and not its settings.</summary>
    public bool IsDiskShort { get; init; }
}
