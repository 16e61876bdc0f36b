using XCron.Proto.History;

namespace XCron.Daemon.Node.History;

/// <summary>
/// The files of the history. All members except <see cref="RunAsync"/> can block, and throw <see cref="IOException"/>.
/// Any thread can call <see cref="Read"/>. The others are called by one thread at a time.
/// </summary>
internal interface IHistoryStore : IDisposable
{
    /// <summary>Calls the work where it may block.</summary>
    Task RunAsync(Action work);

    /// <summary>The size of the disk and its free space.</summary>
    (long TotalBytes, long FreeBytes) MeasureDisk();

    IReadOnlyList<ListedFile> List();

    /// <summary>Returns null if the file was never written, as after a crash.</summary>
    HistoryFile? Open(string name);

    /// <summary>Makes a file that has this chunk, or makes none.</summary>
    HistoryFile Create(Guid cluster, HistoryChunk chunk);

    /// <summary>
    /// Adds a chunk that touches the span of the file: its rows and its span, or neither. A power failure can undo this
    /// until the file is synced or sealed.
    /// </summary>
    HistoryFile Add(HistoryFile file, HistoryChunk chunk);

    void Sync(HistoryFile file);

    /// <summary>Makes the file durable and quick to search. Nothing is added afterwards.</summary>
    HistoryFile Seal(HistoryFile file);

    /// <summary>Returns at least the rows that match, newest first.</summary>
    IEnumerable<HistoryRow> Read(HistoryFile file, HistoryQuery query);

    void SetAside(string name);

    void Delete(string name);
}

internal sealed record ListedFile(string Name, long Bytes, long ModifiedMs, bool IsAside);

/// <summary>A file has all rows of one span.</summary>
internal sealed record HistoryFile(string Name, Guid Cluster, HistorySpan Span)
{
    public int Rows { get; init; }

    public long Bytes { get; init; }

    public bool IsSealed { get; init; }
}

/// <summary>The content of a file is wrong, so trying again does not help.</summary>
internal sealed class DamagedHistoryException(string message) : IOException(message);
