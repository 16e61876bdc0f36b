using System.IO.Compression;
using System.IO.Pipelines;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Platform;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Backups;

/// <summary>
/// Lists, writes and prunes the automatic backups of one node, for <see cref="BackupLoop"/>. It touches only the files
/// in the store whose names have the prefix. For one thread at a time.
/// </summary>
internal sealed class BackupSeries(IBackupStore store, string prefix, ILogger logger) : IDisposable
{
    private readonly byte[] _part = new byte[store.PartBytes];

    // The oldest first.
    private List<BackupName> _names = [];
    private bool _mayHaveUnfinished = true;

    /// <summary>
    /// Earlier clusters that were lost, and whose tasks nobody has restored here. The first line of each backup names
    /// them, so that a restore of that backup does not count as bringing their tasks back.
    /// </summary>
    public Func<IEnumerable<LostBackup>> Lost { get; init; } = static () => [];

    /// <summary>As of the last listing or write.</summary>
    public BackupName? Newest => _names.LastOrDefault();

    /// <summary>Lists the backups, and removes what a crash or a failure has left.</summary>
    public async Task RefreshAsync(BackupDeadline deadline)
    {
        var listed = await store.ListAsync(prefix, deadline.Token);
        _names = [.. listed.Select(file => BackupName.Parse(prefix, file.Name)).OfType<BackupName>()
            .OrderBy(static name => (name.Number, name.Time))];
        deadline.NoteProgress();
        if (!_mayHaveUnfinished)
            return;
        try
        {
            await store.RemoveUnfinishedAsync(prefix, deadline.Token);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // Not every store can do this, and a backup matters more.
            logger.UnfinishedBackupsStay(error.Message);
        }

        _mayHaveUnfinished = false;
    }

    /// <summary>Writes the state as it is now.</summary>
    /// <returns>False if it has no tasks. Nothing is written then.</returns>
    public async Task<bool> WriteAsync(ITaskReader tasks, DateTimeOffset now, BackupDeadline deadline)
    {
        using var view = tasks.View();
        if (view.Tasks.Count == 0)
            return false;

        // This frees the view also if the thread hangs in the store.
        await using var release = deadline.Token.Register(view.Dispose);
        var name = new BackupName(prefix, (Newest?.Number ?? 0) + 1, now);
        _mayHaveUnfinished = true;
        await using (var upload = await store.BeginAsync(name.ToString(), deadline.Token))
        {
            await using var parts = new PartStream(upload, _part, deadline);
            await using (var gzip = new GZipStream(parts, CompressionLevel.Optimal, leaveOpen: true))
            {
                var lines = PipeWriter.Create(gzip, new StreamPipeWriterOptions(leaveOpen: true));
                var header = StateLines.HeaderOf(now.ToUnixTimeMilliseconds(), DaemonVersion.Number, Lost());
                await StateLines.WriteAsync(lines, view, header, deadline.Token);
                await lines.CompleteAsync();
            }

            await parts.CompleteAsync();
        }

        _mayHaveUnfinished = false;
        _names.Add(name);
        return true;
    }

    /// <summary>
    /// Deletes all but the newest backups. If a file in a directory cannot be deleted, for example because somebody
    /// holds it open, the other files are still deleted, and the first failure is thrown at the end.
    /// </summary>
    public async Task PruneAsync(int keep, BackupDeadline deadline)
    {
        IOException? firstFailure = null;
        foreach (var name in _names.SkipLast(keep).ToList())
        {
            deadline.Token.ThrowIfCancellationRequested();
            deadline.NoteProgress();
            try
            {
                await store.DeleteAsync(name.ToString(), deadline.Token);
                _names.Remove(name);
            }
            catch (IOException failure) when (store is DirectoryStore)
            {
                firstFailure ??= failure;
            }
        }

        if (firstFailure is not null)
            throw firstFailure;
    }

    public void Dispose() => store.Dispose();
}
