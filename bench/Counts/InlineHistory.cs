using XCron.Daemon.Node.History;
using XCron.Proto.History;

namespace bench.Counts;

/// <summary>The real files of the history, written by the thread that asks for it.</summary>
internal sealed class InlineHistory(string folder) : IHistoryStore
{
    private readonly SqliteStore _files = new(folder);

    public Task RunAsync(Action work)
    {
        work();
        return Task.CompletedTask;
    }

    public (long TotalBytes, long FreeBytes) MeasureDisk() => _files.MeasureDisk();

    public IReadOnlyList<ListedFile> List() => _files.List();

    public HistoryFile? Open(string name) => _files.Open(name);

    public HistoryFile Create(Guid cluster, HistoryChunk chunk) => _files.Create(cluster, chunk);

    public HistoryFile Add(HistoryFile file, HistoryChunk chunk) => _files.Add(file, chunk);

    public void Sync(HistoryFile file) => _files.Sync(file);

    public HistoryFile Seal(HistoryFile file) => _files.Seal(file);

    public IEnumerable<HistoryRow> Read(HistoryFile file, HistoryQuery query) => _files.Read(file, query);

    public void SetAside(string name) => _files.SetAside(name);

    public void Delete(string name) => _files.Delete(name);

    public void Dispose() => _files.Dispose();
}
