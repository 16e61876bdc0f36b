using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using XCron.Daemon.Platform;
using XCron.Daemon.Platform.Files;

namespace XCron.Daemon.BackupStores;

/// <summary>Keeps backups as files that only this user can read.</summary>
/// <param name="directory">An absolute path. It is created if it is missing.</param>
/// <param name="logDirectory">The directory of the Raft log.</param>
/// <param name="logReserveBytes">What the log needs to go on, if it is on the same disk.</param>
internal sealed partial class DirectoryStore(string directory, string logDirectory, Func<long> logReserveBytes)
    : IBackupStore
{
    private const string Unfinished = ".partial";
    private const int MiB = 1024 * 1024;
    private const long MaxReserveBytes = 1024 * MiB;

    /// <summary>Each part is flushed by itself, so the log never waits behind a large flush.</summary>
    public int PartBytes => MiB;

    public Task<IReadOnlyList<StoredFile>> ListAsync(string prefix, CancellationToken cancellationToken)
    {
        PrivateFiles.CreateFolder(directory);
        return Task.FromResult(List(directory, prefix));
    }

    public static IReadOnlyList<StoredFile> List(string directory, string prefix) =>
    [
        // Another node may delete a file during the listing. Exists caches the length, so Length cannot throw later.
        .. from file in new DirectoryInfo(directory).EnumerateFiles($"{prefix}*")
           where file.Exists
           select new StoredFile(file.Name, file.Length),
    ];

    public Task RemoveUnfinishedAsync(string prefix, CancellationToken cancellationToken)
    {
        foreach (var path in Directory.GetFiles(directory, $".{prefix}*{Unfinished}"))
            File.Delete(path);
        return Task.CompletedTask;
    }

    public Task<IBackupUpload> BeginAsync(string name, CancellationToken cancellationToken)
    {
        // With WriteThrough a write fails if the disk does. Flush(true) can hide that (dotnet/runtime#124722).
        var temporary = Path.Join(directory, $".{name}{Unfinished}");
        var file = PrivateFiles.Create(temporary, FileOptions.WriteThrough);
        return Task.FromResult<IBackupUpload>(new Upload(this, file, temporary, Path.Join(directory, name)));
    }

    public Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        File.Delete(Path.Join(directory, name));
        return Task.CompletedTask;
    }

    public void Dispose()
    {
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    private void RequireSpace(int bytes)
    {
        // The log needs a reserve only if it is on this disk, which is recognized by its size. Two disks of exactly the
        // same size count as one, which is safe. Some network file systems report the size 0, and are not checked.
        var (total, free) = DiskSpace.Of(directory);
        var reserve = Math.Min(total / 10, MaxReserveBytes)
            + (total == DiskSpace.Of(logDirectory).TotalBytes ? logReserveBytes() : 0);
        if (total > 0 && free - bytes < reserve)
            throw new IOException($"the disk is too full; a backup must leave {reserve / MiB} MiB free");
    }

    /// <summary>
    /// Flushes the directory, because the new name must be durable before older backups are deleted. .NET cannot open a
    /// directory, so libc does that.
    /// </summary>
    private void SyncNames()
    {
        if (OperatingSystem.IsWindows())
            return;

        var descriptor = Open(directory, flags: 0);
        if (descriptor < 0)
            return;
        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        RandomAccess.FlushToDisk(handle);
    }

    /// <summary>Its calls block, because the asynchronous ones would block the thread pool instead.</summary>
    private sealed class Upload(DirectoryStore store, FileStream file, string temporary, string target) : IBackupUpload
    {
        private const int ReadBytes = 64 * 1024;

        private ContentHash _written = new();

        public Task AddAsync(ArraySegment<byte> part, BackupDeadline deadline)
        {
            store.RequireSpace(part.Count);
            file.Write(part);
            _written.Append(part);
            return Task.CompletedTask;
        }

        public Task CompleteAsync(CancellationToken cancellationToken)
        {
            file.Dispose();
            var read = new ContentHash();
            var piece = new byte[ReadBytes];
            using (var stored = File.OpenRead(temporary))
            {
                while (!cancellationToken.IsCancellationRequested && stored.Read(piece) is > 0 and var count)
                    read.Append(piece.AsSpan(0, count));
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (read.Value != _written.Value)
                throw new IOException("the file differs from what was written");
            File.Move(temporary, target, overwrite: true);
            store.SyncNames();
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync()
        {
            file.Dispose();
            File.Delete(temporary);
            return ValueTask.CompletedTask;
        }
    }
}
