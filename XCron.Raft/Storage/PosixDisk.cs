using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace XCron.Raft.Storage;

/// <summary>
/// A directory in the file system, on Linux, macOS and Windows. All members are thread-safe, which is more than the
/// interface requires. Only the owner can read the files, because commands can contain tokens and passwords.
/// </summary>
internal sealed class PosixDisk : IDisk
{
    internal const UnixFileMode OwnersFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnersFolder = OwnersFile | UnixFileMode.UserExecute;

    /// <summary>With less free space, the space of a deleted file may be needed at once.</summary>
    private const long AmpleBytes = 4L << 30;

    private readonly string _directory;
    private readonly DeletedFiles _deleted = new();

    // Stays open, so that a sync works even if the process has no free file descriptor. Null on Windows.
    private readonly SafeFileHandle? _handle;
    private readonly HashSet<string> _unsyncedFolders = [];
    private readonly Lock _gate = new();

    /// <param name="directory">The directory. Created if it does not exist. Until it has an identity, its path is
    /// made durable.</param>
    public PosixDisk(string directory)
    {
        _directory = Path.GetFullPath(directory);
        Directory.CreateDirectory(_directory);
        CloseToOthers();
        if (!Exists(IdentityFile.Name))
            DiskSync.SyncParents(_directory);
        _handle = DiskSync.OpenDirectory(_directory);
    }

    public long FreeBytes => OperatingSystem.IsWindows()
        ? WindowsFiles.FreeBytesOf(_directory)
        : new DriveInfo(_directory).AvailableFreeSpace;

    public IReadOnlyList<string> List() =>
        [.. Directory.EnumerateFiles(_directory).Select(path => Path.GetFileName(path))];

    public bool Exists(string name) => File.Exists(PathOf(name));

    public IDiskFile Open(string name) => PosixFile.Open(PathOf(name), name, FileMode.Open);

    public IDiskFile Create(string name)
    {
        var file = PosixFile.Open(PathOf(name), name, FileMode.CreateNew);
        SetMode(PathOf(name), OwnersFile);
        return file;
    }

    public void Rename(string from, string to)
    {
        try
        {
            File.Move(PathOf(from), PathOf(to), overwrite: true);
        }
        catch (UnauthorizedAccessException error) when (OperatingSystem.IsWindows() && Exists(to))
        {
            // That is what Windows says if somebody has the replaced file open.
            throw DiskFullException.Held(to, error);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw PosixFile.Translate(to, error);
        }
    }

    public void Delete(string name)
    {
        try
        {
            if (OpenToFreeLater(PathOf(name)) is { } large)
                DeleteOpen(name, large);
            else
                File.Delete(PathOf(name));
        }
        catch (UnauthorizedAccessException error)
        {
            throw new IOException(error.Message, error);
        }
        catch (IOException error) when (OperatingSystem.IsWindows())
        {
            throw PosixFile.Translate(name, error);
        }
    }

    public void MoveInto(string folder, string name)
    {
        Directory.CreateDirectory(PathOf(folder));
        SetMode(PathOf(folder), OwnersFolder);
        lock (_gate)
            _unsyncedFolders.Add(folder);
        Rename(name, Path.Combine(folder, name));
    }

    public IReadOnlyList<string> Folders() =>
        [.. Directory.EnumerateDirectories(_directory).Select(path => Path.GetFileName(path))];

    public void SyncDirectory()
    {
        // Sync the folder with the new name first. After a crash between the two syncs, the file has two names, but
        // never none.
        string[] folders;
        lock (_gate)
        {
            folders = [.. _unsyncedFolders];
            _unsyncedFolders.Clear();
        }

        foreach (var folder in folders)
            DiskSync.SyncDirectory(PathOf(folder));
        DiskSync.SyncDirectory(_handle, _directory);
    }

    /// <summary>Returns null if the space of the file is to be freed at once.</summary>
    private SafeFileHandle? OpenToFreeLater(string path)
    {
        try
        {
            return DeletedFiles.IsSupported && new FileInfo(path).Length > DeletedFiles.StepBytes
                && FreeBytes > AmpleBytes
                    ? File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete)
                    : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Deleting needs neither a file descriptor nor the right to write the file.
            return null;
        }
    }

    private void DeleteOpen(string name, SafeFileHandle file)
    {
        try
        {
            File.Delete(PathOf(name));
            SyncDirectory();
        }
        catch
        {
            file.Dispose();
            throw;
        }

        _deleted.Free(file);
    }

    /// <summary>
    /// Also restricts existing files of an earlier version or with another umask. If the directory has other folders,
    /// it is shared, and restricting it would lock others out. Then only the new files are restricted.
    /// </summary>
    private void CloseToOthers()
    {
        const string OfFileSystem = "lost+found";
        var folders = Folders().Where(static name => name != OfFileSystem).ToArray();
        if (!folders.All(DirectoryReplacement.IsFolder))
            return;

        SetMode(_directory, OwnersFolder);
        foreach (var folder in folders.Select(PathOf))
        {
            SetMode(folder, OwnersFolder);
            foreach (var file in Directory.EnumerateFiles(folder))
                SetMode(file, OwnersFile);
        }

        foreach (var name in List())
            SetMode(PathOf(name), OwnersFile);
    }

    internal static void SetMode(string path, UnixFileMode mode)
    {
        try
        {
            if (OperatingSystem.IsWindows())
                WindowsFiles.CloseToOthers(path);
            else
                File.SetUnixFileMode(path, mode);
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or NotSupportedException)
        {
            // The directory belongs to another user, such as the root of a mounted volume, so its permissions are up to
            // that user. The files that this process creates are restricted anyway. Or the file system has no rights.
        }
    }

    private string PathOf(string name) => Path.Combine(_directory, name);
}

