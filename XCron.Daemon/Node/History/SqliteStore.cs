using System.Globalization;
using XCron.Daemon.Platform.Files;
using XCron.Proto.History;

namespace XCron.Daemon.Node.History;

/// <summary>
/// The history as SQLite files in one directory. A file that grows has a write-ahead log, so readers never block it.
/// </summary>
internal sealed class SqliteStore(string directory) : IHistoryStore
{
    public const string Folder = "history";

    private const int Format = 1;
    private const long MaxWalBytes = 8 * 1024 * 1024;
    private const string Ending = ".sqlite";
    private const string AsideEnding = ".damaged";

    private const string SpanSchema = """
        CREATE TABLE span (
            cluster_high INTEGER, cluster_low INTEGER, after_term INTEGER, after_entry INTEGER, after_ordinal INTEGER,
            until_term INTEGER, until_entry INTEGER, until_ordinal INTEGER, since_ms INTEGER, until_ms INTEGER,
            oldest_ms INTEGER, imported_ms INTEGER, sealed INTEGER);
        """;

    /// <summary>
    /// Checkpoints are small, so that they do not hold up the flushes of the Raft log on the same disk. An index is
    /// sorted in memory, because /tmp may not be writable.
    /// </summary>
    private const string WriterSettings = """
        PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 256; PRAGMA journal_size_limit = 1048576;
        PRAGMA cache_size = -1024; PRAGMA temp_store = MEMORY;
        """;

    /// <summary>What belongs to a file. The file itself comes last.</summary>
    private static readonly string[] Parts = ["-wal", "-shm", "-journal", ""];

    private readonly Dictionary<string, SqliteDatabase> _writers = new(StringComparer.Ordinal);

