using System.Collections.Immutable;
using XCron.Daemon.Node.History;
using XCron.Proto.History;

namespace XCron.Daemon.Tests.Node.History;

/// <summary>The files of a history in memory. They outlive a process, and a power failure undoes what is not synced.
/// </summary>
internal sealed class MemoryHistoryStore : IHistoryStore
{
    private readonly SortedDictionary<string, Content> _files = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Content> _synced = [];
    private int _created;

    public Func<bool> IsFull { get; set; } = static () => false;

    public bool HasFailed { get; private set; }

    public (long TotalBytes, long FreeBytes) Disk { get; set; } = (1L << 40, 1L << 39);

    public IEnumerable<HistoryRow> Rows =>
        _files.Values.OrderBy(static one => one.File.Span.Until).SelectMany(static one => one.Rows);

    public void LosePower()
    {
        _files.Clear();
        foreach (var (name, content) in _synced)
            _files.Add(name, content);
    }

    public Task RunAsync(Action work)
    {
        work();
        return Task.CompletedTask;
    }

    public (long TotalBytes, long FreeBytes) MeasureDisk() =>
        (Disk.TotalBytes, Disk.FreeBytes - _files.Values.Sum(static one => one.File.Bytes));

    public IReadOnlyList<ListedFile> List() =>
        [.. _files.Select(static one => new ListedFile(one.Key, one.Value.File.Bytes, 0, IsAside: false))];

    public HistoryFile Open(string name) => Find(name).File;

    public HistoryFile Create(Guid cluster, HistoryChunk chunk) =>
        Put(new Content(new HistoryFile($"{++_created}", cluster, chunk.Span), []), chunk);

    public HistoryFile Add(HistoryFile file, HistoryChunk chunk)
    {
        Assert.That(file is { IsSealed: false } && (file.Span.Until == chunk.Span.After
            || file.Span.After == chunk.Span.Until));
        return Put(Find(file.Name), chunk);
    }

    public void Sync(HistoryFile file)
    {
        RequireSpace();
        _synced[file.Name] = Find(file.Name);
    }

    public HistoryFile Seal(HistoryFile file)
    {
        RequireSpace();
        var content = Find(file.Name) with { File = file with { IsSealed = true } };
        return (_synced[file.Name] = _files[file.Name] = content).File;
    }

    public IEnumerable<HistoryRow> Read(HistoryFile file, HistoryQuery query) => Find(file.Name).Rows.Reverse();

    public void SetAside(string name) => Delete(name);

    public void Delete(string name)
    {
        _files.Remove(name);
        _synced.Remove(name);
    }

    public void Dispose()
    {
    }

    private Content Find(string name) => _files.GetValueOrDefault(name) ?? throw new IOException($"{name} is gone");

    private void RequireSpace()
    {
        HasFailed |= IsFull();
        if (IsFull())
            throw new IOException("the disk is full");
    }

    private HistoryFile Put(Content before, HistoryChunk chunk)
    {
        RequireSpace();
        var (file, added) = (before.File, HistoryRows.Parser.ParseFrom(chunk.Rows.Span).Rows);
        var rows = before.Rows.InsertRange(chunk.Span.Until < file.Span.Until ? 0 : before.Rows.Count, added);
        var bytes = file.Bytes + chunk.Rows.Length;
        file = file with { Span = file.Span.Join(chunk.Span), Rows = rows.Count, Bytes = bytes };
        _files[file.Name] = new Content(file, rows);
        return file;
    }

    private sealed record Content(HistoryFile File, ImmutableList<HistoryRow> Rows);
}