/// <summary>
/// Frees the space of large deleted files in small steps. A file system that discards freed blocks at once would
/// otherwise block every sync of the log, for about half a second per gigabyte. Only on Linux. Thread-safe.
/// </summary>
/// <remarks>
/// A file stays open while it is deleted. It is shortened only when it has no name, not even after a crash. If the
/// process ends before that, the system frees the rest.
/// </remarks>
internal sealed unsafe class DeletedFiles
{
    public const int StepBytes = 2 << 20;

    /// <summary>Further files are freed at once, because each takes a file descriptor.</summary>
    private const int Most = 64;

    private static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(10);

    private static readonly delegate* unmanaged<int, byte*, int, uint, uint*, int> Statx = OperatingSystem.IsLinux()
        && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "statx", out var at)
            ? (delegate* unmanaged<int, byte*, int, uint, uint*, int>)at
            : null;

    // Guarded by its own monitor. Invariant: a thread works on the first file as long as there is one.
    private readonly Queue<SafeFileHandle> _files = new();

    public static bool IsSupported => Statx is not null;

    /// <summary>Takes over the handle of a file whose deletion is durable.</summary>
    public void Free(SafeFileHandle file)
    {
        lock (_files)
        {
            if (_files.Count < Most && HasNoName(file) && (_files.Count > 0 || TryStartThread(file)))
            {
                _files.Enqueue(file);
                return;
            }
        }

        file.Dispose();
    }

    /// <summary>A backup may be a hard link to the file, and must keep its content. See statx(2).</summary>
    private static bool HasNoName(SafeFileHandle file)
    {
        const int OfDescriptor = 0x1000;
        const uint LinkCount = 4;
        const int KnownAt = 0;
        const int LinkCountAt = 4;
        var status = stackalloc uint[64];
        byte noPath = 0;
        return Statx((int)file.DangerousGetHandle(), &noPath, OfDescriptor, LinkCount, status) == 0
            && (status[KnownAt] & LinkCount) != 0 && status[LinkCountAt] == 0;
    }

    private bool TryStartThread(SafeFileHandle file)
    {
        try
        {
            new Thread(() => FreeFrom(file)) { Name = "xcron-raft free", IsBackground = true }.UnsafeStart();
            return true;
        }
        catch (Exception none) when (none is OutOfMemoryException or ThreadStartException)
        {
            // The process may not have more threads.
            return false;
        }
    }

    private void FreeFrom(SafeFileHandle? file)
    {
        while (file is not null)
        {
            using (file)
                Shorten(file);
            lock (_files)
            {
                _files.Dequeue();
                _files.TryPeek(out file);
            }
        }
    }

    private void Shorten(SafeFileHandle file)
    {
        try
        {
            for (var length = RandomAccess.GetLength(file) - StepBytes; length > 0; length -= StepBytes)
            {
                // Without the sync, the file system would collect the steps and discard them together.
                RandomAccess.SetLength(file, length);
                RandomAccess.FlushToDisk(file);
                lock (_files)
                    Monitor.Wait(_files, Rest);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Closing the file frees the rest. If the disk has failed, the next write of the log reports it.
        }
    }
}

/// <summary>
/// Locks the data directory for this process, because two nodes on one log would destroy it. The operating system holds
/// the lock, so it always ends with the process. The file itself stays, which has no meaning.
/// </summary>
internal sealed class DirectoryLock : IDisposable
{
    public const string FileName = "lock";

    private const int LinuxWouldBlock = 11;
    private const int DarwinWouldBlock = 35;
    private const int WindowsSharingViolation = unchecked((int)0x80070020);
    private const int WindowsLockViolation = unchecked((int)0x80070021);

    private readonly FileStream _file;

    private DirectoryLock(FileStream file) => _file = file;

    /// <summary>Locks the directory, and creates it if it does not exist.</summary>
    /// <exception cref="DirectoryLockedException">Another process has it.</exception>
    public static DirectoryLock Acquire(string directory)
    {
        Directory.CreateDirectory(directory);
        var path = Path.Combine(directory, FileName);
        try
        {
            var file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            try
            {
                PosixDisk.SetMode(path, PosixDisk.OwnersFile);

                // Only for people who look into the file.
                file.SetLength(0);
                file.Write(Encoding.ASCII.GetBytes(
                    Environment.ProcessId.ToString(CultureInfo.InvariantCulture) + "\n"));
                file.Flush();
            }
            catch
            {
                file.Dispose();
                throw;
            }

            return new(file);
        }
        catch (IOException error) when (error.HResult is LinuxWouldBlock or DarwinWouldBlock
            or WindowsSharingViolation or WindowsLockViolation)
        {
            throw new DirectoryLockedException(directory, error);
        }
    }

    public void Dispose() => _file.Dispose();
}