    public Task RunAsync(Action work)
    {
        try
        {
            return Task.Factory.StartNew(
                work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (TaskSchedulerException)
        {
            // The system allows no further thread.
            return Task.Run(work);
        }
    }

    public (long TotalBytes, long FreeBytes) MeasureDisk()
    {
        var (totalBytes, freeBytes) = DiskSpace.Of(directory);
        return (totalBytes, freeBytes);
    }

    public IReadOnlyList<ListedFile> List()
    {
        var folder = PrivateFiles.CreateFolder(directory);
        var files = folder.GetFiles().ToDictionary(static file => file.Name, StringComparer.Ordinal);
        return
        [
            .. from file in files.Values
               where file.Extension is Ending or AsideEnding
               let bytes = Parts.Sum(part => files.GetValueOrDefault(file.Name + part)?.Length ?? 0)
               let modifiedMs = new DateTimeOffset(file.LastWriteTimeUtc).ToUnixTimeMilliseconds()
               select new ListedFile(file.Name, bytes, modifiedMs, file.Extension == AsideEnding),
        ];
    }

    public HistoryFile? Open(string name)
    {
        using var database = new SqliteDatabase(PathOf(name));
        return database.ReadNumbers("PRAGMA user_version")[0] switch
        {
            Format => Describe(database, name),

            // The file was created but never written, as after a crash.
            0 when database.ReadNumbers("SELECT count(*) FROM sqlite_master") is [0] => null,
            var format => throw database.Damage($"it has the format {format}; must have {Format}"),
        };
    }

    public HistoryFile Create(Guid cluster, HistoryChunk chunk)
    {
        var began = DateTimeOffset.FromUnixTimeMilliseconds(chunk.Span.UntilMs)
            .ToString("yyyy-MM-dd-HHmmss", CultureInfo.InvariantCulture);
        var name = Enumerable.Range(1, int.MaxValue).Select(number => $"{began}-{number}{Ending}")
            .First(free => !File.Exists(PathOf(free)));
        try
        {
            CreateEmpty(name);
            var database = _writers[name] = new SqliteDatabase(PathOf(name));
            database.Execute($"{WriterSettings} PRAGMA journal_mode = WAL; BEGIN IMMEDIATE;");
            database.Execute($"{SpanSchema} {SqliteRows.Schema} PRAGMA user_version = {Format};");
            var id = cluster.ToByteArray();
            database.ReadNumbers(
                "INSERT INTO span (cluster_high, cluster_low) VALUES (?, ?)", BitConverter.ToInt64(id),
                BitConverter.ToInt64(id, sizeof(long)));
            return Commit(database, name, chunk, chunk.Span);
        }
        catch (IOException)
        {
            Delete(name);
            throw;
        }
    }

    public HistoryFile Add(HistoryFile file, HistoryChunk chunk) => Write(file, database =>
    {
        // While somebody keeps a read open, the write-ahead log only grows.
        var walBytes = new FileInfo(PathOf($"{file.Name}-wal")) is { Exists: true } wal ? wal.Length : 0;
        if (walBytes > MaxWalBytes)
            throw new IOException($"{file.Name}: somebody keeps reading it");
        database.Execute("BEGIN IMMEDIATE");
        var added = Commit(database, file.Name, chunk, file.Span.Join(chunk.Span));
        return added with { Bytes = added.Bytes + walBytes };
    });

    /// <summary>
    /// Setting user_version to its own value forces a commit. A commit with a full sync also syncs the earlier ones.
    /// </summary>
    public void Sync(HistoryFile file) => Write(file, database =>
    {
        database.Execute($"PRAGMA synchronous = FULL; PRAGMA user_version = {Format}; PRAGMA synchronous = NORMAL;");
        return file;
    });

    public HistoryFile Seal(HistoryFile file) => Write(file, database =>
    {
        database.Execute(
            $"PRAGMA synchronous = FULL; BEGIN IMMEDIATE; {SqliteRows.Indexes} UPDATE span SET sealed = 1; COMMIT;");

        // Without its write-ahead log it is one file, which people can copy. This fails while somebody reads, and is
        // not needed.
        database.TryExecute("PRAGMA journal_mode = DELETE");
        var described = Describe(database, file.Name);
        CloseWriter(file.Name);
        return described;
    });

    public IEnumerable<HistoryRow> Read(HistoryFile file, HistoryQuery query)
    {
        using var database = new SqliteDatabase(PathOf(file.Name));
        database.Execute("PRAGMA cache_size = -256; PRAGMA temp_store = MEMORY; BEGIN;");

        // The file can have grown since the caller saw it, but its span never shrinks.
        var current = Describe(database, file.Name);
        if (current.Span.After > file.Span.After || current.Span.Until < file.Span.Until)
            throw database.Damage("it was replaced by another file");
        foreach (var row in SqliteRows.Select(database, current, query))
            yield return row;
    }

    public void SetAside(string name)
    {
        CloseWriter(name);
        foreach (var part in Parts.Where(part => File.Exists(PathOf(name + part))))
            File.Move(PathOf(name + part), PathOf(name + AsideEnding + part), overwrite: true);
    }

    public void Delete(string name)
    {
        CloseWriter(name);
        foreach (var part in Parts.Where(part => File.Exists(PathOf(name + part))))
            File.Delete(PathOf(name + part));
    }

    public void Dispose()
    {
        foreach (var name in _writers.Keys.ToList())
            CloseWriter(name);
    }

    private static HistoryFile Describe(SqliteDatabase database, string name)
    {
        if (database.ReadNumbers("SELECT * FROM span") is not { Length: 13 } row)
            throw database.Damage("its span is missing");

        // The columns are those of SpanSchema, in its order.
        var cluster = new Guid([.. BitConverter.GetBytes(row[0]), .. BitConverter.GetBytes(row[1])]);
        var span = new HistorySpan(
            new(row[2], row[3], (int)row[4]), new(row[5], row[6], (int)row[7]), row[8], row[9], row[10]);
        var (first, last) = SqliteRows.NumbersIn(database);
        return new HistoryFile(name, cluster, span with { ImportedMs = row[11] })
        {
            Rows = (int)(last - first + 1),
            Bytes = database.ReadNumbers("PRAGMA page_count")[0] * database.ReadNumbers("PRAGMA page_size")[0],
            IsSealed = row[12] != 0,
        };
    }

    private static HistoryFile Commit(SqliteDatabase database, string name, HistoryChunk chunk, HistorySpan span)
    {
        // The span already includes the chunk. A chunk that ends before the span does goes in front of the other rows.
        SqliteRows.Insert(database, chunk, isOlder: chunk.Span.Until < span.Until);
        var (after, until, sinceMs, untilMs, oldestMs) = span;
        database.ReadNumbers(
            "UPDATE span SET (after_term, after_entry, after_ordinal, until_term, until_entry, until_ordinal, "
            + "since_ms, until_ms, oldest_ms, imported_ms) = (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            after.Term, after.Entry, (long)after.Ordinal, until.Term, until.Entry, (long)until.Ordinal, sinceMs,
            untilMs, oldestMs, span.ImportedMs);
        var described = Describe(database, name);
        database.Execute("COMMIT");
        return described;
    }

    /// <summary>SQLite would let everybody read the file. It gives the parts of a file the same mode.</summary>
    private void CreateEmpty(string name) => PrivateFiles.Create(PathOf(name)).Dispose();

    private HistoryFile Write(HistoryFile file, Func<SqliteDatabase, HistoryFile> write)
    {
        try
        {
            if (!_writers.TryGetValue(file.Name, out var database))
                (database = _writers[file.Name] = new SqliteDatabase(PathOf(file.Name))).Execute(WriterSettings);
            return write(database);
        }
        catch (IOException)
        {
            CloseWriter(file.Name);
            throw;
        }
    }

    private void CloseWriter(string name)
    {
        if (_writers.Remove(name, out var database))
            database.Dispose();
    }

    private string PathOf(string name) => Path.Join(directory, name);
}
